/// Fixed-size rows in numbered slots. Freed slots are reused.
///
/// The slot of a row depends on earlier removals. Use slots to find rows, never to order them.
@frozen public struct SlotPool<Row: BitwiseCopyable & Sendable>: Sendable {
    @usableFromInline var rows = ChunkedTable<Row>()
    @usableFromInline var freeList = ChunkedTable<UInt32>()

    /// Creates an empty pool.
    @inlinable public init() {}

    /// The number of rows.
    @inlinable public var count: Int { rows.count &- freeList.count }
    /// The highest slot that was ever in use, plus one.
    @inlinable public var slotCount: Int { rows.count }

    /// The row in a slot that is in use.
    @inlinable public subscript(slot: UInt32) -> Row {
        get { rows[Int(slot)] }
        _modify { yield &rows[Int(slot)] }
    }

    /// Stores a row in a free slot and returns the slot.
    /// - Complexity: O(1). Traps at 2³¹ rows, which all limits exclude.
    @inlinable public mutating func insert(_ row: Row) -> UInt32 {
        if let slot = freeList.popLast() {
            rows[Int(slot)] = row
            return slot
        }
        precondition(rows.count < 1 << 31, "a pool has fewer than 2³¹ slots")
        rows.append(row)
        return UInt32(truncatingIfNeeded: rows.count &- 1)
    }

    /// Frees a slot.
    @inlinable public mutating func remove(_ slot: UInt32) {
        precondition(Int(slot) < rows.count, "the slot was never allocated")
        freeList.append(slot)
    }

    /// The free slots, in arbitrary order. For invariant checks.
    package var freeSlots: [UInt32] {
        var slots: [UInt32] = []
        for position in 0..<freeList.count { slots.append(freeList[position]) }
        return slots
    }
}
