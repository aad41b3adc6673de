internal import CLeaseholdSystem
internal import LeaseholdBase

struct Readiness: OptionSet, Hashable, Sendable {
    let rawValue: UInt32
    static var readable: Readiness { Readiness(rawValue: UInt32(leasehold_event_readable)) }
    static var writable: Readiness { Readiness(rawValue: UInt32(leasehold_event_writable)) }
    /// The descriptor has failed or is closed in both directions. Always reported.
    static var broken: Readiness { Readiness(rawValue: UInt32(leasehold_event_broken)) }
    /// The other side will send nothing after the data that is readable. Only epoll reports this.
    static var closedByPeer: Readiness { Readiness(rawValue: UInt32(leasehold_event_closed_by_peer)) }
}

/// Waits for descriptors to become ready (level-triggered: epoll, or poll in the portable backend).
///
/// Each descriptor has a number that is returned with its events. Include a generation in it to recognize stale events
/// of a descriptor that was closed and reused within the same turn.
@safe struct Poller: ~Copyable {
    /// Ready descriptors take turns only with those of the same priority. A wait reports some of each, in this order.
    enum Priority {
        case normal
        /// Clients come in thousands, and must not hide the others. ``HolderPriority`` says how many a wait reports.
        case holder, newcomer
    }

    /// What a wait has reported.
    struct Batch {
        var count = 0
        var holderCount = 0
        /// The index of the first event of a priority, if the wait may have left further ones for later.
        var firstDelayedHolder: Int?
        var firstDelayedNewcomer: Int?
    }

    private let descriptor: FileDescriptor
    /// Further epoll instances, which the first one watches. They are created when they are first needed.
    private var holders: FileDescriptor?
    private var newcomers: FileDescriptor?
    private let events: UnsafeMutablePointer<leasehold_event>
    private static var maxEvents: Int { 256 }
    /// The event data of the further instances. No other descriptor may be added with it.
    private static var holdersData: UInt64 { .max - 1 }
    private static var newcomersData: UInt64 { .max }

    init() throws(SystemError) {
        descriptor = FileDescriptor(owning: try syscall(.epoll) { leasehold_poller_create() })
        unsafe events = .allocate(capacity: 2 * Self.maxEvents)
    }

    deinit { unsafe events.deallocate() }

    /// Adds a descriptor. Later calls for it must pass the same priority.
    mutating func add(_ number: Int32, _ interest: Readiness, data: UInt64, priority: Priority = .normal)
        throws(SystemError)
    {
        // Both at once, because descriptors may have run out when the first holder appears.
        if priority != .normal, newcomers == nil {
            holders = try addInstance(data: Self.holdersData)
            newcomers = try addInstance(data: Self.newcomersData)
        }
        _ = try syscall(.epoll) { leasehold_poller_add(instance(for: priority), number, interest.rawValue, data) }
    }

    private mutating func addInstance(data: UInt64) throws(SystemError) -> FileDescriptor {
        let created = FileDescriptor(owning: try syscall(.epoll) { leasehold_poller_create() })
        try add(created.number, .readable, data: data)
        return created
    }

    func change(_ number: Int32, _ interest: Readiness, data: UInt64, priority: Priority) throws(SystemError) {
        _ = try syscall(.epoll) { leasehold_poller_change(instance(for: priority), number, interest.rawValue, data) }
    }

    func remove(_ number: Int32, priority: Priority = .normal) {
        _ = leasehold_poller_remove(instance(for: priority), number)
    }

    private func instance(for priority: Priority) -> Int32 {
        switch priority {
        case .normal: descriptor.number
        case .holder: Self.number(of: holders)
        case .newcomer: Self.number(of: newcomers)
        }
    }

    private static func number(of instance: borrowing FileDescriptor?) -> Int32 {
        switch instance {
        case .some(let instance): return instance.number
        case .none: return -1
        }
    }

    /// Waits for events or a timeout. Nil means no timeout.
    func wait(atMost timeout: Nanoseconds?) throws(SystemError) -> Batch {
        var batch = Batch(count: try collectEvents(of: .normal, at: 0, atMost: Self.maxEvents, timeout: timeout))
        let hasHolders = removeEvent(Self.holdersData, from: &batch)
        let hasNewcomers = removeEvent(Self.newcomersData, from: &batch)
        if hasHolders {
            batch.holderCount = try collectEvents(of: .holder, at: batch.count, atMost: HolderPriority.holdersPerTurn)
            if batch.holderCount == HolderPriority.holdersPerTurn { batch.firstDelayedHolder = batch.count }
            batch.count += batch.holderCount
        }
        if hasNewcomers {
            let limit = HolderPriority.newcomersPerTurn(besideHolders: batch.holderCount)
            let count = try collectEvents(of: .newcomer, at: batch.count, atMost: limit)
            if count == limit { batch.firstDelayedNewcomer = batch.count }
            batch.count += count
        }
        return batch
    }

    /// Returns false if the batch has no such event.
    private func removeEvent(_ data: UInt64, from batch: inout Batch) -> Bool {
        guard let index = (0..<batch.count).first(where: { event($0).data == data }) else { return false }
        batch.count -= 1
        unsafe (events + index).update(from: events + index + 1, count: batch.count - index)
        return true
    }

    private func collectEvents(
        of priority: Priority, at offset: Int, atMost count: Int, timeout: Nanoseconds? = .zero
    ) throws(SystemError) -> Int {
        precondition(offset + count <= 2 * Self.maxEvents, "the events must fit")
        let limit = timeout.map { max($0.rawValue, 0) } ?? -1
        let result = unsafe leasehold_poller_wait(
            instance(for: priority), events + offset, Int32(count), limit)
        if result >= 0 { return Int(result) }
        let code = Errno(rawValue: -result)
        // A signal ends the wait early. Callers handle that like a timeout.
        if code == .interrupted { return 0 }
        throw SystemError(call: .epoll, code: code)
    }

    func event(_ index: Int) -> (data: UInt64, readiness: Readiness) {
        precondition(index >= 0 && index < 2 * Self.maxEvents, "the event index is out of range")
        let event = unsafe events[index]
        return (event.data, Readiness(rawValue: event.events))
    }
}
