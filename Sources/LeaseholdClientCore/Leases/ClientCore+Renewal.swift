import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Renewals of managed leases and queued claims, many in one request.
///
/// A renewal request is never retried: the next request covers the leases that it failed to renew. After a timeout, the
/// client still accepts a late answer as long as that could extend a lease, and the next request goes to another node.
extension ClientCore {
    /// Starts renewals for all claims that are due within a time. So leases with the same TTL are renewed together, and
    /// a lease with a long TTL is not renewed as often as one with a short TTL.
    mutating func startRenewals(within window: Nanoseconds) {
        let now = context.now
        var renewal: Int?
        var shortestSilence = Nanoseconds.max
        for index in leases.indices where leases.awaitsRenewal(index, now: now) {
            guard leases[index].nextRenewalAt - now <= window else { continue }
            let current: Int
            if let renewal, requests[renewal].renewedLeases.count < ClientLimits.claimsPerRenewal {
                current = renewal
            } else {
                current = requests.addRenewal(now: now)
            }
            renewal = current
            let ttl = leases[index].details.ttl
            // The expiry of a queued claim is an estimate. Only the cluster's answer confirms it (trap 61).
            let end = leases[index].isWaiting ? now + ttl : leases[index].expiresAt
            let neededBy = leases[index].isWaiting ? end : leases.renewalDeadline(index, now: now)
            requests.addLease(leases.handle(index), ttl: ttl, neededBy: neededBy, expiresAt: end, to: current, now: now)
            requests[current].attemptTimeout = Swift.min(
                requests[current].attemptTimeout, renewalTimeout(of: index, neededBy: neededBy))
            shortestSilence = Swift.min(shortestSilence, affordableSilence(of: index, neededBy: neededBy))
            if leases[index].failures > 0 { requests[current].repeatsRenewal = true }
            leases.beginRenewal(index)
        }
        leases.updatePatience()
        connections.affordableSilence = shortestSilence
    }

    /// How long the next attempt to renew a claim may be silent.
    private func renewalTimeout(of index: Int, neededBy: MonotonicTime) -> Nanoseconds {
        let patience = ClientTiming.renewalPatience(ttl: leases[index].details.ttl)
        // One silent node must not delay a hand-over.
        let hasWaitingCaller = leases[index].isUrgent || leases[index].isWaiting
        if hasWaitingCaller, leases[index].failures == 0 { return Swift.min(patience, configuration.attemptTimeout) }
        return Swift.min(patience, affordableSilence(of: index, neededBy: neededBy))
    }

    /// Half of the time that is left, so that a renewal that begins late still gets a second attempt.
    private func affordableSilence(of index: Int, neededBy: MonotonicTime) -> Nanoseconds {
        Swift.max((neededBy - context.now) / 2, ClientTiming.renewalPatience(ttl: leases[index].details.ttl) / 4)
    }

    /// Handles a renewal that was not sent or not answered in time.
    mutating func handleRenewalTimeout(_ index: Int) {
        if requests[index].phase == .inFlight, let attempt = requests[index].attempts.last {
            let wasCutShort = requests[index].deadline - attempt.sentAt < requests[index].attemptTimeout
            handleTimeout(of: attempt, wasCutShort: wasCutShort)
            // This counts even if the leader has sent something since: the path may lose only large requests.
            if !attempt.isForwarded, connections.leader == attempt.endpoint {
                connections.recordDirectPathFailure(
                    attempt.endpoint, pausingAtLeast: DirectPath.pauseAfterTimeout, at: context.now, &context)
            }
        }
        handleFailedRenewal(index, at: context.now)
    }

    /// Schedules another renewal for each lease of a failed one.
    /// - Parameters:
    ///   - delay: The shortest delay, as the node has asked for.
    ///   - isRisk: Whether the failure puts the leases at risk. False if only the leader has changed.
    mutating func handleFailedRenewal(
        _ index: Int, after delay: Nanoseconds = .zero, isRisk: Bool = true, at time: MonotonicTime
    ) {
        // The node has answered, and the time for an election only begins now.
        if !isRisk, !requests[index].repeatsRenewal, connections.patience > .zero { connections.demand.restartWait() }
        // If the next node is already known, the first retry needs no delay.
        let isImmediate =
            !isRisk && (connections.leader != nil || connections.forwarder(now: context.now) != nil)
        for handle in requests[index].renewedLeases {
            guard let lease = leases.index(of: handle), leases[lease].isRenewing else { continue }
            leases.recordRenewalFailure(
                lease, after: delay, isRisk: isRisk, isImmediate: isImmediate, at: time, &context)
        }
        requests.awaitLateAnswer(index, at: time)
    }

    /// Handles the answer to a renewal: one status for each lease, in its order.
    mutating func handleRenewal(_ index: Int, _ attempt: Attempt) {
        let handles = requests[index].renewedLeases
        guard context.statuses.count == handles.count else { return handleFailedRenewal(index, at: context.now) }
        let isLate = requests[index].phase == .awaitingLateAnswer
        if isLate {
            // A successor that still waits for a node may be needless now. Its other leases are renewed again.
            for unsent in requests.readyIndices(where: \.repeatsRenewal) {
                handleFailedRenewal(unsent, isRisk: false, at: context.now)
            }
        }
        for (position, (status, handle)) in zip(context.statuses, handles).enumerated() {
            guard let lease = leases.index(of: handle) else { continue }
            let hasOneAttempt = !isLate && !requests[index].repeatsRenewal
            if hasOneAttempt || leases[lease].failures > 0 { connections.renewalEndpoint = attempt.endpoint }
            if isLate { context.marks.hit(.lateRenewalUsed) } else { leases[lease].isRenewing = false }
            if leases[lease].isWaiting {
                let granted = context.grantedRecords.first { $0.position == position }
                handleQueueStatus(status, granted, of: lease, sentAt: attempt.sentAt)
            } else {
                apply(status, to: lease, sentAt: attempt.sentAt)
            }
        }
        requests.remove(index)
    }

    private mutating func apply(_ status: ClaimStatus, to index: Int, sentAt: MonotonicTime) {
        let end = cluster.validityEnd(of: status, sentAt: sentAt, now: context.now)
        if let loss = leases.apply(status, to: index, validUntil: end, sentAt: sentAt, &context) { lose(index, loss) }
    }

    /// The cluster does not allow the renewal: its leases are lost, and its queued acquires fail.
    mutating func handleDeniedRenewal(_ index: Int) {
        for handle in requests[index].renewedLeases {
            guard let lease = leases.index(of: handle) else { continue }
            if leases[lease].isWaiting {
                if let request = leases[lease].waitingRequest.flatMap(requests.index) {
                    completeUnanswered(request, .refused(Refusal(.denied)))
                }
            } else {
                lose(lease, .unauthorized)
            }
        }
        requests.remove(index)
    }
}
