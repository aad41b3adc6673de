#if PLANTED_BUGS
import LeaseholdBase

/// Wrong versions of the rules, which the simulator must detect. A result of true means that the right rule is skipped.
extension RaftNode {
    mutating func commitWithPlantedBug(into effects: inout [RaftEffect]) -> Bool {
        if let reached = miscountedIndex, reached > commitIndex, log.term(at: reached) == term {
            advanceCommitIndex(to: reached, into: &effects)
            return true
        }
        guard
            let replicated = role.leaderState?.replicatedIndex(membership, id: id, durable: persistQueue.durableIndex)
        else { return false }
        if planted(.stalledLeaderStays) { return replicated > persistQueue.durableIndex }
        let isOffByOne = planted(.olderTermOffByOne) && replicated.next >= role.leaderState?.termStartIndex ?? .zero
        guard planted(.olderTermByCounting) || isOffByOne, replicated > commitIndex else { return false }
        advanceCommitIndex(to: replicated, into: &effects)
        return true
    }

    mutating func checkForStallWithPlantedBug(into effects: inout [RaftEffect]) -> Bool {
        if planted(.leaderWithoutCommitsStays) { return commitIndex <= durableIndex }
        guard planted(.slowLeaderAlwaysYields) else { return planted(.stalledLeaderStays) }
        if isDiskStalled, !isTransferring { transferLeadership(to: nil, because: .stall, into: &effects) }
        return true
    }

    /// The replicated index of a leader that counts wrongly.
    private var miscountedIndex: LogIndex? {
        if planted(.leaderCountsItselfEarly) {
            return role.leaderState?.replicatedIndex(membership, id: id, durable: log.lastIndex)
        }
        guard planted(.commitWithoutQuorum), let peers = role.leaderState?.peers else { return nil }
        return peers.map(\.matchIndex).reduce(persistQueue.durableIndex, max)
    }

    mutating func commitUnmatchedEntries(for request: AppendEntriesRequest, into effects: inout [RaftEffect]) {
        advanceCommitIndex(to: min(request.commitIndex, log.lastIndex), into: &effects)
    }

    mutating func truncateWithoutConflict(for request: AppendEntriesRequest) {
        if request.previousIndex < log.lastIndex { truncateLog(after: max(commitIndex, request.previousIndex)) }
    }

    mutating func acknowledgeWithPlantedBug(into effects: inout [RaftEffect]) -> Bool {
        let isTermDurable = !persistQueue.isResetPending && persistQueue.durableState.term == term
        let skipsSync = planted(.appendBeforeSync) && isTermDurable
        let index = skipsSync ? log.lastIndex : persistQueue.durableIndex
        guard skipsSync || planted(.appendBeforeTermDurable), let leader = role.followerState?.leader,
            let response = role.followerState?.leader?.nextResponse(durableIndex: index)
        else { return false }
        send(response, to: leader.id, into: &effects)
        return true
    }

    mutating func countPreVoteAsVote(from sender: NodeID) -> Bool {
        guard case .candidate(var election) = role, election.hasRequestedVotes else { return false }
        election.recordVote(from: sender, granted: true)
        role = .candidate(election)
        tallyVotes(now: TimeReading(monotonic: now, wall: .zero))
        return true
    }

    mutating func campaignBeforeVoteIsDurable(into effects: inout [RaftEffect]) {
        becomeCandidate(isTransfer: false)
        requestVotes(for: ElectionRound(term: term), now: TimeReading(monotonic: now, wall: .zero), into: &effects)
    }
}
#endif
