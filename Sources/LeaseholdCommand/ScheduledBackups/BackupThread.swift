internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem
internal import LeaseholdWire

/// Runs the scheduled backups of a node, on a thread of its own. The node never waits for it, not even to exit.
struct BackupThread: Sendable {
    /// What the thread shares with the node's thread.
    private struct Shared {
        var readyUntil = MonotonicTime.zero
        var lastSuccess: WallTime?
        var failureCount = 0
        /// Set from a failure until the next success.
        var problem: Problem?
        var stateBytes = 0
    }

    private static var readinessTimeout: Nanoseconds { .seconds(60) }

    private let data: String
    private let directory: String
    private let keepCount: Int
    private var schedule: BackupSchedule
    private var hasReportedEmptyCluster = false
    private let shared = Monitor(Shared())

    /// Reads the flags. Nil without `--backup-dir`.
    init?(_ arguments: Arguments, for node: ServerConfiguration) throws(CommandError) {
        guard let directory = arguments.text("backup-dir") else {
            for flag in ["backup-every", "backup-keep"] where arguments.text(flag) != nil {
                throw CommandError(.usage, "--\(flag) needs --backup-dir")
            }
            return nil
        }
        guard !directory.isEmpty else { throw CommandError(.usage, "--backup-dir needs a directory") }
        let interval = try arguments.duration("backup-every") ?? .seconds(6 * 3_600)
        guard interval >= .seconds(1), interval <= .seconds(30 * 86_400) else {
            throw CommandError(.usage, "--backup-every takes 1s to 30d")
        }
        (data, self.directory) = (node.directory, directory)
        keepCount = try arguments.integer("backup-keep", in: 1...10_000) ?? 12
        schedule = BackupSchedule(every: interval, node: node.replica.id, now: SystemClocks.monotonic)
    }

    /// Starts the thread. Call it after all other receivers of the node's readiness and metrics are set.
    func start(for node: inout ServerConfiguration) throws(CommandError) {
        node.publishReadiness = { [shared, next = node.publishReadiness] until in
            shared.withLock { $0.readyUntil = until }
            next?(until)
        }
        node.backupProblem = { [shared] in shared.withLock { $0.problem } }
        node.publishStateBytes = { [shared] bytes in shared.withLock { $0.stateBytes = bytes } }
        if let next = node.publishMetrics { node.publishMetrics = { next(addingMetrics(to: $0)) } }
        do throws(SystemError) {
            _ = try SystemThread(name: "lease-backups") {
                var thread = self
                thread.run()
            }
        } catch { throw CommandError(error) }
    }

    private func addingMetrics(to page: MetricsPage) -> MetricsPage {
        var page = page
        let state = shared.withLock { $0 }
        page.addGauge(
            "leasehold_backup_last_success_timestamp_seconds",
            "When the last successful scheduled backup began, in Unix time; 0 if there is none.",
            (state.lastSuccess?.rawValue ?? 0) / 1_000_000_000)
        page.addGauge(
            "leasehold_backup_interval_seconds", "The time between scheduled backups.",
            schedule.interval.milliseconds / 1_000)
        page.addCounter("leasehold_backup_failures_total", "Failed attempts of scheduled backups.", state.failureCount)
        return page
    }

    private mutating func run() {
        // A new node has no identity yet. Each attempt looks again, and reports errors.
        _ = try? findSeries()
        while true {
            SystemClocks.sleep(min(schedule.interval / 10, .seconds(1)))
            guard schedule.isDue(at: SystemClocks.now) else { continue }
            do throws(CommandError) { try attempt() } catch {
                BackupProcess.logFailure(error)
                recordFailure(error.message)
            }
        }
    }

    private mutating func recordFailure(_ reason: String? = nil) {
        schedule.retryLater(at: SystemClocks.monotonic)
        let cause = "its last backup has failed" + (reason.map { ": \($0)" } ?? "")
        shared.withLock {
            $0.failureCount += 1
            $0.problem = Problem(.backupFailed, cause, next: "see backup_failed in its log")
        }
    }

    /// Saves a backup, and then deletes obsolete ones.
    private mutating func attempt() throws(CommandError) {
        try waitUntilReady()
        // The name must have a time at which the node was ready, even if the volume takes hours to list the series.
        let now = SystemClocks.now
        let series = try findSeries()
        guard schedule.isDue(at: now) else { return }
        remove(series.leftovers)
        let path = "\(directory)/\(series.nextName(at: now.wall))"
        switch try BackupProcess.run(from: data, to: path, stateBytes: shared.withLock({ $0.stateBytes })) {
        case .saved:
            schedule.recordSuccess(begunAt: now)
            shared.withLock { ($0.lastSuccess, $0.problem) = (now.wall, nil) }
            remove(series.obsoleteAfterNext(keeping: keepCount))
            EventLogWriter().write(LogLine(.info, "backup_saved", path))
        case .failed: recordFailure()
        case .nothingToSave:
            schedule.retryLater(at: SystemClocks.monotonic)
            guard !exchange(&hasReportedEmptyCluster, with: true) else { return }
            let message = "the cluster is new and empty; backups begin after its first change"
            EventLogWriter().write(LogLine(.info, "backup_postponed", message))
        }
    }

    /// The data of a node that is not ready may be old. Its backup would look like a recent one.
    private func waitUntilReady() throws(CommandError) {
        let deadline = SystemClocks.monotonic + min(Self.readinessTimeout, schedule.interval * 10)
        while shared.withLock({ $0.readyUntil }) <= SystemClocks.monotonic {
            guard SystemClocks.monotonic < deadline else {
                throw CommandError(
                    .unreachable,
                    "this node is not ready, so its data may be old; leasehold node health --ready says why")
            }
            SystemClocks.sleep(.milliseconds(100))
        }
    }

    /// Lists the backups of this node, and takes the time of the last success from them.
    private mutating func findSeries() throws(CommandError) -> BackupSeries {
        var disk = DataDirectory(data)
        let owner: DirectoryIdentity?
        do throws(JournalError) { owner = try JournalDirectory.identity(on: &disk) } catch {
            throw CommandError(.ioError, "\(data): \(error)")
        }
        guard let owner else { throw .notDataDirectory(data) }
        let names: [String]
        do throws(SystemError) {
            names = try FileWatchdog.watch(.backups, at: directory) { () throws(SystemError) in
                if try FileSystem.kind(of: directory) != .directory { try FileSystem.makeDirectoryDurably(directory) }
                return try FileSystem.list(directory)
            }
        } catch { throw CommandError(.ioError, "\(directory): \(error); check --backup-dir") }
        let series = BackupSeries(node: owner.node, incarnation: owner.incarnation, among: names)
        if schedule.lastSuccess == nil {
            schedule.lastSuccess = series.lastTime
            shared.withLock { $0.lastSuccess = series.lastTime }
        }
        return series
    }

    private func remove(_ names: [String]) {
        for name in names {
            do throws(SystemError) {
                try FileWatchdog.watch(.backups, at: directory) { () throws(SystemError) in
                    try FileSystem.remove("\(directory)/\(name)")
                }
            } catch {
                let message = "\(directory)/\(name) is obsolete, but cannot be deleted: \(error)"
                EventLogWriter().write(LogLine(.warning, "backup_not_deleted", message))
            }
        }
    }
}
