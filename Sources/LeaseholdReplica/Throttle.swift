internal import LeaseholdBase

/// Allows a log line or a check at most once per interval. The first one is allowed at once.
struct Throttle: Sendable {
    private let interval: Nanoseconds
    private var next = MonotonicTime.zero

    init(interval: Nanoseconds) { self.interval = interval }

    /// Whether it is allowed now. If so, the next interval begins.
    mutating func allow(now: MonotonicTime) -> Bool {
        guard now >= next else { return false }
        next = now + interval
        return true
    }
}
