internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem

/// A disk effect on its way to a thread and back.
struct DiskJob: Sendable {
    let effect: DiskEffect
    /// On the way there, the buffer that a write refers to. On the way back, the data of a read.
    var bytes: [UInt8]
    var result = DiskCompletion.Result.success
    var duration = Nanoseconds.zero

    var completion: DiskCompletion { DiskCompletion(number: effect.number, result: result) }
}

/// Performs the effects of one ``DiskEffect/Queue`` in order. The journal limits their number.
final class DiskThread {
    private struct State: Sendable {
        var waiting: [DiskJob] = []
        var finished: [DiskJob] = []
        var isStopping = false
    }

    /// Jobs that the thread gets with the next ``flush()``.
    var unsent: [DiskJob] = []
    private let state = Monitor(State())
    private let thread: SystemThread

    init(name: String, _ files: JournalFiles, _ wakeUp: WakeUp) throws(SystemError) {
        thread = try SystemThread(name: name) { [state] in Self.run(state, files, wakeUp) }
    }

    /// Waits for the current job, and drops the others.
    deinit {
        state.withLockAndNotify { $0.isStopping = true }
        thread.join()
    }

    func flush() {
        guard !unsent.isEmpty else { return }
        state.withLockAndNotify {
            $0.waiting.append(contentsOf: unsent)
            unsent.removeAll(keepingCapacity: true)
        }
    }

    func takeFinished(into jobs: inout [DiskJob]) {
        state.withLock {
            jobs.append(contentsOf: $0.finished)
            $0.finished.removeAll(keepingCapacity: true)
        }
    }

    private static func run(_ state: Monitor<State>, _ files: JournalFiles, _ wakeUp: WakeUp) {
        while var job = nextJob(state) {
            let start = SystemClocks.monotonic
            job.result = FileWatchdog.watch(.data, at: files.directory.path) {
                files.perform(job.effect.operation, bytes: &job.bytes)
            }
            job.duration = SystemClocks.monotonic - start
            let isLast = state.withLock {
                $0.finished.append(job)
                return $0.waiting.isEmpty
            }
            if isLast || !job.effect.operation.isPreparation { wakeUp.signal() }
        }
    }

    /// Waits for a job. Returns nil if the thread must end.
    private static func nextJob(_ state: Monitor<State>) -> DiskJob? {
        state.wait { state -> DiskJob?? in
            if state.isStopping { return .some(nil) }
            return state.waiting.isEmpty ? nil : .some(state.waiting.removeFirst())
        }
    }
}
