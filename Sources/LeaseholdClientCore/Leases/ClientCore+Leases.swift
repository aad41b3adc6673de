import LeaseModel
package import LeaseholdBase

/// Managed leases: those that the client renews until they are lost or released.
extension ClientCore {
    /// Returns what is known of a managed lease, or nil after its loss.
    package func lease(_ handle: LeaseHandle) -> HeldLease? { leases.index(of: handle).flatMap { leases[$0].details } }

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
        if let index = leases.index(of: lease) { leases.limitRenewal(of: index, until: end, now: context.now) }
    }

    /// Renews a managed lease in this turn, or after the renewal in flight.
    package mutating func renewNow(_ lease: LeaseHandle, now: MonotonicTime) {
        advance(to: now)
        if let index = leases.index(of: lease) { leases.renewNow(index, now: context.now) }
    }

    /// Loses a lease if the cluster has refused a save or an update because its claim has ended. Otherwise the work would
    /// go on until the next renewal.
    /// - Complexity: O(leases) for such a refusal.
    mutating func loseLease(ofRefused request: RequestIndex, _ error: LeaseError) {
        let reason: LossReason
        switch error {
        case .ended(let end, let note): reason = LossReason(end, note)
        case .claimUnknown: reason = .claimUnknown
        default: return
        }
        guard let claim = requests[request].message.command?.writingClaim else { return }
        // A lease that is being transferred is left out, because the result of the transfer says how it has ended.
        for lease in leases.indices where leases[lease].isManaged && leases[lease].successor == nil {
            if leases[lease].claim.reference == claim { leases.lose(lease, reason, &context) }
        }
    }

    /// Loses a lease that the cluster may still count as held, and releases it for others (trap 66).
    mutating func loseAndRelease(_ lease: LeaseIndex, _ reason: LossReason) {
        releaseUnused(leases[lease].claim.reference, ttl: leases[lease].ttl)
        leases.lose(lease, reason, &context)
    }

    /// Loses the leases that have expired, and then starts the renewals that are due.
    /// - Complexity: O(leases)
    mutating func handleLeaseTimers() {
        let now = context.now
        var isAnyDue = false
        var shortestDueTTL: Nanoseconds?
        leases.clearDeadline()
        for lease in leases.indices where leases[lease].isActive {
            if leases[lease].isManaged, now >= leases[lease].expiresAt {
                loseExpired(lease)
                continue
            }
            if leases[lease].awaitsRenewal(now: now), now >= leases[lease].nextRenewalAt {
                isAnyDue = true
                // An urgent renewal takes no other claim along. Otherwise each grant would renew thousands of queued claims.
                if !leases[lease].isUrgent { shortestDueTTL = Swift.min(shortestDueTTL ?? .max, leases[lease].ttl) }
            }
            leases.updateDeadline(lease, now: now)
        }
        // The window is the longest interval between two renewals: a third of the TTL, plus 10 %.
        if isAnyDue { startRenewals(within: (shortestDueTTL ?? .zero) * 37 / 100) }
    }

    private mutating func loseExpired(_ lease: LeaseIndex) {
        let reason = expiryReason(of: lease)
        if reason == .expiredLocally { context.marks.hit(.leaseExpiredLocally) }
        if case .processPaused = reason { context.marks.hit(.pauseDetected) }
        leases.lose(lease, reason, &context)
    }

    /// Why a lease has expired. If the client asked for a turn before the expiry, and got it much later, the process was paused.
    private func expiryReason(of lease: LeaseIndex) -> LossReason {
        switch leases[lease].phase {
        case .ending(let reason): return reason
        case .transferring(let successor): return .transferred(to: successor)
        case .free, .waiting, .held, .atRisk, .unconfirmed: break
        }
        let delay: Nanoseconds = deadline == .never ? .zero : context.now - deadline
        // A short delay at the end of an outage is not the cause.
        if lastFailure != nil, delay < leases[lease].ttl / 3 { return .expiredLocally }
        let wasPaused = deadline < leases[lease].expiresAt && delay >= ClientTiming.pauseThreshold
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
