public import LeaseholdBase

/// The members of the cluster, and which of them vote. The payload of a ``EntryKind/membership`` entry.
///
/// While `outgoing` is not empty, the membership is joint: every decision needs a majority of `voters` *and* a majority
/// of `outgoing` (thesis §4.3). A membership takes effect when its entry is appended, and loses it when the entry is
/// truncated (traps 28, 29).
public struct Membership: Hashable, Sendable {
    /// The cluster's ID. Never changes.
    public var clusterID: ClusterID
    /// The cluster from whose backup this one was restored, if any.
    public var predecessor: ClusterID?
    /// All members, ordered by ID.
    public private(set) var members: [Member]
    /// The members whose votes count, in order.
    public private(set) var voters: [NodeID]
    /// The previous voters, in order. Empty unless the membership is joint.
    public private(set) var outgoing: [NodeID]
    /// The members that receive the log and do not vote, in order (trap 31).
    public private(set) var learners: [NodeID]

    /// The greatest ID that any member ever had. IDs are never reused: a node that was unreachable meanwhile would
    /// expect the old data directory under the ID, and refuse the new one even as a leader (trap 36).
    public private(set) var highestID: NodeID

    /// The maximum number of members.
    public static let memberLimit = 32

    /// Creates a membership. Returns nil if it is inconsistent: a voter or learner that is not a member, a member that
    /// is neither, a duplicate ID or zero, no voters, or too many members.
    ///
    /// - Parameter highestID: The greatest ID of earlier members, if it is greater than any current member's.
    public init?(
        clusterID: ClusterID, members: [Member], voters: [NodeID], outgoing: [NodeID] = [], learners: [NodeID] = [],
        highestID: NodeID = NodeID(0), predecessor: ClusterID? = nil
    ) {
        self.clusterID = clusterID
        self.predecessor = predecessor
        self.members = members.sorted { $0.id < $1.id }
        self.voters = voters.sorted()
        self.outgoing = outgoing.sorted()
        self.learners = learners.sorted()
        self.highestID = max(highestID, self.members.last?.id ?? NodeID(0))
        guard isConsistent else { return nil }
    }

    /// The membership of a node that has no bootstrap entry yet.
    public static let none = Membership()

    private init() {
        (clusterID, members, voters, outgoing, learners, highestID) = (.uninitialized, [], [], [], [], NodeID(0))
    }

    /// Whether decisions need two majorities.
    public var isJoint: Bool { !outgoing.isEmpty }

    /// The member with an ID, or nil.
    public func member(_ id: NodeID) -> Member? { members.first { $0.id == id } }

    /// The voter that a learner is going to replace: the one with the same peer address.
    public func voter(sharingAddressWith member: Member) -> NodeID? {
        members.first { $0.id != member.id && $0.peerAddress == member.peerAddress && isVoter($0.id) }?.id
    }

    /// Whether the node's vote counts, in either group.
    public func isVoter(_ id: NodeID) -> Bool { voters.contains(id) || outgoing.contains(id) }

    /// Whether the voters that satisfy a condition are a quorum. In a joint membership, both groups must have a
    /// majority.
    public func isQuorum(_ isCounted: (NodeID) -> Bool) -> Bool {
        Quorum.isMajority(of: voters, isCounted) && (!isJoint || Quorum.isMajority(of: outgoing, isCounted))
    }

    private var isConsistent: Bool {
        let ids = members.map(\.id)
        guard !voters.isEmpty, members.count <= Self.memberLimit, ids.first != NodeID(0) else { return false }
        for list in [ids, voters, outgoing, learners] {
            for (left, right) in zip(list, list.dropFirst()) where left == right { return false }
        }
        for id in voters + outgoing + learners where !ids.contains(id) { return false }
        for id in ids where !isVoter(id) && !learners.contains(id) { return false }
        for id in learners where isVoter(id) { return false }
        return true
    }
}
