internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// A holder of a lease, as the cluster reported it.
///
/// ``grantedAt``, ``duration``, ``identity``, ``occurrence`` and ``revocation`` are nil in ``HolderChanges`` and
/// ``LeaseObservation``.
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
    /// When the lease was granted.
    public let grantedAt: WallClockTime?
    /// How long the lease has been held.
    public let duration: Duration?
    /// The verified identity of the holder, such as `client/worker`. Nil without TLS.
    public let identity: String?
    /// The occurrence, if the holder runs a job.
    public let occurrence: String?
    /// Set if an administrator has revoked the lease, and the holder has not released it yet.
    public let revocation: LeaseRevocation?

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
        grantedAt = holder.details.map { WallClockTime($0.grantedAt) }
        duration = holder.details.map { Duration($0.duration) }
        identity = holder.details?.identity.nonEmpty
        occurrence = holder.details?.occurrence.nonEmpty
        revocation = holder.details?.revocation.map(LeaseRevocation.init)
    }

    init(_ holder: ObservedHolders.Holder) {
        label = holder.label
        token = Lease.Token(holder.token)
        claimID = Lease.ClaimID(holder.claim)
        value = holder.value
        (ttl, remaining, capacity) = (nil, nil, nil)
        (grantedAt, duration, identity, occurrence, revocation) = (nil, nil, nil, nil, nil)
    }
}
