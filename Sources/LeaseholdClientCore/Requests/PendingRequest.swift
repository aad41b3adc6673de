import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// A request that is not completed yet. Each of its parts owns its state, and has its own transitions.
///
/// The ``RequestTable`` reuses a row for later requests, so that its buffers keep their memory.
struct PendingRequest: Sendable {
    /// The phase and the deadline. Only the ``RequestTable`` changes them.
    var lifecycle = RequestLifecycle()
    private(set) var kind = RequestKind.read
    private(set) var target = RequestTarget.leader
    var message = RequestMessage()
    var attempts = AttemptLog()

    /// Only for an acquire.
    var acquire: AcquireState?
    /// Only for a managed renewal.
    var renewal: RenewalState?
    /// Only for followed claims and assignments.
    var longPoll: LongPoll?
    /// Only for the transfer of a managed lease.
    var transferredLease: LeaseHandle?
    /// Whether the request is a read of many items, whose answer can take long.
    var isList = false

    var phase: RequestPhase { lifecycle.phase }
    var deadline: MonotonicTime { lifecycle.deadline }

    /// Whether the request can be reported as not done: no attempt and no claim of it can still take effect unnoticed.
    var isWithoutEffect: Bool { kind.isReadOnly || (attempts.areResolved && acquire?.queuedClaim == nil) }

    /// Whether the request waits for its first or its early attempt, although the other one was rejected. Otherwise a short
    /// stall would turn a refusal into an unknown outcome.
    var awaitsTwinAttempt: Bool { !kind.isReadOnly && phase == .inFlight && attempts.hasTwinInFlight }

    /// Whether the command asks for a lease.
    var mayCreateClaim: Bool {
        guard case .writeRecord(let write) = message.command else { return kind == .acquire }
        return write.claim.kind == .acquire || write.claim.kind == .lock
    }

    /// Whether the command renews claims that the client does not manage. A write of a record can do that too.
    var renewsCallerClaims: Bool { message.traits?.claimEffect == .renews }

    /// Whether the request is a command whose delay would lose or block a lease, such as a renewal or a release.
    var isUrgentCommand: Bool { kind == .managedRenewal || message.traits?.priority == .urgent }

    /// Whether the request ignores the retry budget and the circuit breaker, because it is urgent.
    var isExemptFromLimits: Bool { isUrgentCommand || message.isUrgentRead }

    /// Whether a caller waits for the request, and any healthy node would answer it at once. Only such a request gets an
    /// early attempt.
    var isQuickCall: Bool {
        switch kind {
        case .command: !renewsCallerClaims
        case .acquire, .transferLease: true
        case .read: !isList && !target.isPinned && message.operation != .readIndex
        case .callerRenewal, .managedRenewal, .undo, .followClaims, .assignment: false
        case .transferLeadership, .changeMembers, .snapshot: false
        }
    }

    /// Prepares the row for another request.
    mutating func reset(
        _ kind: RequestKind, _ operation: RequestOperation, to target: RequestTarget, attemptTimeout: Nanoseconds
    ) {
        self.kind = kind
        self.target = target
        message.reset(operation: operation)
        attempts.reset(timeout: attemptTimeout)
        acquire = nil
        renewal = nil
        longPoll = nil
        transferredLease = nil
        isList = false
    }

    /// Records that a node is not the leader, and has not answered the request. If that was a stale read, the node cannot
    /// serve it, so the next attempt goes to the leader.
    mutating func recordRedirect() {
        attempts.recordRedirect()
        if target == .anyNode { target = .leader }
    }

    /// Lets any node answer a redirected read again.
    mutating func forgetRedirects() {
        assert(kind.isReadOnly && !target.isPinned, "only a read may go to any node")
        attempts.clearRedirects()
        target = .anyNode
    }
}

/// The state of a managed renewal.
struct RenewalState: Sendable {
    /// The leases and queued claims, in the order of the items in the request.
    private(set) var leases: [LeaseHandle]
    /// When the first of them must be renewed, or its work is stopped.
    private(set) var neededBy = MonotonicTime.never
    /// Whether the previous renewal of one of them has failed.
    private(set) var followsFailure = false

    /// Creates a renewal without leases.
    /// - Parameter emptyList: The cleared list of an earlier renewal, whose memory is reused.
    init(reusing emptyList: [LeaseHandle]) { leases = emptyList }

    var isFull: Bool { leases.count >= ClientLimits.claimsPerRenewal }

    mutating func add(_ due: DueRenewal) {
        assert(!isFull, "further leases need another renewal")
        leases.append(due.lease)
        neededBy = Swift.min(neededBy, due.neededBy)
        if due.followsFailure { followsFailure = true }
    }

    /// Lets the table choose the items to send, which it may reorder and leave out.
    mutating func selectItems(in table: inout LeaseTable, identity: String, now: MonotonicTime) {
        table.selectRenewalItems(from: &leases, identity: identity, now: now)
    }
}

/// The state of a read that waits for a change.
struct LongPoll: Sendable {
    /// When the wait has begun. For followed claims, that is when their last renewal began.
    let beganAt: MonotonicTime
    /// When the read completes if nothing has changed.
    let endsAt: MonotonicTime
}
