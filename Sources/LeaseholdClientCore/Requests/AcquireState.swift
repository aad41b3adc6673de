import LeaseModel
import LeaseholdBase

/// The state of an acquire.
struct AcquireState: Sendable {
    /// Whether the acquire has a claim that the ``LeaseTable`` renews for it.
    enum Place: Equatable, Sendable {
        case notQueued
        /// The client asks whether a previous claim still holds the lease. It has not sent the acquire yet.
        case resuming(LeaseHandle)
        /// The claim of the acquire waits in the queue of its lease.
        case queued(LeaseHandle)
    }

    /// When a limited wait ends.
    struct WaitEnd: Sendable {
        /// The cluster does not end the wait before this.
        let earliest: MonotonicTime
        /// The client expects the end by this time.
        let latest: MonotonicTime
    }

    /// Whether the client renews the lease after the grant.
    let isManaged: Bool
    /// Whether the acquire may wait in the queue of the lease.
    let mayWait: Bool

    private(set) var place = Place.notQueued
    /// The last reported position in the queue; 1 is next. It stays after the claim has left the queue.
    private(set) var lastPosition: Int?
    /// Nil before the claim is first queued, and for a wait without a limit.
    private(set) var waitEnd: WaitEnd?
    /// Whether the acquire counts against the limit on managed leases. After a grant, its lease counts instead.
    private(set) var hasReservation: Bool
    /// The grant must have a higher token than this (``RollbackDetector``).
    private(set) var tokenFloor: FencingToken?
    /// Whether the caller has cancelled the acquire. A grant is then released instead of used.
    private(set) var isCancelled = false
    /// Whether the acquire completes as soon as it has a claim, even one that waits. Its caller renews that claim.
    private(set) var completesInQueue = false

    init(isManaged: Bool, mayWait: Bool) {
        self.isManaged = isManaged
        self.mayWait = mayWait
        hasReservation = isManaged
    }

    var isResuming: Bool { if case .resuming = place { true } else { false } }

    /// The claim that is renewed for the acquire: a queued one, or a previous one.
    var claim: LeaseHandle? {
        switch place {
        case .notQueued: nil
        case .resuming(let claim), .queued(let claim): claim
        }
    }

    /// The claim in the queue. Nil while a previous claim is being resumed.
    var queuedClaim: LeaseHandle? { if case .queued(let claim) = place { claim } else { nil } }

    /// Whether the cluster may have ended the wait because its time was over.
    func mayWaitHaveEnded(now: MonotonicTime) -> Bool { waitEnd.map { now >= $0.earliest } ?? false }

    // MARK: Transitions

    mutating func letCompleteInQueue() { completesInQueue = true }

    mutating func cancel() { isCancelled = true }

    /// Records the highest token that the client has received before the first attempt.
    mutating func setTokenFloor(_ token: FencingToken?) { tokenFloor = token }

    /// Records when a limited wait ends. Later claims of the same acquire keep that end.
    mutating func setWaitEnd(for wait: Wait, submittedAt: MonotonicTime, now: MonotonicTime) {
        guard waitEnd == nil, case .upTo(let time) = wait else { return }
        // The cluster received the request no earlier than it was submitted, and no clock drifts by two percent.
        waitEnd = WaitEnd(earliest: submittedAt + time - time / 50, latest: now + time)
    }

    mutating func enter(_ place: Place) {
        assert(self.place == .notQueued, "an acquire has at most one claim")
        self.place = place
    }

    mutating func recordPosition(_ position: UInt32) { lastPosition = Int(position) }

    mutating func leaveQueue() { place = .notQueued }

    /// Hands the reservation to the lease that was granted.
    mutating func passReservationToLease() {
        assert(hasReservation, "only a managed acquire has a reservation, and only one")
        hasReservation = false
    }
}
