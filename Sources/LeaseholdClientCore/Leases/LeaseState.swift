package import LeaseModel
package import LeaseholdBase

/// Identifies a tenure that the client manages. Each tenure has its own handle, so that a late message about an older
/// one cannot affect a newer one (trap 59).
package struct LeaseHandle: Hashable, Sendable {
    /// The slot in the table of leases. It is reused, so that tables indexed by slot stay small.
    package let slot: UInt32
    let generation: UInt32

    /// Identifies no tenure of any client.
    package static let unmanaged = LeaseHandle(slot: .max, generation: 0)
}

package enum LeaseState: Hashable, Sendable {
    /// The lease is held at least until this time, and renewed.
    case held(until: MonotonicTime)
    /// A renewal failed. The lease is held until this time, and the client retries.
    case atRisk(until: MonotonicTime)
    /// An administrator ends the lease. It is held until this time. With added time, the client keeps renewing it, and
    /// reports this state again after each renewal.
    case ending(LossReason, until: MonotonicTime, addedTime: AddedTime? = nil)
    /// The lease is no longer held. This is the last state, and reported once.
    case lost(LossReason)
}

/// Why a managed lease is no longer held.
package enum LossReason: Hashable, Sendable {
    /// No renewal was confirmed in time. The cluster may count the claim as held for a little longer.
    case expiredLocally
    /// The lease expired while the process was paused, for about this time.
    case processPaused(Nanoseconds)
    /// The client released the lease.
    case released
    /// The client cancelled the acquire.
    case cancelled
    /// The cluster counts the claim as expired.
    case expired
    /// An administrator revoked the lease. Both texts are empty if the cluster reported only the reason.
    case revoked(by: String, note: String)
    /// The lease was transferred to this claim, or the outcome of the transfer is unknown. Nil if the cluster reported
    /// only the reason.
    case transferred(to: ClaimID?)
    /// The cluster was restored from a backup.
    case restored
    /// The cluster does not know the claim.
    case claimUnknown
    /// The cluster does not allow this client to renew the lease.
    case unauthorized
    /// The client was shut down.
    case shutDown
    /// The work under the lease has missed its deadline for progress, or has outlasted its grace.
    case hung
    /// The program dropped the lease without releasing it, and then closed its client.
    case dropped

    /// True if the cluster may still have the claim.
    package var isLocalExpiration: Bool {
        switch self {
        case .expiredLocally, .processPaused: true
        default: false
        }
    }

    /// Converts the cluster's reason for the end of a claim, with its note.
    package init(_ reason: EndReason, _ note: EndNote? = nil) {
        self =
            switch reason {
            case .released: .released
            case .expired: .expired
            case .cancelled: .cancelled
            case .revoked: .revoked(by: note?.by ?? "", note: note?.note ?? "")
            case .transferred: .transferred(to: note?.successor)
            case .restored: .restored
            }
    }
}

/// What a client knows of a lease that it holds.
package struct HeldLease: Hashable, Sendable {
    package var name: String
    package var claim: ClaimID
    package var token: FencingToken
    /// The TTL of the acquire.
    package var ttl: Nanoseconds
    /// Until when the client holds the lease.
    package var heldUntil: MonotonicTime
    /// The acquire that created the claim.
    package var requestID: RequestID
    /// The cluster that granted the lease.
    package var clusterID = ClusterID.uninitialized

    /// Describes a lease that no cluster has granted, and that never expires.
    package static func unmanaged(name: String, token: FencingToken) -> HeldLease {
        HeldLease(
            name: name, claim: ClaimID(token.rawValue), token: token, ttl: .zero, heldUntil: .never,
            requestID: RequestID(instance: ClientInstance(0), sequence: RequestSequence(0)))
    }
}
