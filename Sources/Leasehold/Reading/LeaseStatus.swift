internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdWire

/// How current the answer to a read must be.
@nonexhaustive public enum ReadConsistency: Hashable, Sendable {
    /// The answer includes every change that was acknowledged before the call.
    case linearizable
    /// Any node answers from its own state, also without a leader. ``ReadPoint/staleness`` tells how old that may be.
    case stale
}

/// The state of the cluster that a read has seen.
public struct ReadPoint: Hashable, Sendable {
    /// The log index of that state. A higher index is newer.
    public let index: UInt64
    /// How old the state may be: the time since the node last knew that it was up to date. Zero for a linearizable
    /// read.
    public let staleness: Duration

    init(_ metadata: ReadMetadata) {
        index = metadata.index.rawValue
        staleness = Duration(metadata.staleness)
    }
}

/// A lease and its holders.
public struct LeaseStatus: Hashable, Sendable {
    /// A former holder that has lost the lease, and whose lock-delay still blocks other clients.
    public struct LockDelay: Hashable, Sendable {
        /// The claim that has ended. Revoking it with `immediately` ends the lock-delay.
        public let claimID: Lease.ClaimID
        /// The label of the former holder.
        public let label: String
        /// How long the lock-delay still lasts.
        public let remaining: Duration
    }

    /// The name of the lease.
    public let name: String
    /// ``Lease/unlimited`` for a service. Otherwise the smallest capacity among ``holders``, or 1 without any.
    public let capacity: Int
    /// The holders, the oldest claim first. At most 1,000.
    public let holders: [LeaseHolder]
    /// The number of all holders.
    public let holderCount: Int
    /// The running lock-delays, the oldest claim first. At most 100.
    public let lockDelays: [LockDelay]
    /// The number of claims in the queue.
    public let waiterCount: Int
    /// The version of the lease's record, or nil if it has none.
    /// ``LeaseClient/getRecord(_:consistency:timeout:)`` reads the content.
    public let recordVersion: UInt64?
    /// The pauses that keep the lease from being granted.
    public let pauses: [LeasePause]
    /// The state that the read has seen.
    public let readPoint: ReadPoint

    /// Whether anybody holds the lease.
    public var isHeld: Bool { !holders.isEmpty }

    init(_ view: LeaseView, _ readPoint: ReadPoint, pauses: [Pause]) {
        name = view.name
        capacity = Int(view.capacity)
        holderCount = Int(view.holderCount)
        waiterCount = Int(view.waiterCount)
        recordVersion = view.recordVersion > 0 ? view.recordVersion : nil
        holders = view.holders.map { LeaseHolder($0) }
        lockDelays = view.lockDelays.map {
            LockDelay(claimID: Lease.ClaimID($0.claimID), label: $0.label, remaining: Duration($0.remaining))
        }
        self.pauses = [LeasePause](pauses, covering: view.name)
        self.readPoint = readPoint
    }
}

/// A page of leases, in the byte order of their names.
public struct LeasePage: Hashable, Sendable {
    /// The leases. Each has a holder, a waiter or a lock-delay.
    public let leases: [LeaseStatus]
    /// Whether there are more leases after the last of this page.
    public let hasMore: Bool
    /// The state that the read has seen.
    public let readPoint: ReadPoint

    init(_ answer: LeasePageResponse) {
        let readPoint = ReadPoint(answer.metadata)
        leases = answer.page.leases.map { LeaseStatus($0, readPoint, pauses: answer.pauses) }
        hasMore = answer.page.hasMore
        self.readPoint = readPoint
    }
}
