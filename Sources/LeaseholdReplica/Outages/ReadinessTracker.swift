internal import LeaseholdBase
internal import LeaseholdWire

/// Tracks until when a node's round trips make it ready.
///
/// A round trip counts from its beginning, so a response that has waited for a paused process proves nothing. It keeps
/// counting after the leader is lost, so a short election does not take all nodes out of a load balancer.
struct ReadinessTracker: Sendable {
    /// When the last round trip stops counting.
    private(set) var reachableUntil = MonotonicTime.zero
    /// When the last round trip stops counting whose index this node is known to have applied.
    private var caughtUpUntil = MonotonicTime.zero
    /// The oldest round trip whose index this node had not applied. Newer ones do not replace it: under load, a
    /// follower never reaches the newest index.
    private var target: (index: LogIndex, until: MonotonicTime)?
    /// The last ``PeerPing/Report/mustStore`` of a leader.
    var mustStore = LogIndex.zero

    /// Records a round trip, during which the leader had applied the log up to an index.
    mutating func recordRoundTrip(begunAt time: MonotonicTime, leaderApplied: LogIndex, ownApplied: LogIndex) {
        let until = time + NodeReadiness.timeout
        reachableUntil = max(reachableUntil, until)
        caughtUpUntil = readyUntil(applied: ownApplied)
        if leaderApplied <= ownApplied {
            (caughtUpUntil, target) = (max(caughtUpUntil, until), nil)
        } else if target.map({ $0.index <= ownApplied }) ?? true {
            target = (leaderApplied, until)
        }
    }

    /// Until when a node that has applied the log up to an index is reachable and has caught up.
    func readyUntil(applied: LogIndex) -> MonotonicTime {
        guard let target, target.index <= applied else { return caughtUpUntil }
        return max(caughtUpUntil, target.until)
    }
}
