import LeaseModel
package import LeaseholdBase

/// The driver's object for one tenure. The driver decides where the validity is stored, and which lock protects it.
package protocol ManagedTenure {
    /// The core's handle.
    var lease: LeaseHandle { get }
    /// The lease as of its grant.
    var details: HeldLease { get }
    /// Reads or changes the validity at the current time, without interference by other threads.
    func withValidity<Answer>(_ body: (inout TenureValidity, MonotonicTime) -> Answer) -> Answer
}

/// The result of an acquire that asked for a managed lease.
package enum AcquireOutcome: Sendable {
    /// The lease was granted.
    case held(LeaseHandle, HeldLease)
    /// The claim has ended, or is about to. The core has released a grant that arrived too late (trap 66).
    case ended(LossReason)
    /// The cluster does not know the claim.
    case unknown
    /// The claim is queued, although the acquire did not ask for that.
    case waiting

    /// Interprets the answer to an acquire. Call this in the turn in which the answer arrives, while the core still
    /// knows the lease.
    package init(_ acquired: AcquiredClaim, in core: borrowing ClientCore) {
        switch acquired.status {
        case .holding:
            if let lease = acquired.lease, let details = core.lease(lease) {
                self = .held(lease, details)
            } else {
                self = .ended(.expiredLocally)
            }
        case .ended(let reason, _), .ending(let reason, _, _): self = .ended(LossReason(reason))
        case .unknown: self = .unknown
        case .waiting: self = .waiting
        }
    }
}

/// The tenures of one client, from the grant to the answer to their release.
///
/// The driver of the core owns the registry. Only the validity of each tenure is shared with other threads.
///
/// A tenure begins with ``add(_:isAbandoned:_:now:)``. The driver passes changes of its lease to
/// ``handleChange(of:to:_:now:)``. Each tenure is released once. If the release fails, the waiting caller gets the
/// failure. If no caller waits, the failure is added to ``failures``. To end the client, the driver calls
/// ``stop(_:now:)``, then ``sendQueuedReleases(_:now:)`` in each turn until ``isDone(_:)`` or its time limit, and then
/// ``close(_:now:)``. It keeps the core running while ``hasLeasesInUse``, and finally calls ``shutDown()``.
package struct TenureRegistry<Tenure: ManagedTenure> {
    struct Release {
        var request: RequestHandle
        var tenure: Tenure
        var waiting: Waiting
    }

    /// Who waits for the answer to a release.
    enum Waiting {
        case nobody
        /// The caller gets the answer from the driver.
        case caller
        /// The caller was cancelled.
        case callerGone
    }

    /// Indexed by the slot of the core's lease.
    var tenures: [Tenure?] = []
    /// Indexed by the slot of the core's request.
    var releases: [Release?] = []
    /// Tenures to release when the core has room for another request. The last element is released first. Releases are
    /// queued only while the client drains or stops.
    var queuedReleases: [Tenure] = []
    /// The release requests for leases that were already lost. No caller waits for them.
    var lateReleases: [RequestHandle] = []
    /// Leases that have no scope or were dropped, or whose work hangs or is overdue. A stopping client neither releases
    /// them nor waits for them.
    var unawaitedLeases: [LeaseHandle] = []
    /// When the driver has to call ``takeOverruns(_:now:)``.
    package private(set) var nextWorkDeadline = MonotonicTime.never
    /// Whether the client drains. The driver then calls ``sendQueuedReleases(_:now:)`` in each turn.
    package var isDraining = false
    package internal(set) var isStopping = false
    /// Failed releases that no caller waits for. Other clients may have to wait until these leases expire.
    package internal(set) var failures: [FailedRelease] = []

    package init() {}

    package subscript(lease: LeaseHandle) -> Tenure? {
        let slot = Int(lease.slot)
        guard slot < tenures.count, let tenure = tenures[slot], tenure.lease == lease else { return nil }
        return tenure
    }

    /// All tenures whose loss was not reported yet.
    package var all: [Tenure] { tenures.compactMap { $0 } }

    /// Adds the tenure of a granted lease.
    /// - Parameter isAbandoned: The caller no longer waits for the lease.
    /// - Returns: Whether the tenure can be used. If not, the driver finishes and releases it (trap 66).
    package mutating func add(
        _ tenure: Tenure, isAbandoned: Bool, _ core: inout ClientCore, now: MonotonicTime
    ) -> Bool {
        let slot = Int(tenure.lease.slot)
        while tenures.count <= slot { tenures.append(nil) }
        tenures[slot] = tenure
        if isAbandoned || isStopping { return false }
        updateWorkDeadline(of: tenure, &core, now: now)
        return true
    }

    /// Updates ``nextWorkDeadline``, and tells the core until when it may renew the lease. Call this after the work has
    /// begun, has checked its lease (trap 52), or was asked to stop.
    package mutating func updateWorkDeadline(of tenure: Tenure, _ core: inout ClientCore, now: MonotonicTime) {
        let (limit, deadline) = tenure.withValidity { validity, _ in (validity.renewalLimit, validity.workDeadline) }
        nextWorkDeadline = Swift.min(nextWorkDeadline, deadline)
        if let limit { core.limitRenewal(of: tenure.lease, until: limit, now: now) }
    }

    /// Returns the tenures whose work has missed a deadline. The driver signals that to the work, and finishes the
    /// tenure as lost if the work hangs.
    ///
    /// The lease of hung work is no longer renewed. It is not released, because the work may still run (trap 60).
    /// - Complexity: O(leases) at ``nextWorkDeadline``, otherwise O(1)
    package mutating func takeOverruns(
        _ core: inout ClientCore, now: MonotonicTime
    ) -> [(tenure: Tenure, overrun: TenureValidity.Overrun)] {
        guard now >= nextWorkDeadline else { return [] }
        nextWorkDeadline = .never
        var overruns: [(tenure: Tenure, overrun: TenureValidity.Overrun)] = []
        for case .some(let tenure) in tenures {
            let wasAwaited = tenure.isAwaited
            let (overrun, deadline) = tenure.withValidity { ($0.detectOverrun(now: $1), $0.workDeadline) }
            // A second deadline may have passed too. The next turn handles it.
            if deadline > now || overrun != nil { nextWorkDeadline = Swift.min(nextWorkDeadline, deadline) }
            guard let overrun else { continue }
            overruns.append((tenure, overrun))
            if overrun == .hung { core.limitRenewal(of: tenure.lease, until: now, now: now) }
            if isStopping, wasAwaited, !tenure.isAwaited { unawaitedLeases.append(tenure.lease) }
        }
        return overruns
    }

    /// Transfers a lease to a queued claim. Returns nil if the tenure has ended.
    ///
    /// The tenure counts as not held from now on. If the transfer fails, the tenure is held again as soon as the core
    /// reports the lease as held. Before this call, the driver must have handled all earlier effects of the core.
    package func transfer(
        _ tenure: Tenure, to successor: ClaimID, timeout: Nanoseconds?, _ core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle? {
        let isHeld = tenure.withValidity { validity, now in
            if case .held = validity.status(now: now) { return true }
            return false
        }
        guard isHeld, let request = try core.transfer(tenure.lease, to: successor, timeout: timeout, now: now) else {
            return nil
        }
        // The core has not sent the request yet, so it is not too late to mark the tenure. The result can be ignored:
        // if the tenure has just expired, the core will notice that too.
        _ = tenure.withValidity { validity, now in validity.beginTransfer(to: successor, now: now) }
        return request
    }

    /// Applies a change of a managed lease to its tenure. Returns nil if the lease has no tenure.
    package mutating func handleChange(
        of lease: LeaseHandle, to state: LeaseState, _ core: inout ClientCore, now: MonotonicTime
    ) -> (tenure: Tenure, transition: LeaseTransition)? {
        guard let tenure = self[lease] else { return nil }
        let transition = tenure.withValidity { validity, now in validity.apply(state, now: now) }
        switch transition {
        // Schedule the deadline of the work again. Overruns are not detected during a transfer, so the deadline may
        // have passed during a transfer that has now failed.
        case .renewed, .endingLater:
            nextWorkDeadline = Swift.min(nextWorkDeadline, tenure.withValidity { validity, _ in validity.workDeadline })
        case .atRisk, .ending: break
        case .expired: core.limitRenewal(of: lease, until: now, now: now)
        case .lost: tenures[Int(lease.slot)] = nil
        }
        return (tenure, transition)
    }
}

extension TenureRegistry: Sendable where Tenure: Sendable {}
extension TenureRegistry.Waiting: Sendable where Tenure: Sendable {}
extension TenureRegistry.Release: Sendable where Tenure: Sendable {}
