package import LeaseholdBase

/// The work under a tenure: when it is cancelled, and what it learns when it has returned.
extension TenureValidity {
    /// How long work may take to return after the interruption at the end of its grace. Then it hangs.
    package static let returnAllowance = Nanoseconds.seconds(1)

    /// Records that work begins. Returns true if it must be cancelled at once: the tenure has ended or is about to
    /// (trap 59), or the work was asked to stop.
    package mutating func beginWork(now: MonotonicTime) -> Bool {
        isWorking = true
        if isStopRequested || pendingEndReason != nil { return true }
        if case .ended = status(now: now) { return !isReleased }
        return false
    }

    /// Records that the work has returned. Returns why the lease was lost before; nil if it was held or released.
    package mutating func finishWork(now: MonotonicTime) -> LossReason? {
        (isWorking, hasWorkReturned) = (false, true)
        if isReleased || resignation != nil && !isHung { return nil }
        if case .ended(let reason) = status(now: now) { return reason }
        return nil
    }

    /// What happens to a tenure in an orderly stop.
    package enum StopAction: Hashable, Sendable {
        /// Cancel the work. The lease is released when it has returned (trap 60).
        case cancelWork
        /// The work has asked for a grace, and returns by itself within it.
        case awaitWork
        /// Do nothing. The caller that runs the work releases the lease.
        case leaveToOwner
        /// Release the lease now.
        case release
    }

    /// Asks the work to stop, and starts its grace. Work that begins later is cancelled at once.
    package mutating func stop(now: MonotonicTime) -> StopAction {
        isStopRequested = true
        guard isWorking else { return isScoped ? .leaveToOwner : .release }
        // An administrator who ends the lease has chosen its grace.
        if let grace, pendingEndReason == nil { graceEnd = min(graceEnd, now + grace) }
        return finishesInGrace ? .awaitWork : .cancelWork
    }

    /// Makes the lease unusable, before its holder releases or transfers it. Returns false if it already is.
    package mutating func resign(_ reason: LossReason, now: MonotonicTime) -> Bool {
        guard case .held = statusForWork(now: now) else { return false }
        resignation = reason
        return true
    }

    /// Whether the work may use the lease. The client can hold it for longer, for example after a refused transfer.
    package mutating func statusForWork(now: MonotonicTime) -> Status {
        let status = status(now: now)
        guard case .held = status else { return status }
        if let resignation { return .ended(resignation) }
        if hasWorkReturned { return .ended(pendingEndReason ?? .released) }
        return interruptedAt == nil ? status : .ended(.hung)
    }

    /// The stop signal: the work was asked to finish, or its lease is ending or has ended.
    package mutating func isStopping(now: MonotonicTime) -> Bool {
        guard case .held = statusForWork(now: now) else { return true }
        return isStopRequested || pendingEndReason != nil
    }

    /// Whether running work is cancelled, or is about to be: it was asked to stop, and gets no grace.
    package var isWorkCancelled: Bool {
        let isStoppedWithoutGrace = isStopRequested && !finishesInGrace
        return isWorking && (isStoppedWithoutGrace || pendingEndReason != nil)
    }

    /// What happens to work that has missed a deadline.
    package enum Overrun: Hashable, Sendable {
        /// The grace has ended. The driver interrupts the work. The lease is still renewed, and is released if the work
        /// returns within ``returnAllowance``.
        case interrupted
        /// The work hangs. The lease is lost.
        case hung
    }

    /// When the work is interrupted or hangs, unless it returns or makes progress before.
    var workDeadline: MonotonicTime {
        guard !hasWorkReturned, !isDropped, !isHung, endReason == nil else { return .never }
        // Interrupted work cannot make progress any more.
        if let interruptedAt { return interruptedAt + Self.returnAllowance }
        return min(graceEnd, progressDeadline)
    }

    private var progressDeadline: MonotonicTime { progressTimeout.map { checkedAt + $0 } ?? .never }

    /// Reports each overrun once, when the work under a held lease has missed its deadline.
    mutating func detectOverrun(now: MonotonicTime) -> Overrun? {
        guard now >= workDeadline, case .held = status(now: now) else { return nil }
        // Work without a grace was interrupted when it was asked to stop.
        let awaitsInterruption = finishesInGrace && interruptedAt == nil
        if awaitsInterruption, now < progressDeadline {
            interruptedAt = now
            return .interrupted
        }
        isHung = true
        return .hung
    }
}
