internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

/// A thread for work on the files at one path, so that an event loop never waits for a file system.
///
/// It has at most one job. Each path needs its own worker, because each may be on another volume.
final class FileWorker<Output: Sendable>: Sendable {
    private typealias Job = @Sendable () -> Output

    private struct State {
        var job: Job?
        var output: Output?
        /// Nil from the moment that the output is taken.
        var startedAt: MonotonicTime?
        var isStopping = false
    }

    let path: String
    private let state = Monitor(State())

    /// - Parameter wakeUp: Signalled after each job.
    init(name: String, for purpose: HangDetector.Purpose, path: String, wakeUp: WakeUp?) throws(SystemError) {
        self.path = path
        _ = try SystemThread(name: name) { [state] in
            while let job = state.wait(until: { $0.isStopping ? .some(nil) : $0.job.take().map(Job?.some) }) {
                let output = FileWatchdog.watch(purpose, at: path, job)
                state.withLockAndNotify { $0.output = output }
                wakeUp?.signal()
            }
        }
    }

    /// Does not wait for the thread, which may hang.
    deinit { state.withLockAndNotify { $0.isStopping = true } }

    /// Starts a job, unless the output of the last one has not been taken yet.
    func startIfIdle(_ job: @escaping @Sendable () -> Output) {
        state.withLockAndNotify { if $0.startedAt == nil { ($0.job, $0.startedAt) = (job, SystemClocks.monotonic) } }
    }

    /// The output of the job, once. Nil if there is no job, or if it does not finish within the timeout.
    func takeOutput(timeout: Nanoseconds = .zero) -> Output? {
        state.wait(atMost: timeout) { $0.startedAt == nil || $0.output != nil }
        return state.withLock { state in
            if state.output != nil { state.startedAt = nil }
            return state.output.take()
        }
    }

    /// How long the job has been running. Zero if none is.
    func runningTime(now: MonotonicTime) -> Nanoseconds {
        state.withLock { $0.output == nil ? now - min($0.startedAt ?? now, now) : .zero }
    }
}
