internal import LeaseholdBase

/// A priority queue of slots, ordered by key and then by tie-breaker. Any slot can be found and removed.
///
/// It is a 4-ary heap in chunks. Growing never moves existing entries, and while a copy exists, the first write to a
/// chunk copies only that chunk. If no two entries have the same key and tie-breaker, the order of removal does not
/// depend on the order of insertion.
package struct SlotHeap: Sendable {
    /// A slot with its sort key.
    package struct Entry: BitwiseCopyable, Hashable, Sendable {
        package var key: UInt64
        package var tie: UInt64
        package var slot: UInt32

        func precedes(_ other: Entry) -> Bool {
            key != other.key ? key < other.key : tie < other.tie
        }
    }

    var entries = ChunkedTable<Entry>()
    /// For each slot, its index in `entries` plus one, or zero.
    var positions = ChunkedTable<UInt32>()

    package init() {}

    package var count: Int { entries.count }
    /// The smallest entry, or nil if the heap is empty.
    package var first: Entry? { entries.count == 0 ? nil : entries[0] }

    /// The entry of a slot, or nil if it is not in the heap.
    package func entry(of slot: UInt32) -> Entry? {
        guard Int(slot) < positions.count, positions[Int(slot)] > 0 else { return nil }
        return entries[Int(positions[Int(slot)]) &- 1]
    }

    /// Calls the closure for the slots whose key is not greater than `key`, in no particular order, until it returns
    /// false.
    /// - Complexity: O(slots visited).
    package func visit(through key: UInt64, _ body: (UInt32) -> Bool) { _ = visit(0, through: key, body) }

    func visit(_ index: Int, through key: UInt64, _ body: (UInt32) -> Bool) -> Bool {
        guard index < entries.count, entries[index].key <= key else { return true }
        guard body(entries[index].slot) else { return false }
        for child in 4 &* index &+ 1...4 &* index &+ 4 where !visit(child, through: key, body) { return false }
        return true
    }

    /// Adds a slot that is not in the heap.
    /// - Complexity: O(log n), or O(1) if the key is among the greatest.
    package mutating func insert(_ slot: UInt32, key: UInt64, tie: UInt64) {
        while positions.count <= Int(slot) { positions.append(0) }
        precondition(positions[Int(slot)] == 0, "the slot is already in the heap")
        let entry = Entry(key: key, tie: tie, slot: slot)
        entries.append(entry)
        siftUp(entry, at: entries.count &- 1)
    }

    /// Removes a slot. Returns whether it was in the heap.
    /// - Complexity: O(log n).
    @discardableResult package mutating func remove(_ slot: UInt32) -> Bool {
        guard Int(slot) < positions.count, positions[Int(slot)] > 0, let last = entries.popLast() else { return false }
        let index = Int(positions[Int(slot)]) &- 1
        positions[Int(slot)] = 0
        if last.slot != slot { sift(last, at: index) }
        return true
    }

    /// Changes the key of a slot in the heap.
    /// - Complexity: O(log n).
    package mutating func update(_ slot: UInt32, key: UInt64) {
        precondition(Int(slot) < positions.count && positions[Int(slot)] > 0, "the slot is not in the heap")
        let index = Int(positions[Int(slot)]) &- 1
        sift(Entry(key: key, tie: entries[index].tie, slot: slot), at: index)
    }

    mutating func sift(_ entry: Entry, at index: Int) {
        if index > 0, entry.precedes(entries[(index &- 1) >> 2]) {
            siftUp(entry, at: index)
        } else {
            siftDown(entry, at: index)
        }
    }

    mutating func store(_ entry: Entry, at index: Int) {
        entries[index] = entry
        positions[Int(entry.slot)] = UInt32(truncatingIfNeeded: index &+ 1)
    }

    mutating func siftUp(_ entry: Entry, at start: Int) {
        var index = start
        while index > 0 {
            let parentIndex = (index &- 1) >> 2
            let parent = entries[parentIndex]
            guard entry.precedes(parent) else { break }
            store(parent, at: index)
            index = parentIndex
        }
        store(entry, at: index)
    }

    mutating func siftDown(_ entry: Entry, at start: Int) {
        var index = start
        while true {
            var child = index &* 4 &+ 1
            guard child < entries.count else { break }
            var least = entries[child]
            var leastIndex = child
            let end = min(child &+ 4, entries.count)
            child &+= 1
            while child < end {
                let candidate = entries[child]
                if candidate.precedes(least) {
                    least = candidate
                    leastIndex = child
                }
                child &+= 1
            }
            guard least.precedes(entry) else { break }
            store(least, at: index)
            index = leastIndex
        }
        store(entry, at: index)
    }

    /// Returns the violated invariants of the heap. Empty unless there is a bug.
    package func violations() -> [String] {
        var found: [String] = []
        for index in 0..<entries.count {
            let entry = entries[index]
            if index > 0, entry.precedes(entries[(index - 1) / 4]) { found.append("heap order broken at \(index)") }
            if Int(positions[Int(entry.slot)]) != index + 1 { found.append("slot \(entry.slot) has a wrong position") }
        }
        var positionCount = 0
        for slot in 0..<positions.count where positions[slot] > 0 { positionCount += 1 }
        if positionCount != entries.count { found.append("\(positionCount) positions for \(entries.count) entries") }
        return found
    }
}
