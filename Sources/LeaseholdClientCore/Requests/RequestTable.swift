import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The phases of a request.
///
/// Most requests only take this cycle, until an answer completes them:
///
///     free ──submit──▶ ready ──recordAttempt──▶ inFlight
///                       ▲ ▲                      │  │
///                       │ └──makeReady───────────┘  │ backOff
///                       └────makeReady── backingOff ◀┘
///
/// A ready request also backs off if it cannot be sent for a while. Three kinds of request have a further phase:
///
///     an acquire:         inFlight ──enqueue──▶ queued ──requeue──▶ backingOff or ready
///                         ready ────resume────▶ queued
///     a long poll:        inFlight ──awaitNotice──▶ awaitingNotice ──makeReady──▶ ready
///                                                   awaitingNotice ──backOff────▶ backingOff
///     a managed renewal:  inFlight ──awaitLateAnswer──▶ awaitingLateAnswer
///
/// A *long poll* is a read that waits for a change. A *managed renewal* is the client's own request that renews its leases.
///
/// Each label is a function of the ``RequestTable`` below, whose comment says when it is called. Each case says what happens
/// when its time is over, and `handlePhaseEnd` carries that out. A request can end in any phase: with an answer, at its
/// deadline, or because its caller abandons it. An earlier attempt can still be answered while the request is `ready` or
/// `backingOff`. Such a late result completes the request, and a late failure causes no further attempt.
enum RequestPhase: Sendable {
    /// The row is unused.
    case free
    /// The request is sent as soon as nothing holds it back. If that has not happened by its deadline, it fails. A
    /// managed renewal fails sooner, so that its leases can try again.
    case ready
    /// The request pauses. At the end of the phase, it becomes ready.
    case backingOff
    /// An attempt was sent. If the phase ends without an answer, the attempt has timed out, unless a step of its
    /// ``EarlyAttemptPlan`` is due.
    case inFlight
    /// The claim of an acquire waits for its lease. The ``LeaseTable`` renews it, and a renewal or a notice reports the
    /// grant. The acquire fails if the cluster has reported nothing by its deadline, which ``RequestTable/enqueue(_:claim:position:)``
    /// moves behind the end of the wait.
    case queued
    /// A node has answered that nothing has changed yet, and will send a notice. At the end of the phase, the request becomes
    /// ready, because only another attempt shows that the node is still there.
    case awaitingNotice
    /// A managed renewal has failed without an answer, and a new one replaces it. Its late answer can still extend its leases. The phase ends
    /// when they have expired, and the request is removed then.
    case awaitingLateAnswer
}

/// The phase of a request, and its times.
struct RequestLifecycle: Sendable {
    /// Counts the requests that have used this row.
    fileprivate(set) var generation: UInt32 = 0
    fileprivate(set) var phase = RequestPhase.free
    fileprivate(set) var phaseEndsAt = MonotonicTime.never
    /// When the request completes without an answer. For a managed renewal, that is when its last lease expires.
    fileprivate(set) var deadline = MonotonicTime.never
    /// How long the cluster may take to answer. A request that waits has this time again after its wait.
    fileprivate(set) var timeout = Nanoseconds.zero
    /// Only in the phase `inFlight`, which then ends at the next step of the plan.
    fileprivate(set) var earlyAttempt: EarlyAttemptPlan?
}

/// The requests that are not completed yet. Only the transitions in this file change their ``RequestPhase``.
///
/// The table also owns what all requests share: their timers, the order of sending, their numbers, and the retry budget.
struct RequestTable: Sendable {
    private let configuration: ClientConfiguration
    private var requests: [PendingRequest] = []
    private var freeRows: [RequestIndex] = []
    /// Requests to send, oldest first. Those that are no longer ready are skipped.
    private var readyQueue: [RequestHandle] = []
    /// When each request ends its phase.
    private var timers = DeadlineHeap()
    private var sequences = SequenceWindow(limit: ClientLimits.sequenceWindow)
    private var retryBudget: RetryBudget
    /// The lists of finished renewals. Later renewals reuse their memory.
    private var spareLeaseLists: [[LeaseHandle]] = []

    /// All requests, those that the client makes itself included.
    private(set) var count = 0
    private var managedRenewalCount = 0
    /// Acquires in the phase `queued`.
    private(set) var queuedCount = 0
    /// Acquires that may wait in the queue of their lease, whether they are queued or not.
    private(set) var waitingAcquireCount = 0
    /// Whether the last request of a caller was an acquire that waits without a limit.
    private(set) var wasLastRequestWait = false

    init(_ configuration: ClientConfiguration, now: MonotonicTime) {
        self.configuration = configuration
        retryBudget = RetryBudget(reserve: configuration.retryBurst, now: now)
    }

    // MARK: Lookup

    subscript(index: RequestIndex) -> PendingRequest {
        get { requests[index] }
        _modify { yield &requests[index] }
    }

    /// All rows, free ones included.
    var indices: TableIndices<PendingRequest> { requests.rows }

    /// The most requests that the table has had at the same time.
    var rowCount: Int { requests.count }

    /// The requests that count against the limit: those of callers that are not queued, and the cancels and releases that
    /// follow from them.
    var callerRequestCount: Int { count - managedRenewalCount - queuedCount }

    func isActive(_ index: RequestIndex) -> Bool { requests[index].phase != .free }

    func handle(_ index: RequestIndex) -> RequestHandle {
        RequestHandle(slot: UInt32(index.rawValue), generation: requests[index].lifecycle.generation)
    }

    /// Returns the request in a slot, if there is one.
    func index(atSlot slot: Int) -> RequestIndex? {
        slot < requests.count && isActive(RequestIndex(slot)) ? RequestIndex(slot) : nil
    }

    /// Returns a caller's request, unless it has completed.
    func index(of request: RequestHandle) -> RequestIndex? {
        guard let index = index(atSlot: Int(request.slot)), handle(index) == request, !requests[index].kind.isInternal
        else { return nil }
        return index
    }

    /// Whether a request is pinned to an endpoint.
    /// - Complexity: O(requests)
    func hasRequest(pinnedTo endpoint: EndpointIndex) -> Bool {
        requests.contains { $0.phase != .free && $0.target == .only(endpoint) }
    }

    // MARK: From free to ready

    /// Adds a request of a caller, to be sent in this turn.
    mutating func submit(
        _ kind: RequestKind, _ operation: RequestOperation = .command, to target: RequestTarget = .leader,
        timeout: Nanoseconds?, now: MonotonicTime
    ) throws(SubmissionError) -> RequestIndex {
        guard callerRequestCount < Swift.min(configuration.maxConcurrentRequests, ClientLimits.requests) else {
            throw .tooManyRequests
        }
        retryBudget.recordRequest()
        wasLastRequestWait = false
        let timeout = Swift.max(Swift.min(timeout ?? configuration.requestTimeout, ClientLimits.maxTimeout), .zero)
        let index = takeFreeRow()
        occupy(index, kind, operation, to: target, timeout: timeout, now: now)
        makeReady(index)
        return index
    }

    /// Adds an acquire of a caller, to be sent in this turn.
    mutating func submit(
        _ acquire: Acquire, isManaged: Bool, timeout: Nanoseconds?, now: MonotonicTime
    ) throws(SubmissionError) -> RequestIndex {
        let mayWait = acquire.wait != .none
        if mayWait, waitingAcquireCount >= ClientLimits.queuedAcquires { throw .tooManyRequests }
        let index = try submit(.acquire, timeout: timeout, now: now)
        requests[index].message.setCommand(.acquire(acquire))
        requests[index].acquire = AcquireState(isManaged: isManaged, mayWait: mayWait)
        if mayWait { waitingAcquireCount += 1 }
        wasLastRequestWait = acquire.wait == .forever
        return index
    }

    /// Adds a command that ends an unused claim, whatever the limit on requests is.
    mutating func addUndo(_ command: Command.Operation, timeout: Nanoseconds, now: MonotonicTime) {
        let index = takeFreeRow()
        occupy(index, .undo, timeout: timeout, now: now)
        requests[index].message.setCommand(command)
        makeReady(index)
    }

    /// Adds a managed renewal without leases, whatever the limit on requests is.
    mutating func addRenewal(now: MonotonicTime) -> RequestIndex {
        let index = takeFreeRow()
        occupy(index, .managedRenewal, timeout: .zero, now: now)
        managedRenewalCount += 1
        var leases = spareLeaseLists.popLast() ?? []
        leases.removeAll(keepingCapacity: true)
        requests[index].renewal = RenewalState(reusing: leases)
        requests[index].attempts.setTimeout(.max)
        enter(.ready, index, until: now + configuration.attemptTimeout)
        readyQueue.append(handle(index))
        return index
    }

    /// Adds a lease to a new renewal. The renewal fails if it finds no node within a quarter of its shortest TTL.
    mutating func add(_ due: DueRenewal, to index: RequestIndex, now: MonotonicTime) {
        assert(
            requests[index].kind == .managedRenewal && requests[index].phase == .ready, "the renewal was not sent yet")
        requests[index].renewal.modify { $0.add(due) }
        let attemptTimeout = Swift.min(requests[index].attempts.timeout, due.attemptTimeout)
        requests[index].attempts.setTimeout(attemptTimeout)
        requests[index].lifecycle.deadline = Swift.max(requests[index].deadline, due.expiresAt)
        shortenReadyPhase(index, to: now + due.ttl / 4)
    }

    private mutating func takeFreeRow() -> RequestIndex { freeRows.popLast() ?? requests.appendRow(PendingRequest()) }

    private mutating func occupy(
        _ index: RequestIndex, _ kind: RequestKind, _ operation: RequestOperation = .command,
        to target: RequestTarget = .leader, timeout: Nanoseconds, now: MonotonicTime
    ) {
        assert(requests[index].phase == .free, "a row has one request")
        requests[index].reset(kind, operation, to: target, attemptTimeout: configuration.attemptTimeout)
        requests[index].lifecycle.generation &+= 1
        requests[index].lifecycle.timeout = timeout
        requests[index].lifecycle.deadline = now + timeout
        count += 1
    }

    // MARK: From ready to in flight

    /// Records that an attempt was sent.
    /// - Parameter tolerance: The attempt may be silent for at least this time.
    mutating func recordAttempt(_ attempt: Attempt, of index: RequestIndex, tolerance: Nanoseconds = .zero) {
        assert(requests[index].phase == .ready, "only a ready request is sent")
        requests[index].attempts.record(attempt)
        let timesOutAt = attempt.sentAt + Swift.max(requests[index].attempts.timeout, tolerance)
        enter(.inFlight, index, until: Swift.min(timesOutAt, requests[index].deadline))
    }

    /// Lets a request in flight wait for the next step of its early attempt, or for its timeout if that comes first.
    mutating func awaitEarlyStep(_ plan: EarlyAttemptPlan, of index: RequestIndex, at time: MonotonicTime) {
        assert(requests[index].phase == .inFlight, "an early attempt accompanies a first one")
        enter(.inFlight, index, until: Swift.min(time, plan.timesOutAt))
        requests[index].lifecycle.earlyAttempt = plan
    }

    /// Lets a request in flight wait for its timeout, because its early attempt was sent or is not possible.
    mutating func endEarlySteps(of index: RequestIndex) {
        guard let plan = requests[index].lifecycle.earlyAttempt else { return assertionFailure("there is a plan") }
        enter(.inFlight, index, until: plan.timesOutAt)
    }

    /// Gives a ready request more time, because it waits for the client's first survey.
    mutating func extendDeadline(of index: RequestIndex, to deadline: MonotonicTime) {
        assert(requests[index].phase == .ready, "only an unsent request gets more time")
        let addedTime: Nanoseconds = deadline - requests[index].deadline
        requests[index].lifecycle.timeout = requests[index].lifecycle.timeout + addedTime
        requests[index].lifecycle.deadline = deadline
        enter(.ready, index, until: deadline)
    }

    /// Lets a managed renewal wait for a node no longer than until a time. It fails then.
    mutating func shortenReadyPhase(_ index: RequestIndex, to time: MonotonicTime) {
        assert(
            requests[index].kind == .managedRenewal && requests[index].phase == .ready, "the renewal was not sent yet")
        enter(.ready, index, until: Swift.min(requests[index].lifecycle.phaseEndsAt, time))
    }

    // MARK: Back to ready

    /// Queues a request for sending: after its pause, after a redirect to a known leader, or when a long poll asks again.
    mutating func makeReady(_ index: RequestIndex) {
        assert(requests[index].kind != .managedRenewal, "a managed renewal is sent only once")
        enter(.ready, index, until: requests[index].deadline)
        readyQueue.append(handle(index))
    }

    /// Lets a request pause: after a failed attempt or a lost connection, or because it cannot be sent for a while. The pause ends at the
    /// request's deadline at the latest.
    mutating func backOff(_ index: RequestIndex, until time: MonotonicTime) {
        assert(isActive(index) && requests[index].kind != .managedRenewal, "a managed renewal is sent only once")
        enter(.backingOff, index, until: Swift.min(time, requests[index].deadline))
    }

    /// Sends a command again under a new ID, because the cluster has refused the old one without executing it.
    mutating func renumber(_ index: RequestIndex, because reason: RequestMessage.NewIDReason) {
        requests[index].message.releaseID(because: reason, &sequences)
        if reason == .copiedProcess { requests[index].attempts.forget() }
        makeReady(index)
    }

    /// Starts a request again as if it were new, because the client has moved to another cluster.
    mutating func restart(_ index: RequestIndex) {
        assert(requests[index].isWithoutEffect, "a request never takes effect twice")
        requests[index].message.releaseID(because: .restart, &sequences)
        requests[index].attempts.forget()
        requests[index].attempts.grantRetry()
        if requests[index].phase != .ready { makeReady(index) }
    }

    // MARK: Queued acquires

    /// Lets an acquire wait, because the cluster has queued its claim. Call ``recordWaitEnd(of:for:now:)`` before.
    mutating func enqueue(_ index: RequestIndex, claim: LeaseHandle, position: UInt32) {
        assert(requests[index].acquire?.mayWait == true, "only an acquire that may wait is queued")
        requests[index].acquire.modify { $0.enter(.queued(claim)) }
        requests[index].acquire.modify { $0.recordPosition(position) }
        requests[index].message.recordQueued(in: &sequences)
        requests[index].attempts.discardInFlight()
        let waitEnd = requests[index].acquire?.waitEnd?.latest
        requests[index].lifecycle.deadline = waitEnd.map { $0 + requests[index].lifecycle.timeout } ?? .never
        enter(.queued, index, until: requests[index].deadline)
    }

    /// Lets a new acquire wait until a renewal has shown whether a previous claim still holds the lease.
    mutating func resume(_ index: RequestIndex, claim: LeaseHandle) {
        assert(requests[index].kind == .acquire && requests[index].message.id == nil, "the acquire was not sent yet")
        requests[index].acquire.modify { $0.enter(.resuming(claim)) }
        enter(.queued, index, until: requests[index].deadline)
    }

    /// Records when the limited wait of an acquire ends, unless that is known.
    mutating func recordWaitEnd(of index: RequestIndex, for wait: Wait, now: MonotonicTime) {
        let submittedAt = requests[index].deadline - requests[index].lifecycle.timeout
        requests[index].acquire.modify { $0.setWaitEnd(for: wait, submittedAt: submittedAt, now: now) }
    }

    /// Sends an acquire again under a new ID, because its claim has ended without a grant.
    /// - Parameter acquire: The command, with the rest of its wait.
    mutating func requeue(_ index: RequestIndex, as acquire: Acquire, after delay: Nanoseconds, now: MonotonicTime) {
        assert(requests[index].acquire?.place == .notQueued, "the old claim has left the queue")
        requests[index].message.releaseID(because: .restart, &sequences)
        requests[index].message.setCommand(.acquire(acquire))
        requests[index].attempts.forget()
        if delay == .zero { makeReady(index) } else { backOff(index, until: now + delay) }
    }

    // MARK: Long polls and late answers

    /// Lets a long poll wait for a notice, because its node has answered that nothing has changed.
    /// - Parameters:
    ///   - time: When the request asks again.
    ///   - deadline: Replaces the deadline of the request.
    mutating func awaitNotice(_ index: RequestIndex, until time: MonotonicTime, deadline: MonotonicTime) {
        assert(requests[index].longPoll != nil && requests[index].phase == .inFlight, "a long poll was just answered")
        requests[index].lifecycle.deadline = deadline
        requests[index].attempts.clearFailures()
        enter(.awaitingNotice, index, until: time)
    }

    /// Keeps a managed renewal that has failed, as long as a late answer could extend its leases. Removes it if no answer
    /// can arrive.
    mutating func awaitLateAnswer(_ index: RequestIndex, at time: MonotonicTime) {
        assert(requests[index].kind == .managedRenewal, "other requests are retried")
        guard requests[index].attempts.newest != nil else { return remove(index) }
        enter(.awaitingLateAnswer, index, until: Swift.max(requests[index].deadline, time + .milliseconds(1)))
    }

    // MARK: Back to free

    /// Removes a request that has ended, and marks its numbers as answered.
    mutating func remove(_ index: RequestIndex) {
        requests[index].message.markAnswered(in: &sequences)
        removeKeepingNumber(index)
    }

    /// Removes a request. Its number stays unanswered.
    private mutating func removeKeepingNumber(_ index: RequestIndex) {
        vacate(index)
        timers.remove(index.rawValue)
        freeRows.append(index)
    }

    /// Replaces an acquire whose outcome is unknown by its cancel, which is retried until it is answered (trap 66).
    ///
    /// The number of the acquire stays unanswered until then, so that the cluster can still find the acquire.
    mutating func replace(_ index: RequestIndex, by cancel: Cancel, timeout: Nanoseconds, now: MonotonicTime) {
        assert(requests[index].message.id == cancel.target, "the cancel names this acquire")
        vacate(index)
        occupy(index, .undo, timeout: timeout, now: now)
        requests[index].message.setCancel(cancel)
        makeReady(index)
    }

    private mutating func vacate(_ index: RequestIndex) {
        assert(isActive(index), "a request ends once")
        setPhase(.free, index)
        count -= 1
        if let acquire = requests[index].acquire.take(), acquire.mayWait { waitingAcquireCount -= 1 }
        if let renewal = requests[index].renewal.take() {
            managedRenewalCount -= 1
            spareLeaseLists.append(renewal.leases)
        }
        requests[index].message.discardCommand()
    }

    // MARK: Timers

    private mutating func enter(_ phase: RequestPhase, _ index: RequestIndex, until time: MonotonicTime) {
        setPhase(phase, index)
        requests[index].lifecycle.phaseEndsAt = time
        timers.set(time, of: index.rawValue)
    }

    private mutating func setPhase(_ phase: RequestPhase, _ index: RequestIndex) {
        if requests[index].phase == .queued { queuedCount -= 1 }
        if phase == .queued { queuedCount += 1 }
        requests[index].lifecycle.phase = phase
        requests[index].lifecycle.earlyAttempt = nil
    }

    /// No request ends its phase before this.
    var nextDeadline: MonotonicTime { timers.earliest }

    /// Returns the requests whose phase has ended. The caller removes each one, or lets it enter another phase.
    mutating func takeDue(now: MonotonicTime) -> [RequestIndex] {
        var due: [RequestIndex] = []
        while let slot = timers.popDue(at: now) { due.append(RequestIndex(slot)) }
        return due.sorted()
    }

    mutating func stopTimers() { timers = DeadlineHeap() }

    // MARK: The order of sending

    /// Whether requests wait to be sent.
    var hasReadyRequests: Bool { !readyQueue.isEmpty }

    /// Returns the request for an entry of the ready queue, if it is still ready.
    func readyIndex(of request: RequestHandle) -> RequestIndex? {
        let index = RequestIndex(Int(request.slot))
        return requests[index].phase == .ready && handle(index) == request ? index : nil
    }

    /// The endpoints to which ready requests are pinned.
    var awaitedEndpoints: [EndpointIndex] {
        readyQueue.compactMap { readyIndex(of: $0).flatMap { requests[$0].target.pinnedEndpoint } }
    }

    /// The ready renewals that replace a failed one.
    var unsentRepeatedRenewals: [RequestIndex] {
        readyQueue.compactMap { readyIndex(of: $0) }.filter { requests[$0].renewal?.followsFailure == true }
    }

    /// Takes the queue of requests to send. The caller puts back those that have to wait.
    mutating func takeReadyQueue() -> [RequestHandle] { exchange(&readyQueue, with: []) }

    mutating func putBackReadyQueue(_ queue: consuming [RequestHandle]) {
        assert(readyQueue.isEmpty, "sending makes no request ready")
        readyQueue = queue
    }

    // MARK: Numbers and the retry budget

    /// Whether a request has a number, needs none, or can get one.
    func canNumber(_ index: RequestIndex) -> Bool { !requests[index].message.needsOwnNumber || sequences.hasRoom }

    /// Numbers and encodes a command for its next attempt. Other requests are not changed.
    mutating func encode(_ index: RequestIndex, from sender: RequestMessage.Sender) {
        requests[index].message.encode(from: sender, &sequences)
    }

    /// Takes a token from the retry budget for a request. Returns false if there is none.
    mutating func takeRetryToken(for index: RequestIndex, now: MonotonicTime) -> Bool {
        guard retryBudget.consume(now: now) else { return false }
        requests[index].attempts.grantRetry()
        return true
    }

    /// Returns when the retry budget has its next token.
    mutating func nextRetryToken(now: MonotonicTime) -> MonotonicTime { retryBudget.nextRetry(now: now) }

    // MARK: Invariants

    /// Describes an invariant that does not hold, if there is one.
    /// - Complexity: O(requests)
    var brokenInvariant: String? {
        var counted = (all: 0, renewals: 0, queued: 0, waiting: 0)
        for index in indices where isActive(index) {
            if let broken = brokenInvariant(of: requests[index]) { return "request \(index.rawValue) \(broken)" }
            counted.all += 1
            if requests[index].kind == .managedRenewal { counted.renewals += 1 }
            if requests[index].phase == .queued { counted.queued += 1 }
            if requests[index].acquire?.mayWait == true { counted.waiting += 1 }
        }
        if count + freeRows.count != requests.count { return "a row is neither used nor free" }
        let kept = (count, managedRenewalCount, queuedCount, waitingAcquireCount)
        return kept == counted ? nil : "the requests \(counted) are counted as \(kept)"
    }

    private func brokenInvariant(of request: PendingRequest) -> String? {
        if request.lifecycle.phaseEndsAt < nextDeadline { return "ends its phase before \(nextDeadline)" }
        if (request.kind == .acquire) != (request.acquire != nil) { return "has the wrong parts for an acquire" }
        if (request.kind == .managedRenewal) != (request.renewal != nil) { return "has the wrong parts for a renewal" }
        let hasClaim = (request.acquire?.place ?? .notQueued) != .notQueued
        return hasClaim == (request.phase == .queued) ? nil : "has a claim that does not fit its phase"
    }
}
