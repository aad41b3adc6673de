internal import LeaseModel
internal import LeaseholdBase

/// The longest hold time of recently requested leases. A *hold time* is how long a lease may stay taken after its last
/// renewal: its TTL plus its lock-delay. The suggested quarantine of a restore is based on it.
///
/// Values are kept for at least 30 and at most 60 days of log time, so that one experiment with a long TTL does not
/// lengthen every later quarantine.
struct LongestHold: BitwiseCopyable, Hashable, Sendable {
    static let window = Nanoseconds.seconds(30 * 86_400)

    /// The longest hold time since ``since``, and in the window before.
    var current = Nanoseconds.zero
    var previous = Nanoseconds.zero
    var since = LogTime.zero

    /// The hold time of a claim. The lock-delay of a member of a service blocks nobody and does not count. That of a
    /// reader blocks writers.
    static func holdTime(ttl: Nanoseconds, lockDelay: Nanoseconds, capacity: UInt32) -> Nanoseconds {
        capacity == Limits.unlimited ? ttl : ttl + lockDelay
    }

    /// The longest hold time in both windows.
    var longest: Nanoseconds { max(current, previous) }

    /// Records the hold time of a requested lease.
    mutating func record(_ time: Nanoseconds, at now: LogTime) {
        let age = now - since
        if age >= Self.window {
            previous = age >= Self.window * 2 ? .zero : current
            (current, since) = (.zero, now)
        }
        current = max(current, time)
    }
}
