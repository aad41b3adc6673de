import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// What a client knows of its cluster: the ID, the rules for leases, and another cluster that may have replaced it.
///
/// A cluster that was restored from a backup has a new ID, usually at the same addresses. A client without a configured
/// cluster ID normally stays with the cluster that its survey chose. It moves to another cluster only if it holds no
/// lease, and if that cluster has been the only one with a leader at the endpoints for at least ``changeDelay``.
///
/// The report of one endpoint is enough if the other cluster names the client's cluster as its predecessor, or if the
/// survey could not decide between clusters. Otherwise a majority of the endpoints must report the other cluster, so
/// that one wrong address or DNS record cannot attract the client. A configured cluster ID prevents any move.
struct ClusterView: Sendable {
    /// Another cluster that endpoints report instead of this one.
    private struct Replacement {
        let id: ClusterID
        /// Since when this has been the only other cluster that endpoints report.
        let since: MonotonicTime
        /// Since when endpoints have reported clusters other than the client's.
        let searchingSince: MonotonicTime
        var reportedAt: MonotonicTime
    }

    private let configuration: ClientConfiguration
    private(set) var id: ClusterID
    /// The cluster from whose backup this one was restored, or uninitialized.
    private(set) var predecessor = ClusterID.uninitialized
    /// The strictest rule that was configured or reported.
    private(set) var validityRule: ValidityRule
    private(set) var limits = AdvertisedLimits()
    /// The newest log time that a node has reported.
    private(set) var newestLogTime = LogTime.zero
    /// Until when callers may hold claims that the client does not renew itself.
    private(set) var callerClaimsEndAt = MonotonicTime.zero
    /// Whether a node of this cluster has ever answered. Until then, the log time is unknown.
    private(set) var wasReached = false
    /// Whether a node of this cluster has ever reported a leader.
    private(set) var hasShownLeader = false
    var rollbackDetector = RollbackDetector()
    private var replacement: Replacement?

    init(_ configuration: ClientConfiguration) {
        self.configuration = configuration
        id = configuration.clusterID
        validityRule = configuration.validityRule
    }

    // MARK: Reports of nodes

    /// Adopts the cluster of the first node that answers, unless one is configured.
    mutating func adopt(_ cluster: ClusterID) { if id == .uninitialized { id = cluster } }

    /// Applies the rules in the welcome of a node.
    mutating func apply(_ welcome: ServerHello) {
        validityRule = validityRule.strictest(with: welcome.validityRule)
        limits = welcome.limits
        recordLogTime(welcome.logTime)
        guard welcome.cluster != .uninitialized else { return }
        predecessor = welcome.predecessor
        wasReached = true
    }

    mutating func recordLogTime(_ time: LogTime) { newestLogTime = Swift.max(newestLogTime, time) }

    // MARK: Validity of leases

    /// Returns the time until which the claim certainly holds the lease, according to a status. The validity counts
    /// from when the request was sent, and not from when the answer arrived (trap 67).
    func validityEnd(of status: ClaimStatus, sentAt: MonotonicTime) -> MonotonicTime {
        switch status {
        case .holding(_, let validFor), .ending(_, let validFor, _):
            validityRule.deadline(sentAt: sentAt, validFor: validFor)
        case .waiting, .ended, .unknown: sentAt
        }
    }

    /// Records that a caller may hold a claim until a time. The client stays with its cluster until then.
    mutating func recordCallerClaim(until time: MonotonicTime) {
        callerClaimsEndAt = Swift.max(callerClaimsEndAt, time)
    }

    // MARK: Replacement

    /// How long endpoints must keep reporting another cluster before the client moves there. After a gap of this length
    /// between two reports, the count starts again.
    private var changeDelay: Nanoseconds { Swift.max(configuration.requestTimeout, ClientTiming.clusterChangeDelay) }

    /// Whether endpoints should be asked for their cluster, even if the client has nothing else to do.
    func isSearchingForReplacement(now: MonotonicTime) -> Bool {
        replacement.map { now - $0.searchingSince < changeDelay * 2 } ?? false
    }

    /// Records that the client's cluster has a leader.
    mutating func recordOwnLeader() { (replacement, hasShownLeader) = (nil, true) }

    /// Records that a node belongs to another cluster, which has a leader.
    /// - Returns: Nil if it is too early to move there. Otherwise the time from which the reports of endpoints count.
    ///   The client moves only if every endpoint is connected, or was tried since that time.
    mutating func recordOtherCluster(_ other: ClusterID, now: MonotonicTime) -> MonotonicTime? {
        let known = replacement.flatMap { now - $0.reportedAt < changeDelay ? $0 : nil }
        let since = known?.id == other ? known?.since ?? now : now
        replacement = Replacement(
            id: other, since: since, searchingSince: known?.searchingSince ?? now, reportedAt: now)
        guard now >= callerClaimsEndAt, now - since >= changeDelay else { return nil }
        return Swift.max(since, now - changeDelay)
    }

    /// Moves to another cluster. Log times, tokens and rules of the old one do not apply there.
    mutating func change(to other: ClusterID) {
        self = ClusterView(configuration)
        id = other
    }
}
