public import LeaseholdBase

extension RaftNode {
    /// Changes the membership, if this node leads and the change is allowed.
    ///
    /// The new membership takes effect on each node when its entry is appended, not when it is committed (trap 28). If the
    /// voters change, the membership is joint at first. Once the joint membership is committed, the current leader appends
    /// the final one. Only one change can be in progress.
    ///
    /// The caller must make sure that the new voters can commit entries.
    /// - Parameter identity: The verified identity of the requester, at most 255 bytes. The entry contains it.
    public mutating func proposeMembershipChange(
        _ change: MembershipChange, requestedBy identity: String = "", now: TimeReading
    ) -> MembershipResult {
        advanceClock(to: now)
        do throws(MembershipRefusal) {
            let next = try membership(after: change)
            marks.hit(next.isJoint ? .jointMembershipEntered : .membersChanged)
            appendMembership(next, requestedBy: identity, wallTime: now.wall)
            return .appended(log.lastIndex, term)
        } catch {
            marks.hit(.membershipChangeRefused)
            return .refused(error)
        }
    }

    /// The newest committed membership. Unlike ``membership``, it cannot be rolled back.
    public var committedMembership: Membership { memberships.version(at: commitIndex)?.membership ?? .none }

    /// The index of the newest membership if it is joint or uncommitted, otherwise nil.
    public var membershipChangeInProgress: LogIndex? {
        memberships.isJoint || memberships.currentIndex > commitIndex ? memberships.currentIndex : nil
    }

    private func checkCanStartChange() throws(MembershipRefusal) {
        guard let leader = role.leaderState else { throw .notLeader }
        guard leader.transfer == nil, !leader.isRemoved else { throw .transferring }
        // Two successive leaders could each start a change without knowing of the other's. An entry committed in this
        // leader's term decides which earlier changes count (trap 27).
        guard hasCommittedInTerm else { throw .nothingCommittedInTerm }
        if let index = membershipChangeInProgress { throw .changeInProgress(index) }
    }

    /// The membership that a change would begin now. Throws why the change would be refused.
    public mutating func membership(after change: MembershipChange) throws(MembershipRefusal) -> Membership {
        try checkCanStartChange()
        let next = try membership.applying(change)
        guard next.isJoint, let leader = role.leaderState else { return next }
        let timeout = responseTimeout
        for voter in next.voters where !next.outgoing.contains(voter) {
            guard let index = leader.peerIndex(of: voter) else { continue }
            let peer = leader.peers[index]
            guard peer.isCaughtUp(within: timeout, at: now) else {
                marks.hit(.promotionTooEarly)
                guard peer.isResponsive(within: timeout, at: now) else { throw .unresponsive(voter) }
                throw .notCaughtUp(voter, entriesBehind: log.lastIndex - peer.matchIndex)
            }
        }
        return next
    }

    private mutating func appendMembership(_ next: Membership, requestedBy identity: String = "", wallTime: WallTime) {
        guard let logTime = leaderLogTime else { return }
        let payload = next.payload(requestedBy: identity)
        let (previous, id, now, timeout) = (membership, id, now, responseTimeout)
        unsafe appendAsLeader(.membership, payload: payload.span.bytes, logTime: logTime, wallTime: wallTime)
        let index = log.lastIndex
        memberships.append(next, at: index)
        role.updateLeaderState {
            $0.updatePeers(for: next, replacing: previous, at: index, id: id, now: now, electionTimeout: timeout)
        }
    }

    /// Continues a membership change at the end of a leader's turn.
    mutating func advanceMembershipChange(_ reading: TimeReading, into effects: inout [RaftEffect]) {
        guard let leader = role.leaderState else { return }
        if memberships.isJoint { leaveJointMembership(reading) }
        if !leader.removedPeers.isEmpty {
            let (commitIndex, now, log) = (commitIndex, now, log)
            var marks = marks
            role.updateLeaderState {
                $0.dropNotifiedPeers(commitIndex: commitIndex, log: log, at: now, marking: &marks, into: &effects)
            }
            self.marks = marks
        }
        if leader.isRemoved || !mayStillBeVoter { transferAfterRemoval(into: &effects) }
    }

    /// Appends the final membership once the joint one is committed, and with it an entry of this leader's term, because an
    /// earlier leader may have started the change (trap 35). A leader that is being removed leads until then (trap 32).
    private mutating func leaveJointMembership(_ reading: TimeReading) {
        guard memberships.currentIndex <= commitIndex, hasCommittedInTerm else { return }
        marks.hit(.jointMembershipLeft)
        appendMembership(membership.withoutOutgoingVoters, wallTime: reading.wall)
    }

    /// Whether this node is a voter, or its removal may still be rolled back.
    ///
    /// A removed leader continues to lead, without counting itself, until its removal is committed.
    private var mayStillBeVoter: Bool { memberships.currentIndex > commitIndex || membership.isVoter(id) }

    /// Transfers leadership once this leader's removal is committed. Steps down if no voter can take over (thesis §4.2.2,
    /// trap 33).
    private mutating func transferAfterRemoval(into effects: inout [RaftEffect]) {
        if role.leaderState?.isRemoved == false {
            marks.hit(.removedLeaderTransferred)
            role.updateLeaderState { $0.isRemoved = true }
        }
        if !isTransferring { transferLeadership(to: nil, into: &effects) }
        if !isTransferring { stepDown() }
    }
}

extension RaftNode {
    /// Describes each violated invariant between a leader's membership and its peers.
    func membershipViolations(of leader: LeaderState) -> [String] {
        var found: [String] = []
        if memberships.versions.count > 1, hasCommittedInTerm,
            memberships.versions.count(where: { $0.index > commitIndex }) > 1
        {
            found.append("leads with more than one uncommitted membership")
        }
        // Indices, not elements: an iterator copies each member and each peer, and this runs after every turn.
        let (members, peers) = (membership.members, leader.peers)
        for index in members.indices where members[index].id != id {
            let member = members[index].id
            if !peers.indices.contains(where: { peers[$0].id == member }) {
                found.append("member \(member) gets no entries")
            }
        }
        for index in peers.indices {
            let peer = peers[index].id
            if index > 0, peers[index - 1].id >= peer { found.append("peers are out of order at \(peer)") }
            if !members.indices.contains(where: { members[$0].id == peer }),
                !leader.removedPeers.contains(where: { $0.member.id == peer })
            {
                found.append("peer \(peer) is neither a member nor a removed one")
            }
        }
        return found
    }
}
