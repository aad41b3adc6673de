package import LeaseholdBase

/// Exponential backoff with full jitter: each delay is random, up to a limit that doubles with each failure. The
/// randomness keeps clients that failed together from retrying together (trap 57).
package struct Backoff: Hashable, Sendable {
    /// The limit after the first failure.
    package var shortest: Nanoseconds
    /// The limit after many failures.
    package var longest: Nanoseconds

    /// Creates a backoff between two limits.
    @inlinable package init(shortest: Nanoseconds, longest: Nanoseconds) {
        self.shortest = shortest
        self.longest = longest
    }

    /// Returns the longest delay after a number of failures.
    package func bound(afterFailures failures: Int) -> Nanoseconds {
        let doublings = Swift.min(Swift.max(failures - 1, 0), 32)
        return Swift.max(.zero, Swift.min(longest, shortest * (1 << Int64(doublings))))
    }

    /// Returns a random delay after a number of failures.
    package func delay(afterFailures failures: Int, _ random: inout RandomSource) -> Nanoseconds {
        random.duration(in: .zero...bound(afterFailures: failures))
    }

    /// Returns the backoff for renewals. Its limit starts at 50 ms, or at a twentieth of the TTL if that is shorter,
    /// and grows to a tenth of the TTL.
    package static func renewal(ttl: Nanoseconds) -> Backoff {
        Backoff(shortest: Swift.min(.milliseconds(50), ttl / 20), longest: ttl / 10)
    }
}
