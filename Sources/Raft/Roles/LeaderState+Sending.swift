import LeaseholdBase

extension LeaderState {
    /// What a leader's messages contain besides its log.
    struct SendContext {
        let term: Term
        let commitIndex: LogIndex
        let now: MonotonicTime
        let responseTimeout: Nanoseconds
        let configuration: RaftConfiguration
    }

    /// Sends each peer the entries that it may get now. In a new round, peers without entries get a heartbeat.
    ///
    /// A heartbeat follows the last entries sent. A peer that has not received them rejects it, and the leader probes
    /// again. So replication resumes even after every message in flight was lost (trap 18).
    mutating func sendAppendEntries(
        _ context: SendContext, isRound: Bool, from log: RaftLog, marking marks: inout MarkSet<RaftMark>,
        into effects: inout [RaftEffect]
    ) {
        for peer in peers.indices {
            peers[peer].skipIndices(through: log.baseIndex)
            if isRound { peers[peer].isJournalReadPaused = false }
            if peers[peer].nextIndex <= log.compactedPosition.index {
                requestSnapshotTransfer(
                    to: peer, context, isRound: isRound, log: log, marking: &marks, into: &effects)
            }
            let didSend = sendEntries(to: peer, context, from: log, marking: &marks, into: &effects)
            // A heartbeat carries no greater commit index than the peer's match index.
            let announcesCommit = peers[peer].unannouncedCommit.map { $0 <= peers[peer].matchIndex } ?? false
            if announcesCommit { peers[peer].unannouncedCommit = nil }
            if isRound || announcesCommit, !didSend {
                // Compacted entries have no known term, so a peer that needs them is compared at the start of the log.
                let last = max(peers[peer].nextIndex.previous, log.compactedPosition.index)
                sendAppendEntries(
                    to: peer, after: last, through: last, source: .log, context, log: log, into: &effects)
            }
        }
    }

    /// Sends a peer its next entries, as far as the limits allow. Returns whether anything was sent.
    private mutating func sendEntries(
        to peer: Int, _ context: SendContext, from log: RaftLog, marking marks: inout MarkSet<RaftMark>,
        into effects: inout [RaftEffect]
    ) -> Bool {
        let configuration = context.configuration
        var didSend = false
        while peers[peer].nextIndex <= log.lastIndex, peers[peer].nextIndex > log.compactedPosition.index {
            let window = (messages: configuration.maxInFlightMessages, bytes: configuration.maxInFlightBytes)
            guard peers[peer].canSendEntries(maxMessages: window.messages, maxBytes: window.bytes) else {
                if peers[peer].state == .replicate, peers[peer].pendingJournalRead == nil {
                    marks.hit(.inFlightLimitReached)
                }
                break
            }
            let next = peers[peer].nextIndex
            guard next > log.releasedIndex else {
                guard !peers[peer].isJournalReadPaused else { break }
                marks.hit(.journalReadRequested)
                peers[peer].pendingJournalRead = next
                effects.append(
                    .readEntries(for: peers[peer].id, from: next, maxBytes: configuration.maxAppendBytes))
                break
            }
            let (last, bytes) = log.batchEnd(
                from: next, maxBytes: configuration.maxAppendBytes, maxEntries: configuration.maxAppendEntries)
            sendAppendEntries(
                to: peer, after: next.previous, through: last, source: .log, context, log: log, into: &effects)
            peers[peer].recordSent(through: last, bytes: bytes)
            didSend = true
        }
        return didSend
    }

    /// Sends entries that were read from the journal, if the peer still needs them next and the log still contains
    /// them.
    mutating func sendJournalEntries(
        _ entries: EntryBatch, from first: LogIndex, to peer: Int, _ context: SendContext, log: RaftLog,
        marking marks: inout MarkSet<RaftMark>, into effects: inout [RaftEffect]
    ) {
        guard peers[peer].pendingJournalRead == first else { return }
        peers[peer].pendingJournalRead = nil
        var last = first.previous
        var count = 0
        for header in entries.headers {
            guard header.index == last.next, log.term(at: header.index) == header.term else { break }
            last = header.index
            count += 1
        }
        guard count > 0, peers[peer].nextIndex == first, first > log.compactedPosition.index else {
            peers[peer].isJournalReadPaused = true
            return
        }
        marks.hit(.journalEntriesSent)
        sendAppendEntries(
            to: peer, after: first.previous, through: last, source: .readBack, context, log: log, into: &effects)
        peers[peer].recordSent(through: last, bytes: entries.payloadBytes + count * RaftLog.entryOverheadBytes)
    }

    /// Sends the entries after one index up to another, or none.
    ///
    /// Without entries, the message carries no greater commit index than the peer's match index (trap 13).
    private func sendAppendEntries(
        to peer: Int, after previous: LogIndex, through last: LogIndex, source: EntrySource, _ context: SendContext,
        log: RaftLog, into effects: inout [RaftEffect]
    ) {
        let next = previous.next
        let count = last - previous
        // An empty log matches at index zero. It learns the index of the first entry from that entry.
        let previous = previous == log.baseIndex ? .zero : previous
        let body = RaftMessage.Body.appendEntries(
            previousIndex: previous, previousTerm: log.term(at: previous) ?? .zero,
            commit: count == 0 ? min(peers[peer].matchIndex, context.commitIndex) : context.commitIndex,
            round: round, entryCount: Int(count))
        effects.append(
            .send(
                to: peers[peer].id, RaftMessage(term: context.term, body: body), entriesFrom: next,
                source: source))
    }
}
