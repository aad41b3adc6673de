internal import LeaseModel
internal import LeaseholdBase

/// A doubly linked list of a lease's claims in one phase, in the order of their IDs.
struct ClaimList: BitwiseCopyable, Sendable {
    var first = ClaimSlot.none
    var last = ClaimSlot.none
    var count: UInt32 = 0
}

/// A lease. It exists as long as it has claims.
struct LeaseRow: BitwiseCopyable, Sendable {
    var nameSlot: UInt32
    var nameLength: UInt8
    /// Whether its claims are members of a service, whose capacity is ``Limits/unlimited``.
    var isService: Bool
    var holders = ClaimList()
    /// The ``QueueRow``, if the lease ever had more than one claim at a time.
    var queue = QueueSlot.none
    /// The number of the last snapshot for which the lease needs no further saving.
    var captureNumber: UInt32 = 0
}

/// The part of a lease that only contention requires. Most leases never need it, which saves memory.
struct QueueRow: BitwiseCopyable, Sendable {
    /// The waiting claims. The first is granted first.
    var waiters = ClaimList()
    /// Claims that have ended and whose lock-delays keep their slots taken.
    var lockDelayed = ClaimList()
    /// The holder that was inserted last, or a neighbor of it. The next insertion usually belongs after it.
    var latestHolder = ClaimSlot.none
    /// The last entry that granted the lease to a waiter. A second grant in the same entry would have the same token.
    var lastGrant = LogIndex.zero
    /// A lower bound for the next expiration on the lease. Avoids scanning all its claims.
    var earliestDue = LogTime.zero
    /// Whether a slot is free for the first waiter, so that the next entry must grant it.
    var hasPendingGrant = false
}

/// The phases of a claim, in order.
enum ClaimPhase {
    case waiting
    /// Has a slot and a token.
    case holding
    /// Has ended, but its lock-delay keeps the slot taken.
    case lockDelayed
}

/// A claim that waits or holds, or whose lock-delay is running.
struct ClaimRow: BitwiseCopyable, Sendable {
    /// Zero in a free slot.
    var id: ClaimID
    /// Zero while waiting.
    var token = FencingToken(0)
    /// When the claim expires unless it is renewed; for a lock-delay, when the slot becomes free.
    var deadline: LogTime
    /// Zero during a lock-delay.
    var ttl: Nanoseconds
    var request: RequestID
    var lease = LeaseSlot.none
    var previous = ClaimSlot.none
    var next = ClaimSlot.none
    /// The index of the saved deadline, if a snapshot has saved it. Otherwise any number.
    var savedDeadlineIndex: UInt32 = 0
    /// The holder's label, followed by the identity.
    var textSlot: UInt32 = 0
    var valueSlot: UInt32 = 0
    var valueLength: UInt16 = 0
    var holderLength: UInt8 = 0
    var identityLength: UInt8 = 0
    /// The ``ClaimDetails``, if the claim has any.
    var details = Slot<ClaimDetails>.none
    /// When the claim became a holder, in log time and wall-clock time. From level 2 on, a waiter has the wall-clock
    /// time at which it was queued.
    var grantedAt = LogTime.zero
    var grantedAtWallTime = WallTime.zero

    var phase: ClaimPhase { token.rawValue == 0 ? .waiting : ttl == .zero ? .lockDelayed : .holding }
}

/// Whether an administrator has revoked a claim that still holds its lease. Snapshots contain the numbers.
enum Revocation: UInt8, BitwiseCopyable, Sendable {
    case none = 0
    /// The deadline is still a TTL after the last renewal.
    case atDeadline = 1
    /// A grace period has moved the deadline.
    case afterGrace = 2
}

/// Fields that few claims need, stored separately to save memory.
struct ClaimDetails: BitwiseCopyable, Sendable {
    /// How long the slot stays taken after an involuntary end.
    var lockDelay = Nanoseconds.zero
    /// When the claim stops waiting.
    var waitDeadline = LogTime.never
    /// The TTL that the first renewal after the grant gives to a claim with a waiting TTL. Otherwise zero.
    var fullTTL = Nanoseconds.zero
    /// The credential with which the claim has joined the queue, or zero. A renewal after its end clears it.
    var credential = CredentialID(0)
    var revocation = Revocation.none
    /// The encoded ``EndNote`` of the forced end.
    var noteLength: UInt16 = 0
    var noteSlot: UInt32 = 0
    /// The ``BudgetRow``, if the claim has a disruption budget.
    var budget = BudgetSlot.none
    /// The capacity of the claim. It stays 1 for members of a service, so that they need no details.
    var capacity: UInt32 = 1
    /// The occurrence of a job. Its length is zero for other claims.
    var occurrenceSlot: UInt32 = 0
    var occurrenceLength: UInt8 = 0
    var job = JobTerms()
    /// The worker of a partition group. Its ID is ``WorkerID/none`` for other claims.
    var worker = GroupWorker(id: .none, partitionCount: 0)

    /// Whether the claim is the run of a scheduled job.
    var isRun: Bool { occurrenceLength > 0 }

    var isEmpty: Bool {
        lockDelay == .zero && waitDeadline == .never && revocation == .none && budget == .none && !isRun
            && capacity == 1 && worker.id == .none && fullTTL == .zero && credential.rawValue == 0
    }
}
