internal import LeaseholdBase
internal import LeaseholdClientCore

/// The lease is no longer held.
///
/// ``Lease/check()`` and the other calls of a ``Lease`` throw this error, and so does `withLease` if the lease was lost
/// before its body returned. ``Lease/waitUntilLost()`` returns it.
///
/// The error says nothing about a write that was in flight. That write may have taken effect.
public struct LeaseLostError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The name of the lease.
    public let name: String
    /// The token of the tenure that ended.
    public let token: Lease.Token
    /// Why the tenure ended.
    public let reason: TenureEndReason
    /// Why the renewals have failed, if the reason is ``TenureEndReason/expiredLocally``.
    ///
    /// ``Lease/check()`` can notice the deadline a moment before the client has found the cause, or a pause. The
    /// errors of ``Lease/waitUntilLost()``, of `withLease` and of events are final.
    public internal(set) var lastAttempt: FailedAttempt?

    /// A failed attempt to reach the leader.
    public struct FailedAttempt: Hashable, Sendable, CustomStringConvertible {
        /// A stable code: `unreachable`, `no_leader`, or `unconfirmed` if a node refused the renewal or was too slow.
        public let cause: String
        /// The address of the node.
        public let node: String
        /// What went wrong there, for people.
        public let error: String
        /// A phrase for people.
        public let description: String

        init(_ failure: EndpointFailure) {
            (cause, node, error) = (failure.lossCode, failure.address, failure.detail)
            description = "\(failure)"
        }
    }

    /// A stable code for scripts, logs and metrics: `lost`. The ``reason`` has its own code.
    public var code: String { "lost" }

    /// A sentence for people.
    public var description: String {
        "lease '\(name)' with token \(token) is lost: \(reason)" + (lastAttempt.map { ": \($0)" } ?? "")
    }
}

/// Why a tenure ended. A tenure is the time from the grant of a lease to its end.
@nonexhaustive public enum TenureEndReason: Hashable, Sendable {
    /// No renewal was confirmed in time. The cluster may count the lease as held for a little longer.
    case expiredLocally
    /// The lease expired while the process was paused, for about this time.
    case processPaused(Duration)
    /// The work has outlasted its grace or its progress timeout. Only the progress timeout ends the renewals. After the
    /// grace, the work may no longer use the lease, but the client renews it until the work returns.
    case hung
    /// The program dropped its last reference to the lease without releasing it, and then closed the client.
    case dropped
    /// The holder released the lease.
    case released
    /// The cluster counts the lease as expired.
    case expired
    /// The acquire was cancelled.
    case cancelled
    /// An administrator revoked the lease. Both texts are empty if the cluster reported only the reason.
    case revoked(by: String, note: String)
    /// The lease was transferred to another claim, or the outcome of a transfer is unknown. The claim ID is nil if the
    /// cluster reported only the reason.
    case transferred(to: Lease.ClaimID?)
    /// The cluster was restored from a backup.
    case restored
    /// The cluster does not know the claim.
    case claimUnknown
    /// The cluster no longer allows this client to renew the lease.
    case unauthorized
    /// The client was stopped, and could not release the lease in time.
    case stopped
}

extension TenureEndReason: CustomStringConvertible {
    /// A phrase for people.
    public var description: String {
        switch self {
        case .expiredLocally: "no renewal was confirmed in time"
        case .processPaused(let time): "the process was paused for \(time)"
        case .hung: "its work has hung"
        case .dropped: "the program dropped it without releasing it"
        case .released: "released"
        case .expired: "expired"
        case .cancelled: "cancelled"
        case .revoked(let administrator, let note): Self.describe("revoked", administrator, note)
        case .transferred(let claim): claim.map { "given up for a transfer to \($0)" } ?? "transferred"
        case .restored: "the cluster was restored from a backup"
        case .claimUnknown: "the cluster does not know the claim"
        case .unauthorized: "the cluster no longer allows it"
        case .stopped: "the client was stopped"
        }
    }

    private static func describe(_ verb: String, _ administrator: String, _ note: String) -> String {
        let phrase = administrator.isEmpty ? verb : "\(verb) by \(administrator)"
        return note.isEmpty ? phrase : "\(phrase): \(note)"
    }
}
