import LeaseModel
import LeaseholdBase

/// The requests that are not completed yet: their slots, their timers, and the limits on new requests and retries.
///
/// A request moves from *ready* to *in flight* with each attempt, and through *backing off* to *ready* again. Queued
/// acquires wait for a renewal instead. They do not count against the limit on requests.
struct RequestTable: Sendable {
    private let configuration: ClientConfiguration
    private var slots: [PendingRequest] = []
    private var freeSlots: [UInt32] = []
    /// Requests to send, oldest first. Those that are no longer ready are skipped.
    private var readyQueue: [RequestHandle] = []
    /// When each request ends its phase.
    private var timers = DeadlineHeap()

    /// All requests, those that the client makes itself included.
    private(set) var count = 0
    /// Requests of callers that are not queued, and the cancels and releases that follow from them.
    private(set) var callerRequestCount = 0
    /// Acquires that may wait in the queue of their lease.
    private(set) var waitingAcquireCount = 0
    /// Acquires that are in the queue of their lease.
    private(set) var queuedCount = 0

    /// Whether the last request of a caller was an acquire that waits without a limit.
    var wasLastRequestWait = false

    private var sequences = SequenceWindow(limit: ClientLimits.sequenceWindow)
    private var retryBudget: RetryBudget

    init(_ configuration: ClientConfiguration, now: MonotonicTime) {
        self.configuration = configuration
        retryBudget = RetryBudget(reserve: configuration.retryBurst, now: now)
    }

    subscript(index: Int) -> PendingRequest {
        // Not `_read`: debug builds of Swift 6.3 can copy a field of a large value after they have freed it.
        get { slots[index] }
        _modify { yield &slots[index] }
    }

    /// All slots, free ones included.
    var indices: Range<Int> { slots.indices }

    func isActive(_ index: Int) -> Bool { slots[index].phase != .free }

    func handle(_ index: Int) -> RequestHandle {
        RequestHandle(slot: UInt32(index), generation: slots[index].generation)
    }

    /// Returns the slot of a caller's request that is not completed.
    func index(of request: RequestHandle) -> Int? {
        let index = Int(request.slot)
        guard index < slots.count, slots[index].generation == request.generation, isActive(index),
            !slots[index].kind.isInternal
        else { return nil }
        return index
    }

    /// Whether a request waits for this endpoint, and no other.
    func isPinned(_ endpoint: Int) -> Bool {
        slots.contains { $0.phase != .free && $0.pinnedEndpoint == endpoint }
    }

    // MARK: Begin and end

    /// Adds a request of a caller, to be sent in this turn.
    mutating func submit(_ kind: RequestKind, timeout: Nanoseconds?, now: MonotonicTime) throws(SubmissionError) -> Int
    {
        guard callerRequestCount < Swift.min(configuration.maxConcurrentRequests, ClientLimits.requests) else {
            throw .tooManyRequests
        }
        retryBudget.recordRequest()
        wasLastRequestWait = false
        let timeout = Swift.min(timeout ?? configuration.requestTimeout, ClientLimits.maxTimeout)
        return add(kind, deadline: now + Swift.max(timeout, .zero))
    }

    /// Adds a command that the client sends itself, whatever the limits are.
    mutating func addUndo(_ command: Command.Operation, deadline: MonotonicTime) {
        let index = add(.undo, deadline: deadline)
        slots[index].command = command
    }

    private mutating func add(_ kind: RequestKind, deadline: MonotonicTime) -> Int {
        let index = allocate(kind)
        slots[index].deadline = deadline
        slots[index].attemptTimeout = configuration.attemptTimeout
        makeReady(index)
        return index
    }

    private mutating func allocate(_ kind: RequestKind) -> Int {
        let index: Int
        if let last = freeSlots.popLast() {
            index = Int(last)
        } else {
            index = slots.count
            slots.append(PendingRequest())
        }
        slots[index].reset(kind: kind)
        count += 1
        if kind != .keepAlive { callerRequestCount += 1 }
        return index
    }

    mutating func remove(_ index: Int) {
        if slots[index].kind != .keepAlive { callerRequestCount -= 1 }
        slots[index].invalidate()
        timers.remove(index)
        freeSlots.append(UInt32(index))
        count -= 1
    }

    /// Frees the slot of a request, and marks its numbers as answered.
    ///
    /// No attempt of the request is sent again, so the lowest unanswered number may pass it. An attempt that is still
    /// in flight will then be refused by the cluster.
    mutating func complete(_ index: Int) {
        if let sequence = slots[index].cancelledSequence { sequences.markAnswered(sequence) }
        if let sequence = slots[index].ownSequence { sequences.markAnswered(sequence) }
        remove(index)
    }

    /// Replaces an abandoned acquire by a cancel, which is retried until it is answered (trap 66).
    ///
    /// The number of the acquire stays unanswered until then, so that the cluster can still find the acquire.
    mutating func replaceByCancel(_ index: Int, of acquire: Acquire, _ target: RequestID, deadline: MonotonicTime) {
        let cancel = Cancel(target: target, name: acquire.name, nonce: slots[index].nonce)
        slots[index].reset(kind: .undo)
        slots[index].cancelledSequence = target.sequence
        slots[index].command = .cancel(cancel)
        slots[index].deadline = deadline
        slots[index].attemptTimeout = configuration.attemptTimeout
        makeReady(index)
    }

    // MARK: Phases

    private mutating func enter(_ phase: PendingRequest.Phase, _ index: Int, until time: MonotonicTime) {
        slots[index].enter(phase, until: time)
        timers.set(time, of: index)
    }

    /// Queues a request to be sent as soon as a suitable node is connected.
    mutating func makeReady(_ index: Int) {
        enter(.ready, index, until: slots[index].deadline)
        readyQueue.append(handle(index))
    }

    /// Gives a request that is ready more time.
    mutating func postponeDeadline(of index: Int, to deadline: MonotonicTime) {
        slots[index].responseTimeout = slots[index].responseTimeout + (deadline - slots[index].deadline)
        slots[index].deadline = deadline
        enter(.ready, index, until: deadline)
    }

    /// Queues a request to be sent at a time, or at its deadline if that is earlier.
    mutating func postpone(_ index: Int, until time: MonotonicTime) {
        enter(.backingOff, index, until: Swift.min(time, slots[index].deadline))
    }

    /// Schedules the next attempt after a failure, with a random delay.
    /// - Parameter delay: The shortest delay, as the node has asked for.
    mutating func retry(_ index: Int, after delay: Nanoseconds, at time: MonotonicTime, _ random: inout RandomSource) {
        slots[index].failures += 1
        slots[index].usesRetryBudget = !slots[index].isExemptFromLimits
        let backoff = ClientTiming.retryBackoff.delay(afterFailures: slots[index].failures, &random)
        postpone(index, until: time + delay + backoff)
    }

    /// Lets a request wait until a renewal reports the state of its claim.
    mutating func awaitRenewal(_ index: Int, until time: MonotonicTime) { enter(.awaitingRenewal, index, until: time) }

    /// Lets a request wait for a node's notice about the claims that it follows.
    mutating func awaitNotice(_ index: Int, until time: MonotonicTime) { enter(.awaitingNotice, index, until: time) }

    /// No request ends its phase before this.
    var nextDeadline: MonotonicTime { timers.earliest }

    /// Returns the requests whose phase has ended. The caller completes each one, or lets it enter another phase.
    mutating func takeDue(now: MonotonicTime) -> [Int] {
        var due: [Int] = []
        while let index = timers.popDue(at: now) { due.append(index) }
        return due.sorted()
    }

    mutating func stopTimers() { timers = DeadlineHeap() }

    // MARK: Sending

    /// Whether requests wait to be sent.
    var hasReadyRequests: Bool { !readyQueue.isEmpty }

    func isReady(_ request: RequestHandle) -> Bool {
        let index = Int(request.slot)
        return slots[index].phase == .ready && slots[index].generation == request.generation
    }

    /// The slots of some requests that wait to be sent.
    func readyIndices(where isIncluded: (PendingRequest) -> Bool) -> [Int] {
        var found: [Int] = []
        for request in readyQueue where isReady(request) && isIncluded(slots[Int(request.slot)]) {
            found.append(Int(request.slot))
        }
        return found
    }

    /// Takes the queue of requests to send. The caller puts back those that have to wait.
    mutating func takeReadyQueue() -> [RequestHandle] {
        var queue: [RequestHandle] = []
        swap(&queue, &readyQueue)
        return queue
    }

    mutating func putBackReadyQueue(_ queue: consuming [RequestHandle]) {
        assert(readyQueue.isEmpty, "sending makes no request ready")
        readyQueue = queue
    }

    /// Takes a retry from the budget. If none is left, the request is postponed and the result is false.
    mutating func takeRetry(_ index: Int, _ context: inout ClientContext) -> Bool {
        guard retryBudget.consume(now: context.now) else {
            context.marks.hit(.budgetEmpty)
            // Without jitter, one attempt a second could always meet the same periodic obstacle (trap 57).
            let jitter = context.random.duration(in: .zero...(.milliseconds(250)))
            postpone(index, until: retryBudget.nextRetry(now: context.now) + jitter)
            return false
        }
        slots[index].usesRetryBudget = false
        context.counts.retries += 1
        return true
    }

    /// Whether the request has a number, needs none, or can get one.
    func canNumber(_ index: Int) -> Bool {
        !slots[index].hasRequestID || slots[index].sequence != nil || slots[index].callerID != nil
            || sequences.hasRoom
    }

    /// Gives a command its number and encodes it, at its first attempt.
    ///
    /// All attempts have the same bytes (trap 24), except for the lowest unanswered number. With an old one, the
    /// cluster could refuse the request for what it remembers of this client, and always would.
    /// - Parameter identity: The client's identity at the node that gets the first attempt. If another node verifies
    ///   another one, it refuses the command, whose claim would not belong to the client.
    mutating func encode(
        _ index: Int, instance: ClientInstance, nonce: UInt64 = 0, identity: String, newestLogTime: LogTime
    ) {
        guard slots[index].hasRequestID else { return encodeRenewal(index, identity: identity) }
        let callerID = slots[index].callerID
        if slots[index].sequence != nil {
            guard callerID == nil else { return }
            return Command.setLowestUnanswered(sequences.lowestUnanswered, in: &slots[index].body)
        }
        guard let sequence = callerID?.request.sequence ?? sequences.allocate() else { return }
        (slots[index].instance, slots[index].sequence) = (callerID?.request.instance ?? instance, sequence)
        let header = RequestHeader(
            request: callerID?.request ?? RequestID(instance: instance, sequence: sequence),
            lowestUnanswered: callerID?.lowestUnanswered ?? sequences.lowestUnanswered,
            newestSeen: callerID?.newestSeen ?? newestLogTime, identity: identity)
        guard var operation = slots[index].command else { return }
        if case .forceEnd(var end) = operation, end.by.isEmpty {
            end.by = identity
            operation = .forceEnd(end)
        }
        // A caller with its own ID may repeat the acquire through another client.
        if nonce != 0, callerID == nil, case .acquire(var acquire) = operation {
            (acquire.nonce, slots[index].nonce) = (nonce, nonce)
            operation = .acquire(acquire)
        }
        Command(header, operation).encode(into: &slots[index].body)
    }

    /// Encodes a caller's renewal for the identity of the client.
    private mutating func encodeRenewal(_ index: Int, identity: String) {
        guard case .renew(var items) = slots[index].command else { return }
        // Without this reference to the items, changing them copies nothing.
        slots[index].command = nil
        for position in items.indices where items[position].identity != identity {
            items[position].identity = identity
        }
        slots[index].body.removeAll(keepingCapacity: true)
        Command.renew(items).encode(into: &slots[index].body)
        slots[index].command = .renew(items)
    }

    /// - Parameter patience: The least time for which the attempt may be silent.
    mutating func recordAttempt(_ index: Int, _ attempt: Attempt, patience: Nanoseconds = .zero) {
        slots[index].recordAttempt(attempt)
        let timeout = attempt.sentAt + Swift.max(slots[index].attemptTimeout, patience)
        enter(.inFlight, index, until: Swift.min(timeout, slots[index].deadline))
    }

    /// Lets a command be sent under a new number. Its old number counts as answered.
    mutating func releaseNumber(_ index: Int) {
        if let sequence = slots[index].ownSequence { sequences.markAnswered(sequence) }
        slots[index].sequence = nil
        slots[index].body.removeAll(keepingCapacity: true)
    }

    // MARK: Queued acquires

    mutating func setMayWait(_ index: Int) {
        slots[index].mayWait = true
        waitingAcquireCount += 1
    }

    mutating func clearMayWait(_ index: Int) {
        guard slots[index].mayWait else { return }
        slots[index].mayWait = false
        waitingAcquireCount -= 1
    }

    /// Moves an acquire from the requests to the queue of its lease.
    mutating func setQueued(_ index: Int, claim: LeaseHandle) {
        slots[index].isQueued = true
        // The claim is known to be this client's. With the nonce, a cancel would not find an answered acquire.
        slots[index].nonce = 0
        slots[index].lease = claim
        callerRequestCount -= 1
        queuedCount += 1
    }

    /// Moves an acquire back to the requests. Returns its claim.
    mutating func clearQueued(_ index: Int) -> LeaseHandle? {
        guard slots[index].isQueued else { return nil }
        slots[index].isQueued = false
        callerRequestCount += 1
        queuedCount -= 1
        return slots[index].lease.take()
    }

    /// Records when the wait of a newly queued acquire ends, and lets it wait until then.
    mutating func beginWait(_ index: Int, for wait: Wait, position: UInt32, now: MonotonicTime) {
        setWaitEnd(index, for: wait, now: now)
        slots[index].deadline = slots[index].waitEndsAt + slots[index].responseTimeout
        slots[index].queuePosition = Int(position)
        // From now on the claim identifies the acquire. Thousands of queued acquires must not hold up other numbers.
        if let sequence = slots[index].ownSequence { sequences.markAnswered(sequence) }
        slots[index].discardAttempts()
        awaitRenewal(index, until: slots[index].deadline)
    }

    /// Records when a limited wait ends, unless that is known.
    mutating func setWaitEnd(_ index: Int, for wait: Wait, now: MonotonicTime) {
        if case .upTo(let time) = wait, slots[index].waitEndsAt == .never {
            slots[index].waitEndsAt = now + time
            // The cluster received the request no earlier than it was sent, and no clock drifts by two percent.
            let submittedAt = slots[index].deadline - slots[index].responseTimeout
            slots[index].earliestWaitEnd = submittedAt + time - time / 50
        }
    }

    // MARK: Renewals of managed leases

    /// Adds a renewal without leases, to be sent in this turn.
    mutating func addRenewal(now: MonotonicTime) -> Int {
        let index = allocate(.keepAlive)
        slots[index].attemptTimeout = .max
        slots[index].deadline = now
        enter(.ready, index, until: now + configuration.attemptTimeout)
        readyQueue.append(handle(index))
        return index
    }

    /// Adds a lease to a renewal, which fails if it finds no node within a quarter of the shortest TTL.
    mutating func addLease(
        _ lease: LeaseHandle, ttl: Nanoseconds, neededBy: MonotonicTime, expiresAt: MonotonicTime, to index: Int,
        now: MonotonicTime
    ) {
        slots[index].renewedLeases.append(lease)
        slots[index].neededBy = Swift.min(slots[index].neededBy, neededBy)
        slots[index].deadline = Swift.max(slots[index].deadline, expiresAt)
        enter(.ready, index, until: Swift.min(slots[index].phaseEndsAt, now + ttl / 4))
    }

    /// Until when a renewal leaves a node the time to answer its earlier attempt. Nil if there is no such attempt.
    ///
    /// With the defaults, an attempt has 7.5 s. For a managed lease, that is half of the TTL.
    /// - Complexity: O(requests) if a renewal of managed leases has failed, otherwise O(1).
    func endOfOpenRenewal(_ index: Int, at endpoint: Int) -> MonotonicTime? {
        if slots[index].isCallerRenewal {
            let attempt = slots[index].attempts.last { $0.endpoint == endpoint }
            return attempt.map { $0.sentAt + slots[index].attemptTimeout * 15 / 2 }
        }
        guard slots[index].repeatsRenewal else { return nil }
        var end: MonotonicTime?
        for earlier in slots.indices where slots[earlier].phase == .awaitingLateAnswer {
            guard let attempt = slots[earlier].attempts.last, attempt.endpoint == endpoint else { continue }
            // A lease with a short TTL cannot wait for the renewal of one with a long TTL.
            guard slots[earlier].neededBy <= slots[index].neededBy else { continue }
            end = Swift.max(end ?? .zero, attempt.sentAt + slots[earlier].attemptTimeout * 5 / 2)
        }
        return end
    }

    /// Lets a renewal that is ready wait for another node, but no longer than until a time.
    mutating func awaitOtherNode(_ index: Int, until time: MonotonicTime, now: MonotonicTime) {
        guard slots[index].isCallerRenewal else {
            return enter(.ready, index, until: Swift.min(slots[index].phaseEndsAt, time))
        }
        // A gateway has thousands of renewals, which must not be examined in every turn.
        postpone(index, until: Swift.min(now + slots[index].attemptTimeout / 4, time))
    }

    /// Keeps a renewal that failed while a late answer could still extend its leases. Later renewals replace it.
    mutating func awaitLateAnswer(_ index: Int, at time: MonotonicTime) {
        guard !slots[index].attempts.isEmpty else { return remove(index) }
        enter(.awaitingLateAnswer, index, until: Swift.max(slots[index].deadline, time + .milliseconds(1)))
    }

    // MARK: Invariants

    /// Describes an invariant that does not hold, if there is one.
    var brokenInvariant: String? {
        let active = slots.filter { $0.phase != .free }
        let queued = active.count(where: \.isQueued)
        if count != active.count { return "\(active.count) requests are counted as \(count)" }
        if count + freeSlots.count != slots.count { return "a slot is neither used nor free" }
        if queuedCount != queued { return "\(queued) queued acquires are counted as \(queuedCount)" }
        if callerRequestCount != active.count(where: { $0.kind != .keepAlive }) - queued {
            return "\(callerRequestCount) requests of callers are counted"
        }
        if waitingAcquireCount != active.count(where: \.mayWait) { return "\(waitingAcquireCount) waits are counted" }
        for request in active where request.phaseEndsAt < nextDeadline {
            return "a timer is earlier than \(nextDeadline)"
        }
        return nil
    }
}
