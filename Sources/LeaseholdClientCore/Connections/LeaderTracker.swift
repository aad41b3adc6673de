import LeaseholdBase
import LeaseholdWire

/// Which endpoint leads the cluster, according to the reports of nodes.
///
/// Of two reports, the one with the higher term is right. The tracker keeps two answers apart:
///
/// - The *reported* leader is the one in the newest report. It stays even if the client cannot reach it.
/// - The ``leader`` is the endpoint that the client follows. It is forgotten as soon as that endpoint fails, or says that it does
///   not lead.
struct LeaderTracker: Sendable {
    /// After this many reports of an older term in a row, the client believes them. A rollback lowers the term.
    private static let maxStaleReports = 20

    /// The endpoint that the client follows. It need not be connected yet.
    private(set) var leader: EndpointIndex?
    /// The term in which the client has last followed a leader.
    private var followedTerm = Term.zero
    private(set) var reportedLeader: EndpointIndex?
    private(set) var reportedNode: NodeID?
    private(set) var reportedTerm = Term.zero
    /// The reports since the client has last followed a leader. The pauses between pings grow with them.
    private(set) var fruitlessReports = 0
    private var staleReports = 0

    /// The endpoint to which a direct connection is worth trying.
    var likelyLeader: EndpointIndex? { leader ?? reportedLeader }

    /// The endpoint that an earlier state of the tracker named, if another one is reported for a later term now.
    func deposedLeader(since earlier: LeaderTracker) -> EndpointIndex? {
        reportedTerm > earlier.reportedTerm && reportedLeader != earlier.reportedLeader ? earlier.reportedLeader : nil
    }

    /// Counts a report. Returns false if its term is over, which a node that was paused may not know yet.
    mutating func beginReport(_ hint: LeaderHint) -> Bool {
        fruitlessReports += 1
        if hint.node != nil { staleReports = hint.term < followedTerm ? staleReports + 1 : 0 }
        if staleReports > Self.maxStaleReports {
            followedTerm = .zero
            reportedTerm = .zero
            staleReports = 0
        }
        return hint.term >= followedTerm
    }

    /// Records the leader that the newest report names.
    /// - Parameter endpoint: Nil if the client has no endpoint for that node.
    mutating func recordReportedLeader(_ hint: LeaderHint, at endpoint: EndpointIndex?) {
        assert(hint.term >= reportedTerm, "an older report is ignored")
        reportedLeader = endpoint
        reportedNode = hint.node
        reportedTerm = hint.term
    }

    /// Follows a leader. Returns whether the endpoint or the term is new.
    mutating func follow(_ endpoint: EndpointIndex, in term: Term) -> Bool {
        let isNew = leader != endpoint || followedTerm != term
        leader = endpoint
        followedTerm = term
        fruitlessReports = 0
        return isNew
    }

    /// Stops following an endpoint, if the client follows it.
    mutating func stopFollowing(_ endpoint: EndpointIndex) { if leader == endpoint { leader = nil } }

    /// Forgets all leaders and terms, because the client has moved to another cluster.
    mutating func forgetCluster() {
        leader = nil
        followedTerm = .zero
        reportedLeader = nil
        reportedNode = nil
        reportedTerm = .zero
        fruitlessReports = 0
    }
}
