import LeaseholdBase

/// A claim that the client renews: a lease that it holds, or an acquire in the queue.
struct ManagedLease: Sendable {
    enum Phase: Sendable {
        /// The slot is unused.
        case free
        /// The claim is in the queue. The caller has no lease yet.
        case waiting
        case held
        /// A renewal failed.
        case atRisk
        /// An administrator ends the lease.
        case ending(LossReason)
        /// The lease is being transferred to another claim, and is not considered held.
        case transferring(to: ClaimID)
        /// A transfer failed. The lease is considered held again when a renewal has confirmed it.
        case unconfirmed
    }

    /// Counts the leases that have used this slot.
    var generation: UInt32 = 0
    var phase = Phase.free
    var details = HeldLease(
        name: "", claim: ClaimID(0), token: FencingToken(0), ttl: .zero, heldUntil: .zero,
        requestID: RequestID(instance: ClientInstance(0), sequence: RequestSequence(0)))
    /// When the lease is lost unless a renewal is confirmed. For a queued claim this is an estimate.
    var expiresAt = MonotonicTime.zero
    /// The cluster has given the queued claim its whole TTL after this time. Nil if no such time is known.
    var extendedAt: MonotonicTime?
    /// The TTL that a queued claim gets from its first renewal as a holder, if it waits with a shorter one.
    var fullTTL: Nanoseconds?
    var nextRenewalAt = MonotonicTime.never
    /// The claim is renewed on time, without waiting for others. If it is set during a renewal, another one follows:
    /// the first may have been sent too early to report the change.
    var isUrgent = false
    /// When the wait in the queue ends.
    var waitEndsAt = MonotonicTime.never
    /// The request that completes when a renewal reports the state of the claim.
    var waitingRequest: RequestHandle?
    /// Whether the grant of the queued claim must come with the record of the lease.
    var wantsRecord = false
    /// The lease is not renewed after this.
    var renewalLimit = MonotonicTime.never
    var isRenewing = false
    /// Failed renewals in a row.
    var failures = 0
    /// Grants that were confirmed too late to be used.
    var lateGrants = 0

    /// Whether callers know the lease. They are notified when it is lost.
    var isManaged: Bool {
        switch phase {
        case .free, .waiting: false
        case .held, .atRisk, .ending, .transferring, .unconfirmed: true
        }
    }

    var isWaiting: Bool {
        if case .waiting = phase { return true }
        return false
    }

    /// Whether the slot is used.
    var isActive: Bool { isManaged || isWaiting }

    /// Whether the lease may still be renewed. A late turn does not renew a lease beyond its limit (trap 52).
    func isRenewable(now: MonotonicTime) -> Bool {
        switch phase {
        case .waiting, .held, .atRisk, .unconfirmed: nextRenewalAt < renewalLimit && now < renewalLimit
        case .free, .ending, .transferring: false
        }
    }
}
