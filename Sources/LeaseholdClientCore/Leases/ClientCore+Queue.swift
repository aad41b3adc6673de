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
    /// How many grants may be confirmed too late before one is released.
    private static let maxLateGrants = 3

    /// Reports a node's notice that a queued claim holds the lease now. Other claims are ignored.
    package mutating func handleGrantNotice(_ notice: GrantNotice, now: MonotonicTime) {
        advance(to: now)
        if requests.queuedCount > 0 { leases.grantNotices[notice.claim] = notice }
    }

    /// Handles the notices of a turn in one pass. A claim that the caller has cancelled or released no longer waits.
    /// - Complexity: O(leases)
    mutating func followGrantNotices(now: MonotonicTime) {
        guard !leases.grantNotices.isEmpty else { return }
        advance(to: now)
        for lease in leases.indices where leases[lease].isWaiting {
            guard let notice = leases.grantNotices[leases[lease].details.claim] else { continue }
            // Work never starts with a waiting TTL.
            guard leases[lease].fullTTL == nil, let extendedAt = leases[lease].extendedAt,
                let claim = provenState(notice, extendedAt: extendedAt, needsRecord: leases[lease].wantsRecord)
            else {
                context.marks.hit(.grantNoticeFollowed)
                leases.renewNow(lease, now: context.now)
                continue
            }
            #if PLANTED_BUGS
            if planted(.validityFromNotice) {
                handleQueueStatus(claim.status, claim.granted, of: lease, sentAt: context.now)
                continue
            }
            #endif
            handleQueueStatus(claim.status, claim.granted, of: lease, sentAt: extendedAt)
        }
        leases.grantNotices.removeAll(keepingCapacity: true)
    }

    /// What a notice proves about a claim. Nil if less than half of the TTL is left, or if a needed record is missing.
    /// - Parameter extendedAt: The cluster has given the claim its whole TTL after this time.
    mutating func provenState(_ notice: GrantNotice, extendedAt: MonotonicTime, needsRecord: Bool) -> RenewedClaim? {
        let status = ClaimStatus.holding(token: notice.token, validFor: notice.ttl)
        var claim = RenewedClaim(
            status: status, heldUntil: cluster.validityEnd(of: status, sentAt: extendedAt, now: context.now))
        if needsRecord { claim.granted = notice.granted }
        guard claim.heldUntil > context.now + notice.ttl / 2, claim.granted == nil || claim.granted?.record != nil
        else { return nil }
        context.marks.hit(.grantNoticeAccepted)
        return claim
    }

    /// Returns the last known position of an acquire in the queue; 1 is next. Nil if it is not queued.
    package func queuePosition(of request: RequestHandle) -> Int? {
        guard let index = requests.index(of: request), requests[index].isQueued, !requests[index].isResuming
        else { return nil }
        return requests[index].queuePosition
    }

    /// Returns the claim of a queued acquire. The holder can transfer the lease to it.
    package func queuedClaim(of request: RequestHandle) -> ClaimID? {
        guard let index = requests.index(of: request), requests[index].isQueued, !requests[index].isResuming
        else { return nil }
        return requests[index].lease.flatMap(leases.index).map { leases[$0].details.claim }
    }

    /// Whether the cluster had queued a managed acquire that has failed in this turn.
    package func wasQueued(_ request: RequestHandle) -> Bool { context.failedWaiters.contains(request) }

    /// Lets an acquire wait for the grant of its queued claim, and returns the slot of that claim.
    @discardableResult mutating func enqueue(
        _ index: Int, _ claim: ClaimID, _ acquire: Acquire, _ request: RequestID, position: UInt32,
        sentAt: MonotonicTime
    ) -> Int {
        context.marks.hit(.acquireQueued)
        requests.beginWait(index, for: acquire.wait, position: position, now: context.now)
        let details = HeldLease(
            name: acquire.name, claim: claim, token: FencingToken(0), ttl: acquire.ttlInQueue, heldUntil: .zero,
            requestID: request, clusterID: cluster.id)
        let lease = leases.add(details, .waiting, expiresAt: sentAt + details.ttl, sentAt: sentAt, &context)
        if details.ttl < acquire.ttl { leases[lease].fullTTL = acquire.ttl }
        // Any attempt may have created the claim, and a repeated one does not extend it.
        leases[lease].extendedAt = requests[index].firstSentAt
        #if PLANTED_BUGS
        if planted(.waiterExtendedByRetry) { leases[lease].extendedAt = sentAt }
        #endif
        leases[lease].waitEndsAt = requests[index].waitEndsAt
        leases[lease].wantsRecord = acquire.wantsRecord
        leases[lease].waitingRequest = requests.handle(index)
        requests.setQueued(index, claim: leases.handle(lease))
        leases.scheduleQueuedRenewal(lease, sentAt: sentAt, &context)
        return lease
    }

    /// Asks for a previous claim before the acquire is sent, by renewing it like a queued one.
    mutating func resume(_ previous: HeldLease, by index: Int) {
        requests.awaitRenewal(index, until: requests[index].deadline)
        var details = previous
        (details.token, details.heldUntil) = (FencingToken(0), .zero)
        let now = context.now
        let lease = leases.add(details, .waiting, expiresAt: now + previous.ttl, sentAt: now, &context)
        leases[lease].waitingRequest = requests.handle(index)
        requests.setQueued(index, claim: leases.handle(lease))
        leases.renewNow(lease, now: now)
    }

    /// Handles what a renewal or a notice reports about a queued claim.
    mutating func handleQueueStatus(
        _ status: ClaimStatus, _ granted: GrantedRecord?, of lease: Int, sentAt: MonotonicTime
    ) {
        guard let index = leases[lease].waitingRequest.flatMap(requests.index) else { return }
        let details = leases[lease].details
        switch status {
        case .waiting(let position):
            requests[index].queuePosition = Int(position)
            leases.recordWaiting(lease, sentAt: sentAt, &context)
        // The answer had no room for the record.
        case .holding where granted != nil && granted?.record == nil: leases.renewNow(lease, now: context.now)
        case .holding(let token, _):
            handleQueuedGrant(of: lease, token, status, granted?.record, to: index, sentAt: sentAt)
        case .ended(_, .alreadyDone(let completion)): complete(index, refusingRun: .alreadyDone(completion))
        case .ended(_, .attemptsExhausted(let attempts)): complete(index, refusingRun: .attemptsExhausted(attempts))
        case .ended(.expired, _), .ended(.restored, _), .unknown: requeue(index)
        // The wait has ended. Earlier, another client has cancelled the acquire.
        case .ended(.cancelled, _) where context.now >= requests[index].earliestWaitEnd: requeue(index)
        case .ended where requests[index].isResuming: requeue(index)
        case .ended: complete(index, with: .done(.acquired(unheldClaim(details.claim, status))))
        case .ending:
            // An administrator ended the claim before the caller could use it.
            complete(index, with: .done(.acquired(unheldClaim(details.claim, status))))
            release(details.claim, of: details.name, ttl: details.ttl)
        }
    }

    private func unheldClaim(_ claim: ClaimID, _ status: ClaimStatus) -> AcquiredClaim {
        AcquiredClaim(claim: claim, status: status, sentAt: context.now, heldUntil: context.now)
    }

    private mutating func handleQueuedGrant(
        of lease: Int, _ token: FencingToken, _ status: ClaimStatus, _ record: StoredRecord?, to index: Int,
        sentAt: MonotonicTime
    ) {
        if requests[index].isManaged, !acceptGrant(of: leases[lease].details.claim, token, to: index) { return }
        let end = cluster.validityEnd(of: status, sentAt: sentAt, now: context.now)
        if end <= context.now, leases[lease].lateGrants < Self.maxLateGrants {
            // The answer arrived too late to prove anything. The claim still holds the lease, and is renewed again.
            leases[lease].lateGrants += 1
            return leases.renewNow(lease, now: context.now)
        }
        context.marks.hit(requests[index].isResuming ? .claimResumed : .grantConfirmed)
        var result = AcquiredClaim(
            claim: leases[lease].details.claim, status: status, sentAt: sentAt, heldUntil: end)
        result.record = record
        requests[index].lease = nil
        if requests[index].isManaged {
            // The lease takes over the reservation of the acquire.
            requests[index].isManaged = false
            leases.grant(lease, token: token, until: end, sentAt: sentAt, &context)
            result.lease = leases.handle(lease)
        } else {
            leases.remove(lease)
            cluster.recordCallerClaim(until: end)
        }
        complete(index, with: .done(.acquired(result)))
        if let lease = result.lease, end <= context.now { loseUnused(lease) }
    }

    /// Sends a queued acquire again, for the rest of its wait: its claim has expired, or its cluster was replaced, or
    /// the wait has ended. After an outage, clients do so at different times (trap 57).
    mutating func requeue(_ index: Int) {
        guard case .acquire(var acquire) = requests[index].command else { return }
        #if PLANTED_BUGS
        if planted(.termsForgottenInQueue) {
            acquire = Acquire(
                name: acquire.name, holder: acquire.holder, ttl: acquire.ttl, capacity: acquire.capacity,
                wait: acquire.wait)
        }
        #endif
        // The caller of a resumed claim has already waited.
        var delay: Nanoseconds = .zero
        if !requests[index].isResuming {
            delay = context.random.duration(in: .zero...ClientTiming.retryBackoff.longest)
        }
        if requests[index].waitEndsAt != .never {
            let remaining: Nanoseconds = requests[index].waitEndsAt - context.now
            // The cluster may end a wait a moment earlier than the client.
            if context.now >= requests[index].earliestWaitEnd || remaining <= delay {
                (acquire.wait, delay) = (.none, .zero)
            } else {
                acquire.wait = .upTo(remaining - delay)
            }
        }
        context.marks.hit(.acquireRequeued)
        leaveQueue(index)
        requests.releaseNumber(index)
        requests[index].command = .acquire(acquire)
        requests[index].forgetAttempts()
        if delay == .zero { requests.makeReady(index) } else { requests.postpone(index, until: context.now + delay) }
    }

    /// Stops renewing the claim of an acquire that is no longer queued.
    mutating func leaveQueue(_ index: Int) {
        if let lease = requests.clearQueued(index).flatMap(leases.index) { leases.remove(lease) }
    }

    /// Ends a claim that the caller has released or cancelled.
    mutating func endLocally(_ lease: Int, _ reason: EndReason) {
        guard leases[lease].isWaiting else { return lose(lease, LossReason(reason)) }
        guard let index = leases[lease].waitingRequest.flatMap(requests.index) else { return }
        // The caller ended a previous claim, not the acquire that asks for it first.
        if requests[index].isResuming { return requeue(index) }
        complete(index, with: .done(.acquired(unheldClaim(leases[lease].details.claim, .ended(reason)))))
    }
}
