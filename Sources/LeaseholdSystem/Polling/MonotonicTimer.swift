internal import CLeaseholdSystem
package import LeaseholdBase

/// A timer that wakes an event loop at a time of the monotonic clock.
///
/// The timeout of a poll does not advance while the machine is suspended. This timer does, so a deadline that passed
/// during suspension is noticed immediately afterwards (trap 67).
package struct MonotonicTimer: ~Copyable {
    let descriptor: FileDescriptor

    package init() throws(SystemError) {
        descriptor = FileDescriptor(owning: try syscall(.timerfd) { leasehold_timer_create() })
    }

    /// Sets the expiration time and replaces the previous one. `never` turns the timer off.
    package func set(_ time: MonotonicTime) throws(SystemError) {
        _ = try syscall(.timerfd) { leasehold_timer_set(descriptor.number, time.timerValue) }
    }
}

extension MonotonicTime {
    /// The time for a timer of the kernel. Zero turns a timer off, and values above the signed maximum are rejected.
    var timerValue: UInt64 { self == .never ? 0 : min(max(rawValue, 1), UInt64(Int64.max)) }
}
