import LeaseholdBase

/// The follower's side of log replication.
extension RaftNode {
    /// Handles entries or a heartbeat from a leader.
    mutating func handleAppendEntries(
        _ request: AppendEntriesRequest, _ entries: EntryBatch, into effects: inout [RaftEffect]
    ) {
        guard request.entryCount == entries.count else { return dropInvalidMessage() }
        guard request.term >= term else {
            marks.hit(.staleAppendEntriesRejected)
            // The rejection tells a stale leader the current term. Without it, a node with a greater term could never
            // rejoin the cluster, because its own vote requests are ignored while the leader is alive (trap 8).
            let rejection = AppendEntriesResponse.rejected(
                previousIndex: request.previousIndex, hintIndex: log.lastIndex, hintTerm: log.lastTerm)
            send(.appendEntriesResponse(rejection, round: 0), to: request.sender, into: &effects)
            return
        }
        guard request.isWellFormed(entries) else { return dropInvalidMessage() }
        if request.previousIndex == .zero, let first = entries.headers.first, !canBeginLog(at: first.index) {
            return dropInvalidMessage()
        }
        observeTerm(request.term)
        guard !role.isLeader, termLeader == nil || termLeader == request.sender else { return dropInvalidMessage() }
        recordLeaderContact(request.sender)
        guard checkPreviousEntry(of: request, into: &effects) else { return }
        guard appendMissingEntries(entries, from: request.sender) else { return dropInvalidMessage() }
        let matchIndex = entries.headers.last?.index ?? request.previousIndex
        role.followerState?.leader?.recordMatch(through: matchIndex, round: request.round)
        // Entries after the match index may be a former leader's, so they are not committed yet (trap 13).
        if request.commitIndex > matchIndex { marks.hit(.commitIndexLimitedToMatch) }
        advanceCommitIndex(to: min(request.commitIndex, matchIndex), into: &effects)
    }

    /// Whether the cluster's first entry can have this index, according to this log.
    private func canBeginLog(at index: LogIndex) -> Bool {
        guard log.compactedPosition == .zero else { return index <= log.compactedPosition.index }
        return log.lastIndex == .zero || index == log.index(after: .zero)
    }

    /// Follows the leader of the term, and restarts the election timer.
    private mutating func recordLeaderContact(_ leader: NodeID) {
        termLeader = leader
        ownClock.skippedElections = 0
        if role.followerState == nil { role = .follower(FollowerState()) }
        resetElectionTimer()
        if role.followerState?.leader?.id == leader {
            role.followerState?.leader?.lastContactAt = now
        } else {
            role.followerState?.leader = FollowedLeader(id: leader, lastContactAt: now)
        }
    }

    /// Whether this log has the entry before the new ones. If not, sends a rejection with a hint where the logs may agree.
    ///
    /// The hint is the last index below the rejected one whose term here is at most the leader's term at the rejected
    /// index. All entries after the hint have greater terms here than the leader's entries in that range can have, because
    /// terms never decrease along a log. None of them can match, so the leader skips them all.
    ///
    ///     index       1 2 3 4 5 6 7
    ///     leader      1 1 1 2 2 2 2    probes after index 6, which has term 2
    ///     this node   1 1 1 3 3 3      mismatch at 6; the hint is index 3, term 1, and the leader continues after it
    private mutating func checkPreviousEntry(
        of request: AppendEntriesRequest, into effects: inout [RaftEffect]
    ) -> Bool {
        let previous = request.previousIndex
        // Compacted entries are committed, so every leader has them. Their terms are unknown here, which is no conflict
        // (trap 12).
        if previous < log.compactedPosition.index { return true }
        if log.term(at: previous) == request.previousTerm { return true }
        // A leader that contradicts a committed entry is broken. The log must not be truncated for it (trap 12).
        guard previous > commitIndex else {
            recordDivergence(at: previous, leaderTerm: request.previousTerm, from: request.sender)
            dropInvalidMessage()
            return false
        }
        marks.hit(.appendEntriesRejected)
        let hint = log.greatestIndex(
            atOrBelow: min(previous.previous, log.lastIndex), termAtMost: request.previousTerm)
        let round = role.followerState?.leader?.recordRejection(round: request.round) ?? request.round
        let rejection = AppendEntriesResponse.rejected(
            previousIndex: previous, hintIndex: hint.index, hintTerm: hint.term)
        send(.appendEntriesResponse(rejection, round: round), to: request.sender, into: &effects)
        return false
    }

    /// Appends the entries that this log does not have yet. Returns false if one contradicts a committed entry or holds a
    /// membership that cannot be decoded.
    ///
    /// The log is truncated only at an entry that really conflicts. A late or repeated message may end before this log
    /// does, and the entries that it does not mention may be committed (trap 11).
    private mutating func appendMissingEntries(_ entries: EntryBatch, from leader: NodeID) -> Bool {
        for (offset, header) in entries.headers.enumerated() where header.index >= log.compactedPosition.index {
            if let existingTerm = log.term(at: header.index) {
                if existingTerm == header.term {
                    marks.hit(.duplicateEntriesSkipped)
                    continue
                }
                guard header.index > commitIndex else {
                    recordDivergence(at: header.index, leaderTerm: header.term, from: leader)
                    return false
                }
                truncateLog(after: header.index.previous)
            }
            let payload = entries.payload(at: offset)
            if header.kind == .membership {
                guard let membership = try? Membership(payload: payload) else { return false }
                memberships.append(membership, at: header.index)
            }
            log.append(header, payload: payload)
        }
        releaseLogMemory()
        return true
    }

    /// Sends the leader the acknowledgement that is due, at most once a turn.
    ///
    /// Nothing is acknowledged before the current term is durable: a crash would forget the term, and with it the reason
    /// to reject an older leader (trap 6).
    mutating func sendAppendEntriesResponse(into effects: inout [RaftEffect]) {
        guard let leader = role.followerState?.leader else { return }
        // The snapshot that replaced the log is durable, but the record that installs it is not.
        guard !persistQueue.isResetPending else { return }
        guard persistQueue.durableState.term == term else { return marks.hit(.responseDelayedForTerm) }
        if let response = role.followerState?.leader?.nextResponse(durableIndex: persistQueue.durableIndex) {
            send(response, to: leader.id, into: &effects)
        }
    }
}
