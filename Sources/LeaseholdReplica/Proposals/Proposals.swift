internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import Raft

/// Everything that this leader has proposed and that is not applied yet: the clients' commands, and entries of its own.
struct Proposals: Sendable {
    /// An entry that the leader proposes by itself, one at a time.
    struct Internal: Sendable {
        /// The index of the entry, until it is applied.
        private(set) var inFlight: LogIndex?
        /// When the leader may propose the next one.
        private(set) var earliest = MonotonicTime.zero

        /// Whether the leader may propose one now.
        func isAllowed(now: MonotonicTime) -> Bool { inFlight == nil && now >= earliest }

        mutating func appended(at index: LogIndex) { inFlight = index }

        /// Proposes none before this time.
        mutating func wait(until time: MonotonicTime) { earliest = time }

        fileprivate mutating func applied(_ index: LogIndex) { if inFlight == index { inFlight = nil } }
        fileprivate mutating func forget() { inFlight = nil }
    }

    /// Empty entries that advance the log time.
    var pulse = Internal()
    /// Raises of the level. Only its `inFlight` is used: the last one that an administrator has requested.
    var levelRaise = Internal()
    /// Raises of the minimum TTL. Only its `earliest` is used: the state machine shows when one was applied.
    var minimumTTLRaise = Internal()
    /// The last hold of the quarantine that this node has proposed.
    var lastHold: (hold: Command.Operation, term: Term, at: MonotonicTime)?

    /// The last entry in which this leader has proposed a change of credentials.
    var lastCredentialChange = LogIndex.zero
    /// The revocations that this node has appended, until it appends one after they were applied.
    var revocations: [(credential: CredentialID, index: LogIndex)] = []

    private var pending = PendingProposals()
    /// A cache, in which each client replaces another one.
    private var recentClients = [(client: ClientInstance, owner: FairShare.Owner, lowestUnanswered: RequestSequence)?](
        repeating: nil, count: 4_096)
    /// The renewals that are not proposed yet.
    private(set) var renewals = RenewalBatch()
    /// The requests that the last applied entry has completed, and whether it is their own entry.
    private(set) var completed: [(request: PendingProposals.Request, isApplied: Bool)] = []

    /// The number of requests that wait for an entry to be applied.
    var pendingCount: Int { pending.count }

    /// What the pending commands may add to the state.
    var growth: PendingGrowth { pending.growth }

    // MARK: Commands

    /// Adds a command that was appended to the log.
    mutating func add(_ request: PendingProposals.Request, index: LogIndex, term: Term) {
        pending.add(request, index: index, term: term)
    }

    /// The lowest unanswered request in the last command of a client that this node has proposed, if it remembers one.
    func lowestUnanswered(of client: ClientInstance, _ owner: FairShare.Owner) -> RequestSequence? {
        let recent = recentClients[Self.slot(of: client)]
        return recent?.client == client && recent?.owner == owner ? recent?.lowestUnanswered : nil
    }

    /// Records the lowest unanswered request in a command that was appended.
    mutating func recordLowestUnanswered(
        _ sequence: RequestSequence, of client: ClientInstance, _ owner: FairShare.Owner
    ) {
        recentClients[Self.slot(of: client)] = (client, owner, sequence)
    }

    private static func slot(of client: ClientInstance) -> Int { Int(mix64(client.rawValue) % 4_096) }

    // MARK: Renewals

    /// Adds a renewal to the batch, which must have room for it.
    mutating func addRenewal(
        _ claims: RawSpan, of request: PendingProposals.Request, isRoutine: Bool, now: MonotonicTime
    ) {
        renewals.add(claims, of: request, isRoutine: isRoutine, now: now)
    }

    /// Leaves the collected renewals to a later turn.
    mutating func deferRenewals() { renewals.isDeferred = true }

    /// Proposes the collected renewals as one entry. Unless they were appended, they stay in ``renewals`` until
    /// ``removeRenewals()``, so that their requests can be answered.
    mutating func proposeRenewals(to raft: inout RaftNode, now: TimeReading) -> ProposalResult {
        let result = renewals.propose(to: &raft, now: now)
        if case .appended(let index, let term) = result {
            pending.add(renewals.requests, index: index, term: term)
            renewals.removeAll()
        }
        return result
    }

    mutating func removeRenewals() { renewals.removeAll() }

    // MARK: Results

    /// Records that an entry was applied. The requests that this completes are in ``completed`` until the next call.
    mutating func entryApplied(_ index: LogIndex, term: Term) {
        pulse.applied(index)
        levelRaise.applied(index)
        completed.removeAll(keepingCapacity: true)
        guard !pending.isEmpty else { return }
        pending.complete(index: index, term: term, into: &completed)
    }

    /// Removes everything, because this node has lost its leadership. The outcome of the pending commands is unknown.
    mutating func leadershipLost() -> [PendingProposals.Request] {
        pulse.forget()
        levelRaise.forget()
        return pending.removeAll()
    }

    /// The invariants that do not hold after a turn. O(1).
    func violations(isLeader: Bool) -> [String] {
        var found = pending.violations()
        if !isLeader, !pending.isEmpty { found.append("commands are pending at a node that does not lead") }
        if pending.count > ReplicaLimits.pendingCommands { found.append("\(pending.count) commands are pending") }
        return found
    }
}
