internal import CLeaseholdSystem
internal import LeaseholdBase

struct Readiness: OptionSet, Hashable, Sendable {
    let rawValue: UInt32
    static var readable: Readiness { Readiness(rawValue: UInt32(leasehold_event_readable)) }
    static var writable: Readiness { Readiness(rawValue: UInt32(leasehold_event_writable)) }
    /// The descriptor has failed or is closed in both directions. Always reported.
    static var broken: Readiness { Readiness(rawValue: UInt32(leasehold_event_broken)) }
}

/// Waits for descriptors to become ready (level-triggered: epoll, or poll in the portable backend).
///
/// Each descriptor has a number that is returned with its events. Include a generation in it to recognize stale events
/// of a descriptor that was closed and reused within the same turn.
@safe struct Poller: ~Copyable {
    /// Ready descriptors take turns only with those of the same priority. A wait reports up to 256 of each.
    enum Priority {
        case normal
        /// For descriptors that come in thousands. They are reported last, and never hide the others.
        case low
    }

    private let descriptor: FileDescriptor
    /// A second epoll instance, which the first one watches. It is created when it is first needed.
    private var lowPriority: FileDescriptor?
    private let events: UnsafeMutablePointer<leasehold_event>
    private static var maxEvents: Int { 256 }
    /// The event data of the second instance. No other descriptor may be added with it.
    private static var lowPriorityData: UInt64 { .max }

    init() throws(SystemError) {
        descriptor = FileDescriptor(owning: try syscall(.epoll) { leasehold_poller_create() })
        unsafe events = .allocate(capacity: 2 * Self.maxEvents)
    }

    deinit { unsafe events.deallocate() }

    /// Adds a descriptor. Later calls for it must pass the same priority.
    mutating func add(_ number: Int32, _ interest: Readiness, data: UInt64, priority: Priority = .normal)
        throws(SystemError)
    {
        if priority == .low, lowPriority == nil {
            let created = FileDescriptor(owning: try syscall(.epoll) { leasehold_poller_create() })
            try add(created.number, .readable, data: Self.lowPriorityData)
            lowPriority = consume created
        }
        _ = try syscall(.epoll) { leasehold_poller_add(instance(for: priority), number, interest.rawValue, data) }
    }

    func change(_ number: Int32, _ interest: Readiness, data: UInt64, priority: Priority) throws(SystemError) {
        _ = try syscall(.epoll) { leasehold_poller_change(instance(for: priority), number, interest.rawValue, data) }
    }

    func remove(_ number: Int32, priority: Priority = .normal) {
        _ = leasehold_poller_remove(instance(for: priority), number)
    }

    private func instance(for priority: Priority) -> Int32 {
        if priority == .normal { return descriptor.number }
        switch lowPriority {
        case .some(let instance): return instance.number
        case .none: return -1
        }
    }

    /// Waits for events or a timeout. Nil means no timeout. Returns the number of events.
    func wait(atMost timeout: Nanoseconds?) throws(SystemError) -> Int {
        let count = try collectEvents(of: .normal, at: 0, timeout: timeout)
        guard let index = (0..<count).first(where: { event($0).data == Self.lowPriorityData }) else { return count }
        let normalCount = count - 1
        unsafe (events + index).update(from: events + index + 1, count: normalCount - index)
        return try normalCount + collectEvents(of: .low, at: normalCount, timeout: .zero)
    }

    private func collectEvents(of priority: Priority, at offset: Int, timeout: Nanoseconds?) throws(SystemError) -> Int
    {
        let limit = timeout.map { max($0.rawValue, 0) } ?? -1
        let result = unsafe leasehold_poller_wait(
            instance(for: priority), events + offset, Int32(Self.maxEvents), limit)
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
