public import LeaseholdBase

/// A leader's view of another member, for status reports.
public struct PeerProgress: Hashable, Sendable {
    /// The member.
    public let id: NodeID
    /// The last index up to which the member's log is durable and matches the leader's, as far as it has acknowledged.
    public let matchIndex: LogIndex
    /// When the member last responded in this term, or nil.
    public let lastContactAt: MonotonicTime?
    /// Whether the member keeps up with the leader. Such a learner may be promoted.
    public let isCaughtUp: Bool
    /// Whether the member needs compacted entries and is being sent a snapshot.
    public let isReceivingSnapshot: Bool
}

/// Why leadership cannot be transferred.
public enum TransferRefusal: Hashable, Sendable {
    /// This node does not lead.
    case notLeader
    /// A transfer to this node is already in progress.
    case transferring(to: NodeID)
    /// The target is the current leader.
    case alreadyLeader
    /// The target is not a voter, or is about to be removed.
    case notVoter(NodeID)
    /// The target has not responded for an election timeout.
    case unresponsive(NodeID)
    /// There is no other responsive voter.
    case noTarget
}

extension RaftNode {
    /// A leader's view of the other members, ordered by ID. Empty on any other node.
    public var peers: [PeerProgress] {
        guard let leader = role.leaderState else { return [] }
        let (timeout, now, membership) = (responseTimeout, now, membership)
        return leader.peers.filter { membership.member($0.id) != nil }.map {
            PeerProgress(
                id: $0.id, matchIndex: $0.matchIndex, lastContactAt: $0.lastContactAt,
                isCaughtUp: $0.isCaughtUp(within: timeout, at: now), isReceivingSnapshot: $0.isReceivingSnapshot)
        }
    }

    /// Why ``RaftEvent/transferLeadership(to:)`` with this target would fail, or nil if it can succeed.
    ///
    /// Use it to answer an operator. The event itself silently does nothing if it cannot start a transfer.
    public func transferRefusal(for target: NodeID?) -> TransferRefusal? {
        guard let leader = role.leaderState else { return .notLeader }
        if let transfer = leader.transfer { return .transferring(to: transfer.target) }
        let (timeout, now) = (responseTimeout, now)
        func isResponsive(_ id: NodeID) -> Bool {
            leader.unresponsiveVoters(among: [id], id: self.id, within: timeout, at: now).isEmpty
        }
        guard let target else {
            return membership.voters.contains { $0 != id && isResponsive($0) } ? nil : .noTarget
        }
        if target == id { return .alreadyLeader }
        guard membership.voters.contains(target) else { return .notVoter(target) }
        return isResponsive(target) ? nil : .unresponsive(target)
    }
}
