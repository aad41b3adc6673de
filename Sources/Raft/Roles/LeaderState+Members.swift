import LeaseholdBase

/// A removed member that still gets entries, until it knows about its removal and stops campaigning.
struct RemovedPeer: Hashable, Sendable {
    /// The member, with its last known addresses.
    let member: Member
    /// The index of the membership entry that removed it.
    let removalIndex: LogIndex
    /// When the leader gives up. The peer may never come back.
    let deadline: MonotonicTime
    /// The first round whose heartbeats show that the removal is committed.
    var notificationRound: UInt64?
}

extension LeaderState {
    /// For how many election timeouts a leader tries to reach a removed peer.
    static let removalNoticeTimeouts: Int64 = 10

    /// Updates the peers for a new membership. Added members get entries from now on; removed ones until they know
    /// about their removal.
    mutating func updatePeers(
        for membership: Membership, replacing previous: Membership, at index: LogIndex, id: NodeID, now: MonotonicTime,
        electionTimeout: Nanoseconds
    ) {
        for member in previous.members where membership.member(member.id) == nil && member.id != id {
            let deadline = now + electionTimeout * Self.removalNoticeTimeouts
            removedPeers.append(RemovedPeer(member: member, removalIndex: index, deadline: deadline))
        }
        for member in membership.members where member.id != id {
            guard peerIndex(of: member.id) == nil else { continue }
            let offset = peers.firstIndex { $0.id > member.id } ?? peers.count
            peers.insert(Progress(id: member.id, lastIndex: index, at: now), at: offset)
        }
    }

    /// Stops sending to removed peers that know about their removal, or that took too long. They get no snapshots.
    mutating func dropNotifiedPeers(
        commitIndex: LogIndex, log: RaftLog, at now: MonotonicTime, marking marks: inout MarkSet<RaftMark>,
        into effects: inout [RaftEffect]
    ) {
        for removed in removedPeers {
            guard let offset = removedPeers.firstIndex(of: removed),
                let peer = peerIndex(of: removed.member.id).map({ peers[$0] })
            else {
                continue
            }
            defer {
                if peer.isReceivingSnapshot, self.peerIndex(of: peer.id) == nil {
                    effects.append(.cancelSnapshot(to: peer.id))
                }
            }
            if let round = removed.notificationRound, peer.acknowledgedRound >= round {
                marks.hit(.removedPeerNotified)
                removePeer(peer.id)
            } else if now >= removed.deadline || peer.nextIndex <= log.compactedPosition.index {
                marks.hit(.removedPeerTimedOut)
                removePeer(peer.id)
            } else if removed.notificationRound == nil, commitIndex >= removed.removalIndex,
                peer.matchIndex >= removed.removalIndex
            {
                // Heartbeats of the next round will carry the commit index that includes the removal.
                removedPeers[offset].notificationRound = round + 1
            }
        }
    }

    /// Removes a peer that is not a member.
    mutating func removePeer(_ id: NodeID) {
        peers.removeAll { $0.id == id }
        removedPeers.removeAll { $0.member.id == id }
    }

}
