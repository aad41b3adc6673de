import LeaseholdBase

/// Decides when requests go directly to the leader again after that has failed. Until then, followers forward them.
///
/// Each failure doubles the pause before the next attempt, from 50 ms to 30 s, with jitter. So a dead path costs a dial
/// or a ping from time to time, and an unstable path does not delay requests each time. The pauses start again at 50 ms
/// when the path has worked for 10 s.
struct DirectPath: Sendable {
    private static let backoff = Backoff(shortest: .milliseconds(50), longest: .seconds(30))
    private static let provenAfter = Nanoseconds.seconds(10)
    /// The shortest pause after a request timed out, so that its retry takes another path.
    static let pauseAfterTimeout = Nanoseconds.seconds(2)

    /// Failures in a row.
    private(set) var failures = 0
    /// When the path is tried again.
    private(set) var retryAt = MonotonicTime.zero
    private var failedAt = MonotonicTime.zero
    private var usedSince: MonotonicTime?

    /// Whether requests may use the path: it has not failed, or the node has answered since, and the pause is
    /// over.
    func isUsable(lastAnsweredAt: MonotonicTime, now: MonotonicTime) -> Bool {
        failures == 0 || (now >= retryAt && lastAnsweredAt > failedAt)
    }

    /// Records that the leader is connected. Returns whether the path works again after a failure.
    mutating func recordUse(now: MonotonicTime) -> Bool {
        guard usedSince == nil else { return false }
        usedSince = now
        return failures > 0
    }

    /// Records a failed dial, a failed request or a lost connection.
    mutating func recordFailure(
        pausingAtLeast pause: Nanoseconds = .zero, now: MonotonicTime, _ random: inout RandomSource
    ) {
        if let usedSince, now - usedSince >= Self.provenAfter { failures = 0 }
        usedSince = nil
        failures += 1
        failedAt = now
        let limit = Self.backoff.bound(afterFailures: failures)
        retryAt = now + Swift.max(pause, random.jitteredDelay(upTo: limit))
    }
}
