package import LeaseholdBase

/// Which of many clients take part in the next turn, and when the others are due.
///
/// A turn costs nothing for a client that has nothing to do. Clients are numbered from zero.
package struct ClientSchedule: Sendable {
    private var deadlines = DeadlineHeap()
    private var isScheduled: [Bool] = []
    private var scheduled = Deque<Int>()

    package init() {}

    /// When a client next needs a turn.
    package var deadline: MonotonicTime { scheduled.isEmpty ? deadlines.earliest : .zero }

    /// Lets a client take part in the next turn.
    package mutating func schedule(_ client: Int) {
        while isScheduled.count <= client { isScheduled.append(false) }
        guard !isScheduled[client] else { return }
        isScheduled[client] = true
        scheduled.append(client)
    }

    /// Schedules the clients whose deadline has come.
    /// - Complexity: O(log n) for each of them.
    package mutating func scheduleDue(now: MonotonicTime) {
        while let client = deadlines.popDue(at: now) { schedule(client) }
    }

    /// Removes the client that was scheduled first. Report its deadline after its turn.
    package mutating func takeNext() -> Int? {
        guard let client = scheduled.popFirst() else { return nil }
        isScheduled[client] = false
        return client
    }

    /// Records when a client that has had a turn needs the next one.
    /// - Complexity: O(log n).
    package mutating func setDeadline(_ deadline: MonotonicTime, of client: Int) {
        deadlines.set(deadline, of: client)
    }
}
