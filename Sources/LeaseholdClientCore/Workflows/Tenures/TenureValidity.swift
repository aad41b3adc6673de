package import LeaseholdBase

/// Tells the work under a tenure whether the lease is still held, without asking the client.
///
/// The client reports until when the lease is held, and why it ended. The work passes in the current time with each
/// check. Once a tenure has been seen as expired, it is never held again, even if a renewal is confirmed later, because
/// the work may already have begun to stop (traps 59, 60). With a progress timeout, the lease is renewed only while the
/// work keeps checking it (trap 52).
package struct TenureValidity: Hashable, Sendable {
    package enum Status: Hashable, Sendable {
        /// The lease is held at least until this time.
        case held(until: MonotonicTime)
        /// The lease is not held.
        case ended(LossReason)
    }

    /// Until when the lease is held, according to the client's last report.
    package private(set) var heldUntil: MonotonicTime
    /// Why the tenure ended, after the client has reported it.
    package private(set) var endReason: LossReason?
    /// Why an administrator is ending the lease, or nil if no administrator is. The lease stays held until
    /// ``heldUntil``, but its work is cancelled, at once or as ``postponedLoss`` says.
    package internal(set) var pendingEndReason: LossReason?
    /// Set during the added time of a revocation.
    var postponedLoss: PostponedLoss?
    /// Whether an administrator is ending another lease of the same work.
    package var isOtherLeaseEnding = false
    /// Whether the client released or transferred the lease itself. Such an end is not reported to the work as a loss.
    package private(set) var isReleased = false
    /// How often the work must check the lease for it to be renewed; nil if it need not.
    package private(set) var progressTimeout: Nanoseconds?
    /// How long the work may take to return after it was asked to stop; nil without a limit.
    package private(set) var grace: Nanoseconds?
    /// Whether the lease is released by the caller that runs the work, after the work has returned (trap 60).
    package let isScoped: Bool
    var work = WorkPhase.notBegun
    /// Set once the work was asked to stop. New work is then cancelled at once.
    var stopRequest: StopRequest?
    /// Whether the release also records that the work has succeeded. This applies only to the run of a job.
    package var recordsSuccess = false
    /// Why the work has failed, for the release. Empty if it has not.
    package internal(set) var failureReason = ""
    /// Whether the program has no reference to the lease any more, and did not release it.
    package var isDropped = false
    /// Whether the client has closed while the program held the lease without a scope. It is no longer renewed.
    package internal(set) var isLeftAtClose = false
    /// Whether an orderly stop leaves the work uninterrupted until its grace ends.
    package var finishesInGrace = false
    /// How the holder has given up the lease: by a release or a transfer. Nil if it has not. The work can no longer use
    /// the lease, but this does not count as a loss.
    package internal(set) var resignation: LossReason?
    /// Whether the work has made no progress for its progress timeout. The lease then counts as lost.
    var isHung = false
    /// The claim that the lease is being transferred to. Meanwhile the lease is not held.
    private var successor: ClaimID?
    /// Whether ``status(now:)`` has ever found the tenure expired. If so, the tenure stays expired.
    private(set) var wasSeenExpired = false
    private(set) var checkedAt: MonotonicTime
    /// When the client was last asked to renew the lease for longer.
    private var reportedAt: MonotonicTime

    package init(
        heldUntil: MonotonicTime, progressTimeout: Nanoseconds? = nil, isScoped: Bool = false, now: MonotonicTime
    ) {
        self.heldUntil = heldUntil
        self.progressTimeout = progressTimeout
        self.isScoped = isScoped
        (checkedAt, reportedAt) = (now, now)
    }

    /// Sets the grace and the progress timeout of the work. The progress timeout starts now.
    package mutating func limitWork(grace: Nanoseconds?, progressTimeout: Nanoseconds?, now: MonotonicTime) {
        (self.grace, self.progressTimeout, checkedAt, reportedAt) = (grace, progressTimeout, now, now)
    }

    package mutating func status(now: MonotonicTime) -> Status {
        if let endReason { return .ended(endReason) }
        if isHung { return .ended(.hung) }
        if let successor { return .ended(.transferred(to: successor)) }
        if !wasSeenExpired, now < heldUntil { return .held(until: heldUntil) }
        wasSeenExpired = true
        return .ended(pendingEndReason ?? (isLeftAtClose ? .shutDown : .expiredLocally))
    }

    /// Records that the work has checked the lease, which counts as progress if the work may still use the lease.
    /// - Returns: The status, and whether the caller must report the progress to the client, so that the client keeps
    ///   renewing the lease. A report is needed at most eight times per progress timeout.
    package mutating func recordCheck(now: MonotonicTime) -> (Status, mustReport: Bool) {
        let status = statusForWork(now: now)
        guard let progressTimeout, case .held = status else { return (status, false) }
        checkedAt = now
        guard now - reportedAt >= progressTimeout / 8 else { return (status, false) }
        reportedAt = now
        return (status, true)
    }

    /// Until when the lease may be renewed. Nil if there is no limit, or if the renewals have ended.
    package var renewalLimit: MonotonicTime? {
        wasSeenExpired || isHung || isLeftAtClose || endReason != nil ? nil : checkDeadline
    }

    /// When renewals stop unless the work checks the lease again. An eighth is added to the progress timeout, because
    /// checks are reported to the client only at that interval.
    private var checkDeadline: MonotonicTime? {
        guard let progressTimeout else { return nil }
        return checkedAt + progressTimeout + progressTimeout / 8
    }

    /// Records that the cluster has confirmed the lease. Returns false if the tenure has already ended in this process.
    package mutating func extend(until time: MonotonicTime, now: MonotonicTime) -> Bool {
        // If a transfer was in flight, the confirmation means that the transfer has failed.
        successor = nil
        guard endReason == nil, case .held = status(now: now) else { return false }
        heldUntil = max(heldUntil, time)
        return true
    }

    /// Starts a transfer. The lease is not held until the cluster confirms it again. Returns false if the tenure has
    /// ended.
    package mutating func beginTransfer(to successor: ClaimID, now: MonotonicTime) -> Bool {
        guard case .held = status(now: now) else { return false }
        self.successor = successor
        return true
    }

    /// Ends the tenure. Only the first call has an effect, and returns true (trap 59).
    package mutating func finish(_ reason: LossReason, isReleased: Bool = false) -> Bool {
        guard endReason == nil else { return false }
        endReason = reason
        if case .transferred = reason, successor != nil {
            self.isReleased = true
        } else {
            self.isReleased = isReleased
        }
        return true
    }

    /// Ends the tenure because the client releases the lease. If an administrator is already ending the lease, the
    /// tenure ends with the administrator's reason.
    /// - Returns: False if the tenure has already ended, or if its deadline has passed. That is a loss and not a
    ///   release, and the caller gets the reason from the client.
    package mutating func release(now: MonotonicTime) -> Bool {
        if successor == nil, case .ended = status(now: now) { return false }
        return finish(pendingEndReason ?? .released, isReleased: true)
    }

    /// Returns `hung` or `shutDown` if that is why the client stopped renewing the lease, and `dropped` if that is why
    /// it did not release the lease at its end. Otherwise returns the given reason.
    package func refinedReason(_ reason: LossReason, now: MonotonicTime) -> LossReason {
        if isHung { return .hung }
        if isDropped, reason == .shutDown { return .dropped }
        if isLeftAtClose, reason.isLocalExpiration || reason == .expired { return .shutDown }
        guard reason == .expiredLocally || reason == .expired else { return reason }
        guard let checkDeadline, now >= checkDeadline else { return reason }
        return .hung
    }
}
