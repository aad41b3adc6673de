import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// One transmission of a request whose answer may still arrive.
struct Attempt: Sendable {
    var correlation: UInt64
    var sentAt: MonotonicTime
    var connection: ConnectionID
    var endpoint: Int
    /// A follower forwards it to the leader.
    var isForwarded: Bool
}

/// A request that is not completed yet. ``RequestTable`` reuses it for other requests, with its buffers.
struct PendingRequest: Sendable {
    enum Phase: Sendable {
        /// The slot is unused.
        case free
        /// The request is sent as soon as a suitable node is connected.
        case ready
        /// The request becomes ready at the end of the phase.
        case backingOff
        /// The request was sent, and is sent again if the phase ends without an answer.
        case inFlight
        /// A renewal that a later one has replaced. Until the phase ends, a late answer is still useful.
        case awaitingLateAnswer
        /// An acquire in the queue of its lease. It completes when a renewal reports the state of its claim.
        case awaitingRenewal
        /// A node has answered that the followed claims wait. The request is sent again if the phase ends without a notice.
        case awaitingNotice
    }

    /// Counts the requests that have used this slot.
    private(set) var generation: UInt32 = 0
    private(set) var phase = Phase.free
    /// When the phase ends.
    private(set) var phaseEndsAt = MonotonicTime.never
    private(set) var kind = RequestKind.get

    // What is sent.
    /// A command gets its header and its bytes when it is sent for the first time. A renewal has no header, and gets its
    /// identities and its bytes at each attempt.
    var command: Command.Operation? { didSet { traits = command?.traits } }
    private(set) var traits: CommandTraits?
    var operation = RequestOperation.command
    /// The encoded body, the same for all attempts (trap 24).
    var body: [UInt8] = []
    var sequence: RequestSequence?
    /// The instance under which it has got that number.
    var instance = ClientInstance(0)
    /// The nonce with which an acquire was encoded, until it is queued.
    var nonce: UInt64 = 0
    /// The ID that the caller has chosen for this command. ``sequence`` is then not one of the client's numbers.
    var callerID: CallerRequestID?
    /// The number of the acquire that this request cancels. It counts as unanswered until the cancel is answered.
    var cancelledSequence: RequestSequence?
    /// Any node may answer from its own state.
    var allowsStale = false
    /// The only endpoint that may answer, or −1.
    var pinnedEndpoint = -1

    // Time and attempts.
    /// When the request completes without an answer.
    var deadline = MonotonicTime.never
    var attemptTimeout = Nanoseconds.zero
    /// Attempts that may still be answered, the newest last.
    private(set) var attempts: [Attempt] = []
    /// When the first attempt was sent.
    private(set) var firstSentAt: MonotonicTime?
    /// Attempts whose outcome will never be known.
    private(set) var lostAttempts = 0
    var failures = 0
    var redirects = 0
    var lastRefusal: Refusal?
    /// The next attempt uses the retry budget.
    var usesRetryBudget = false
    /// The request got a new number after the cluster had refused its only attempt as expired.
    var isRenumbered = false
    /// The request got a new instance, because a copy of the process uses the old one.
    var hasMetCopy = false

    // Acquires and transfers.
    /// The client renews the lease after the grant.
    var isManaged = false
    /// The grant must have a higher token (``RollbackDetector``). Zero while a previous claim is being resumed.
    var tokenFloor = FencingToken(0)
    /// The acquire was cancelled in the meantime. Its grant is not used, and released.
    var isCancelled = false
    /// The lease to transfer, or the queued claim.
    var lease: LeaseHandle?
    /// The acquire completes as soon as it has a claim, even one that waits. Its caller renews that claim.
    var completesInQueue = false
    /// The acquire may wait in the queue of the lease.
    var mayWait = false
    /// The claim of the acquire is in the queue, or a previous claim is being resumed.
    var isQueued = false
    /// The position in the queue by the last report; 1 is next.
    var queuePosition = 0
    /// When the wait ends; known once the claim is queued.
    var waitEndsAt = MonotonicTime.never
    /// The cluster does not end the wait before this.
    var earliestWaitEnd = MonotonicTime.never
    /// The timeout for an answer that needs no waiting.
    var responseTimeout = Nanoseconds.zero

    /// When the followed claims were last renewed, or earlier.
    var followedSince = MonotonicTime.zero

    /// The leases that a renewal is for, in the order of its items.
    var renewedLeases: [LeaseHandle] = []
    /// When the first of them must be renewed, or its work is stopped.
    var neededBy = MonotonicTime.never
    /// Whether the previous renewal of one of them has failed.
    var repeatsRenewal = false

    /// True when no attempt already sent can still take effect unnoticed.
    var areAttemptsResolved: Bool {
        kind.isReadOnly || ((phase != .awaitingRenewal || isResuming) && attempts.isEmpty && lostAttempts == 0)
    }

    /// Whether the command carries a request ID, under which the cluster executes it once.
    var hasRequestID: Bool { traits.map { $0.deduplication != .never } ?? false }

    /// Whether the command asks for a lease.
    var mayCreateClaim: Bool {
        guard case .writeRecord(let write) = command else { return kind == .acquire }
        return write.claim.kind == .acquire || write.claim.kind == .lock
    }

    /// Whether the command renews claims that the client does not manage.
    var isCallerRenewal: Bool { traits?.claimEffect == .renews }

    /// Whether the request is an urgent command. It is sent to any node while no leader is known.
    var isUrgentCommand: Bool { kind == .keepAlive || traits?.priority == .urgent }

    /// Whether the request ignores the retry budget and the circuit breaker: a delay would lose or block leases.
    var isExemptFromLimits: Bool {
        operation == .command ? isUrgentCommand : unsafe operation.isUrgent(body.span.bytes)
    }

    /// The ID of the command, once it was sent.
    var id: RequestID? { sequence.map { RequestID(instance: instance, sequence: $0) } }

    /// The client's own number of the command, if it has one.
    var ownSequence: RequestSequence? { callerID == nil ? sequence : nil }

    /// Whether the client asks for a previous claim, and has not sent the acquire yet.
    var isResuming: Bool { isQueued && sequence == nil }

    /// Prepares the slot for another request.
    mutating func reset(kind: RequestKind) {
        var next = PendingRequest()
        next.kind = kind
        next.generation = generation &+ 1
        // The buffers keep their memory.
        swap(&next.body, &body)
        swap(&next.attempts, &attempts)
        swap(&next.renewedLeases, &renewedLeases)
        next.body.removeAll(keepingCapacity: true)
        next.attempts.removeAll(keepingCapacity: true)
        next.renewedLeases.removeAll(keepingCapacity: true)
        self = next
    }

    /// Only ``RequestTable`` calls this: it tracks the earliest end of all phases.
    mutating func enter(_ phase: Phase, until time: MonotonicTime) { (self.phase, phaseEndsAt) = (phase, time) }

    /// Frees the slot. Handles of the request are no longer valid.
    mutating func invalidate() {
        phase = .free
        command = nil
        generation &+= 1
    }

    // MARK: Attempts

    /// Records an attempt. The outcome of the oldest one becomes unknown if too many are in flight.
    mutating func recordAttempt(_ attempt: Attempt) {
        if attempts.count == ClientLimits.attemptsInFlight {
            attempts.removeFirst()
            lostAttempts += 1
        }
        attempts.append(attempt)
        firstSentAt = firstSentAt ?? attempt.sentAt
    }

    /// Removes an attempt that was answered.
    /// - Parameter isOutcomeUnknown: The answer says that the node lost track of the attempt.
    mutating func resolveAttempt(at position: Int, isOutcomeUnknown: Bool = false) {
        attempts.remove(at: position)
        if isOutcomeUnknown { lostAttempts += 1 }
    }

    /// Records that an attempt has taken effect, although its answer does not complete the request.
    mutating func recordUnusedOutcome() { lostAttempts += 1 }

    /// Loses the attempts on a connection that has ended. Returns whether the newest attempt was among them.
    mutating func loseAttempts(on connection: ConnectionID) -> Bool {
        let isNewestLost = attempts.last?.connection == connection
        let before = attempts.count
        attempts.removeAll { $0.connection == connection }
        lostAttempts += before - attempts.count
        return isNewestLost
    }

    /// No answer to earlier attempts matters any more.
    mutating func discardAttempts() { attempts.removeAll(keepingCapacity: true) }

    /// Forgets all attempts and failures, so that the request begins again.
    mutating func forgetAttempts() {
        attempts.removeAll(keepingCapacity: true)
        (lostAttempts, failures, redirects) = (0, 0, 0)
        (isRenumbered, lastRefusal, firstSentAt) = (false, nil, nil)
    }
}
