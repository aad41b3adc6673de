import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// Acquires that wait in the queue of a lease.
///
/// The cluster answers such an acquire with a position in the queue. From then on the claim is renewed together with
/// the managed leases, and a renewal completes the acquire: with the lease, or with the reason why there is none.
///
/// A ``GrantNotice`` completes the acquire sooner, if enough of the claim's TTL is left. Otherwise the client renews the
/// claim at once. A lost notice costs at most one renewal interval. After a change of the leader
/// it costs less, because all queued claims are then renewed soon, at a different time in each client (trap 57).
///
/// A claim that expired because it could not be renewed is queued again. When the wait has ended, the acquire is sent
/// once more without waiting, so that the caller learns who holds the lease.
extension ClientCore {
    // MARK: Notices

    /// Reports a node's notice that a queued claim holds the lease now. Other claims are ignored.
    package mutating func handleGrantNotice(_ notice: GrantNotice, now: MonotonicTime) {
        advance(to: now)
        if requests.queuedCount > 0 { grantNotices[notice.claim] = notice }
    }

    /// Handles the notices of a turn in one pass. A claim that the caller has cancelled or released no longer waits.
    /// - Complexity: O(leases)
    mutating func followGrantNotices(now: MonotonicTime) {
        guard !grantNotices.isEmpty else { return }
        advance(to: now)
        for lease in leases.indices {
            guard let waiter = leases[lease].waiter, let notice = grantNotices[leases[lease].claim.id] else { continue }
            // Work never starts with the shorter TTL of a waiter, so such a claim is renewed first.
            guard waiter.fullTTL == nil, let extendedAt = waiter.extendedAt,
                let claim = provenState(notice, extendedAt: extendedAt, needsRecord: waiter.wantsRecord)
            else {
                context.marks.hit(.grantNoticeFollowed)
                leases.renewNow(lease, now: context.now)
                continue
            }
            handleQueueStatus(claim.status, claim.granted, of: lease, sentAt: extendedAt)
        }
        grantNotices.removeAll(keepingCapacity: true)
    }

    /// What a notice proves about a claim. Nil if less than half of the TTL is left, or if a needed record is missing.
    /// - Parameter extendedAt: The cluster has given the claim its whole TTL after this time.
    mutating func provenState(_ notice: GrantNotice, extendedAt: MonotonicTime, needsRecord: Bool) -> RenewedClaim? {
        let status = ClaimStatus.holding(token: notice.token, validFor: notice.ttl)
        var claim = RenewedClaim(
            status: status, heldUntil: cluster.validityEnd(of: status, sentAt: extendedAt))
        if needsRecord { claim.granted = notice.granted }
        guard claim.heldUntil > context.now + notice.ttl / 2, claim.granted == nil || claim.granted?.record != nil
        else { return nil }
        context.marks.hit(.grantNoticeAccepted)
        return claim
    }

    // MARK: Questions of callers

    /// Returns the last known position of an acquire in the queue; 1 is next. Nil if it is not queued.
    package func queuePosition(of request: RequestHandle) -> Int? {
        guard let acquire = requests.index(of: request).flatMap({ requests[$0].acquire }), acquire.queuedClaim != nil
        else { return nil }
        return acquire.lastPosition
    }

    /// Returns the claim of a queued acquire. The holder can transfer the lease to it.
    package func queuedClaim(of request: RequestHandle) -> ClaimID? {
        let claim = requests.index(of: request).flatMap { requests[$0].acquire?.queuedClaim }
        return claim.flatMap(leases.index).map { leases[$0].claim.id }
    }

    /// Returns the name of the lease in whose queue an acquire waits.
    package func queuedName(of request: RequestHandle) -> String? {
        let claim = requests.index(of: request).flatMap { requests[$0].acquire?.queuedClaim }
        return claim.flatMap(leases.index).map { leases[$0].claim.name }
    }

    /// Whether the cluster had queued a managed acquire that has failed in this turn.
    package func wasQueued(_ request: RequestHandle) -> Bool { context.failedWaiters.contains(request) }

    // MARK: Entering the queue

    /// Lets an acquire wait for the grant of its queued claim, and returns that claim.
    @discardableResult mutating func enqueue(
        _ request: RequestIndex, _ claim: ManagedLease.Claim, _ acquire: Acquire, position: UInt32,
        sentAt: MonotonicTime
    ) -> LeaseIndex {
        context.marks.hit(.acquireQueued)
        requests.recordWaitEnd(of: request, for: acquire.wait, now: context.now)
        var waiter = ManagedLease.Waiter(request: requests.handle(request))
        waiter.fullTTL = acquire.ttlInQueue < acquire.ttl ? acquire.ttl : nil
        waiter.waitEndsAt = requests[request].acquire?.waitEnd?.latest
        waiter.wantsRecord = acquire.wantsRecord
        // Any attempt may have created the claim, and a repeated one does not extend it.
        waiter.extendedAt = requests[request].attempts.firstSentAt
        let lease = leases.addWaiting(claim, waiter, ttl: acquire.ttlInQueue, sentAt: sentAt, &context.random)
        leases.scheduleQueuedRenewal(lease, sentAt: sentAt, &context)
        requests.enqueue(request, claim: leases.handle(lease), position: position)
        return lease
    }

    /// Asks for a previous claim before the acquire is sent, by renewing that claim like a queued one.
    mutating func resume(_ previous: HeldLease, for request: RequestIndex) {
        let claim = ManagedLease.Claim(
            id: previous.claim, name: previous.name, requestID: previous.requestID, clusterID: previous.clusterID)
        let waiter = ManagedLease.Waiter(request: requests.handle(request))
        let lease = leases.addWaiting(claim, waiter, ttl: previous.ttl, sentAt: context.now, &context.random)
        leases.renewNow(lease, now: context.now)
        requests.resume(request, claim: leases.handle(lease))
    }

    // MARK: Reports about a queued claim

    /// The acquire that waits for a claim. Nil if the claim does not wait.
    func waitingAcquire(of lease: LeaseIndex) -> RequestIndex? {
        leases[lease].waiter.flatMap { requests.index(of: $0.request) }
    }

    /// Handles what a renewal or a notice reports about a queued claim.
    mutating func handleQueueStatus(
        _ status: ClaimStatus, _ granted: GrantedRecord?, of lease: LeaseIndex, sentAt: MonotonicTime
    ) {
        guard let request = waitingAcquire(of: lease), let acquire = requests[request].acquire else { return }
        switch status {
        case .waiting(let position):
            requests[request].acquire.modify { $0.recordPosition(position) }
            leases.recordWaiting(lease, sentAt: sentAt, &context)
        case .holding where granted != nil && granted?.record == nil:
            // The answer had no room for the record.
            leases.renewNow(lease, now: context.now)
        case .holding(let token, _):
            handleQueuedGrant(of: lease, token, status, granted?.record, to: request, sentAt: sentAt)
        case .ended(_, .alreadyDone(let completion)): complete(request, refusingRun: .alreadyDone(completion))
        case .ended(_, .attemptsExhausted(let attempts)): complete(request, refusingRun: .attemptsExhausted(attempts))
        case .ended(.expired, _), .ended(.restored, _), .unknown: requeue(request)
        case .ended(.cancelled, _) where acquire.mayWaitHaveEnded(now: context.now):
            // The cluster ends a wait by cancelling the claim. An earlier cancel comes from another client, and is final.
            requeue(request)
        case .ended where acquire.isResuming: requeue(request)
        case .ended: completeWithoutLease(request, lease, status)
        case .ending:
            // An administrator has ended the claim before the caller could use it.
            let claim = leases[lease].claim.reference
            let ttl = leases[lease].ttl
            completeWithoutLease(request, lease, status)
            releaseUnused(claim, ttl: ttl)
        }
    }

    private mutating func handleQueuedGrant(
        of lease: LeaseIndex, _ token: FencingToken, _ status: ClaimStatus, _ record: StoredRecord?,
        to request: RequestIndex, sentAt: MonotonicTime
    ) {
        guard let acquire = requests[request].acquire else { return }
        if acquire.isManaged, !acceptToken(token, of: leases[lease].claim.reference, grantedTo: request) { return }
        let end = cluster.validityEnd(of: status, sentAt: sentAt)
        let isTooLate = end <= context.now
        if isTooLate, leases.renewAfterLateGrant(lease, now: context.now) { return }
        context.marks.hit(acquire.isResuming ? .claimResumed : .grantConfirmed)
        var result = AcquiredClaim(claim: leases[lease].claim.id, status: status, sentAt: sentAt, heldUntil: end)
        result.record = record
        guard acquire.isManaged else {
            cluster.recordCallerClaim(until: end)
            return complete(request, with: .done(.acquired(result)))
        }
        requests[request].acquire.modify { $0.leaveQueue() }
        requests[request].acquire.modify { $0.passReservationToLease() }
        leases.grant(lease, ManagedLease.Grant(token: token, heldUntil: end), sentAt: sentAt, &context)
        result.lease = leases.handle(lease)
        complete(request, with: .done(.acquired(result)))
        if isTooLate { loseAndRelease(lease, .expiredLocally) }
    }

    private mutating func completeWithoutLease(_ request: RequestIndex, _ lease: LeaseIndex, _ status: ClaimStatus) {
        let result = AcquiredClaim(
            claim: leases[lease].claim.id, status: status, sentAt: context.now, heldUntil: context.now)
        complete(request, with: .done(.acquired(result)))
    }

    // MARK: Leaving the queue

    /// Sends a queued acquire again, for the rest of its wait: its claim has expired, or its cluster was replaced, or
    /// the wait has ended. After an outage, clients do so at different times (trap 57).
    mutating func requeue(_ request: RequestIndex) {
        guard case .acquire(var acquire) = requests[request].message.command, let state = requests[request].acquire
        else { return assertionFailure("only an acquire is queued") }
        // The caller of a resumed claim has already waited.
        var delay = state.isResuming ? .zero : context.random.duration(in: .zero...ClientTiming.retryBackoff.longest)
        if let waitEnd = state.waitEnd {
            let remaining: Nanoseconds = waitEnd.latest - context.now
            if state.mayWaitHaveEnded(now: context.now) || remaining <= delay {
                acquire.wait = .none
                delay = .zero
            } else {
                acquire.wait = .upTo(remaining - delay)
            }
        }
        context.marks.hit(.acquireRequeued)
        leaveQueue(request)
        requests.requeue(request, as: acquire, after: delay, now: context.now)
    }

    /// Stops renewing the claim of an acquire that is no longer queued.
    mutating func leaveQueue(_ request: RequestIndex) {
        guard let acquire = requests[request].acquire, let claim = acquire.claim else { return }
        requests[request].acquire.modify { $0.leaveQueue() }
        if let lease = leases.index(of: claim) { leases.removeWaiting(lease) }
    }

    /// Ends a claim that the caller has released or cancelled.
    mutating func endLocally(_ lease: LeaseIndex, _ reason: EndReason) {
        guard leases[lease].isWaiting else { return leases.lose(lease, LossReason(reason), &context) }
        guard let request = waitingAcquire(of: lease) else { return }
        // The caller has ended a previous claim, not the acquire that asks for it first.
        if requests[request].acquire?.isResuming == true { return requeue(request) }
        completeWithoutLease(request, lease, .ended(reason))
    }
}
