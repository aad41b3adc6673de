import LeaseholdBase

/// The state of a leader, for its one term.
struct LeaderState: Sendable {
    /// A leadership transfer in progress (thesis §3.10).
    struct Transfer: Hashable, Sendable {
        enum Cause { case request, clock, stall }

        var target: NodeID
        var cause: Cause
        var deadline: MonotonicTime
        var isTimeoutNowSent = false
    }

    /// The index of the leader's first entry, which is empty.
    let termStartIndex: LogIndex
    var logClock: LogClock
    /// The other members, and removed members that do not know about their removal yet. Ordered by ID.
    var peers: [Progress]
    /// The removed members among the peers.
    var removedPeers: [RemovedPeer] = []
    /// Whether this leader's own removal is committed. It then only transfers leadership.
    var isRemoved = false
    var reads = ReadQueue()
    var transfer: Transfer?
    /// The greatest index that some voter has stored, and how long the first one has needed for it.
    var firstStored: (index: LogIndex, delay: Nanoseconds)
    /// An entry that a follower has stored and that is not both committed and on this disk, and since when.
    var awaited: (index: LogIndex, since: MonotonicTime)?
    /// Numbers the rounds of heartbeats and reads, from 1. No number is used twice (trap 21).
    private(set) var round: UInt64 = 0
    /// Whether the end of the turn starts a new round even if no read needs one.
    var isHeartbeatDue = true
    var heartbeatDeadline: MonotonicTime
    /// The send time of the newest round that a quorum has acknowledged. No other leader was elected before it. The
    /// time of the response would be too late (trap 22).
    private(set) var confirmedAt: MonotonicTime
    /// Send times of unacknowledged rounds, in order. They become ``confirmedAt``.
    private var roundSamples = Deque<(round: UInt64, sentAt: MonotonicTime)>()

    /// The maximum number of samples per election timeout. Over long distances many rounds are in flight. With a single
    /// sample, ``confirmedAt`` would lag by two round trips instead of one.
    private static let roundSamplesPerTimeout: Int64 = 16
    /// The maximum number of samples, which is enough for two election timeouts. A leader steps down after one without
    /// responses.
    private static let maxRoundSamples = 32

    init(
        id: NodeID, membership: Membership, log: RaftLog, heartbeat: Nanoseconds, at now: MonotonicTime
    ) {
        termStartIndex = log.lastIndex.next
        firstStored = (log.lastIndex, .zero)
        logClock = LogClock(from: log.lastLogTime, at: now, heartbeat: heartbeat)
        peers = membership.members.filter { $0.id != id }
            .map { Progress(id: $0.id, lastIndex: log.lastIndex, at: now) }
        heartbeatDeadline = now
        confirmedAt = now
    }

    /// The index of a peer in ``peers``.
    func peerIndex(of id: NodeID) -> Int? { peers.firstIndex { $0.id == id } }

    /// Starts a round if a heartbeat is due or reads wait for one. Returns whether it did.
    mutating func startRoundIfDue(
        at now: MonotonicTime, heartbeatInterval: Nanoseconds, electionTimeout: Nanoseconds
    ) -> Bool {
        guard isHeartbeatDue || reads.needsRound else { return false }
        round += 1
        heartbeatDeadline = now + heartbeatInterval
        reads.assignRound(round)
        isHeartbeatDue = false
        let interval = electionTimeout / Self.roundSamplesPerTimeout
        if roundSamples.count < Self.maxRoundSamples, roundSamples.last.map({ now - $0.sentAt >= interval }) ?? true {
            roundSamples.append((round, now))
        }
        return true
    }

    /// The greatest round that a quorum has acknowledged. This node acknowledges its own rounds at once.
    func confirmedRound(_ membership: Membership, id: NodeID) -> UInt64 {
        Quorum.highestValue(in: membership) { voter in
            voter == id ? round : peerIndex(of: voter).map { peers[$0].acknowledgedRound } ?? 0
        }
    }

    /// Records that a quorum has acknowledged a round. Returns when the oldest newly confirmed sample was sent.
    mutating func recordConfirmedRound(_ round: UInt64) -> MonotonicTime? {
        guard let oldest = roundSamples.first, oldest.round <= round else { return nil }
        while let sample = roundSamples.first, sample.round <= round {
            confirmedAt = max(confirmedAt, sample.sentAt)
            _ = roundSamples.popFirst()
        }
        return oldest.sentAt
    }

    /// The greatest index that a quorum has on disk, this node included.
    func replicatedIndex(_ membership: Membership, id: NodeID, durable: LogIndex) -> LogIndex {
        LogIndex(
            Quorum.highestValue(in: membership) { voter in
                voter == id ? durable.rawValue : peerIndex(of: voter).map { peers[$0].matchIndex.rawValue } ?? 0
            })
    }

    /// What a response changed.
    enum ResponseEffect: Hashable, Sendable {
        case accepted, rejected
        /// The peer accepted, and no longer needs a snapshot.
        case snapshotCompleted
        /// The rejection is old and changes nothing.
        case staleRejection
        /// The sender is not a peer.
        case ignored
        /// No correct peer sends this response.
        case malformed
    }

    /// Handles a response of this term to an append.
    mutating func handleResponse(
        _ answer: AppendEntriesResponse, round answered: UInt64, from sender: NodeID, log: RaftLog,
        at now: MonotonicTime
    ) -> ResponseEffect {
        guard let peer = peerIndex(of: sender) else { return .ignored }
        guard answered <= round else { return .malformed }
        switch answer {
        case .accepted(let match):
            guard match <= log.lastIndex else { return .malformed }
            peers[peer].recordContact(round: answered, at: now)
            let wasReceivingSnapshot = peers[peer].isReceivingSnapshot
            peers[peer].recordMatch(match, of: log, at: now)
            return wasReceivingSnapshot && !peers[peer].isReceivingSnapshot ? .snapshotCompleted : .accepted
        case .rejected(let previousIndex, let hintIndex, let hintTerm):
            peers[peer].recordContact(round: answered, at: now)
            guard peers[peer].isCurrentRejection(of: previousIndex) else { return .staleRejection }
            // The peer's entries between the hint and the rejected index cannot match. Neither can entries of this log
            // up to the hint with a greater term than the hint's, because the peer's terms there are not greater.
            let match = log.greatestIndex(atOrBelow: hintIndex, termAtMost: hintTerm)
            peers[peer].resumeProbing(rejectedIndex: previousIndex, hint: match.index)
            return .rejected
        }
    }

    func violations(lastIndex: LogIndex) -> [String] {
        var found: [String] = []
        for index in peers.indices {
            found.appendViolations(peers[index].violations(lastIndex: lastIndex, round: round))
        }
        if termStartIndex > lastIndex { found.append("the leader's first entry \(termStartIndex) is missing") }
        return found
    }
}
