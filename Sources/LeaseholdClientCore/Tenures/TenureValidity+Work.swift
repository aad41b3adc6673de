package import LeaseholdBase

/// The work under a tenure: when it is cancelled, and what it learns when it has returned.
extension TenureValidity {
    /// Records that work begins. Returns true if it must be cancelled at once: the tenure has ended or is about to
    /// (trap 59), or the client is stopping.
    package mutating func beginWork(now: MonotonicTime) -> Bool {
        isWorking = true
        if isStopping || pendingEndReason != nil { return true }
        if case .ended = status(now: now) { return !isReleased }
        return false
    }

    /// Records that the work has returned. Returns why the lease was lost before; nil if it was held or released.
    package mutating func finishWork(now: MonotonicTime) -> LossReason? {
        isWorking = false
        if isReleased { return nil }
        if case .ended(let reason) = status(now: now) { return reason }
        return nil
    }

    /// What happens to a tenure when its client stops.
    package enum StopAction: Hashable, Sendable {
        /// Cancel the work. The lease is released when it has returned (trap 60).
        case cancelWork
        /// Do nothing. The caller that runs the work releases the lease.
        case leaveToOwner
        /// Release the lease now.
        case release
    }

    /// Records that the client is stopping. Work that begins later is cancelled at once.
    package mutating func stop() -> StopAction {
        isStopping = true
        if isWorking { return .cancelWork }
        return isScoped ? .leaveToOwner : .release
    }
}
