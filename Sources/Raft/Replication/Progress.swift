import LeaseholdBase

/// A leader's view of one peer's log, and the messages in flight to it.
struct Progress: Sendable {
    /// How the leader sends entries to a peer.
    enum State: Hashable, Sendable {
        /// The leader does not know where the logs match. It sends one message with entries at a time, up to
        /// `sentThrough`, and ``nextIndex`` moves only when the peer responds.
        case probe(sentThrough: LogIndex?)
        /// The logs match up to ``nextIndex``. The leader pipelines messages, and ``nextIndex`` moves with each.
        case replicate
        /// The peer needs compacted entries. It is being sent a snapshot, and gets no entries. `progressedAt` is when
        /// the transfer started or last made progress.
        case snapshot(progressedAt: MonotonicTime)
    }

    struct Sent: Sendable, BitwiseCopyable {
        var last: LogIndex
        var bytes: Int
    }

    let id: NodeID
    /// A commit index that the peer should learn at once.
    var unannouncedCommit: LogIndex?
    /// The last index up to which the peer's log is durable and matches this one. Never decreases.
    private(set) var matchIndex = LogIndex.zero
    /// The next index to send. Always greater than ``matchIndex``.
    private(set) var nextIndex: LogIndex
    private(set) var state = State.probe(sentThrough: nil)
    /// The greatest round that the peer has acknowledged in this term.
    private(set) var acknowledgedRound: UInt64 = 0
    /// When the peer last responded in this term.
    private(set) var lastContactAt: MonotonicTime?
    private var catchUp: CatchUp
    /// The first index that is being read from the journal for this peer.
    var pendingJournalRead: LogIndex?
    /// Whether the last journal read failed. It is repeated in the next round.
    var isJournalReadPaused = false
    /// The earliest time for another snapshot transfer.
    private(set) var snapshotRetryAt = MonotonicTime.zero
    private var inFlight = Deque<Sent>()
    private var inFlightBytes = 0

    /// Starts probing at the end of the leader's log, because most peers have all of it.
    init(id: NodeID, lastIndex: LogIndex, at now: MonotonicTime) {
        self.id = id
        nextIndex = lastIndex.next
        catchUp = CatchUp(through: lastIndex, at: now)
    }

    /// The number of unacknowledged messages with entries.
    var inFlightMessages: Int { inFlight.count }

    /// Whether the peer may be sent more entries now.
    func canSendEntries(maxMessages: Int, maxBytes: Int) -> Bool {
        guard pendingJournalRead == nil else { return false }
        switch state {
        case .probe(let sentThrough): return sentThrough == nil
        case .replicate: return inFlight.count < maxMessages && inFlightBytes < maxBytes
        case .snapshot: return false
        }
    }

    /// Records a message with the entries from ``nextIndex`` up to an index.
    mutating func recordSent(through last: LogIndex, bytes: Int) {
        switch state {
        case .probe: state = .probe(sentThrough: last)
        case .replicate:
            nextIndex = last.next
            inFlight.append(Sent(last: last, bytes: bytes))
            inFlightBytes += bytes
        case .snapshot: break
        }
    }

    /// Records that the peer responded to a round.
    mutating func recordContact(round: UInt64, at now: MonotonicTime) {
        acknowledgedRound = max(acknowledgedRound, round)
        lastContactAt = now
    }

    /// Whether the peer responded within a time.
    func isResponsive(within limit: Nanoseconds, at now: MonotonicTime) -> Bool {
        guard let lastContactAt else { return false }
        return now - lastContactAt < limit
    }

    /// Whether the peer keeps up while the log grows.
    func isCaughtUp(within limit: Nanoseconds, at now: MonotonicTime) -> Bool {
        isResponsive(within: limit, at: now) && catchUp.isDone(within: limit, at: now)
    }

    /// How long the peer needs to store the entries that the leader has.
    func catchUpDuration(at now: MonotonicTime) -> Nanoseconds { catchUp.duration(at: now) }

    /// Records that the peer's log matches this one durably up to an index. A late response with a lower index changes
    /// nothing.
    ///
    /// An accepted probe starts the pipeline after the entries that were sent with it. If they were lost, the peer
    /// rejects the next message and probing resumes. That costs one round trip and loses nothing.
    ///
    /// A snapshot transfer ends once the peer has the last compacted entry.
    mutating func recordMatch(_ index: LogIndex, of log: RaftLog, at now: MonotonicTime) {
        matchIndex = max(matchIndex, index)
        catchUp.recordMatch(matchIndex, lastIndex: log.lastIndex, at: now)
        switch state {
        case .probe(let sentThrough):
            nextIndex = max(nextIndex, sentThrough?.next ?? nextIndex)
            state = .replicate
        case .replicate: break
        case .snapshot: if matchIndex >= log.compactedPosition.index { state = .replicate }
        }
        nextIndex = max(nextIndex, matchIndex.next)
        while let first = inFlight.first, first.last <= matchIndex {
            inFlightBytes -= first.bytes
            _ = inFlight.popFirst()
        }
    }

    /// Whether a rejection refers to a message that still matters.
    ///
    /// While probing, only the message in flight can be rejected. In the pipeline, a rejection at or below the match
    /// index is old.
    func isCurrentRejection(of previousIndex: LogIndex) -> Bool {
        guard previousIndex > matchIndex else { return false }
        switch state {
        case .probe: return previousIndex == nextIndex.previous
        case .replicate: return previousIndex < nextIndex
        case .snapshot: return false
        }
    }

    /// Resumes probing after an index at which the logs may match. The messages in flight were rejected or lost (trap
    /// 18).
    mutating func resumeProbing(rejectedIndex: LogIndex, hint index: LogIndex) {
        nextIndex = max(matchIndex.next, min(rejectedIndex, index.next))
        changeState(to: .probe(sentThrough: nil))
    }

    /// Skips the indices before the cluster's first entry, which have no entries.
    mutating func skipIndices(through baseIndex: LogIndex) { nextIndex = max(nextIndex, baseIndex.next) }

    /// Stops sending entries, because the peer needs a snapshot.
    mutating func startSnapshot(at now: MonotonicTime) { changeState(to: .snapshot(progressedAt: now)) }

    /// Records that the peer has received another part of the snapshot.
    mutating func recordSnapshotProgress(at now: MonotonicTime) {
        guard isReceivingSnapshot else { return }
        state = .snapshot(progressedAt: now)
    }

    /// Ends a snapshot transfer. No other starts before the given time.
    mutating func endSnapshot(retryAt: MonotonicTime) {
        changeState(to: .probe(sentThrough: nil))
        snapshotRetryAt = retryAt
    }

    private mutating func changeState(to state: State) {
        self.state = state
        inFlight.removeAll()
        inFlightBytes = 0
        pendingJournalRead = nil
    }

    func violations(lastIndex: LogIndex, round: UInt64) -> [String] {
        var found: [String] = []
        if matchIndex >= nextIndex {
            found.append("peer \(id): match index \(matchIndex) is not before the next index \(nextIndex)")
        }
        if nextIndex > lastIndex.next {
            found.append("peer \(id): next index \(nextIndex) is after the last index \(lastIndex)")
        }
        if acknowledgedRound > round {
            found.append("peer \(id): acknowledged round \(acknowledgedRound), but the last one is \(round)")
        }
        if isReceivingSnapshot, !inFlight.isEmpty {
            found.append("peer \(id): entries are in flight during a snapshot transfer")
        }
        if inFlight.isEmpty, inFlightBytes != 0 {
            found.append("peer \(id): \(inFlightBytes) bytes are in flight without a message")
        }
        return found
    }
}
