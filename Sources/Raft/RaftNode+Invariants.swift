import LeaseholdBase

extension RaftNode {
    /// Describes each violated invariant of this node's state. Empty unless there is a bug.
    ///
    /// Tests and the simulator call this after every step. It checks boundaries and does not scan the log.
    public func violations() -> [String] {
        var found = log.violations()
        found.appendViolations(persistQueue.violations(lastIndex: log.lastIndex))
        func check(_ holds: Bool, _ violation: @autoclosure () -> String) { if !holds { found.append(violation()) } }
        check(commitIndex <= log.lastIndex, "commit index \(commitIndex) is after the last index \(log.lastIndex)")
        check(appliedIndex <= commitIndex, "applied index \(appliedIndex) is after the commit index \(commitIndex)")
        if log.releasedIndex > log.baseIndex {
            check(log.releasedIndex <= appliedIndex, "released entry \(log.releasedIndex) is not applied")
            check(log.releasedIndex <= persistQueue.durableIndex, "released entry \(log.releasedIndex) is not durable")
        }
        check(log.lastTerm <= term, "the last entry has term \(log.lastTerm) in term \(term)")
        check(persistQueue.durableState.term <= term, "the term on disk is greater than the current one")
        if persistQueue.durableState.term == term, let vote = persistQueue.durableState.votedFor {
            check(votedFor == vote, "the vote on disk was forgotten")
        }
        check(memberships.currentIndex <= log.lastIndex, "the current membership is after the last index")
        found.appendViolations(memberships.violations())
        switch role {
        case .follower(let follower):
            check(termLeader != id || follower.leader == nil, "follows another leader in a term that it leads")
            if let leader = follower.leader {
                check(leader.id == termLeader, "follows \(leader.id), which does not lead the term")
                check(leader.matchIndex <= log.lastIndex, "match index \(leader.matchIndex) is after the last index")
            }
            if let candidate = follower.pendingVote {
                check(votedFor == candidate, "has a pending vote for a node that it did not vote for")
            }
        case .preCandidate(let election):
            check(election.term == term.next, "asks for pre-votes for term \(election.term) in term \(term)")
        case .candidate(let election):
            check(election.term == term && votedFor == id, "is a candidate without its own vote")
            check(!election.hasRequestedVotes || isVoteDurable(for: id), "requested votes before its own was durable")
        case .leader(let leader):
            check(termLeader == id && isVoteDurable(for: id), "leads without its own durable vote")
            check(log.lastTerm == term, "leads without an entry of its term at the end of the log")
            found.appendViolations(leader.value.violations(lastIndex: log.lastIndex))
            found.appendViolations(membershipViolations(of: leader.value))
        case .stopped: break
        }
        return found
    }
}
