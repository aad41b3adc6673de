package import LeaseholdBase

/// Decides how long cleanup waits for the cluster: the release after a cancelled call, a drain, and a stop.
///
/// Cleanup must not delay a shutdown, because claims expire without it. A shutdown has several steps, and they share one
/// limit: after a wait has timed out, the others are short until the cluster answers again.
package struct CleanupTimer: Sendable {
    /// How long a wait lasts without an answer.
    package static let limit = Nanoseconds.seconds(1)
    /// How long it lasts after another has timed out. The cluster may have returned since.
    package static let shortLimit = Nanoseconds.milliseconds(100)
    /// A timeout says nothing about waits that begin this much later.
    private static let timeoutValidity = Nanoseconds.seconds(10)

    /// Waits that begin before this time are short.
    private var shortUntil = MonotonicTime.zero
    /// No wait ends before this time. A client with many leases needs more than the limit to release them all.
    private var extendedUntil = MonotonicTime.zero

    package init() {}

    /// Returns when a wait ends, unless the cluster answers before. An earlier wait never ends later.
    package func end(ofWaitSince start: MonotonicTime) -> MonotonicTime {
        max(start + (start < shortUntil ? Self.shortLimit : Self.limit), extendedUntil)
    }

    /// Records that a wait has ended without an answer.
    package mutating func recordTimeout(now: MonotonicTime) { shortUntil = now + Self.timeoutValidity }

    /// Records that the cluster has renewed a lease, and so answers again.
    package mutating func recordRenewal() { shortUntil = .zero }

    /// Records the result of any request. Only commands count: a node without a leader still answers some reads.
    package mutating func recordResult(_ result: RequestResult, now: MonotonicTime) {
        switch result {
        case .done(.acquired), .done(.outcome): (shortUntil, extendedUntil) = (.zero, now + Self.limit)
        case .done, .notDone, .unknown: break
        }
    }
}
