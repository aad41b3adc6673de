internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire

/// A snapshot that is being sent to one peer, chunk by chunk. The next chunk is read after the peer has confirmed the
/// one before, and no sooner than the rate limit allows.
struct OutgoingSnapshot: Sendable {
    enum Stage: Hashable, Sendable {
        /// The next chunk is due at ``OutgoingSnapshot/nextSend``.
        case waiting
        /// The next chunk is being read.
        case reading
    }

    /// How long the peer may make no progress. While a snapshot is being sent, this node postpones most of its own. The
    /// peer may be gone, or its disk may be stalled.
    static let timeout: Nanoseconds = .seconds(30)

    let node: NodeID
    private(set) var id: SnapshotID
    /// How many bytes the peer has confirmed.
    private(set) var offset = 0
    private(set) var stage = Stage.waiting
    /// When the next chunk is due, or when the last one is sent again without a response.
    private(set) var nextSend: MonotonicTime
    /// Whether there was a connection to the peer when the last chunk was due.
    var isConnected = true
    private var sentAt = MonotonicTime.zero
    private var sentBytes = 0
    /// How many copies of the current chunk are unanswered.
    private var unansweredCopies = 0
    /// How many responses to copies of the previous chunk may still arrive.
    private var staleResponses = 0
    /// When the peer last confirmed more than before, or when the transfer began.
    private var progressedAt: MonotonicTime

    init(to node: NodeID, _ id: SnapshotID, now: MonotonicTime) {
        self.node = node
        self.id = id
        (nextSend, progressedAt) = (now, now)
    }

    /// The snapshot's identity in messages.
    var reference: SnapshotReference { SnapshotReference(id) }

    /// Whether the peer has confirmed everything.
    var isComplete: Bool { offset == id.byteCount }

    /// Whether the peer has made no progress for too long. Consensus asks again when the peer responds.
    func hasTimedOut(now: MonotonicTime) -> Bool { stage != .reading && now >= progressedAt + Self.timeout }

    /// Starts again with a newer snapshot, unless it is the same one.
    mutating func restart(with id: SnapshotID, now: MonotonicTime) {
        guard id != self.id else { return }
        let progressedAt = progressedAt
        self = OutgoingSnapshot(to: node, id, now: now)
        self.progressedAt = progressedAt
    }

    /// Sends a waiting chunk at once, because consensus asks again.
    mutating func sendSoon(now: MonotonicTime) { nextSend = min(nextSend, now) }

    /// Records that the peer is still receiving data, so the current chunk is not lost.
    mutating func postponeResend(until time: MonotonicTime) {
        if unansweredCopies > 0 { nextSend = max(nextSend, time) }
    }

    mutating func pause(until time: MonotonicTime) {
        stage = .waiting
        nextSend = time
        (unansweredCopies, staleResponses) = (0, 0)
    }

    /// Records that the chunk at the offset is being read.
    mutating func beginReading() {
        stage = .reading
        nextSend = .never
    }

    /// Records that a chunk was sent. Without a response it is sent again, ever later: the copies may be what
    /// slows the link.
    mutating func recordSentChunk(_ count: Int, now: MonotonicTime, resendAfter timeout: Nanoseconds) {
        stage = .waiting
        (sentAt, sentBytes) = (now, count)
        nextSend = now + timeout * (1 << Int64(min(unansweredCopies, 3)))
        unansweredCopies += 1
    }

    /// Records how many bytes the peer has.
    /// - Returns: Whether it has more than before.
    mutating func recordProgress(
        _ next: Int, now: MonotonicTime, bytesPerSecond: Int, pause: Nanoseconds
    ) -> Bool {
        if next == offset, staleResponses > 0 {
            staleResponses -= 1
            return false
        }
        guard next <= id.byteCount, stage != .reading else { return false }
        (staleResponses, unansweredCopies) = (max(unansweredCopies - 1, 0), 0)
        let hasProgressed = next > offset
        if hasProgressed { progressedAt = now }
        if next == offset, sentBytes > 0 {
            // The peer has no room yet.
            nextSend = now + pause
        } else {
            let spacing = Int64(sentBytes) * 1_000_000_000 / Int64(max(1, bytesPerSecond))
            nextSend = max(now, sentAt + Nanoseconds(spacing))
        }
        offset = next
        return hasProgressed
    }
}

/// The snapshots that are being sent, at most one to each peer.
struct OutgoingSnapshots: Sendable {
    private var transfers: [OutgoingSnapshot] = []

    var count: Int { transfers.count }
    /// Whether no snapshot is being sent.
    var isEmpty: Bool { transfers.isEmpty }
    /// Whether a newer snapshot would set a transfer back. That is not so for a peer that has nothing and is gone.
    var isActive: Bool { transfers.contains { $0.isConnected || $0.offset > 0 } }
    /// When a chunk is due.
    var deadline: MonotonicTime {
        var deadline = MonotonicTime.never
        for transfer in transfers { deadline = min(deadline, transfer.nextSend) }
        return deadline
    }

    /// The transfer to a node. Setting `nil` ends it.
    subscript(node: NodeID) -> OutgoingSnapshot? {
        get { transfers.first { $0.node == node } }
        set {
            let index = transfers.firstIndex { $0.node == node }
            switch (index, newValue) {
            case (let index?, let transfer?): transfers[index] = transfer
            case (let index?, nil): transfers.remove(at: index)
            case (nil, let transfer?): transfers.append(transfer)
            case (nil, nil): break
            }
        }
    }

    /// The nodes for which a chunk is due, the latest transfer first.
    func dueNodes(now: MonotonicTime) -> [NodeID] {
        transfers.reversed().filter { $0.nextSend <= now }.map(\.node)
    }

    mutating func removeAll() { transfers.removeAll() }
}

extension SnapshotReference {
    init(_ id: SnapshotID) {
        self.init(
            position: LogPosition(index: id.lastIndex, term: id.lastTerm), byteCount: id.byteCount,
            checksum: id.checksum)
    }

    /// The snapshot's identity in the journal.
    var id: SnapshotID {
        SnapshotID(lastIndex: position.index, lastTerm: position.term, byteCount: byteCount, checksum: checksum)
    }
}
