import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The answer to an acquire that has created a claim. `ClientCore+Queue.swift` continues with a claim that waits.
extension ClientCore {
    /// Decides what becomes of an acquire whose answer reports a claim.
    /// - Parameter sentAt: When the answered attempt was sent.
    mutating func handleClaim(_ claim: ClaimID, _ status: ClaimStatus, of request: RequestIndex, sentAt: MonotonicTime)
    {
        guard case .acquire(let acquire) = requests[request].message.command, let id = requests[request].message.id,
            let state = requests[request].acquire
        else { return assertionFailure("an acquire that was sent has an ID") }
        let details = ManagedLease.Claim(id: claim, name: acquire.name, requestID: id, clusterID: cluster.id)
        let waitsHere = acquire.wait != .none && !state.completesInQueue
        let hasShorterTTLInQueue = waitsHere && acquire.ttlInQueue < acquire.ttl
        switch status {
        case .holding where state.isCancelled, .waiting where state.isCancelled:
            completeUnmanaged(request, claim, .ended(.cancelled), sentAt: sentAt)
            // The caller's cancel may have failed. Then the claim would hold the lease, and nobody would use it.
            undo(.cancel(Cancel(target: id, name: acquire.name)), ttl: acquire.ttl)
        case .waiting(let position) where waitsHere:
            enqueue(request, details, acquire, position: position, sentAt: sentAt)
        case .holding(_, let validFor) where hasShorterTTLInQueue && validFor <= acquire.ttlInQueue:
            // An earlier attempt may have queued the claim. Then it needs a renewal to get its full TTL.
            let lease = enqueue(request, details, acquire, position: 1, sentAt: sentAt)
            leases.renewNow(lease, now: context.now)
        case .holding(let token, _) where state.isManaged:
            handleGrant(of: details, token, status, ttl: acquire.ttl, to: request, sentAt: sentAt)
        case .ending where state.isManaged:
            // An administrator has ended the claim before anybody could use it.
            completeUnmanaged(request, claim, status, sentAt: sentAt)
            releaseUnused(details.reference, ttl: acquire.ttl)
        case .ended(_, .alreadyDone(let completion)): complete(request, refusingRun: .alreadyDone(completion))
        case .ended(_, .attemptsExhausted(let attempts)): complete(request, refusingRun: .attemptsExhausted(attempts))
        case .ended(.expired, _) where (waitsHere || state.isManaged) && !state.isCancelled:
            // The claim has expired before the client knew of it.
            requeue(request)
        case .ended(.cancelled, _) where waitsHere && !state.isCancelled:
            // Either the wait has ended before the client knew of the claim, or another client has cancelled the acquire.
            requests.recordWaitEnd(of: request, for: acquire.wait, now: context.now)
            if requests[request].acquire?.mayWaitHaveEnded(now: context.now) == true { return requeue(request) }
            completeUnmanaged(request, claim, status, sentAt: sentAt)
        default: completeUnmanaged(request, claim, status, sentAt: sentAt)
        }
    }

    /// Completes an acquire with a managed lease, which is valid from the sending of the attempt.
    private mutating func handleGrant(
        of claim: ManagedLease.Claim, _ token: FencingToken, _ status: ClaimStatus, ttl: Nanoseconds,
        to request: RequestIndex, sentAt: MonotonicTime
    ) {
        guard acceptToken(token, of: claim.reference, grantedTo: request) else { return }
        var result = acquiredClaim(claim.id, status, sentAt: sentAt)
        guard result.heldUntil > context.now else { return retryLateGrant(request) }
        let grant = ManagedLease.Grant(token: token, heldUntil: result.heldUntil)
        result.lease = leases.addHeld(claim, grant, ttl: ttl, sentAt: sentAt, &context)
        requests[request].acquire.modify { $0.passReservationToLease() }
        complete(request, with: .done(.acquired(result)))
    }

    /// Completes an acquire with a claim that the client does not renew.
    private mutating func completeUnmanaged(
        _ request: RequestIndex, _ claim: ClaimID, _ status: ClaimStatus, sentAt: MonotonicTime
    ) {
        let result = acquiredClaim(claim, status, sentAt: sentAt)
        cluster.recordCallerClaim(until: result.heldUntil)
        complete(request, with: .done(.acquired(result)))
    }

    /// The result for a claim in the answer that is being handled.
    private func acquiredClaim(_ claim: ClaimID, _ status: ClaimStatus, sentAt: MonotonicTime) -> AcquiredClaim {
        let end = cluster.validityEnd(of: status, sentAt: sentAt)
        var result = AcquiredClaim(claim: claim, status: status, sentAt: sentAt, heldUntil: end)
        if case .waiting = status { result.isNew = context.hasCreatedClaim }
        if let granted = context.grantedRecords.first { result.record = granted.record }
        return result
    }

    /// Checks the token of a managed lease. After a rollback, fails the acquire, releases its claim and returns false.
    mutating func acceptToken(_ token: FencingToken, of claim: ClaimReference, grantedTo request: RequestIndex) -> Bool
    {
        let acquire = requests[request].acquire
        guard let rollback = cluster.rollbackDetector.recordGrant(token, floor: acquire?.tokenFloor) else {
            return true
        }
        if case .acquire(let command) = requests[request].message.command { releaseUnused(claim, ttl: command.ttl) }
        complete(request, with: .notDone(.rolledBack(rollback)))
        return false
    }

    /// Repeats an acquire whose grant has arrived after its validity, to learn the claim's current state. If the request
    /// times out instead, its outcome is unknown, and the claim is cancelled (trap 66).
    private mutating func retryLateGrant(_ request: RequestIndex) {
        context.marks.hit(.lateGrantRetried)
        requests[request].attempts.recordUnusedOutcome()
        let wasOnlyAttempt = requests[request].phase == .inFlight && requests[request].attempts.newest == nil
        if wasOnlyAttempt { retry(request, because: .unusableAnswer) }
    }

    /// Completes the acquire of a job that must not run. While the acquire waited, another holder has finished that
    /// occurrence, or has used up its attempts.
    mutating func complete(_ request: RequestIndex, refusingRun error: LeaseError) {
        complete(request, with: .done(.outcome(.refused(error))))
    }
}
