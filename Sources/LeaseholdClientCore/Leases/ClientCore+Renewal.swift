import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Managed renewals: requests that renew many managed leases and queued claims at once.
///
/// Such a request is never retried. If it fails, each of its claims plans a new renewal. After a timeout, the client still
/// accepts a late answer as long as that could extend a lease, and the next request goes to another node.
extension ClientCore {
    /// Starts renewals for all claims that are due within a time. So leases with the same TTL are renewed together, and
    /// a lease with a long TTL is not renewed as often as one with a short TTL.
    mutating func startRenewals(within window: Nanoseconds) {
        let now = context.now
        var unfilled: RequestIndex?
        var shortestSilence = Nanoseconds.max
        for lease in leases.indices where leases[lease].awaitsRenewal(now: now) {
            guard leases[lease].nextRenewalAt - now <= window else { continue }
            let due = leases.beginRenewal(lease, now: now)
            let request = unfilled ?? requests.addRenewal(now: now)
            requests.add(due, to: request, now: now)
            unfilled = requests[request].renewal?.isFull == true ? nil : request
            shortestSilence = Swift.min(shortestSilence, due.affordableSilence)
        }
        leases.updateRenewalAttemptTimeout()
        connections.setAffordableSilence(shortestSilence)
    }

    /// Handles a renewal that was not sent or not answered in time.
    mutating func handleRenewalTimeout(_ request: RequestIndex) {
        if requests[request].phase == .inFlight, let attempt = requests[request].attempts.newest {
            let wasCutShort = requests[request].deadline - attempt.sentAt < requests[request].attempts.timeout
            recordTimeout(of: attempt, wasCutShort: wasCutShort)
            connections.recordRenewalTimeout(over: attempt.route, &context)
        }
        retry(request, because: .timeout)
    }

    /// Plans another renewal for each claim of a failed one.
    mutating func handleFailedRenewal(_ request: RequestIndex, because cause: RetryCause, at time: MonotonicTime) {
        guard let renewal = requests[request].renewal else {
            return assertionFailure("the request is a managed renewal")
        }
        let isRoutine = !cause.putsLeasesAtRisk
        // The node has answered, so the time for an election only begins now.
        if isRoutine, !renewal.followsFailure, connections.slowNodeTolerance > .zero {
            connections.demand.restartWait()
        }
        let isImmediate = isRoutine && connections.knowsNextNode(now: context.now)
        for handle in renewal.leases {
            guard let lease = leases.index(of: handle), leases[lease].isRenewing else { continue }
            leases.recordRenewalFailure(lease, because: cause, isImmediate: isImmediate, at: time, &context)
        }
        requests.awaitLateAnswer(request, at: time)
    }

    /// Handles the answer to a renewal: one status for each claim, in the order of the request.
    mutating func handleRenewal(_ request: RequestIndex, _ attempt: Attempt) {
        guard let renewal = requests[request].renewal, context.statuses.count == renewal.leases.count else {
            return retry(request, because: .unusableAnswer)
        }
        let isLate = requests[request].phase == .awaitingLateAnswer
        if isLate {
            // A replacement that still waits for a node may be needless now. Its other leases are renewed again.
            for unsent in requests.unsentRepeatedRenewals { retry(unsent, because: .superseded) }
        }
        let isOnlyAttempt = !isLate && !renewal.followsFailure
        for (position, (status, handle)) in zip(context.statuses, renewal.leases).enumerated() {
            guard let lease = leases.index(of: handle) else { continue }
            // The first answer after a failure resets the failures of the lease.
            let isFirstAnswer = isOnlyAttempt || leases[lease].failures > 0
            if isFirstAnswer { connections.recordFirstRenewalAnswer(from: attempt.route.endpoint) }
            if isLate { context.marks.hit(.lateRenewalUsed) } else { leases.endRenewal(lease) }
            if leases[lease].isWaiting {
                let granted = context.grantedRecords.first { $0.position == position }
                handleQueueStatus(status, granted, of: lease, sentAt: attempt.sentAt)
            } else {
                leases.apply(status, to: lease, by: cluster.validityRule, sentAt: attempt.sentAt, &context)
            }
        }
        requests.remove(request)
    }

    /// Handles a renewal that the client has no right to. Its leases are lost, and its queued acquires fail.
    mutating func handleDeniedRenewal(_ request: RequestIndex) {
        for handle in requests[request].renewal?.leases ?? [] {
            guard let lease = leases.index(of: handle) else { continue }
            if leases[lease].isManaged {
                leases.lose(lease, .unauthorized, &context)
            } else if let acquire = waitingAcquire(of: lease) {
                giveUp(acquire, .refused(Refusal(.denied)))
            }
        }
        requests.remove(request)
    }
}
