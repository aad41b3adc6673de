internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// A holder of a lease, as the cluster reported it.
public struct LeaseHolder: Hashable, Sendable {
    /// The label that the holder has chosen (``LeaseClient/Configuration/holder``).
    public let label: String
    /// The fencing token of the tenure. A later holder has a higher one.
    public let token: Lease.Token
    /// Identifies the hold on the lease, for administrators and budgets.
    public let claimID: Lease.ClaimID
    /// The data that the holder lets others read.
    public let value: [UInt8]
    /// How long the lease lasts after its last renewal. Nil in ``HolderChanges`` and ``LeaseObservation``.
    public let ttl: Duration?
    /// How long the lease lasts unless it is renewed: an estimate. Nil in ``HolderChanges`` and
    /// ``LeaseObservation``.
    public let remaining: Duration?
    /// How many holders the claim allows, including itself: 1 for a writer, ``Lease/shared`` for a reader. Nil in
    /// ``HolderChanges`` and ``LeaseObservation``.
    public let capacity: Int?

    /// The value as a string, if it is valid UTF-8.
    public var valueString: String? { String(validating: value, as: UTF8.self) }

    init(_ holder: LeaseView.Holder) {
        label = holder.label
        token = Lease.Token(holder.token)
        claimID = Lease.ClaimID(holder.claimID)
        value = holder.value
        ttl = Duration(holder.ttl)
        remaining = Duration(holder.remaining)
        capacity = Int(holder.capacity)
    }

    init(_ holder: ObservedHolders.Holder) {
        label = holder.label
        token = Lease.Token(holder.token)
        claimID = Lease.ClaimID(holder.claim)
        value = holder.value
        (ttl, remaining, capacity) = (nil, nil, nil)
    }
}
