internal import LeaseholdBase
internal import LeaseholdSystem

/// The tasks that sleep on the clock of a cluster.
///
/// Resume a continuation only outside of the cluster's lock. A cancellation handler takes that lock while the runtime
/// holds the lock of the task, and resuming takes the two locks in the opposite order.
struct SleepQueue: Sendable {
    struct Sleep: Sendable {
        let id: Int
        let deadline: MonotonicTime
        let continuation: CheckedContinuation<Void, Never>
    }

    private var sleeps: [Sleep] = []
    private var lastID = 0

    var count: Int { sleeps.count }
    var nextDeadline: MonotonicTime { sleeps.reduce(.never) { min($0, $1.deadline) } }

    mutating func makeID() -> Int {
        lastID += 1
        return lastID
    }

    mutating func add(_ sleep: Sleep) { sleeps.append(sleep) }

    mutating func remove(where isOver: (Sleep) -> Bool) -> [Sleep] {
        defer { sleeps.removeAll(where: isOver) }
        return sleeps.filter(isOver)
    }
}

extension Monitor<InMemoryClusterState> {
    /// Ends the sleeps that are due, and waits briefly for their tasks to sleep again, so that loops keep pace.
    ///
    /// The wait needs a limit in real time, because Swift does not report that a task has ended or waits elsewhere.
    func wakeSleepingTasks() {
        let (countBefore, due) = withLock { state in
            (state.sleeps.count, state.sleeps.remove { [now = state.now] in $0.deadline <= now })
        }
        guard !due.isEmpty else { return }
        for sleep in due { sleep.continuation.resume() }
        wait(atMost: .milliseconds(20)) { $0.sleeps.count >= countBefore }
    }
}
