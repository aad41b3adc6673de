package import LeaseholdBase

/// Computes the pause before failed work runs again.
///
/// The pause is random, between half of a limit and the whole limit. The limit starts at 200 ms and doubles with each
/// failure, up to 30 s.
package struct WorkBackoff: Sendable {
    private static let limits = Backoff(shortest: .milliseconds(200), longest: .seconds(30))
    /// Work that has run for this long counts as recovered, and its earlier failures are forgotten.
    static let recoveryTime = Nanoseconds.seconds(30)

    /// Failures in a row.
    private(set) var failures = 0

    package init() {}

    /// Records that an attempt has failed after running for `time`, and returns the pause before the next attempt. An
    /// attempt that ran for at least ``recoveryTime`` resets the limit.
    /// - Parameter minimum: The count of failures in a row is raised to at least this number.
    package mutating func recordFailure(
        after time: Nanoseconds, countingAtLeast minimum: Int = 1, _ random: inout RandomSource
    ) -> Nanoseconds {
        failures = max(minimum, time >= Self.recoveryTime ? 1 : failures + 1)
        let limit = Self.limits.bound(afterFailures: failures)
        return random.jitteredDelay(upTo: limit)
    }
}
