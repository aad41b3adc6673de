package import LeaseholdBase

/// When a command must end, for example if its lease is not renewed.
package struct CommandDeadlines: Hashable, Sendable {
    /// When the command gets TERM.
    package let terminateAt: MonotonicTime
    /// When the command gets KILL.
    package let killAt: MonotonicTime

    /// Creates deadlines from the two times.
    package init(terminateAt: MonotonicTime, killAt: MonotonicTime) {
        self.terminateAt = terminateAt
        self.killAt = killAt
    }

    /// The deadlines for a lease that is held until a given time. Killing a process takes a moment, and a busy machine
    /// reacts late. So KILL comes a twentieth of the TTL, but at most 500 ms, before the lease ends (trap 56).
    package init(heldUntil: MonotonicTime, ttl: Nanoseconds, grace: Nanoseconds) {
        terminateAt = heldUntil - Self.stopMargin(ttl: ttl, grace: grace)
        killAt = heldUntil - Self.stopMargin(ttl: ttl, grace: .zero)
    }

    /// How long before the end of its lease a command gets its first signal.
    package static func stopMargin(ttl: Nanoseconds, grace: Nanoseconds) -> Nanoseconds {
        min(ttl / 20, .milliseconds(500)) + grace
    }

    /// Deadlines that never pass.
    package static var never: CommandDeadlines { CommandDeadlines(terminateAt: .never, killAt: .never) }

    /// The default time between TERM and KILL: a quarter of the TTL, at most 10 s. That leaves time to retry a renewal,
    /// which is first sent after a third of the TTL.
    package static func defaultGrace(ttl: Nanoseconds) -> Nanoseconds { min(ttl / 4, .seconds(10)) }
    /// The longest time between TERM and KILL. A longer one would leave no time to retry a renewal.
    package static func maxGrace(ttl: Nanoseconds) -> Nanoseconds { ttl / 2 }
}
