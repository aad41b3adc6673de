import LeaseholdBase

extension RaftNode {
    /// Requests that everything that changed in this turn becomes durable, as one unit. So the term is never on disk without
    /// its vote, nor after entries of that term (trap 6).
    mutating func submitPersistRequest(into effects: inout [RaftEffect]) {
        let state = HardState(term: term, votedFor: votedFor)
        let request = persistQueue.submit(
            state, baseIndex: log.baseIndex, lastIndex: log.lastIndex, commit: commitIndex, at: now)
        if let request { effects.append(.persist(request)) }
    }

    /// Handles that a request and all before it are durable.
    mutating func handlePersisted(
        _ number: PersistNumber, issuedIn term: Term, _ reading: TimeReading, into effects: inout [RaftEffect]
    ) {
        guard let issuedAt = persistQueue.oldestIssuedAt, persistQueue.complete(number, issuedIn: term) else { return }
        adaptiveTimeout.recordWrite(now - issuedAt, at: now)
        resumeAfterPersist(reading, into: &effects)
    }

    /// Does what had to wait until something was durable: grants a vote, requests votes, or commits entries.
    ///
    /// A pending vote is compared with the term and vote on disk, not with what the completed request was for. So a vote of
    /// an earlier term is neither sent nor counted (traps 3, 17, 19).
    private mutating func resumeAfterPersist(_ reading: TimeReading, into effects: inout [RaftEffect]) {
        releaseLogMemory()
        switch role {
        case .follower(let follower):
            guard let candidate = follower.pendingVote, isVoteDurable(for: candidate) else { return }
            role.followerState?.pendingVote = nil
            awaitElectionResult()
            send(.voteResponse(granted: true), to: candidate, into: &effects)
        case .candidate(let election):
            if !election.hasRequestedVotes, isVoteDurable(for: id) {
                requestVotes(for: election, now: reading, into: &effects)
            }
        case .leader: commitReplicatedEntries(into: &effects)
        case .preCandidate, .stopped: break
        }
    }

    /// Whether a vote for the node in the current term is on disk.
    func isVoteDurable(for candidate: NodeID) -> Bool {
        persistQueue.durableState == HardState(term: term, votedFor: candidate)
    }

    /// Releases the memory of entries that are both applied and durable.
    mutating func releaseLogMemory() { log.release(through: min(appliedIndex, persistQueue.durableIndex)) }

    /// Removes the entries after an index, and the memberships in them.
    mutating func truncateLog(after index: LogIndex) {
        precondition(index >= commitIndex, "committed entries are never truncated")
        marks.hit(.conflictTruncated)
        if index < persistQueue.submittedIndex, persistQueue.durableIndex < persistQueue.submittedIndex {
            marks.hit(.truncatedInFlight)
        }
        log.truncate(after: index)
        if memberships.currentIndex > index { marks.hit(.membershipRolledBack) }
        memberships.truncate(after: index)
        persistQueue.recordTruncation(after: index)
    }
}
