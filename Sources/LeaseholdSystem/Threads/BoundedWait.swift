internal import LeaseholdBase

/// Limits how long a client waits for rare work on files. A file system that hangs costs one wait and one thread.
struct BoundedWait<Output: Sendable>: Sendable {
    private struct State {
        var isBusy = false
        var hasStarted = false
        var output: Output?
    }

    private let state = Monitor(State())

    /// Runs the work on a new thread, unless earlier work still runs. Output that comes too late is kept for the next call.
    @discardableResult
    func run(timeout: Nanoseconds? = nil, _ work: @escaping @Sendable () -> Output?) -> Output? {
        guard !state.withLock({ exchange(&$0.isBusy, with: true) }) else { return nil }
        let body: @Sendable () -> Void = { [state] in
            state.withLockAndNotify { $0.hasStarted = true }
            let output = work()
            state.withLockAndNotify { ($0.output, $0.isBusy) = (output, false) }
        }
        state.withLock { $0.hasStarted = false }
        if (try? SystemThread(name: "lease-files", body)) == nil { body() }
        // The wait for a processor says nothing about the file system.
        state.wait { $0.hasStarted ? () : nil }
        state.wait(atMost: timeout ?? .milliseconds(250)) { !$0.isBusy }
        return state.withLock { $0.output.take() }
    }
}
