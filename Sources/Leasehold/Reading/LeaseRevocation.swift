internal import LeaseModel
internal import LeaseholdBase

/// Who has revoked a lease, and why.
public struct LeaseRevocation: Hashable, Sendable {
    /// The administrator.
    public let by: String
    /// The reason, which may be empty.
    public let note: String

    init(_ revocation: EndNote) {
        by = revocation.by
        note = revocation.note
    }
}
