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
    /// Whether the member has responded within ``RaftNode/storageTimeout``.
    public var isResponsive = true
    /// Whether the member does not store entries within that time.
    public var isLagging = false
}

extension RaftNode {
    /// A leader's view of the other members, ordered by ID. Empty on any other node.
    public var peers: [PeerProgress] {
        guard let leader = role.leaderState else { return [] }
        let (timeout, now, membership) = (responseTimeout, now, membership)
        return leader.peers.filter { membership.member($0.id) != nil }.map {
            PeerProgress(
                id: $0.id, matchIndex: $0.matchIndex, lastContactAt: $0.lastContactAt,
                isCaughtUp: $0.isCaughtUp(within: timeout, at: now), isReceivingSnapshot: $0.isReceivingSnapshot,
                isResponsive: $0.isResponsive(within: storageTimeout, at: now), isLagging: isLagging($0))
        }
    }
}
