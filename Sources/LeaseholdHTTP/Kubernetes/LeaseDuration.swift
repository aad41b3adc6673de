internal import LeaseModel
package import LeaseholdBase

/// The `leaseDurationSeconds` of a Lease, and the times that Leasehold derives from it.
///
/// The claim must outlast a leader that can no longer renew. The slowest one is client-go with `ReleaseOnCancel`, which
/// stops its work only after it has tried to release. With its usual 15 s, 10 s and 2 s, it leads for this long after
/// the server has received its last successful renewal:
///
///      1.5 s  until the reply, from which it counts (``replyLimit``)
///      2   s  RetryPeriod, before the next renewal
///     10   s  RenewDeadline, for the attempts to renew
///     10   s  RenewDeadline again, as the timeout of the release
///     23.5 s
///
/// Its clock may be 1 % slow and the cluster's 1 % fast, which makes 23.5 s × 1.01 / 0.99 = 23.98 s on the cluster's
/// clock. The TTL is therefore 24 s, or 1.6 times the duration.
package struct LeaseDuration: Sendable {
    package let seconds: Int32

    /// The TTL for each second of the duration.
    private static let ttlPerSecond = Nanoseconds.milliseconds(1_600)

    package init(seconds: Int32) { self.seconds = seconds }

    /// The TTL of the claim.
    package var ttl: Nanoseconds { Self.ttlPerSecond * Int64(seconds) }

    /// How long after the arrival of an acquire or a renewal its success may still be reported.
    package var replyLimit: Nanoseconds { .milliseconds(Int64(seconds) * 100) }

    /// How long after the last renewal a release shows that the work has stopped.
    ///
    /// client-go releases within RetryPeriod if its caller has cancelled the work. A release after RenewDeadline comes
    /// from a leader that has failed to renew, and that works on until it gets the reply, which may be lost.
    package var releaseLimit: Nanoseconds { .milliseconds(Int64(seconds) * 500) }

    /// The error for a duration whose TTL is outside these limits.
    static func outOfRange(minimumTTL: Nanoseconds, maximumTTL: Nanoseconds) -> HTTPError {
        let least = max(1, (minimumTTL.rawValue - 1) / ttlPerSecond.rawValue + 1)
        let most = maximumTTL.rawValue / ttlPerSecond.rawValue
        return HTTPError(
            .ttlOutOfRange,
            "spec.leaseDurationSeconds must be from \(least) to \(most), because a Lease is held for 1.6 times its "
                + "duration, and ttl-minimum and ttl-maximum allow \(formatDuration(minimumTTL)) to "
                + formatDuration(maximumTTL))
    }
}
