package import LeaseholdBase

/// What a change of a managed lease means for its tenure.
package enum LeaseTransition: Hashable, Sendable {
    /// The lease is held at least until this time.
    case renewed(until: MonotonicTime)
    /// A renewal failed. The lease is held until this time, and the client retries.
    case atRisk(until: MonotonicTime)
    /// An administrator is ending the lease, which is held until this time. The driver cancels the work at the first
    /// report (`isFirst`), so that the work has all of the remaining time to stop.
    case ending(LossReason, until: MonotonicTime, isFirst: Bool)
    /// An administrator is ending the lease, and has given its work added time. The driver only sets the stop signal. The
    /// interruption and the loss follow as overruns.
    case endingLater(LossReason, AddedTime)
    /// The cluster has confirmed the lease, but the tenure had already expired or ended in this process. The lease is
    /// left to expire instead of being released, because the work may not have stopped completely (trap 60).
    case expired
    /// The lease is lost. This is the last transition.
    case lost(LossReason)
}

extension TenureValidity {
    /// Applies a change of the managed lease. The owner of the tenure calls ``finish(_:isReleased:)`` after a loss.
    package mutating func apply(_ state: LeaseState, now: MonotonicTime) -> LeaseTransition {
        switch state {
        case .held(let until): extend(until: until, now: now) ? .renewed(until: until) : .expired
        case .atRisk(let until): .atRisk(until: until)
        case .ending(let reason, let until, let addedTime): beginEnd(reason, until: until, addedTime, now: now)
        case .lost(let reason): .lost(refinedReason(reason, now: now))
        }
    }

    private mutating func beginEnd(
        _ reason: LossReason, until: MonotonicTime, _ addedTime: AddedTime?, now: MonotonicTime
    ) -> LeaseTransition {
        guard extend(until: until, now: now) else { return .expired }
        let isFirst = exchange(&pendingEndReason, with: reason) == nil
        guard let addedTime else { return .ending(reason, until: until, isFirst: isFirst) }
        guard isFirst else { return .renewed(until: until) }
        let workGrace = finishesInGrace ? grace ?? .zero : .zero
        postponedLoss = PostponedLoss(interruptAt: now + workGrace, lossAt: addedTime.lossAt)
        return .endingLater(reason, addedTime)
    }
}
