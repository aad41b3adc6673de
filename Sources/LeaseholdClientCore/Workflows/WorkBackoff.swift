package import LeaseholdBase

/// The pauses before failed work runs again: between half and all of a limit that doubles from 200 ms to 30 s.
package struct WorkBackoff: Sendable {
    private static let limits = Backoff(shortest: .milliseconds(200), longest: .seconds(30))
    /// Work that has run for this long has recovered.
    static let recoveryTime = Nanoseconds.seconds(30)

    /// Failures in a row.
    private(set) var failures = 0

    package init() {}

    /// Records the failure of an attempt that ran for this time, and returns the pause. A long attempt resets the limit.
    /// - Parameter minimum: The least number of failures in a row that the attempt counts as.
    package mutating func recordFailure(
        after time: Nanoseconds, countingAtLeast minimum: Int = 1, _ random: inout RandomSource
    ) -> Nanoseconds {
        failures = max(minimum, time >= Self.recoveryTime ? 1 : failures + 1)
        let limit = Self.limits.bound(afterFailures: failures)
        return random.duration(in: (limit / 2)...limit)
    }
}
