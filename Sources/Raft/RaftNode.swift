public import LeaseholdBase

/// One node of a Raft cluster (Ongaro's thesis), as a value that takes events and returns effects.
///
/// The node has no clock, no disk and no network, and does not interpret commands. Its driver works in turns. In each
/// turn it passes in what has happened, each time with a clock reading taken afterwards, then calls
/// ``endTurn(now:into:)`` once, and then carries out the effects in order. Messages that promise durability are delayed
/// until the disk has reported it.
///
///     var effects: [RaftEffect] = []
///     raft.step(.received(from: peer, message, entries), now: now, into: &effects)
///     raft.endTurn(now: now, into: &effects)
///     for effect in effects { … }
///
/// Pre-votes (thesis §9.6), the leader's quorum check (§6.2) and the refusal of votes while a leader is alive (§4.2.3)
/// are always on. With only one of the last two, a partial partition can cause endless elections (trap 9).
public struct RaftNode: Sendable {
    private let byAddress = AddressOnlyMarker()
    /// The node's identity and limits.
    public let configuration: RaftConfiguration
    /// The log, as far as it is in memory.
    public internal(set) var log: RaftLog
    /// The current term. Never decreases.
    public internal(set) var term: Term
    /// The node that got this node's vote in the current term. Cleared only by a greater term (trap 4).
    public internal(set) var votedFor: NodeID?
    /// The greatest index known to be committed. Never decreases.
    public internal(set) var commitIndex: LogIndex
    /// The greatest index that the state machine has applied, as reported by the driver.
    public internal(set) var appliedIndex: LogIndex
    /// The number of messages dropped because no correct peer sends them.
    public internal(set) var droppedMessages: UInt64 = 0
    /// The branches that this node has taken, for coverage checks.
    package internal(set) var marks = MarkSet<RaftMark>()

    var role: Role
    /// The leader of the current term, once known. Kept after its connection is lost (trap 5).
    var termLeader: NodeID?
    var memberships: MembershipHistory
    var persistQueue: PersistQueue
    var randomSource: RandomSource
    /// When a node without a leader starts an election.
    var electionDeadline: MonotonicTime
    var adaptiveTimeout: AdaptiveTimeout
    /// The last election that has timed out, and the end of the log for which it has requested the votes.
    var expiredElection: (round: ElectionRound, lastIndex: LogIndex, lastTerm: Term)?
    /// The greatest term for which this node has granted a pre-vote.
    var lastPreVoteTerm = Term.zero
    var stallAttempts = StallAttempts()
    /// See ``RaftEvent/abstain(_:)``.
    public internal(set) var isAbstaining = false
    /// The newest committed entry for which a peer reported that this node is not a member.
    var removalNotice: (index: LogIndex, term: Term) = (.zero, .zero)
    var lastReadNumber = ReadNumber(0)
    /// The last append that contradicted a committed entry, until ``takeDivergence()`` is called.
    var divergence: LogDivergence?
    /// How this node's clock compares with those of the other voters.
    var ownClock = OwnClockState()
    /// The latest clock reading. Earlier readings are ignored.
    var now: MonotonicTime
    private var reportedState: (RaftRole, Term, NodeID?)

    /// Creates a node from the state in its journal.
    ///
    /// Entries up to the recovered `commitIndex` are committed from the start. The driver applies them without waiting
    /// for an effect.
    public init(configuration: RaftConfiguration, recovery: consuming RaftRecovery, seed: UInt64, now: TimeReading) {
        precondition(recovery.isComplete, "a log that starts after a snapshot needs that snapshot")
        self.configuration = configuration
        log = recovery.log
        term = recovery.hardState.term
        votedFor = recovery.hardState.votedFor
        commitIndex = recovery.commitIndex
        appliedIndex = recovery.appliedIndex
        memberships = recovery.memberships
        persistQueue = PersistQueue(durable: recovery.durableState, lastIndex: recovery.log.lastIndex)
        if let position = recovery.resetPosition { persistQueue.recordReset(to: position) }
        randomSource = RandomSource(seed: seed)
        role = .follower(FollowerState())
        electionDeadline = now.monotonic
        adaptiveTimeout = AdaptiveTimeout(minimum: configuration.electionTimeout)
        self.now = now.monotonic
        reportedState = (.follower, recovery.hardState.term, nil)
        resetElectionTimer()
    }

    /// This node's ID.
    public var id: NodeID { configuration.id }

    /// Handles an event. Read the clock after the event has happened.
    public mutating func step(_ event: RaftEvent, now: TimeReading, into effects: inout [RaftEffect]) {
        guard !isStopped else { return }
        advanceClock(to: now)
        switch event {
        case .tick: handleTick(now, into: &effects)
        case .received(let sender, let message, let entries):
            handleMessage(message, entries, from: sender, now: now, into: &effects)
        case .persisted(let number, let term): handlePersisted(number, issuedIn: term, now, into: &effects)
        case .applied(let index):
            appliedIndex = max(appliedIndex, min(index, commitIndex))
            memberships.discardObsolete(through: appliedIndex)
            releaseLogMemory()
        case .connectionLost(let peer): handleConnectionLoss(to: peer)
        case .clockChecked(let others): updateOwnClock(disagreeingWith: others)
        case .abstain(let abstains): setAbstaining(abstains)
        case .transferLeadership(let target): transferLeadership(to: target, into: &effects)
        case .entriesRead(let peer, let first, let entries):
            sendJournalEntries(entries, from: first, to: peer, into: &effects)
        case .compact(let index): compact(through: index)
        case .snapshotReceived(let sender, let snapshot): installSnapshot(snapshot, from: sender, into: &effects)
        case .snapshotProgressed(let peer):
            let time = self.now
            let (isVoter, durable) = (membership.isVoter(peer), durableIndex)
            role.updateLeaderState {
                $0.recordSnapshotProgress(of: peer, at: time)
                // The commit may only wait for this voter, and another leader would begin the snapshot again.
                if isVoter, let awaited = $0.awaited, awaited.index <= durable { $0.awaited?.since = time }
            }
        case .snapshotFailed(let peer):
            marks.hit(.snapshotFailed)
            let retry = self.now + configuration.electionTimeout
            role.updateLeaderState { $0.recordSnapshotFailure(of: peer, retryAt: retry) }
        case .stop: role = .stopped
        }
        reportRoleChange(into: &effects)
    }

    /// Appends an entry to the log if this node leads. ``endTurn(now:into:)`` sends and persists it.
    ///
    /// To change the membership, use ``proposeMembershipChange(_:requestedBy:now:)`` instead.
    /// - Complexity: O(payload). Does not allocate once the log has grown to its working size.
    public mutating func propose(_ kind: EntryKind, payload: RawSpan, now: TimeReading) -> ProposalResult {
        precondition(kind != .membership, "memberships are proposed with proposeMembershipChange")
        advanceClock(to: now)
        guard let logTime = leaderLogTime else { return .notLeader }
        guard !isTransferring else {
            marks.hit(.proposalRefusedDuringTransfer)
            return .transferring
        }
        let uncommitted = log.bytes(after: commitIndex)
        guard uncommitted == 0 || uncommitted + payload.byteCount <= configuration.maxUncommittedBytes else {
            marks.hit(.logFull)
            return .tooManyUncommitted
        }
        appendAsLeader(kind, payload: payload, logTime: logTime, wallTime: now.wall)
        return .appended(log.lastIndex, term)
    }

    /// Ends a turn: sends the messages that are due, and then requests everything new to be persisted. The messages
    /// come first, so that the followers' disks work at the same time as the leader's.
    public mutating func endTurn(now: TimeReading, into effects: inout [RaftEffect]) {
        guard !isStopped else { return }
        advanceClock(to: now)
        advanceMembershipChange(now, into: &effects)
        sendAppendEntries(into: &effects)
        sendAppendEntriesResponse(into: &effects)
        submitPersistRequest(into: &effects)
        reportRoleChange(into: &effects)
    }

    /// Advances this node's clock, and the log clock of a leader.
    mutating func advanceClock(to reading: TimeReading) {
        // Most calls of a turn pass the same reading.
        guard reading.monotonic > now else { return }
        now = reading.monotonic
        role.updateLeaderState { $0.logClock.advance(to: reading.monotonic) }
    }

    /// Reports the role, term and leader if any of them has changed.
    private mutating func reportRoleChange(into effects: inout [RaftEffect]) {
        let current = (role.publicRole, term, leader)
        guard current != reportedState else { return }
        reportedState = current
        effects.append(.roleChanged(current.0, term: current.1, leader: current.2))
    }
}

extension RaftNode {
    /// The node's current role.
    public var currentRole: RaftRole { role.publicRole }
    /// Whether this node leads the current term.
    public var isLeader: Bool { role.isLeader }
    /// Whether the node was stopped. It then ignores all events.
    public var isStopped: Bool { if case .stopped = role { true } else { false } }
    /// The current leader, as far as this node knows.
    public var leader: NodeID? {
        switch role {
        case .leader: id
        case .follower(let follower): follower.leader?.id
        case .preCandidate, .candidate, .stopped: nil
        }
    }
    /// The index of the last entry in the log.
    public var lastIndex: LogIndex { log.lastIndex }
    /// The index up to which the log is on this node's disk.
    public var durableIndex: LogIndex { persistQueue.durableIndex }
    /// The membership in effect: the newest in the log, committed or not.
    public var membership: Membership {
        _read {
            yield memberships.current
        }
    }
    /// A leader's log time as of its latest clock reading. Nil on any other node.
    public var leaderLogTime: LogTime? {
        role.leaderState?.logClock.logTime
    }
    /// The time up to which this leader knows that no other leader was elected, because a quorum has acknowledged a
    /// heartbeat sent then. Nil on any other node, and before the first commit: the votes may be arbitrarily old.
    public func leadershipConfirmedAt(now: TimeReading) -> MonotonicTime? {
        guard let confirmedAt = role.leaderState?.confirmedAt, hasCommittedInTerm else { return nil }
        return Quorum.isSoleVoter(id, in: membership) ? now.monotonic : confirmedAt
    }
    /// Whether a leadership transfer is in progress.
    public var isTransferring: Bool {
        role.leaderState?.transfer != nil
    }
    /// Whether this leader has committed an entry of its own term. Only then may it serve reads (trap 20).
    public var hasCommittedInTerm: Bool {
        guard let start = role.leaderState?.termStartIndex else { return false }
        return commitIndex >= start
    }
    /// The header of an entry in memory.
    public func header(at index: LogIndex) -> EntryHeader? { log.header(at: index) }
    /// The payload of an entry in memory. Empty for any other index.
    @_lifetime(borrow self)
    public func payload(at index: LogIndex) -> RawSpan { log.payload(at: index) }
}
