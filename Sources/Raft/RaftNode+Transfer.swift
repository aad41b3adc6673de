import LeaseholdBase

/// Leadership transfer (thesis §3.10).
extension RaftNode {
    /// Starts to transfer leadership to a voter; without a target, to the most caught-up voter. Does nothing if the target
    /// cannot lead.
    ///
    /// The leader refuses proposals until the transfer is complete. If it takes longer than ``responseTimeout``, the
    /// leader continues as before (trap 23).
    mutating func transferLeadership(
        to wanted: NodeID?, because cause: LeaderState.Transfer.Cause = .request, into effects: inout [RaftEffect]
    ) {
        guard let leader = role.leaderState, let target = wanted ?? mostCaughtUpVoter(leader) else { return }
        guard target != id, membership.voters.contains(target), leader.peerIndex(of: target) != nil else { return }
        guard leader.transfer?.target != target else { return }
        let transfer = LeaderState.Transfer(target: target, cause: cause, deadline: now + responseTimeout)
        marks.hit(.transferBegun)
        role.updateLeaderState { $0.transfer = transfer }
        sendTimeoutNowIfReady(into: &effects)
    }

    /// Tells the target of a transfer to start an election, once it has the whole log.
    mutating func sendTimeoutNowIfReady(into effects: inout [RaftEffect]) {
        guard let leader = role.leaderState, let transfer = leader.transfer, !transfer.isTimeoutNowSent,
            let peer = leader.peerIndex(of: transfer.target), leader.peers[peer].matchIndex == log.lastIndex
        else { return }
        role.updateLeaderState { $0.transfer?.isTimeoutNowSent = true }
        send(.timeoutNow, to: transfer.target, into: &effects)
    }

    /// Starts an election at once, without a pre-vote, because the leader asks for it.
    mutating func handleTimeoutNow(in messageTerm: Term, from sender: NodeID) {
        observeTerm(messageTerm)
        guard messageTerm == term else { return }
        guard case .follower(let follower) = role, follower.leader?.id == sender, canCampaign else { return }
        marks.hit(.campaignedForTransfer)
        becomeCandidate(isTransfer: true)
    }

    /// The voter with the greatest match index, among the eligible ones. Among equals, the one that responded
    /// to the latest round.
    func mostCaughtUpVoter(_ leader: LeaderState, where isEligible: (Progress) -> Bool = { _ in true }) -> NodeID? {
        var best: Progress?
        for peer in leader.peers
        where membership.voters.contains(peer.id) && isEligible(peer) {
            guard let other = best else {
                best = peer
                continue
            }
            if (peer.matchIndex, peer.acknowledgedRound) > (other.matchIndex, other.acknowledgedRound) { best = peer }
        }
        return best?.id
    }
}
