package import LeaseholdBase

/// Computes the delays between the acquires of a client that always wants a lease, such as a candidate or a member of a
/// service.
///
/// Such a client tries again after every loss and every failure (trap 61). The delays are random (trap 57), and grow
/// until an acquire succeeds.
///
/// ```swift
/// var pacer = RetryPacer(seed: seed)
/// while true {
///     // … acquire the lease. After the grant:
///     pacer.recordSuccess()
///     // … and after a loss or a failure:
///     let delay = pacer.nextDelay()
/// }
/// ```
package struct RetryPacer: Sendable {
    private let backoff: Backoff
    private var random: RandomSource
    private var failures = 0

    /// Creates a pacer. The caller draws the seed at random.
    package init(
        seed: UInt64, backoff: Backoff = Backoff(shortest: .milliseconds(100), longest: .seconds(10))
    ) {
        self.backoff = backoff
        random = RandomSource(seed: seed)
    }

    /// Records that the lease was granted.
    package mutating func recordSuccess() { failures = 0 }

    /// Counts a failure, and returns the delay before the next acquire: `minimum` plus a random backoff.
    /// - Parameter minimum: The delay that the cluster has asked for.
    package mutating func nextDelay(atLeast minimum: Nanoseconds = .zero) -> Nanoseconds {
        failures += 1
        return minimum + backoff.delay(afterFailures: failures, &random)
    }

    /// Returns the delay after an acquire that a pause has refused. It does not grow, so that the client continues soon
    /// after a pause of any length.
    package mutating func nextDelayDuringPause() -> Nanoseconds { random.duration(in: .seconds(1)...(.seconds(2))) }
}
