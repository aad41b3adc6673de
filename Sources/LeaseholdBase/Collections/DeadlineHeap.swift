/// One deadline for each of many slots, which are numbered from zero. It allocates only when it grows.
package struct DeadlineHeap: Sendable {
    /// A binary heap of the slots that have a deadline, the earliest first.
    private var heap: [(deadline: MonotonicTime, slot: Int)] = []
    /// For each slot, its index in the heap.
    private var positions: [Int?] = []

    package init() {}

    /// The earliest deadline, or `never`.
    package var earliest: MonotonicTime { heap.first?.deadline ?? .never }

    /// Removes the earliest deadline if it is not later than a time, and returns its slot.
    /// - Complexity: O(log n).
    package mutating func popDue(at time: MonotonicTime) -> Int? {
        guard let first = heap.first, first.deadline <= time else { return nil }
        remove(first.slot)
        return first.slot
    }

    /// Replaces the deadline of a slot. `never` removes it.
    /// - Complexity: O(log n).
    package mutating func set(_ deadline: MonotonicTime, of slot: Int) {
        guard deadline != .never else { return remove(slot) }
        while positions.count <= slot { positions.append(nil) }
        if positions[slot] == nil { heap.append((deadline, slot)) }
        place(deadline, of: slot, near: positions[slot] ?? heap.count - 1)
    }

    /// Removes the deadline of a slot, if it has one.
    /// - Complexity: O(log n).
    package mutating func remove(_ slot: Int) {
        guard slot < positions.count, let gap = positions[slot].take() else { return }
        let last = heap.removeLast()
        if last.slot != slot { place(last.deadline, of: last.slot, near: gap) }
    }

    private mutating func place(_ deadline: MonotonicTime, of slot: Int, near start: Int) {
        var gap = start
        while gap > 0, deadline < heap[(gap - 1) / 2].deadline { move(from: (gap - 1) / 2, to: &gap) }
        while 2 * gap + 1 < heap.count {
            var child = 2 * gap + 1
            if child + 1 < heap.count, heap[child + 1].deadline < heap[child].deadline { child += 1 }
            guard heap[child].deadline < deadline else { break }
            move(from: child, to: &gap)
        }
        heap[gap] = (deadline, slot)
        positions[slot] = gap
    }

    /// Moves an entry into a gap, which is then where the entry was.
    private mutating func move(from source: Int, to gap: inout Int) {
        heap[gap] = heap[source]
        positions[heap[gap].slot] = gap
        gap = source
    }
}
