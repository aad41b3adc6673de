import LeaseholdBase

/// The leader's side of log replication.
extension RaftNode {
    /// Appends an entry to this leader's log.
    mutating func appendAsLeader(_ kind: EntryKind, payload: RawSpan, logTime: LogTime, wallTime: WallTime) {
        log.append(
            EntryHeader(
                index: log.lastIndex.next, term: term, logTime: logTime, wallTime: wallTime, kind: kind,
                payloadCount: payload.byteCount), payload: payload)
        releaseLogMemory()
    }

    /// Handles a follower's response to an append.
    mutating func handleAppendEntriesResponse(
        _ response: AppendEntriesResponse, in answered: Term, round: UInt64, from sender: NodeID,
        into effects: inout [RaftEffect]
    ) {
        observeTerm(answered)
        guard answered == term, role.isLeader else {
            recordResponse(in: answered)
            return marks.hit(.staleResponseIgnored)
        }
        let (log, now) = (log, now)
        let effect = role.updateLeaderState {
            $0.handleResponse(response, round: round, from: sender, log: log, at: now)
        }
        switch effect ?? .ignored {
        case .ignored: return
        case .malformed: return dropInvalidMessage()
        case .rejected: break
        case .staleRejection: marks.hit(.staleRejectionIgnored)
        case .snapshotCompleted:
            marks.hit(.snapshotTransferCompleted)
            effects.append(.cancelSnapshot(to: sender))
            commitReplicatedEntries(into: &effects)
            sendTimeoutNowIfReady(into: &effects)
        case .accepted:
            commitReplicatedEntries(into: &effects)
            sendTimeoutNowIfReady(into: &effects)
        }
        confirmLeadership(into: &effects)
    }

    /// Tells each peer the current commit index as soon as its log reaches it, instead of with the next heartbeat. Only a
    /// leader does anything. It costs one message for each peer that gets no further entries.
    public mutating func announceCommitIndex() {
        let commitIndex = commitIndex
        _ = role.updateLeaderState { leader in
            for peer in leader.peers.indices { leader.peers[peer].unannouncedCommit = commitIndex }
        }
    }

    /// Sends each peer the entries that it may get now. Starts a heartbeat round if one is due.
    mutating func sendAppendEntries(into effects: inout [RaftEffect]) {
        let (context, log, now, timeout) = (sendContext, log, now, quorumTimeout)
        var marks = marks
        let isRound = role.updateLeaderState { leader in
            let isRound = leader.startRoundIfDue(
                at: now, heartbeatInterval: context.configuration.heartbeatInterval,
                electionTimeout: timeout)
            leader.sendAppendEntries(context, isRound: isRound, from: log, marking: &marks, into: &effects)
            return isRound
        }
        self.marks = marks
        guard isRound == true else { return }
        confirmLeadership(into: &effects)
        // Repeated with each round, because the first message may have been lost.
        if let transfer = role.leaderState?.transfer, transfer.isTimeoutNowSent {
            send(.timeoutNow, to: transfer.target, into: &effects)
        }
    }

    /// Sends a peer the entries that were read from the journal for it.
    mutating func sendJournalEntries(
        _ entries: EntryBatch, from first: LogIndex, to id: NodeID, into effects: inout [RaftEffect]
    ) {
        let (context, log) = (sendContext, log)
        var marks = marks
        role.updateLeaderState { leader in
            guard let peer = leader.peerIndex(of: id) else { return }
            leader.sendJournalEntries(
                entries, from: first, to: peer, context, log: log, marking: &marks, into: &effects)
        }
        self.marks = marks
    }

    private var sendContext: LeaderState.SendContext {
        LeaderState.SendContext(
            term: term, commitIndex: commitIndex, now: now, responseTimeout: responseTimeout,
            configuration: configuration)
    }
}
