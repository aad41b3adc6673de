internal import CommandLineToolkit
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire
internal import Raft

/// A backup of a running cluster.
struct ClusterBackup {
    private let report: BackupReport
    private let node: NodeID
    private let corruption: DownloadCorruption?

    /// Saves the backup.
    init(_ arguments: Arguments, to path: String) throws(CommandError) {
        let plan = try Self.options(arguments)
        let signals = try TerminationSignals()
        var session = try ClientSession(arguments)
        var download = try BackupDownload(to: path)
        try session.pull(plan, into: &download, until: signals)
        (report, self.node) = try download.commit()
        corruption = download.corruption
    }

    /// Saves the backup to standard output. Signals end the process at once, because there is no file to delete.
    static func stream(_ arguments: Arguments, reportingTo output: Output) throws(CommandError) {
        let plan = try options(arguments)
        var session = try ClientSession(arguments)
        var stream = BackupStream()
        try session.pull(plan, into: &stream, until: nil)
        try StandardStream.output.finishBackup()
        try stream.report(to: output)
    }

    private static func options(_ arguments: Arguments) throws(CommandError) -> SnapshotDownloadOptions {
        SnapshotDownloadOptions(node: try arguments.text("node").map(parseNodeID), timeout: try arguments.timeout())
    }

    /// The JSON form. It has the same keys as a backup of a stopped node.
    var jsonFields: [JSON.Member] {
        report.jsonFields + [
            ("node", .number(node.rawValue)), ("uncommitted", .number(0 as UInt64)),
            ("uncommitted_included", .bool(false)),
        ]
    }

    var table: String { report.table + Self.summary(from: node, after: corruption) }

    /// The sentences after the table.
    static func summary(from node: NodeID, after corruption: DownloadCorruption?) -> String {
        var text = "\nSaved from node \(node). Includes everything acknowledged before the command started."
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
    mutating func pull<Destination: BackupDestination & ~Copyable>(
        _ plan: SnapshotDownloadOptions, into download: inout Destination,
        until signals: TerminationSignals?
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
            try signals?.check()
            if let refusal = loop.cores[coreIndex].settingsRefusal { throw CommandError(refusal) }
            waiting.update { pull.server.map { "waiting for node \($0)" } ?? "waiting for the leader" }
            for item in loop.coreEvents {
                guard case .completed(let request, var result) = item.effect else { continue }
                if case .done(.members(let list)) = result {
                    result = .done(.members(try withNamedEndpoints(list, within: plan.timeout, until: signals)))
                }
                let now = SystemClocks.monotonic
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

    /// Replaces the advertised address of each node that answers at another endpoint of this command. Nodes do not
    /// forward downloads, and behind a tunnel or NAT only that endpoint leads to the node.
    private mutating func withNamedEndpoints(
        _ list: MemberList, within timeout: Nanoseconds, until signals: TerminationSignals?
    ) throws(CommandError) -> MemberList {
        var list = list
        let advertised = list.members.map(\.clientAddress)
        let others = endpoints.map(\.description).filter { !advertised.contains($0) }
        for address in others {
            try signals?.check()
            let result = try submitAndWait { (core, now) throws(SubmissionError) in
                try core.getStatus(of: address, timeout: timeout / Int64(others.count), now: now)
            }
            guard case .done(.status(let status)) = result, status.cluster == list.cluster,
                let index = list.members.firstIndex(where: { $0.node == status.identity.node })
            else { continue }
            list.members[index].member.clientAddress = address
        }
        return list
    }
}
