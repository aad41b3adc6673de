package import LeaseholdBase

/// The work under a tenure: when it is cancelled, and what it learns when it has returned.
extension TenureValidity {
    /// Whether work is running that the client can cancel.
    package var isWorking: Bool { work.isRunning }

    /// When the work was first asked to stop.
    package var stopRequestedAt: MonotonicTime? { stopRequest?.time }

    /// Whether the work has outlasted its time after a stop. From then on, it cannot use the lease.
    package var isWorkLate: Bool { work.lateness != .none }

    /// Set if the work has not returned in time after a stop.
    package var overdue: OverdueWork? {
        if case .overdue(let overdue) = work.lateness { overdue } else { nil }
    }

    private var isStopRequested: Bool { stopRequest != nil }

    /// Records that work begins. Returns true if it must be cancelled at once: the tenure has ended or is about to
    /// (trap 59), or the work was asked to stop.
    package mutating func beginWork(now: MonotonicTime) -> Bool {
        if work == .notBegun { work = .running }
        if isStopRequested || pendingEndReason != nil { return true }
        if case .ended = status(now: now) { return !isReleased }
        return false
    }

    /// Records that the work has returned.
    /// - Returns: The reason if the lease was lost before the work returned, or if the work was overdue. Nil if the
    ///   lease is still held, or if its holder has given it up.
    package mutating func finishWork(now: MonotonicTime) -> LossReason? {
        work = .returned(work.lateness)
        if let overdue { return overdue.reason }
        if isReleased || (resignation != nil && !isHung) { return nil }
        if case .ended(let reason) = status(now: now) { return reason }
        return nil
    }

    /// What happens to a tenure in an orderly stop.
    package enum StopAction: Hashable, Sendable {
        /// Cancel the work. The lease is released when it has returned (trap 60).
        case cancelWork
        /// Let the work continue. It has asked for a grace, and is expected to return by itself within that time.
        case awaitWork
        /// Do nothing. The caller that runs the work releases the lease.
        case leaveToOwner
        /// Warn that the lease expires unless the program releases it. Its work is unknown, and may still run (trap 60).
        case leaveToExpire
        /// Release the lease now. The program has given it up.
        case release
    }

    /// Asks the work to stop, and starts its grace. Work that begins later is cancelled at once.
    package mutating func stop(now: MonotonicTime) -> StopAction {
        let request = stopRequest ?? StopRequest(time: now, isByClose: false)
        stopRequest = request
        if isLeftAtClose { return .leaveToExpire }
        guard isWorking else { return isScoped ? .leaveToOwner : .release }
        // Start the work's own grace, unless a revocation has been signalled as a loss. In that case, the administrator
        // has already chosen how much time the work gets.
        if let grace, pendingEndReason == nil || postponedLoss != nil {
            stopRequest?.graceEnd = min(request.graceEnd, now + grace)
        }
        return finishesInGrace ? .awaitWork : .cancelWork
    }

    /// Like ``stop(now:)``, because the client closes.
    mutating func stopForClose(now: MonotonicTime) -> StopAction {
        stopRequest = stopRequest ?? StopRequest(time: now, isByClose: true)
        let isGivenUp = resignation != nil || endReason != nil
        isLeftAtClose = !isScoped && !isGivenUp
        return stop(now: now)
    }

    /// Makes the lease unusable for the work, before the holder releases or transfers it. Returns false if the lease is
    /// already unusable.
    package mutating func resign(_ reason: LossReason, now: MonotonicTime) -> Bool {
        guard case .held = statusForWork(now: now) else { return false }
        resignation = reason
        return true
    }

    /// Returns the status as the work sees it, which says whether the work may use the lease. The client can hold the
    /// lease for longer than the work may use it, after a refused transfer and for overdue work.
    package mutating func statusForWork(now: MonotonicTime) -> Status {
        if let overdue { return .ended(overdue.reason) }
        let status = status(now: now)
        guard case .held = status else { return status }
        if let resignation { return .ended(resignation) }
        if work.hasReturned { return .ended(pendingEndReason ?? .released) }
        return isWorkLate ? .ended(.hung) : status
    }

    /// The end that the driver has signalled to the work, or nil if it has signalled none.
    package var endReasonForWork: LossReason? { overdue?.reason ?? endReason }

    /// Whether the work should stop: it was asked to finish, or its lease is ending or has ended.
    package mutating func isStopping(now: MonotonicTime) -> Bool {
        guard case .held = statusForWork(now: now) else { return true }
        return isStopRequested || pendingEndReason != nil || isOtherLeaseEnding
    }

    /// Whether running work is cancelled, or is about to be. That happens if the work was asked to stop and gets no
    /// grace, or if an administrator is ending the lease and the work has no grace left.
    package var isWorkCancelled: Bool {
        let isStoppedWithoutGrace = isStopRequested && !finishesInGrace
        let hasGraceLeft = finishesInGrace && postponedLoss?.interruptAt != nil
        let isRevokedWithoutGrace = pendingEndReason != nil && !hasGraceLeft
        return isWorking && (isStoppedWithoutGrace || isRevokedWithoutGrace)
    }
}
