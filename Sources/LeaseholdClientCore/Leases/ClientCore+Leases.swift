import LeaseModel
package import LeaseholdBase

/// Managed leases: those that the client renews until they are lost or released.
extension ClientCore {
    /// Returns what is known of a managed lease, or nil after its loss.
    package func lease(_ handle: LeaseHandle) -> HeldLease? { leases.index(of: handle).map { leases[$0].details } }

    /// The number of managed leases, without queued claims.
    package var managedLeaseCount: Int { leases.count - requests.queuedCount }

    /// All managed leases. The order has no meaning, but is the same in each run.
    package var managedLeases: [LeaseHandle] {
        leases.indices.filter { leases[$0].isManaged }.map(leases.handle)
    }

    /// Lets a lease be renewed only until a time. Later calls can extend it, so that stalled work loses its lease (trap
    /// 52). A lost lease is ignored.
    package mutating func limitRenewal(of lease: LeaseHandle, until end: MonotonicTime, now: MonotonicTime) {
        advance(to: now)
        guard let index = leases.index(of: lease) else { return }
        leases[index].renewalLimit = end
        leases.updateDeadline(index, now: context.now)
    }

    /// Renews a managed lease in this turn, or after the renewal in flight.
    package mutating func renewNow(_ lease: LeaseHandle, now: MonotonicTime) {
        advance(to: now)
        if let index = leases.index(of: lease) { leases.renewNow(index, now: context.now) }
    }

    /// Reports the loss of a lease.
    mutating func lose(_ index: Int, _ reason: LossReason) { leases.lose(index, reason, &context) }

    /// Loses a lease if the cluster has refused a save or an update because its claim has ended. Otherwise the work would
    /// go on until the next renewal.
    /// - Complexity: O(leases) for such a refusal.
    mutating func loseLease(ofRefused request: Int, _ error: LeaseError) {
        let reason: LossReason
        switch error {
        case .ended(let end): reason = LossReason(end)
        case .claimUnknown: reason = .claimUnknown
        default: return
        }
        guard let claim = requests[request].command?.writingClaim else { return }
        for index in leases.indices where leases[index].isManaged {
            // The result of a transfer says how its lease has ended.
            if case .transferring = leases[index].phase { continue }
            if leases[index].details.claim == claim.id, leases[index].details.name == claim.name { lose(index, reason) }
        }
    }

    /// Loses a lease whose grant arrived too late, and releases it for others (trap 66).
    mutating func loseUnused(_ lease: LeaseHandle) {
        guard let index = leases.index(of: lease) else { return }
        let details = leases[index].details
        lose(index, .expiredLocally)
        release(details.claim, of: details.name, ttl: details.ttl)
    }

    /// Handles expired leases, and then starts the renewals that are due.
    /// - Complexity: O(leases)
    mutating func handleLeaseTimers() {
        let now = context.now
        let delay: Nanoseconds = deadline == .never ? .zero : now - deadline
        leases.beginTimerPass()
        var (isDue, shortestTTL) = (false, Nanoseconds.zero)
        for index in leases.indices where leases[index].isActive {
            if leases[index].isManaged, now >= leases[index].expiresAt {
                let reason = expiryReason(index, delay: delay)
                if reason == .expiredLocally { context.marks.hit(.leaseExpiredLocally) }
                if case .processPaused = reason { context.marks.hit(.pauseDetected) }
                lose(index, reason)
                continue
            }
            if leases.awaitsRenewal(index, now: now), now >= leases[index].nextRenewalAt {
                isDue = true
                let ttl = leases[index].details.ttl
                // Urgent renewals take no other lease along. Otherwise each grant would renew thousands of queued
                // claims.
                if !leases[index].isUrgent { shortestTTL = shortestTTL == .zero ? ttl : Swift.min(shortestTTL, ttl) }
            }
            leases.updateDeadline(index, now: now)
        }
        if isDue { startRenewals(within: shortestTTL * 37 / 100) }
    }

    /// If the client asked for a turn before the lease expired, and got it much later, the process was paused.
    private func expiryReason(_ index: Int, delay: Nanoseconds) -> LossReason {
        switch leases[index].phase {
        case .ending(let reason): return reason
        case .transferring(let successor): return .transferred(to: successor)
        case .free, .waiting, .held, .atRisk, .unconfirmed: break
        }
        // A short delay at the end of an outage is not the cause.
        if lastFailure != nil, delay < leases[index].details.ttl / 3 { return .expiredLocally }
        let wasPaused = deadline < leases[index].expiresAt && delay >= ClientTiming.pauseThreshold
        return wasPaused ? .processPaused(delay) : .expiredLocally
    }
}

extension Command.Operation {
    /// The claim under which the command changes a value or a record, and which it keeps.
    fileprivate var writingClaim: ClaimReference? {
        switch self {
        case .update(let update): return update.claim
        case .writeRecord(let write):
            guard case .keep(let claim) = write.claim else { return nil }
            return ClaimReference(id: claim, name: write.name)
        default: return nil
        }
    }
}
