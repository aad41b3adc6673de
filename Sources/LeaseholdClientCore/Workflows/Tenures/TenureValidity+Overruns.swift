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
    }

    /// The time of the next overrun, unless the work returns or makes progress first.
    var workDeadline: MonotonicTime {
        guard !hasWorkReturned, !isHung, endReason == nil else { return .never }
        if let overdue { return min(overdue.nextReminder, progressDeadline) }
        // Interrupted work gets its whole allowance. The progress timeout still ends the renewals: see `renewalLimit`.
        if let interruptedAt { return interruptedAt + Self.returnAllowance }
        return min(graceEnd, progressDeadline)
    }

    private var progressDeadline: MonotonicTime { progressTimeout.map { checkedAt + $0 } ?? .never }

    /// Returns an overrun if the lease is held and its work has missed a deadline. Each overrun is returned once.
    mutating func detectOverrun(now: MonotonicTime) -> Overrun? {
        guard now >= workDeadline, case .held = status(now: now) else { return nil }
        if now >= progressDeadline {
            isHung = true
            return .hung
        }
        if overdue != nil {
            overdue?.scheduleReminder(now: now)
            return .stillOverdue
        }
        // Only work with a grace is interrupted here. Other work was already cancelled when it was asked to stop, so it
        // is overdue at once.
        if finishesInGrace, interruptedAt == nil {
            interruptedAt = now
            return .interrupted
        }
        overdue = OverdueWork(.hung, now: now)
        return .overdue
    }

    /// Makes running work overdue because its client closes now. Returns false if no work runs under a held lease, or
    /// if the work was already overdue.
    mutating func markOverdueAtClose(now: MonotonicTime) -> Bool {
        guard isWorking, overdue == nil, case .held = status(now: now) else { return false }
        overdue = OverdueWork(.shutDown, now: now)
        return true
    }
}
