import LeaseholdBase

extension RaftNode {
    /// Whether a candidate's log is at least as up to date as this one: its last term is greater, or that term is equal
    /// and its last index is not lower (thesis §3.6.1).
    func isUpToDate(lastIndex: LogIndex, lastTerm: Term) -> Bool {
        return (lastTerm, lastIndex) >= (log.lastTerm, log.lastIndex)
    }

    /// Whether another pre-candidate takes precedence over this one: it has the more complete log, or an equal log and
    /// the lower ID.
    private func hasPrecedence(_ other: NodeID, lastIndex: LogIndex, lastTerm: Term) -> Bool {
        (lastTerm, lastIndex) > (log.lastTerm, log.lastIndex)
            || ((lastTerm, lastIndex) == (log.lastTerm, log.lastIndex) && other < id)
    }

    /// Answers a pre-vote request. Neither the term nor the vote changes, whatever the answer (trap 8).
    ///
    /// A refusal carries this node's own term. A lagging node learns the term from it, and then asks for a term that it
    /// can win.
    ///
    /// Two nodes that lose their leader at once would split the vote. So a pre-candidate that grants a pre-vote to a
    /// node with precedence gives up its own round. It also grants a pre-vote to a node without precedence, but
    /// continues its own round. If it refused, no node could win while messages pass in only one direction.
    mutating func handlePreVoteRequest(
        for requestedTerm: Term, lastIndex: LogIndex, lastTerm: Term, from sender: NodeID,
        into effects: inout [RaftEffect]
    ) {
        let isUpToDate = isUpToDate(lastIndex: lastIndex, lastTerm: lastTerm)
        // Each new term would discard the vote that a slow disk is still writing.
        let isVoting = role.followerState?.pendingVote != nil
        guard requestedTerm > term, !hasLiveLeader, !isVoting, canVote, isUpToDate else {
            if hasLiveLeader {
                marks.hit(.preVoteRefusedForLeader)
            } else if !isUpToDate {
                marks.hit(.preVoteRefusedByLog)
            }
            send(.preVoteResponse(granted: false), to: sender, into: &effects)
            sendRemovalNotice(to: sender, into: &effects)
            return
        }
        if case .preCandidate = role {
            if hasPrecedence(sender, lastIndex: lastIndex, lastTerm: lastTerm) {
                marks.hit(.ownPreVoteAbandoned)
                stepDown()
            } else {
                marks.hit(.preVoteGrantedByPreCandidate)
            }
        }
        // On a slow disk, the sender needs long to request the votes, and a second candidate would split them. It gets
        // that time once for each term, because it may be unable to receive this answer.
        if requestedTerm > lastPreVoteTerm {
            lastPreVoteTerm = requestedTerm
            electionDeadline = electionDeadline + (adaptiveTimeout.forWrites(at: now) - configuration.electionTimeout)
        }
        send(.preVoteResponse(granted: true), in: requestedTerm, to: sender, into: &effects)
    }

    /// Counts a pre-vote. A grant counts only for a pre-candidate, and only in the term that it asked about (trap 7).
    mutating func countPreVote(
        in answered: Term, granted: Bool, from sender: NodeID, into effects: inout [RaftEffect]
    ) {
        if !granted, answered > term {
            marks.hit(.termLearnedFromRefusal)
            observeTerm(answered)
        }
        guard case .preCandidate(var election) = role else { return }
        guard !granted || answered == election.term else { return }
        election.recordVote(from: sender, granted: granted)
        role = .preCandidate(election)
        tallyPreVotes(into: &effects)
    }

    /// Answers a vote request. A vote is granted once it is durable (trap 3).
    mutating func handleVoteRequest(
        for requestedTerm: Term, lastIndex: LogIndex, lastTerm: Term, isTransfer: Bool, from sender: NodeID,
        into effects: inout [RaftEffect]
    ) {
        // A node with a live leader ignores greater terms of candidates. Otherwise a node that was partitioned or
        // removed could depose the leader (thesis §4.2.3; trap 10). In a transfer, the leader itself asked for the
        // election.
        if requestedTerm > term {
            if isTransfer || !hasLiveLeader { advanceTerm(to: requestedTerm) } else { marks.hit(.voteRefusedForLeader) }
        }
        guard requestedTerm == term, case .follower(var follower) = role else {
            send(.voteResponse(granted: false), to: sender, into: &effects)
            return
        }
        // Once the term has a known leader, no other node can win it (trap 5).
        let isVoteAvailable = votedFor == nil && termLeader == nil
        let mayVote = isVoteAvailable || votedFor == sender
        guard mayVote, canVote, isUpToDate(lastIndex: lastIndex, lastTerm: lastTerm) else {
            marks.hit(mayVote ? .voteRefusedByLog : .voteRefusedAsAlreadyGiven)
            send(.voteResponse(granted: false), to: sender, into: &effects)
            return
        }
        if isVoteAvailable {
            votedFor = sender
            resetElectionTimer()
        }
        if isVoteDurable(for: sender) {
            send(.voteResponse(granted: true), to: sender, into: &effects)
        } else {
            marks.hit(.voteDelayedForDisk)
            follower.pendingVote = sender
            role = .follower(follower)
        }
    }

    /// Counts a vote for this candidate.
    mutating func countVote(in answered: Term, granted: Bool, from sender: NodeID, now: TimeReading) {
        observeTerm(answered)
        if case .candidate(let election) = role, answered == term, let requestedAt = election.requestedAt {
            adaptiveTimeout.recordDelay(self.now - requestedAt, at: self.now)
        }
        recordResponse(in: answered)
        if granted, answered == term { resumeExpiredElection() }
        guard answered == term, case .candidate(var election) = role, election.hasRequestedVotes else { return }
        election.recordVote(from: sender, granted: granted)
        role = .candidate(election)
        tallyVotes(now: now)
    }
}
