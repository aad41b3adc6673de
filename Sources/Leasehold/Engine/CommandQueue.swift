internal import LeaseholdBase
internal import LeaseholdSystem

/// Commands from callers to the client's thread.
struct CommandQueue {
    enum Command: Sendable {
        case submit(any RequestCall, CheckedContinuation<CallResult, Never>)
        /// Waits for this time on the client's clock, or until the client drains.
        case pause(Call, Nanoseconds, CheckedContinuation<CallResult, Never>)
        /// Drains the client, and waits until its registrations have ended.
        case drain(CheckedContinuation<CallResult, Never>)
        /// The task of a call was cancelled.
        case abandon(Call)
        /// A call has become cleanup, and is abandoned if the cluster does not answer soon.
        case limitWait(Call, releasing: SharedTenure?)
        /// The work under a lease has begun, has made progress, or was asked to stop.
        case workDeadlineChanged(SharedTenure)
        /// The client stops by this time. Without a time, all bodies get their grace. Releases that succeed extend the time,
        /// unless a caller has given it.
        case stop(deadline: MonotonicTime?, isGiven: Bool)
        case renew(SharedTenure)
        case watch(Subscription)
        /// A watch has no reader any more.
        case unwatch(Subscription)
        /// The program has dropped its last reference to a lease that it did not release.
        case leaseDropped(SharedTenure)
        /// The client object no longer exists.
        case clientUnreferenced
    }

    /// Commands that the thread will not handle, and tasks that waited for its end.
    struct Unhandled {
        var commands: [Command] = []
        var endWaiters: [CheckedContinuation<Void, Never>] = []
    }

    enum Phase {
        case notStarted
        case running
        /// The client is closed. The thread only serves the leases of overdue bodies, and those from `acquire`.
        case closed
        case ended(LeaseholdError.NotDoneReason)
    }

    enum ThreadState {
        /// The thread will look at the queue before it waits.
        case working
        /// The thread has to be woken.
        case waiting
        case woken
    }

    /// The limit on queued calls. Each of them belongs to a suspended task, which needs far more memory.
    static let maxCommands = 1_000_000

    var commands: [Command] = []
    /// How many calls were queued so far.
    var callCount = 0
    var phase = Phase.notStarted
    var threadState = ThreadState.working
    var wakeUp: WakeUp?
    /// Whether the client was drained or stopped.
    var isDraining = false
    /// Whether all endpoints refuse the client's settings, and none has ever accepted them.
    var hasWrongSettings = false
    /// Tasks that wait for the end of the thread.
    var endWaiters: [CheckedContinuation<Void, Never>] = []

    /// Why no call can be queued; nil while the thread runs.
    var unavailableReason: LeaseholdError.NotDoneReason? {
        switch phase {
        case .running: nil
        case .closed: .stopped
        case .ended(let reason): reason
        // Another caller has just failed to start the thread.
        case .notStarted: .system("the client's thread could not be started")
        }
    }

    /// Whether a command is a call that a closed client still sends.
    func isServedAfterClose(_ command: Command) -> Bool {
        guard case .closed = phase, case .submit(let call, _) = command else { return false }
        return call.traits.outlastsClose
    }

    /// Marks the thread as ended, and returns what it did not handle.
    mutating func end(_ reason: LeaseholdError.NotDoneReason) -> Unhandled {
        if case .ended = phase { return Unhandled() }
        phase = .ended(reason)
        defer { (commands, endWaiters) = ([], []) }
        return Unhandled(commands: commands, endWaiters: endWaiters)
    }

    /// Returns the commands that waited for a thread which could not be started.
    ///
    /// The next call tries again, unless the client was stopped in the meantime. So a temporary lack of file
    /// descriptors does not disable the client for good.
    mutating func handleStartFailure(_ reason: LeaseholdError.NotDoneReason) -> Unhandled {
        let wasStopped = commands.contains { command in
            if case .stop = command { return true }
            return false
        }
        let unhandled = end(reason)
        if !wasStopped, unhandled.endWaiters.isEmpty { phase = .notStarted }
        return unhandled
    }

    /// Queues a command, and wakes the thread if it waits. This happens under the lock, so that the thread clears
    /// exactly the wake-ups that it has seen.
    mutating func enqueue(_ command: Command) {
        commands.append(command)
        guard case .waiting = threadState else { return }
        threadState = .woken
        wakeUp?.signal()
    }
}
