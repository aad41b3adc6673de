internal import CLeaseholdSystem
internal import LeaseholdBase

struct Readiness: OptionSet, Hashable, Sendable {
    let rawValue: UInt32
    static var readable: Readiness { Readiness(rawValue: UInt32(leasehold_event_readable)) }
    static var writable: Readiness { Readiness(rawValue: UInt32(leasehold_event_writable)) }
    /// The descriptor has failed or is closed in both directions. Always reported.
    static var broken: Readiness { Readiness(rawValue: UInt32(leasehold_event_broken)) }
}

/// Waits for descriptors to become ready (epoll, level-triggered).
///
/// Each descriptor has a number that is returned with its events. Include a generation in it to recognize stale events
/// of a descriptor that was closed and reused within the same turn.
@safe struct Poller: ~Copyable {
    private let descriptor: FileDescriptor
    private let events: UnsafeMutablePointer<leasehold_event>
    private static var maxEvents: Int { 256 }

    init() throws(SystemError) {
        descriptor = FileDescriptor(owning: try syscall(.epoll) { leasehold_poller_create() })
        unsafe events = .allocate(capacity: Self.maxEvents)
    }

    deinit { unsafe events.deallocate() }

    func add(_ number: Int32, _ interest: Readiness, data: UInt64) throws(SystemError) {
        _ = try syscall(.epoll) { leasehold_poller_add(descriptor.number, number, interest.rawValue, data) }
    }

    func change(_ number: Int32, _ interest: Readiness, data: UInt64) throws(SystemError) {
        _ = try syscall(.epoll) { leasehold_poller_change(descriptor.number, number, interest.rawValue, data) }
    }

    func remove(_ number: Int32) { _ = leasehold_poller_remove(descriptor.number, number) }

    /// Waits for events or a timeout. Nil means no timeout. Returns the number of events.
    func wait(atMost timeout: Nanoseconds?) throws(SystemError) -> Int {
        let limit = timeout.map { max($0.rawValue, 0) } ?? -1
        let result = unsafe leasehold_poller_wait(descriptor.number, events, Int32(Self.maxEvents), limit)
        if result >= 0 { return Int(result) }
        let code = Errno(rawValue: -result)
        // A signal ends the wait early. Callers handle that like a timeout.
        if code == .interrupted { return 0 }
        throw SystemError(call: .epoll, code: code)
    }

    func event(_ index: Int) -> (data: UInt64, readiness: Readiness) {
        precondition(index >= 0 && index < Self.maxEvents, "the event index is out of range")
        let event = unsafe events[index]
        return (event.data, Readiness(rawValue: event.events))
    }
}
