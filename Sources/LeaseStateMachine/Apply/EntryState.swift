internal import LeaseModel
internal import LeaseholdBase

/// What the state machine tracks while it applies one entry.
struct EntryState: Sendable {
    /// Whether anything was due at the beginning of this entry. If not, which is usual, no lease has to be checked for
    /// expirations.
    var isAnythingDue = false
    /// Leases with a free slot that this entry could not grant, because it had already granted the lease.
    var deferredGrants: [LeaseSlot] = []
    /// Leases on which a disruption budget check recorded expirations. Their waiters are granted at the end of the
    /// entry.
    var freedLeases: [LeaseSlot] = []
    /// The last waiter whose queue position this entry has counted up to the maximum, with its lease.
    var lastCountedWaiter: (lease: LeaseSlot, last: ClaimID)?
    /// How many queue positions this entry has counted.
    var queuePositionsCounted = 0
    /// How many due expirations this entry has recorded.
    var expirationsRecorded: UInt64 = 0
    /// How many expirations this entry has recorded because it accessed their lease or service.
    var expirationsOnAccess = 0
    /// The number of claims of each lease that this entry has renewed, added up.
    var claimsOfRenewedLeases: UInt64 = 0
    /// How many waiters this entry has ended because they have lost their right, or have no attempts left.
    var waitersRefused: UInt64 = 0
    /// The ``Command/failureReason`` of the command, while it is executed. It applies only to ``releasedClaim``.
    var failureReason: String?
    /// The last claim that a release has found alive.
    var releasedClaim = ClaimID(0)
    /// How far the command may fill the state. Set before each command that can add any.
    var allowance = StateAllowance.ordinary

    /// Begins an entry. The previous one has emptied both lists, which keep their memory.
    mutating func reset(isAnythingDue: Bool) {
        self.isAnythingDue = isAnythingDue
        lastCountedWaiter = nil
        (queuePositionsCounted, expirationsRecorded, expirationsOnAccess) = (0, 0, 0)
        (claimsOfRenewedLeases, waitersRefused) = (0, 0)
    }
}
