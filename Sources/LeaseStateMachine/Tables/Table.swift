internal import LeaseholdBase

/// A ``SlotPool`` with typed slots.
struct Table<Row: BitwiseCopyable & Sendable>: Sendable {
    private var pool = SlotPool<Row>()

    var count: Int { pool.count }
    var slotCount: Int { pool.slotCount }
    /// Every slot that was ever in use, including the free ones.
    var allSlots: LazyMapSequence<Range<UInt32>, Slot<Row>> { (0..<UInt32(pool.slotCount)).lazy.map { Slot($0) } }
    var freeSlots: [Slot<Row>] { pool.freeSlots.map { Slot($0) } }

    subscript(slot: Slot<Row>) -> Row {
        @inline(__always) get { pool[slot.rawValue] }
        @inline(__always) _modify { yield &pool[slot.rawValue] }
    }

    @inline(__always) mutating func insert(_ row: Row) -> Slot<Row> { Slot(pool.insert(row)) }
    @inline(__always) mutating func remove(_ slot: Slot<Row>) { pool.remove(slot.rawValue) }
}

/// A ``LookupTable`` with typed slots.
struct HashIndex<Row>: Sendable {
    private var table: LookupTable

    init(segmentBits: Int = 12) { table = LookupTable(segmentBits: segmentBits) }

    var count: Int { table.count }

    @inline(__always) func probe(_ hash: UInt64) -> LookupProbe { table.probe(hash) }
    @inline(__always) func next(_ probe: inout LookupProbe) -> Slot<Row>? { Slot(table.next(&probe)) }
    @inline(__always) mutating func insert(_ slot: Slot<Row>, hash: UInt64) { table.insert(slot.rawValue, hash: hash) }
    @inline(__always) mutating func remove(_ slot: Slot<Row>, hash: UInt64) { table.remove(slot.rawValue, hash: hash) }
}

/// A ``SlotHeap`` with typed slots.
struct TimeIndex<Row>: Sendable {
    private var heap = SlotHeap()

    var count: Int { heap.count }
    @inline(__always) var first: (key: UInt64, slot: Slot<Row>)? {
        guard let first = heap.first else { return nil }
        return (first.key, Slot(first.slot))
    }

    func entry(of slot: Slot<Row>) -> SlotHeap.Entry? { heap.entry(of: slot.rawValue) }
    func visit(through key: UInt64, _ body: (Slot<Row>) -> Bool) { heap.visit(through: key) { body(Slot($0)) } }
    func violations() -> [String] { heap.violations() }

    mutating func insert(_ slot: Slot<Row>, key: UInt64, tie: UInt64) { heap.insert(slot.rawValue, key: key, tie: tie) }
    mutating func update(_ slot: Slot<Row>, key: UInt64) { heap.update(slot.rawValue, key: key) }
    mutating func remove(_ slot: Slot<Row>) { heap.remove(slot.rawValue) }
}

/// An ``OrderedIndex`` with typed slots.
struct NameIndex<Row>: Sendable {
    private var index = OrderedIndex()

    var count: Int { index.count }

    func closest(to key: RawSpan) -> Slot<Row>? { Slot(index.closest(to: key)) }
    @inline(__always) func path(to key: RawSpan) -> OrderedIndex.Path { index.path(to: key) }
    func next(_ cursor: inout OrderedIndex.Cursor) -> Slot<Row>? { Slot(index.next(&cursor)) }

    func cursor(from key: RawSpan, strictly: Bool, difference: CriticalBit?) -> OrderedIndex.Cursor {
        index.cursor(from: key, strictly: strictly, difference: difference)
    }

    @inline(__always)
    mutating func insert(
        _ slot: Slot<Row>, key: RawSpan, difference: CriticalBit?, at path: borrowing OrderedIndex.Path
    ) {
        index.insert(slot.rawValue, key: key, difference: difference, at: path)
    }

    mutating func remove(_ slot: Slot<Row>, key: RawSpan) { index.remove(slot.rawValue, key: key) }
}

extension Slot {
    @inline(__always) fileprivate init?(_ rawValue: UInt32?) {
        guard let rawValue else { return nil }
        self.rawValue = rawValue
    }
}
