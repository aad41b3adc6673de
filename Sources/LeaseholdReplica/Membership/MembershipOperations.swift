internal import LeaseholdBase
internal import LeaseholdWire

/// A membership change that operators wait for.
struct PendingMembershipChange: Sendable {
    /// How many operators may wait for the same change.
    static let maxRequesters = 16
    /// How long they wait.
    static let timeout: Nanoseconds = .seconds(60)

    let change: MembershipChange
    /// Whether to make the change even if the new voters have no working majority.
    let isForced: Bool
    /// Who requested the change first. Empty without an identity.
    let identity: Identity
    let requestedAt: MonotonicTime
    /// Whether the change is in the log. Until then it waits for the check of the voters.
    var isProposed = false
    var voterCheck = VoterCheck()
    /// The operators that wait.
    fileprivate(set) var requesters: [Requester]

    /// When the outcome is reported as unknown.
    var expiresAt: MonotonicTime { requestedAt + Self.timeout }
}

/// A leadership transfer that an operator waits for.
struct PendingTransfer: Sendable {
    let requester: Requester
    /// Nil for any voter.
    let target: NodeID?
    var voterCheck = VoterCheck()
    /// When the outcome is reported as unknown. Nil until the check of the voters has passed.
    var expiresAt: MonotonicTime?
}

/// The response to a membership change or a leadership transfer.
enum OperationResult: Sendable {
    /// The change is complete. The response contains the committed members.
    case completed
    case transferred
    case refused(Refusal)
    case notLeader
    case outcomeUnknown
}

/// What operators have asked this leader to do with the cluster, one operation of each kind at a time.
struct MembershipOperations: Sendable {
    /// What to do with a request for a membership change.
    enum JoinResult: Sendable {
        /// The same change is in progress. The operator waits for it.
        case joined
        /// The same change is in progress, and too many operators wait for it.
        case tooManyRequesters
        case notInProgress
    }

    /// The membership change in progress.
    var change: PendingMembershipChange?
    /// The leadership transfer in progress.
    var transfer: PendingTransfer?
    var announcedLeader: NodeID?
    private var isMembershipCommitted = false
    private var isRemovalLogged = false

    // MARK: Membership changes

    /// Lets an operator wait for the change in progress, if it is the same.
    mutating func join(_ change: MembershipChange, _ requester: Requester) -> JoinResult {
        guard let pending = self.change, pending.change == change else { return .notInProgress }
        guard pending.requesters.count < PendingMembershipChange.maxRequesters else { return .tooManyRequesters }
        self.change?.requesters.append(requester)
        return .joined
    }

    /// Begins a change. There must be none in progress.
    mutating func begin(
        _ change: MembershipChange, isForced: Bool, _ requester: Requester, as identity: Identity, now: MonotonicTime
    ) {
        precondition(self.change == nil, "one membership change at a time")
        self.change = PendingMembershipChange(
            change: change, isForced: isForced, identity: identity, requestedAt: now, requesters: [requester])
    }

    /// Ends the change.
    /// - Returns: The operators that wait for it.
    mutating func finishChange() -> [Requester] { change.take()?.requesters ?? [] }

    // MARK: Periodic checks

    /// Records whether the current membership is committed.
    /// - Returns: Whether that has changed.
    mutating func recordCommittedMembership(_ isCommitted: Bool) -> Bool {
        defer { isMembershipCommitted = isCommitted }
        return isCommitted != isMembershipCommitted
    }

    /// Whether to log that this node was removed from the cluster. True once for each removal.
    mutating func shouldLogRemoval(isRemoved: Bool) -> Bool {
        defer { isRemovalLogged = isRemoved }
        return isRemoved && !isRemovalLogged
    }

    /// When an operation has to be checked, even if nothing happens. A leader's heartbeats drive the checks of the voters.
    var deadline: MonotonicTime { min(transfer?.expiresAt ?? .never, change?.expiresAt ?? .never) }

    /// The invariants that do not hold. O(1).
    func violations() -> [String] {
        guard let change else { return [] }
        return (1...PendingMembershipChange.maxRequesters).contains(change.requesters.count)
            ? [] : ["\(change.requesters.count) operators wait for a membership change"]
    }
}
