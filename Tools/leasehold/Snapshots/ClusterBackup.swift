internal import CommandLineToolkit
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// A backup of a running cluster.
struct ClusterBackup {
    private let report: BackupReport
    private let node: NodeID
    private let corruption: DownloadCorruption?

    /// Saves the backup.
    init(_ arguments: Arguments, to path: String) throws(CommandError) {
        let node = try arguments.text("node").map(parseNodeID)
        let plan = SnapshotDownloadOptions(node: node, timeout: try arguments.timeout())
        let signals = try TerminationSignals()
        var session = try ClientSession(arguments)
        var download = try BackupDownload(to: path)
        try session.pull(plan, into: &download, until: signals)
        (report, self.node) = try download.commit()
        corruption = download.corruption
    }

    /// The JSON form. It has the same keys as a backup of a stopped node.
    var jsonFields: [JSON.Member] {
        report.jsonFields + [
            ("node", .number(node.rawValue)), ("uncommitted", .number(0 as UInt64)),
            ("uncommitted_included", .bool(false)),
        ]
    }

    var table: String {
        var text =
            report.table + "\nSaved from node \(node). Includes everything acknowledged before the command started."
        if let corruption {
            text += " Node \(corruption.node) sent damaged data before (\(corruption.error)): check its disk."
        }
        return text + "\n"
    }
}

extension ClientSession {
    /// How often the download checks whether the command should stop.
    private static var pollInterval: Nanoseconds { .milliseconds(100) }

    /// Downloads a snapshot, and throws if a signal arrives. There is no total time limit.
    mutating func pull(
        _ plan: SnapshotDownloadOptions, into download: inout BackupDownload,
        until signals: TerminationSignals
    ) throws(CommandError) {
        var pull = SnapshotDownload(plan, now: SystemClocks.monotonic)
        var waiting = StatusLine()
        defer { waiting.clear() }
        while true {
            pull.step(&loop.cores[coreIndex], now: SystemClocks.monotonic)
            loop.scheduleTurn(of: coreIndex)
            let pollTime = SystemClocks.monotonic + Self.pollInterval
            do throws(SystemError) { try loop.runTurn(until: min(pull.deadline, pollTime)) } catch {
                throw CommandError(error)
            }
            try signals.check()
            waiting.update { pull.server.map { "waiting for node \($0)" } ?? "waiting for the leader" }
            let now = SystemClocks.monotonic
            for item in loop.coreEvents {
                guard case .completed(let request, let result) = item.effect else { continue }
                var events = pull.handleCompletion(of: request, result, loop.cores[coreIndex], now: now)
                if !events.isEmpty {
                    waiting.clear()
                    waiting = StatusLine()
                }
                if try download.handleEvents(events), pull.isFinished { return }
                // The data may be damaged on the node's disk. Other nodes have valid copies.
                if download.isDamaged {
                    events = pull.rejectSnapshot(loop.cores[coreIndex], now: now)
                    download.isDamaged = false
                }
                if case .failed(let failure) = events.last { throw download.failure(failure, of: self) }
            }
        }
    }
}
