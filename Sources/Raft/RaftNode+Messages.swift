import LeaseholdBase

extension RaftNode {
    /// Dispatches a message from a peer. Each handler decides whether the message's term counts for this node.
    ///
    /// The sender may be missing from the membership. A lagging node must accept entries from a leader that it does not
    /// know yet (trap 34), and must be able to vote for a candidate that it does not know.
    mutating func handleMessage(
        _ message: RaftMessage, _ entries: EntryBatch, from sender: NodeID, now: TimeReading,
        into effects: inout [RaftEffect]
    ) {
        guard sender != id else { return dropInvalidMessage() }
        if isRemoved(sender) { return handleMessageOfRemovedNode(message, from: sender, into: &effects) }
        let term = message.term
        switch message.body {
        case .requestPreVote(let lastIndex, let lastTerm):
            handlePreVoteRequest(for: term, lastIndex: lastIndex, lastTerm: lastTerm, from: sender, into: &effects)
        case .preVoteResponse(let granted):
            countPreVote(in: term, granted: granted, from: sender, into: &effects)
        case .requestVote(let lastIndex, let lastTerm, let isTransfer):
            handleVoteRequest(
                for: term, lastIndex: lastIndex, lastTerm: lastTerm, isTransfer: isTransfer, from: sender,
                into: &effects)
        case .voteResponse(let granted):
            countVote(in: term, granted: granted, from: sender, now: now)
        case .appendEntries(let previousIndex, let previousTerm, let commitIndex, let round, let entryCount):
            let request = AppendEntriesRequest(
                sender: sender, term: term, previousIndex: previousIndex, previousTerm: previousTerm,
                commitIndex: commitIndex, round: round, entryCount: entryCount)
            handleAppendEntries(request, entries, into: &effects)
        case .appendEntriesResponse(let response, let round):
            handleAppendEntriesResponse(response, in: term, round: round, from: sender, into: &effects)
        case .timeoutNow:
            handleTimeoutNow(in: term, from: sender)
        case .removalNotice(let index, let indexTerm):
            handleRemovalNotice(index: index, indexTerm: indexTerm, in: term, into: &effects)
        }
    }

    /// Counts and drops a message that no correct peer sends. Input from peers never traps.
    mutating func dropInvalidMessage() { droppedMessages &+= 1 }

    /// Moves to the term of a message if it is greater than the current one.
    mutating func observeTerm(_ other: Term) { if other > term { advanceTerm(to: other) } }

    /// Sends a message without entries, in the current term unless another is given.
    func send(
        _ body: RaftMessage.Body, in term: Term? = nil, to peer: NodeID, into effects: inout [RaftEffect]
    ) {
        effects.append(
            .send(
                to: peer, RaftMessage(term: term ?? self.term, body: body), entriesFrom: log.lastIndex.next,
                source: .log))
    }
}
