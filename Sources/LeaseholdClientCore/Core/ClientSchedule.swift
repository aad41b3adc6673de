package import LeaseholdBase

/// Which of many clients take part in the next turn, and when the others are due.
///
/// A turn costs nothing for a client that has nothing to do. Clients are numbered from zero.
package struct ClientSchedule: Sendable {
    /// A binary heap of all clients, the earliest deadline first.
    private var heap: [(deadline: MonotonicTime, client: Int)] = []
    /// For each client, its index in the heap.
    private var positions: [Int] = []
    private var isScheduled: [Bool] = []
    private var scheduled = Deque<Int>()

    package init() {}

    /// When a client next needs a turn.
    package var deadline: MonotonicTime { scheduled.isEmpty ? heap.first?.deadline ?? .never : .zero }

    /// Lets a client take part in the next turn.
    package mutating func schedule(_ client: Int) {
        while positions.count <= client {
            heap.append((.never, positions.count))
            positions.append(heap.count - 1)
            isScheduled.append(false)
        }
        guard !isScheduled[client] else { return }
        isScheduled[client] = true
        scheduled.append(client)
    }

    /// Schedules the clients whose deadline has come.
    /// - Complexity: O(log n) for each of them.
    package mutating func scheduleDue(now: MonotonicTime) {
        while let first = heap.first, first.deadline <= now, first.deadline != .never {
            setDeadline(.never, of: first.client)
            schedule(first.client)
        }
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
        var index = positions[client]
        while index > 0, deadline < heap[(index - 1) / 2].deadline { move(from: (index - 1) / 2, to: &index) }
        while 2 * index + 1 < heap.count {
            var child = 2 * index + 1
            if child + 1 < heap.count, heap[child + 1].deadline < heap[child].deadline { child += 1 }
            guard heap[child].deadline < deadline else { break }
            move(from: child, to: &index)
        }
        (heap[index], positions[client]) = ((deadline, client), index)
    }

    /// Moves an entry into a gap, which is then where the entry was.
    private mutating func move(from source: Int, to gap: inout Int) {
        heap[gap] = heap[source]
        positions[heap[gap].client] = gap
        gap = source
    }
}
