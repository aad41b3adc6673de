import LeaseModel
import LeaseholdBase

/// A claim that the client renews: a lease that it holds, or the claim of an acquire in the queue.
///
/// Only the ``LeaseTable`` changes it.
struct ManagedLease: Sendable {
    /// The phases of a claim.
    ///
    ///     waiting ──grant──▶ held ──a renewal fails──▶ atRisk ──a renewal succeeds──▶ held
    ///                        held ──beginTransfer──▶ transferring ──it fails──▶ unconfirmed ──a renewal succeeds──▶ held
    ///                        held ──an administrator ends it──▶ ending
    ///
    /// A lease that is at risk can be transferred or ended too. In every phase, the claim can be lost, and its row is free then.
    enum Phase: Equatable, Sendable {
        /// The row is unused.
        case free
        /// The claim is in the queue. The caller has no lease yet.
        case waiting
        case held
        /// A renewal has failed.
        case atRisk
        /// An administrator is ending the lease.
        case ending(LossReason)
        /// The lease is being transferred to another claim, and is not considered held.
        case transferring(to: ClaimID)
        /// A transfer has failed. The lease is considered held again when a renewal has confirmed it.
        case unconfirmed
    }

    /// What identifies a claim in its cluster.
    struct Claim: Sendable {
        let id: ClaimID
        let name: String
        /// The acquire that has created the claim.
        let requestID: RequestID
        let clusterID: ClusterID

        var reference: ClaimReference { ClaimReference(id: id, name: name) }
    }

    /// The state of a claim that was granted its lease.
    struct Grant: Sendable {
        let token: FencingToken
        /// Until when the client holds the lease. A transfer ends that before the claim expires.
        var heldUntil: MonotonicTime
    }

    /// The state of a claim in the queue.
    struct Waiter: Sendable {
        /// The acquire, which completes when a renewal reports the grant or the end of the claim.
        let request: RequestHandle
        /// The TTL that the claim gets from its first renewal as a holder, if it waits with a shorter one.
        var fullTTL: Nanoseconds?
        /// When a limited wait ends.
        var waitEndsAt: MonotonicTime?
        /// Whether the grant must come with the record of the lease.
        var wantsRecord = false
        /// The cluster has given the claim its whole TTL after this time. Nil if no such time is known.
        var extendedAt: MonotonicTime?
        /// The grants that were confirmed too late to be used.
        var lateGrants = 0
    }

    /// Counts the claims that have used this row.
    var generation: UInt32 = 0
    var phase: Phase
    let claim: Claim
    var ttl: Nanoseconds
    /// Nil while the claim waits.
    var grant: Grant?
    /// Nil unless the claim waits.
    var waiter: Waiter?
    /// When the lease is lost unless a renewal is confirmed. For a waiting claim, this is an estimate.
    var expiresAt: MonotonicTime
    /// Set if an administrator is ending the lease, and has given its holder time to finish.
    var addedTime: AddedTime?

    var nextRenewalAt = MonotonicTime.never
    /// The lease is not renewed after this.
    var renewalLimit = MonotonicTime.never
    /// Whether a renewal that includes the claim is ready or in flight.
    var isRenewing = false
    /// Whether the claim is renewed on time, and takes no other claim along. If this is set during a renewal, another one
    /// follows, because the first may have been sent too early to report the change.
    var isUrgent = false
    /// Failed renewals in a row.
    var failures = 0

    /// Whether the row is used.
    var isActive: Bool { if case .free = phase { false } else { true } }
    var isWaiting: Bool { if case .waiting = phase { true } else { false } }
    /// Whether callers know the lease. They are notified when it is lost.
    var isManaged: Bool { isActive && !isWaiting }

    /// The claim to which the lease is being transferred.
    var successor: ClaimID? { if case .transferring(let successor) = phase { successor } else { nil } }

    /// What callers know of the lease. Nil while the claim waits.
    var details: HeldLease? {
        guard let grant else { return nil }
        return HeldLease(
            name: claim.name, claim: claim.id, token: grant.token, ttl: ttl, heldUntil: grant.heldUntil,
            requestID: claim.requestID, clusterID: claim.clusterID)
    }

    /// Whether the claim may still be renewed. A late turn does not renew a lease beyond its limit (trap 52).
    func isRenewable(now: MonotonicTime) -> Bool {
        let isWithinLimit = nextRenewalAt < renewalLimit && now < renewalLimit
        return switch phase {
        case .waiting, .held, .atRisk, .unconfirmed: isWithinLimit
        case .ending: addedTime != nil && isWithinLimit
        case .free, .transferring: false
        }
    }

    /// Whether the claim could be renewed, and no renewal includes it yet.
    func awaitsRenewal(now: MonotonicTime) -> Bool { isRenewable(now: now) && !isRenewing }
}

/// What a renewal request needs to know about one of its claims.
struct DueRenewal {
    let lease: LeaseHandle
    let ttl: Nanoseconds
    /// By when the renewal must be confirmed.
    let neededBy: MonotonicTime
    /// After this time, an answer is useless.
    let expiresAt: MonotonicTime
    /// How long the attempt may be silent before the client tries another node.
    let attemptTimeout: Nanoseconds
    /// The longest silence that leaves time for a second attempt.
    let affordableSilence: Nanoseconds
    /// Whether the previous renewal of the claim has failed.
    let followsFailure: Bool
}
