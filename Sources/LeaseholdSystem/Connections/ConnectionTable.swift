internal import LeaseholdBase

/// The connections of a loop. They never move in memory.
///
/// Address space for all slots is reserved at the start. Physical memory is only used for slots that were in use.
@safe struct ConnectionTable: ~Copyable {
    private let slots: UnsafeMutablePointer<Connection>
    /// The number of slots that were ever in use. The memory after them is uninitialized.
    private(set) var initializedCount = 0
    private var freeSlots: [Int] = []
    /// Freed slots whose end the owner may not know yet. They are not reused before it does, because owners identify
    /// connections by slot and would mistake the end of the old connection for that of the new one.
    private var retiredSlots: [Int] = []
    /// How many of the retired slots were reported to the owner.
    private var reportedCount = 0
    let capacity: Int

    init(capacity: Int) {
        precondition(capacity > 0, "the capacity must be positive")
        self.capacity = capacity
        unsafe slots = .allocate(capacity: capacity)
    }

    deinit {
        unsafe slots.deinitialize(count: initializedCount)
        unsafe slots.deallocate()
    }

    var count: Int { initializedCount - freeSlots.count - retiredSlots.count }
    var isFull: Bool { freeSlots.isEmpty && initializedCount == capacity }

    subscript(_ slot: Int) -> Connection {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(slots + slot) }
        @inline(__always) unsafeMutableAddress { unsafe slots + slot }
    }

    /// Returns the slot of a connection, or nil if the ID is stale.
    @inline(__always)
    func slot(of id: ConnectionID) -> Int? {
        let slot = id.slot
        guard slot < initializedCount, self[slot].generation == id.generation, self[slot].phase != .free else {
            return nil
        }
        return slot
    }

    func id(at slot: Int) -> ConnectionID { ConnectionID(slot: slot, generation: self[slot].generation) }

    /// Returns a free slot. The table must not be full.
    mutating func allocateSlot() -> Int {
        if let slot = freeSlots.popLast() { return slot }
        precondition(initializedCount < capacity, "the table is full")
        unsafe (slots + initializedCount).initialize(to: Connection())
        initializedCount += 1
        return initializedCount - 1
    }

    mutating func freeSlot(_ slot: Int) {
        self[slot].reset()
        retiredSlots.append(slot)
    }

    /// Makes retired slots available again after the owner has handled the events that reported them.
    mutating func recycleReportedSlots() {
        guard reportedCount > 0 else { return }
        freeSlots.append(contentsOf: retiredSlots.prefix(reportedCount))
        retiredSlots.removeFirst(reportedCount)
        reportedCount = 0
    }

    /// Marks all retired slots as reported to the owner.
    mutating func markRetiredSlotsReported() { reportedCount = retiredSlots.count }
}
