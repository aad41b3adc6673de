internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

/// Moves the audit lines from the replica to their file, one batch at a time, on a thread.
struct AuditWriter {
    /// The time between two attempts after an error. A write that takes longer counts as stalled.
    private static let retryInterval = Nanoseconds.seconds(1)

    let worker: FileWorker<AuditFile>
    /// Set if the file may have been renamed. The next write opens the path again.
    var needsReopen = false
    /// Why the last attempt has failed.
    private(set) var failure: SystemError?
    /// Nil while the worker has it.
    private var file: AuditFile?
    private var nextRetry = MonotonicTime.zero

    init(_ file: AuditFile, wakeUp: WakeUp) throws(SystemError) {
        worker = try FileWorker(name: "lease-audit", for: .audit, path: file.path, wakeUp: wakeUp)
        self.file = file
    }

    /// Starts the next write if the last one has ended, or ends within the timeout.
    mutating func write(from replica: inout Replica, timeout: Nanoseconds = .zero) {
        guard file == nil || needsReopen || failure != nil || replica.hasAuditLines else { return }
        let now = SystemClocks.monotonic
        if let returned = worker.takeOutput(timeout: timeout) { recordResult(of: returned, now: now) }
        if failure != nil || worker.runningTime(now: now) > Self.retryInterval { replica.auditFileStalled() }
        guard needsReopen || (failure == nil ? replica.hasAuditLines : now >= nextRetry), let idle = file.take() else {
            return
        }
        let (batch, reopens) = (failure == nil ? replica.takeAuditLines() : nil, exchange(&needsReopen, with: false))
        worker.startIfIdle {
            var file = idle
            file.append(batch, reopening: reopens)
            return file
        }
    }

    /// Waits for the write in flight, its retry and the remaining lines, a second each.
    mutating func flush(from replica: inout Replica) {
        for _ in 1...3 {
            nextRetry = .zero
            write(from: &replica, timeout: .seconds(1))
        }
        guard file == nil || failure != nil || replica.hasAuditLines else { return }
        EventLogWriter().write(
            LogLine(.warning, "audit_failed", "\(worker.path) may lack the last lines of this process"))
    }

    private mutating func recordResult(of returned: AuditFile, now: MonotonicTime) {
        (file, failure, nextRetry) = (returned, returned.failure, now + Self.retryInterval)
    }
}
