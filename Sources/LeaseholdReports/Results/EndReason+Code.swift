package import LeaseModel
package import LeaseholdClientCore

extension EndReason {
    /// The stable word for scripts.
    package var code: String { LossReason(self).code }
}

extension LossReason {
    /// The stable word for scripts.
    package var code: String {
        switch self {
        case .expiredLocally: "expired_locally"
        case .processPaused: "process_paused"
        case .released: "released"
        case .cancelled: "cancelled"
        case .expired: "expired"
        case .revoked: "revoked"
        case .transferred: "transferred"
        case .restored: "restored"
        case .claimUnknown: "claim_unknown"
        case .unauthorized: "unauthorized"
        case .shutDown: "client_stopped"
        case .hung: "hung"
        case .dropped: "dropped"
        }
    }
}
