package import LeaseholdBase

/// Work that has not returned in time after a stop.
///
/// The work sees its lease as lost, and a closing client no longer waits for it. But the client keeps renewing the
/// lease: the work may be healthy and in a long step, and would otherwise run beside the next holder (trap 60).
package struct OverdueWork: Hashable, Sendable {
    private static let longestReminderInterval = Nanoseconds.seconds(3_600)

    /// The loss that the work sees.
    package let reason: LossReason
    private var reminderInterval = Nanoseconds.seconds(10)
    fileprivate var nextReminder: MonotonicTime

    fileprivate init(_ reason: LossReason, now: MonotonicTime) {
        self.reason = reason
        nextReminder = now + reminderInterval
    }

    fileprivate mutating func scheduleReminder(now: MonotonicTime) {
        reminderInterval = min(reminderInterval * 2, Self.longestReminderInterval)
        nextReminder = now + reminderInterval
    }
}

/// The deadlines of work during the added time of a revocation. The work can use its lease beyond both.
struct PostponedLoss: Hashable, Sendable {
    /// The end of the work's own grace. Nil once the work has been interrupted.
    var interruptAt: MonotonicTime?
    let lossAt: MonotonicTime

    fileprivate var nextDeadline: MonotonicTime { min(interruptAt ?? .never, lossAt) }
}

/// The deadlines of work, and what happens when it misses them.
extension TenureValidity {
    /// How long work may take to return after it was interrupted at the end of its grace. Work that takes longer is
    /// overdue.
    package static let returnAllowance = Nanoseconds.seconds(1)

    /// What happens to work that has missed a deadline.
    package enum Overrun: Hashable, Sendable {
        /// The grace has ended. The driver interrupts the work, which has ``returnAllowance`` to return.
        case interrupted
        /// The work has become overdue. The driver signals a loss to the work, and logs a warning.
        case overdue
        /// The work is still overdue. The driver repeats its warning.
        case stillOverdue
        /// The progress timeout has ended. The lease is lost.
        case hung
        /// The work has used up its grace after a revocation. The driver cancels it, but begins no orderly stop.
        case revocationGraceEnded
        /// The added time of a revocation has ended. The driver acts as for a revocation without added time.
        case addedTimeEnded
    }

    /// The time of the next overrun, unless the work returns or makes progress first.
    var workDeadline: MonotonicTime {
        guard !work.hasReturned, !isHung, endReason == nil else { return .never }
        return min(ownDeadline, postponedLoss?.nextDeadline ?? .never)
    }

    /// The next deadline that follows from the work's own limits.
    private var ownDeadline: MonotonicTime {
        switch work {
        case .overdue(let overdue, _): min(overdue.nextReminder, progressDeadline)
        // Interrupted work gets its whole allowance. The progress timeout still ends the renewals: see `renewalLimit`.
        case .interrupted(let time, _): time + Self.returnAllowance
        case .notBegun, .running, .returned: min(stopRequest?.graceEnd ?? .never, progressDeadline)
        }
    }

    private var progressDeadline: MonotonicTime { progressTimeout.map { checkedAt + $0 } ?? .never }

    /// Returns an overrun if the lease is held and its work has missed a deadline. Each overrun is returned once.
    mutating func detectOverrun(now: MonotonicTime) -> Overrun? {
        guard now >= workDeadline, case .held = status(now: now) else { return nil }
        if let postponedLoss, now >= postponedLoss.nextDeadline {
            let isLost = now >= postponedLoss.lossAt
            self.postponedLoss = isLost ? nil : PostponedLoss(interruptAt: nil, lossAt: postponedLoss.lossAt)
            return isLost ? .addedTimeEnded : .revocationGraceEnded
        }
        if now >= progressDeadline {
            isHung = true
            return .hung
        }
        if var overdue {
            overdue.scheduleReminder(now: now)
            work.becomeOverdue(overdue)
            return .stillOverdue
        }
        // Only work with a grace is interrupted here. Other work was already cancelled when it was asked to stop, so it
        // is overdue at once.
        if finishesInGrace, work == .running {
            work = .interrupted(at: now, hasSaved: false)
            return .interrupted
        }
        work.becomeOverdue(OverdueWork(.hung, now: now))
        return .overdue
    }

    /// Allows one save after the grace has ended or the work has become overdue, so that the next holder need not repeat
    /// a long step. It is no progress, and later saves fail, so that a loop which only saves still ends.
    /// - Returns: Whether the work may save although it can no longer use the lease.
    package mutating func beginLateSave(now: MonotonicTime) -> Bool {
        let isKeptForWork = isWorking && resignation == nil && now < progressDeadline
        guard isWorkLate, isKeptForWork, case .held = status(now: now) else { return false }
        return work.takeLateSave()
    }

    /// Makes running work overdue because its client closes now. Returns false if no work runs under a held lease, or
    /// if the work was already overdue.
    mutating func markOverdueAtClose(now: MonotonicTime) -> Bool {
        guard isWorking, overdue == nil, case .held = status(now: now) else { return false }
        work.becomeOverdue(OverdueWork(.shutDown, now: now))
        return true
    }
}
