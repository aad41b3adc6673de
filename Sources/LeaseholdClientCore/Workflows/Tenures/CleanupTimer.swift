package import LeaseholdBase

/// Decides how long cleanup waits for the cluster: the release after a cancelled call, a drain, and a stop.
///
/// Cleanup must not delay a shutdown, because claims expire even without it. A shutdown has several steps, which should
/// not each wait for the full limit. So after one wait has timed out, later waits are short until the cluster answers
/// again.
package struct CleanupTimer: Sendable {
    /// How long a wait lasts without an answer.
    package static let limit = Nanoseconds.seconds(1)
    /// How long a wait lasts after another wait has timed out. It is not zero, because the cluster may have returned
    /// since.
    package static let shortLimit = Nanoseconds.milliseconds(100)
    /// The shortest timeout of a release during a shutdown. The client waits while other releases succeed, which can take
    /// longer than one request may.
    package static let releaseTimeout = Nanoseconds.seconds(60)
    /// How long waits stay short after a timeout. After this time, the timeout says nothing about the cluster any more.
    private static let timeoutValidity = Nanoseconds.seconds(10)

    /// Waits that begin before this time are short.
    private var shortUntil = MonotonicTime.zero
    /// No wait ends before this time. Each release or cancel that ends a claim moves it forward, because a client with many
    /// leases needs longer than ``limit`` to release them all.
    package private(set) var extendedUntil = MonotonicTime.zero
    private var endedClaims = 0

    package init() {}

    /// Returns when a wait that began at `start` times out. A wait that began earlier never times out later.
    package func end(ofWaitSince start: MonotonicTime) -> MonotonicTime {
        max(start + (start < shortUntil ? Self.shortLimit : Self.limit), extendedUntil)
    }

    /// Records that a wait has ended without an answer.
    package mutating func recordTimeout(now: MonotonicTime) { shortUntil = now + Self.timeoutValidity }

    /// Records that the cluster has renewed a lease. The cluster answers again, so waits get the full limit again.
    package mutating func recordRenewal() { shortUntil = .zero }

    /// Records the result of a request. An answered command restores the full limit. Reads are ignored, because a node
    /// without a leader still answers some of them.
    package mutating func recordResult(_ result: RequestResult) {
        switch result {
        case .done(.acquired), .done(.outcome): shortUntil = .zero
        case .done, .notDone, .unknown: break
        }
    }

    /// Extends all waits if ``ClientCounts/endedClaims`` has grown since the last call.
    package mutating func recordEndedClaims(_ total: Int, now: MonotonicTime) {
        guard total > endedClaims else { return }
        (endedClaims, shortUntil, extendedUntil) = (total, .zero, now + Self.limit)
    }
}
