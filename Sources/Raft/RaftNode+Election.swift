import LeaseholdBase

extension RaftNode {
    /// Whether this node may start an election.
    ///
    /// Learners, nodes that know about their removal, wiped data directories and nodes without a bootstrap entry may not
    /// (traps 10, 36). A node with a stalled disk first waits for it, so that a node with a faster disk wins.
    ///
    /// A node may campaign even if the newest membership in its log removes it, as long as that entry may be uncommitted.
    /// The other nodes may all lack the entry, and then only this node can win (thesis §4.2.2).
    var canCampaign: Bool {
        memberships.mayBeVoter(id, commitIndex: commitIndex) && isCurrentIncarnation && hasReachedRemoval
            && !isDiskStalled && !isAbstaining && term.next > term
    }

    /// Whether this node may grant votes and pre-votes.
    var canVote: Bool { isCurrentIncarnation && !isAbstaining }

    mutating func setAbstaining(_ abstains: Bool) {
        isAbstaining = abstains
        guard abstains else { return }
        if role.followerState == nil { stepDown() } else { role.followerState?.pendingVote = nil }
    }

    /// Whether the membership lists this node with the incarnation of its data directory, or not at all (trap 36).
    var isCurrentIncarnation: Bool {
        guard let member = membership.member(id) else { return true }
        return member.incarnation == configuration.incarnation
    }

    /// Whether this node heard from a leader within the minimum election timeout, or is the leader itself.
    var hasLiveLeader: Bool {
        switch role {
        case .leader: return true
        case .follower(let follower):
            guard let leader = follower.leader else { return false }
            return now - leader.lastContactAt < configuration.electionTimeout
        case .preCandidate, .candidate, .stopped: return false
        }
    }

    /// Starts a pre-vote, if this node may campaign.
    mutating func handleElectionTimeout(into effects: inout [RaftEffect]) {
        if case .candidate(let election) = role {
            // The next election would wait for the same disk.
            guard let requestedAt = election.requestedAt else { return resetElectionTimer() }
            adaptiveTimeout.recordExpiry(in: term, waitingSince: requestedAt)
            expiredElection = (election, log.lastIndex, log.lastTerm)
        }
        let isSkipped = canCampaign && skipElectionForClock()
        guard canCampaign, !isSkipped else {
            marks.hit(isSkipped ? .electionSkippedForClock : .campaignNotAllowed)
            if isSkipped { expiredElection = nil }
            // Forgets only the unresponsive leader. A vote that is being written to disk still counts.
            role.followerState?.leader = nil
            if role.followerState == nil { role = .follower(FollowerState()) }
            resetElectionTimer()
            return
        }
        startPreVote(into: &effects)
    }

    /// Shortens the election timeout if the lost connection was the one to the leader.
    ///
    /// A closed or refused connection suggests that the leader has crashed. This node forgets the leader, so that it can
    /// grant votes, and asks for pre-votes after a short random delay. If the leader is alive, the nodes that hear from it
    /// refuse, and nothing changes. A crashed leader is replaced in much less than an election timeout.
    mutating func handleConnectionLoss(to peer: NodeID) {
        guard let follower = role.followerState, follower.leader?.id == peer else { return }
        marks.hit(.electionHastenedByDisconnect)
        role.followerState?.leader = nil
        let delay = randomSource.duration(in: .zero...max(.zero, configuration.maxDisconnectDelay))
        electionDeadline = min(electionDeadline, now + delay)
    }

    /// Asks the other voters whether they would elect this node. Neither the term nor the vote changes (trap 8).
    ///
    /// The round needs no longer timeout on a slow network: the next one asks for the same term, and counts late answers.
    mutating func startPreVote(into effects: inout [RaftEffect]) {
        var election = ElectionRound(term: term.next)
        election.recordVote(from: id, granted: true)
        role = .preCandidate(election)
        resetElectionTimer()
        let request = RaftMessage.Body.requestPreVote(lastIndex: log.lastIndex, lastTerm: log.lastTerm)
        for voter in membership.members where voter.id != id && membership.isVoter(voter.id) {
            send(request, in: election.term, to: voter.id, into: &effects)
        }
        tallyPreVotes(into: &effects)
    }

    /// Starts an election in the next term, with a vote for itself. The other votes are requested once that is durable.
    ///
    /// To request them sooner would be unsafe. The node could crash before its vote and the end of its log are on disk,
    /// restart with a shorter log, and campaign in the same term again. Votes granted for the longer log would then count
    /// for the shorter one. The write of the vote completes only after the whole log before it is durable.
    mutating func becomeCandidate(isTransfer: Bool) {
        advanceTerm(to: term.next)
        votedFor = id
        role = .candidate(ElectionRound(term: term, isTransfer: isTransfer))
        resetElectionTimer()
    }

    /// Counts the candidate's own vote, which is durable now (trap 3), and requests the others.
    mutating func requestVotes(
        for pendingElection: ElectionRound, now reading: TimeReading, into effects: inout [RaftEffect]
    ) {
        var election = pendingElection
        election.requestedAt = now
        awaitElectionResult()
        election.recordVote(from: id, granted: true)
        role = .candidate(election)
        let request = RaftMessage.Body.requestVote(
            lastIndex: log.lastIndex, lastTerm: log.lastTerm, transfer: election.isTransfer)
        for voter in membership.members where voter.id != id && membership.isVoter(voter.id) {
            send(request, to: voter.id, into: &effects)
        }
        tallyVotes(now: reading)
    }

    /// Continues the election of this term after its timeout, because a vote has arrived after all.
    ///
    /// Votes do not expire, and pre-votes have promised nothing. With the same term and log, and no known leader, this node
    /// is in the same state as a candidate with a longer timeout.
    mutating func resumeExpiredElection() {
        guard let expired = expiredElection.take(), expired.round.term == term, termLeader == nil, canCampaign,
            (expired.lastIndex, expired.lastTerm) == (log.lastIndex, log.lastTerm)
        else { return }
        marks.hit(.electionResumedByLateVote)
        role = .candidate(expired.round)
        awaitElectionResult()
    }

    /// Enters a greater term as a follower without a leader and without a vote.
    ///
    /// A follower's election timer keeps running: the node that caused the new term may be unable to win it.
    mutating func advanceTerm(to greater: Term) {
        precondition(greater > term, "a term never decreases")
        if role.isLeader { marks.hit(.steppedDownForTerm) }
        term = greater
        votedFor = nil
        termLeader = nil
        if case .follower = role {} else { resetElectionTimer() }
        role = .follower(FollowerState())
    }

    /// Starts the real election if a quorum would elect this node.
    mutating func tallyPreVotes(into effects: inout [RaftEffect]) {
        guard case .preCandidate(let election) = role else { return }
        switch election.tally(membership) {
        case .won:
            if canCampaign { becomeCandidate(isTransfer: false) }
        case .lost: stepDown()
        case .undecided: break
        }
    }

    /// Becomes the leader, or gives up, once the votes decide the election.
    mutating func tallyVotes(now reading: TimeReading) {
        guard case .candidate(let election) = role else { return }
        switch election.tally(membership) {
        case .won: becomeLeader(now: reading)
        case .lost:
            marks.hit(.voteLost)
            stepDown()
        case .undecided: break
        }
    }

    /// Becomes the leader and appends an empty entry. Its commit also commits the entries of earlier terms before it
    /// (thesis §3.6.2 and §6.4; trap 1).
    private mutating func becomeLeader(now reading: TimeReading) {
        termLeader = id
        let leader = LeaderState(
            id: id, membership: membership, log: log, heartbeat: configuration.heartbeatInterval, at: now)
        role = .leader(Boxed(leader))
        appendAsLeader(.empty, payload: RawSpan(), logTime: leader.logClock.logTime, wallTime: reading.wall)
    }
}
