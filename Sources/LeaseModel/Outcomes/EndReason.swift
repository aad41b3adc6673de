/// Why a claim ended. The numbers are part of the formats and never reused.
package enum EndReason: UInt8, BitwiseCopyable, Sendable, CaseIterable, CustomStringConvertible {
    /// The client released the claim.
    case released = 1
    /// The deadline passed.
    case expired = 2
    /// The client cancelled the acquire, or the claim reached the end of its wait.
    case cancelled = 3
    /// An administrator revoked the claim.
    case revoked = 4
    /// The client transferred the lease to another claim.
    case transferred = 6
    /// The claim is from a cluster whose backup was restored.
    case restored = 7

    /// The stable name in JSON output.
    package var description: String {
        switch self {
        case .released: "released"
        case .expired: "expired"
        case .cancelled: "cancelled"
        case .revoked: "revoked"
        case .transferred: "transferred"
        case .restored: "restored"
        }
    }
}
