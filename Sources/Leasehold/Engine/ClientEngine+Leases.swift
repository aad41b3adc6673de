internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// Tenures: from the grant to the end. ``TenureRegistry`` decides, and the engine reports events and cancels bodies.
extension ClientEngine {
    mutating func handleGrant(
        _ acquired: AcquiredClaim, to request: AcquireRequest, of call: Call
    ) throws(LeaseholdError) -> SharedTenure {
        let (lease, details): (LeaseHandle, HeldLease)
        switch AcquireOutcome(acquired, in: loop.cores[0]) {
        case .held(let handle, let held): (lease, details) = (handle, held)
        case .ended(let reason): throw .refused(.ended(TenureEndReason(reason)))
        case .unknown: throw .refused(.claimUnknown)
        case .waiting: throw .unknown(.unexpectedAnswer)
        }
        let now = thread.now
        let tenure = SharedTenure(
            details, lease: lease, for: request.use, now: now,
            clock: thread.environment, occurrence: request.acquire.job?.occurrence)
        if let record = acquired.record { tenure.setRecord(LeaseRecord(record), version: record.version) }
        thread.callbackQueue.notify(.acquired(name: details.name, token: Lease.Token(details.token)))
        // The grant may arrive in the same turn in which the client begins to drain.
        let isUnwanted = call.isAbandoned || isDraining && request.traits.endsWhenDraining
        guard tenures.add(tenure, isAbandoned: isUnwanted, &loop.cores[0], now: now) else {
            releaseUnused(tenure, now)
            throw .unknown(call.isAbandoned ? .cancelled : .stopped)
        }
        if request.use == .unscoped, request.acquire.capacity != Limits.unlimited {
            unscopedTenures[text: tenure.name] = (tenure, request.acquire.capacity)
        }
        return tenure
    }

    /// Warns that an acquire may wait for its own task, because it or the held lease is exclusive.
    ///
    /// This cannot be an error: the task that acquired a lease may have passed it to another one, which releases it.
    mutating func warnIfHeldByThisClient(_ acquire: Acquire) {
        let name = acquire.name
        guard let (tenure, capacity) = unscopedTenures[text: name], min(capacity, acquire.capacity) == 1,
            tenure.withValidity({ validity, _ in validity.endReason == nil })
        else { return }
        unscopedTenures[text: name] = nil
        thread.callbackQueue.notify(.waitingForOwnLease(name: name, token: tenure.token))
    }

    mutating func handleLeaseChange(_ lease: LeaseHandle, _ state: LeaseState) {
        let now = thread.now
        guard let (tenure, transition) = tenures.handleChange(of: lease, to: state, &loop.cores[0], now: now)
        else { return }
        let (name, token) = (tenure.name, tenure.token)
        switch transition {
        case .renewed(let until):
            cleanupTimer.recordRenewal()
            thread.callbackQueue.notify(.renewed(name: name, token: token, remaining: Duration(until - now)))
        case .atRisk(let until):
            thread.callbackQueue.notify(.atRisk(name: name, token: token, remaining: Duration(until - now)))
        case .ending(let reason, let until, let isFirst):
            let remaining = Duration(until - now)
            thread.callbackQueue.notify(
                .ending(name: name, token: token, TenureEndReason(reason), remaining: remaining))
            if isFirst { signalRevocation(of: tenure, now) }
        case .endingLater(let reason, let addedTime):
            thread.callbackQueue.notify(
                .ending(name: name, token: token, TenureEndReason(reason), remaining: Duration(addedTime.end - now)))
            // No work runs under a registration, so it needs no added time.
            if tenure.use == .registration { return releaseUnused(tenure, now) }
            for tenure in tenure.work?.tenures ?? [tenure] { tenure.announceEnd() }
        case .expired: endLostTenure(tenure, .expiredLocally, now)
        case .lost(let reason):
            if unscopedTenures[text: name]?.tenure === tenure { unscopedTenures[text: name] = nil }
            endLostTenure(tenure, reason, now)
        }
    }

    /// Signals a revocation to the work as a loss. The lease stays held until its validity ends.
    mutating func signalRevocation(of tenure: SharedTenure, _ now: MonotonicTime) {
        guard let work = tenure.work, let reason = tenure.pendingEndReason else { return stopWork(under: tenure, now) }
        work.onLoss.handleLoss(tenure.lostError(reason), thread.callbackQueue)
        thread.callbackQueue.run(work.cancel)
    }

    mutating func endLostTenure(_ tenure: SharedTenure, _ reason: LossReason, _ now: MonotonicTime) {
        guard let work = thread.end(tenure, reason, after: loop.cores[0].lastFailure) else { return }
        cancelBody(work, of: tenure, tenure.lostError(TenureEndReason(reason)), now)
    }

    mutating func releaseUnused(_ tenure: SharedTenure, _ now: MonotonicTime) {
        thread.markReleased(tenure)
        tenures.releaseUnawaited(tenure, &loop.cores[0], now: now)
        loop.scheduleTurn(of: 0)
    }

    /// Ends a tenure that was lost before its release, and returns why. Nil if the client holds the lease until it is
    /// released.
    ///
    /// Nobody waits for the release of such a lease: without the cluster, the answer would come a whole TTL later.
    mutating func endIfLost(_ tenure: SharedTenure, _ now: MonotonicTime) -> TenureEndReason? {
        guard !tenure.isReleased else { return nil }
        if tenure.isOpen {
            // The deadline has passed. The core may notice it only now, and knows whether the process was paused.
            loop.cores[0].tick(now: now)
            var reason = LossReason.expiredLocally
            for case .leaseChanged(tenure.lease, .lost(let found)) in loop.cores[0].effects { reason = found }
            reason = tenure.withValidity { validity, now in validity.refinedReason(reason, now: now) }
            endLostTenure(tenure, reason, now)
        }
        let reason = tenure.endReason ?? .expiredLocally
        switch reason {
        case .expiredLocally, .processPaused, .hung, .dropped:
            // The cluster may still count the lease as held.
            tenures.releaseLost(tenure, &loop.cores[0], now: now)
            loop.scheduleTurn(of: 0)
        default: break
        }
        return reason
    }

    /// Reports a lease that the program has dropped without a release. It is still renewed, because its work may run.
    func handleDroppedLease(_ tenure: SharedTenure) {
        let mustWarn = tenure.withValidity { validity, now in
            switch validity.status(now: now) {
            case .held: validity.isDropped = true
            // If the transfer in flight fails, the lease is held again.
            case .ended(.transferred): validity.isDropped = validity.endReason == nil
            case .ended: break
            }
            return validity.isDropped && !validity.isLeftAtClose
        }
        guard mustWarn else { return }
        thread.callbackQueue.warn(
            .dropped(name: tenure.name, token: tenure.token, remaining: tenure.remaining))
    }

    /// Reports failed releases that no caller waits for.
    /// - Parameter reason: Why the remaining releases were never sent.
    mutating func notifyReleaseFailures(_ reason: LeaseholdError.NotDoneReason = .stopped) {
        // The caller of a job has already reported that its success was not recorded.
        for failed in tenures.takeFailures() where !failed.tenure.recordsSuccess {
            let error =
                switch failed.failure {
                case .notSubmitted(let error): LeaseholdError(error)
                case .notDone(.abandoned): LeaseholdError.notDone(.stopped)
                case .notDone(let reason): LeaseholdError(reason)
                case .refused(let error): LeaseholdError(error)
                case .unknown where failed.wasAwaited: LeaseholdError.unknown(.cancelled)
                case .unknown: LeaseholdError.unknown(stopDeadline == nil ? .timedOut : .stopped)
                case .unexpectedAnswer: LeaseholdError.unknown(.unexpectedAnswer)
                case .neverSent: LeaseholdError.notDone(reason)
                }
            thread.callbackQueue.warn(
                .releaseFailed(name: failed.tenure.name, token: failed.tenure.token, error))
        }
    }
}
