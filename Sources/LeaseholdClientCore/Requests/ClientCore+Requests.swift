package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// Requests about leases. Each completes with one ``ClientEffect/completed(_:_:)``.
///
/// `timeout` limits the whole request. Without one, ``ClientConfiguration/requestTimeout`` applies.
extension ClientCore {
    /// Submits any command. It completes with its outcome; an acquire and a renewal complete like their own methods.
    ///
    /// A client with an identity may leave out who forces an end or pauses a prefix. A managed lease of this client learns
    /// of a forced end by its next renewal, like any other.
    package mutating func submit(
        _ operation: Command.Operation, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        switch operation {
        // These also change what the client knows about its own leases.
        case .acquire(let request): return try acquire(request, isManaged: false, timeout: timeout, now: now)
        case .renew(let items): return try renew(items, timeout: timeout, now: now)
        case .release(let claim): return try release(claim, timeout: timeout, now: now)
        case .complete(let claim): return try release(claim, hasSucceeded: true, timeout: timeout, now: now)
        case .cancel(let request): return try cancel(request, timeout: timeout, now: now)
        case .transfer(let request):
            return try transfer(request.claim, to: request.successor, timeout: timeout, now: now)
        case .writeRecord(let write): return try writeRecord(write, timeout: timeout, now: now)
        default: if let error = operation.lengthError { throw .invalid(error) }
        }
        let request = try submit(.command, operation, timeout: timeout, now: now)
        return requests.handle(request)
    }

    /// Acquires a lease. The client renews a managed lease until it is lost or released.
    ///
    /// An acquire that waits completes when it gets the lease, when an administrator ends its claim, or when the wait
    /// ends. The timeout applies before the claim is queued, and again after the end of the wait.
    ///
    /// If the outcome is unknown, the client cancels the acquire (trap 66).
    /// - Parameter previous: A lost tenure of the same lease, which the cluster may still count as held: log time
    ///   stands still without a leader. If so, the client manages it again under the same token. Only for leases with
    ///   unlimited capacity. The work under an exclusive lease may not have stopped completely (trap 60).
    /// - Parameter nextRunAt: For the run of a job with a period: when its next run is due.
    package mutating func acquire(
        _ acquire: Acquire, isManaged: Bool, resuming previous: HeldLease? = nil, nextRunAt: MonotonicTime? = nil,
        timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard isAcquiring else { throw .shutDown }
        if let refusal = Self.refusal(of: acquire, within: limits) { throw .invalid(refusal) }
        if isManaged, leases.reservedCount >= Swift.min(configuration.maxLeases, ClientLimits.leases) {
            throw .tooManyLeases
        }
        guard !isShutDown else { throw .shutDown }
        let isManagedWaiter = isManaged && acquire.wait != .none
        var acquire = acquire
        if isManagedWaiter, acquire.ttlInQueue > ClientTiming.waitingTTL {
            acquire.waitingTTL = ClientTiming.waitingTTL
        }
        let request = try requests.submit(acquire, isManaged: isManaged, timeout: timeout, now: now)
        requests[request].message.nextRunAt = nextRunAt
        if isManagedWaiter {
            // One silent node must not use up the time of a short wait.
            let attemptTimeout = Swift.min(configuration.attemptTimeout, requests[request].lifecycle.timeout / 2)
            requests[request].attempts.setTimeout(attemptTimeout)
        }
        needsNonce = true
        if isManaged { leases.reserve() }
        if isManaged, let previous, mayResume(previous, for: acquire) {
            advance(to: now)
            resume(previous, for: request)
        }
        return requests.handle(request)
    }

    private func mayResume(_ previous: HeldLease, for acquire: Acquire) -> Bool {
        let isSameLease = previous.name == acquire.name && previous.clusterID == cluster.id
        return isSameLease && acquire.capacity == Limits.unlimited && requests.queuedCount < ClientLimits.queuedAcquires
    }

    /// Acquires a lease or joins its queue, and completes as soon as there is a claim. The caller renews the claim,
    /// whether it waits or holds.
    ///
    /// If the outcome is unknown, the client cancels the acquire (trap 66).
    package mutating func createClaim(
        _ acquire: Acquire, nextRunAt: MonotonicTime? = nil, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let request = try self.acquire(acquire, isManaged: false, nextRunAt: nextRunAt, timeout: timeout, now: now)
        if let index = requests.index(of: request) { requests[index].acquire.modify { $0.letCompleteInQueue() } }
        return request
    }

    /// Returns why no cluster would grant an acquire; nil if one may. This needs no connection.
    package static func refusal(of acquire: Acquire, within limits: AdvertisedLimits = AdvertisedLimits())
        -> LeaseError?
    {
        guard (1...Limits.nameBytes).contains(acquire.name.utf8.count) else { return .nameInvalid }
        guard (1...Limits.holderBytes).contains(acquire.holder.utf8.count) else { return .holderInvalid }
        guard acquire.value.count <= Limits.valueBytes else { return .valueTooLong }
        guard acquire.ttl > .zero else {
            return .ttlOutOfRange(minimum: limits.shortestTTL, maximum: limits.longestTTL)
        }
        guard acquire.capacity > 0, acquire.lockDelay >= .zero else { return .malformed }
        if let job = acquire.job, !job.isValid || acquire.capacity != 1 { return .malformed }
        return acquire.budget?.validationError(forLease: acquire.name)
    }

    /// Renews claims that the client does not manage, up to ``ClientLimits/claimsPerRenewal`` in one request.
    ///
    /// The request has no ID, because a repeated renewal does no harm. It is retried until its timeout. The identities
    /// in the items are replaced by the client's own.
    package mutating func renew(
        _ items: [Renewal], timeout: Nanoseconds? = nil, attemptTimeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard items.count <= ClientLimits.claimsPerRenewal else { throw .invalid(.malformed) }
        for item in items {
            guard item.name.utf8.count <= Limits.nameBytes else { throw .invalid(.nameInvalid) }
        }
        let request = try submit(.callerRenewal, .renew(items), timeout: timeout, now: now)
        if let attemptTimeout { requests[request].attempts.setTimeout(attemptTimeout) }
        return requests.handle(request)
    }

    /// Releases a claim. A managed lease of that claim is lost at once, whatever the result of the request is (trap
    /// 60).
    /// - Parameter hasSucceeded: The work under the lease has succeeded, which the cluster records if the acquire named
    ///   an occurrence.
    /// - Parameter failureReason: Why the work has failed. It is shortened, or dropped if the cluster cannot store it.
    package mutating func release(
        _ claim: ClaimReference, hasSucceeded: Bool = false, failureReason: String = "", timeout: Nanoseconds? = nil,
        now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard claim.name.utf8.count <= Limits.nameBytes else { throw .invalid(.nameInvalid) }
        let request = try submit(
            .command, hasSucceeded ? .complete(claim) : .release(claim), timeout: timeout, now: now)
        if !hasSucceeded { requests[request].message.setFailureReason(failureReason) }
        endLocally(claim)
        return requests.handle(request)
    }

    /// Stops managing a claim that the caller releases.
    mutating func endLocally(_ claim: ClaimReference) {
        for lease in leases.indices where leases[lease].isActive && leases[lease].claim.id == claim.id {
            // The cluster rejects a claim under the name of another lease, and so does the client.
            if claim.name.isEmpty || claim.name == leases[lease].claim.name { endLocally(lease, .released) }
        }
    }

    /// Releases a managed lease. Returns nil, and sends nothing, if it is already lost.
    package mutating func release(
        _ lease: LeaseHandle, hasSucceeded: Bool = false, failureReason: String = "", timeout: Nanoseconds? = nil,
        now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle? {
        guard let held = leases.index(of: lease) else { return nil }
        let claim = leases[held].claim.reference
        let request = try submit(
            .command, hasSucceeded ? .complete(claim) : .release(claim), timeout: timeout, now: now)
        if !hasSucceeded { requests[request].message.setFailureReason(failureReason) }
        leases.lose(held, .released, &context)
        return requests.handle(request)
    }

    /// Cancels an acquire of this client or of another one. A managed lease that it created is lost at once.
    ///
    /// If the acquire is still in flight, its grant is reported as ended, and released, even if the cancel fails (trap
    /// 66).
    package mutating func cancel(
        _ cancel: Cancel, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard cancel.name.utf8.count <= Limits.nameBytes else { throw .invalid(.nameInvalid) }
        let request = try submit(.command, .cancel(cancel), timeout: timeout, now: now)
        for lease in leases.indices where leases[lease].isActive && leases[lease].claim.requestID == cancel.target {
            endLocally(lease, .cancelled)
        }
        for other in requests.indices where requests.isActive(other) && requests[other].message.id == cancel.target {
            if requests[other].message.callerID == nil { requests[other].acquire.modify { $0.cancel() } }
        }
        return requests.handle(request)
    }

    /// Stops waiting for a request. It completes as *not done* if no attempt can take effect any more, and otherwise as
    /// *unknown*. Nothing happens if the request has already completed.
    package mutating func abandon(_ request: RequestHandle, now: MonotonicTime) {
        advance(to: now)
        guard let index = requests.index(of: request) else { return }
        giveUp(index, .abandoned)
    }

    /// Whether a request has no result yet.
    package func isPending(_ request: RequestHandle) -> Bool { requests.index(of: request) != nil }

    /// Whether a request gives up a claim, or saves its value.
    package func endsOrUpdatesClaim(_ request: RequestHandle) -> Bool {
        switch requests.index(of: request).flatMap({ requests[$0].message.command }) {
        case .release, .complete, .cancel, .update: true
        case .writeRecord(let write):
            switch write.claim {
            case .release, .complete: true
            default: false
            }
        default: false
        }
    }

    /// Rejects new acquires, and abandons those in flight and the reads of assignments. Called before the client ends.
    package mutating func stopAcquiring(now: MonotonicTime) {
        advance(to: now)
        isAcquiring = false
        for index in requests.indices where requests.isActive(index) {
            guard requests[index].kind == .acquire || requests[index].kind == .assignment else { continue }
            giveUp(index, .abandoned)
        }
    }

    /// Returns the ID of a request in the log, after it was sent.
    package func requestID(of request: RequestHandle) -> RequestID? {
        requests.index(of: request).flatMap { requests[$0].message.id }
    }

    /// Sends a command under its caller's ID. Call this in the turn that has submitted the command.
    ///
    /// An acquire with such an ID completes as soon as it has a claim, and is not cancelled if its outcome is unknown.
    /// If the cluster has no room to remember the command, it is not retried: the caller decides.
    package mutating func setCallerID(_ id: CallerRequestID, of request: RequestHandle) {
        guard let index = requests.index(of: request), requests[index].message.needsID,
            requests[index].message.id == nil
        else { return }
        requests[index].message.setCallerID(id)
        requests[index].acquire.modify { $0.letCompleteInQueue() }
    }

    /// The number of requests in flight, with queued acquires, and with acquires that are being cancelled.
    package var requestsInFlight: Int { requests.callerRequestCount + requests.queuedCount }

    /// Adds a command of a caller.
    mutating func submit(
        _ kind: RequestKind, _ command: Command.Operation, timeout: Nanoseconds?, now: MonotonicTime
    ) throws(SubmissionError) -> RequestIndex {
        guard !isShutDown else { throw .shutDown }
        let request = try requests.submit(kind, timeout: timeout, now: now)
        requests[request].message.setCommand(command)
        return request
    }

    /// Adds a request of a caller that is no command.
    /// - Parameter encode: Writes the body.
    mutating func submit(
        _ kind: RequestKind, asking operation: RequestOperation, of target: RequestTarget = .leader,
        timeout: Nanoseconds?,
        now: MonotonicTime, encode: (inout [UInt8]) -> Void = { _ in }
    ) throws(SubmissionError) -> RequestIndex {
        guard !isShutDown else { throw .shutDown }
        let request = try requests.submit(kind, operation, to: target, timeout: timeout, now: now)
        requests[request].message.editBody(encode)
        return request
    }

    /// Adds a read that completes with its first answer.
    /// - Parameter encode: Writes the body.
    mutating func read(
        _ operation: RequestOperation, isStale: Bool = false, isList: Bool = false, timeout: Nanoseconds?,
        now: MonotonicTime, encode: (inout [UInt8]) -> Void = { _ in }
    ) throws(SubmissionError) -> RequestHandle {
        let target: RequestTarget = isStale ? .anyNode : .leader
        let request = try submit(.read, asking: operation, of: target, timeout: timeout, now: now, encode: encode)
        requests[request].isList = isList
        return requests.handle(request)
    }
}

extension Command.Operation {
    /// The error for a field that is too long, which needs no connection. Nodes check everything else.
    fileprivate var lengthError: LeaseError? {
        switch self {
        case .update(let update):
            if update.claim.name.utf8.count > Limits.nameBytes { return .nameInvalid }
            return update.value.count > Limits.valueBytes ? .valueTooLong : nil
        case .forceEnd(let end):
            if end.claim.name.utf8.count > Limits.nameBytes { return .nameInvalid }
            return max(end.by.utf8.count, end.note.utf8.count) > Limits.noteBytes ? .malformed : nil
        case .quota(let quota): return (1...Limits.nameBytes).contains(quota.prefix.utf8.count) ? nil : .nameInvalid
        case .pause(let pause):
            guard (1...Limits.nameBytes).contains(pause.prefix.utf8.count) else { return .nameInvalid }
            return max(pause.by.utf8.count, pause.note.utf8.count) > Limits.noteBytes ? .malformed : nil
        case .forgetJob(let name), .resume(let name):
            return (1...Limits.nameBytes).contains(name.utf8.count) ? nil : .nameInvalid
        case .settings(let changes): return changes.count > Limits.settingsPerCommand ? .malformed : nil
        default: return nil
        }
    }
}
