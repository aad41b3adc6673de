package import LeaseholdBase

/// The wait for a write that records finished work: the success of a job, or the record of a command.
///
/// If that write fails, the next holder repeats the work. So the client retries it for as long as the lease is valid, while
/// a plain release has only the timeout of a request. It is one request, which keeps its ID and its backoff.
package struct FinalWrite: Sendable {
    package enum Action: Hashable, Sendable {
        /// Say that the work is done, but not recorded yet.
        case warn
        /// Stop waiting, because the process was asked to stop.
        case giveUp
    }

    /// The validity of a lease extends the timeout to this time at most.
    package static let maxTimeout = Nanoseconds.seconds(300)
    /// After this time, the user learns of the wait. An ordinary failover is shorter.
    package static let warningDelay = Nanoseconds.seconds(5)

    private var warningTime: MonotonicTime
    private var end = MonotonicTime.never

    /// Returns the timeout of the write.
    /// - Parameter usual: The timeout of a plain release. The result is never shorter.
    package static func timeout(atLeast usual: Nanoseconds, heldUntil: MonotonicTime, now: MonotonicTime) -> Nanoseconds
    {
        max(usual, min(heldUntil - now, maxTimeout))
    }

    /// Begins the wait.
    package init(now: MonotonicTime) { warningTime = now + Self.warningDelay }

    /// Records a request to stop. The write then gets only the time of any other cleanup.
    package mutating func stop(now: MonotonicTime) { end = min(end, now + CleanupTimer.limit) }

    /// When ``nextAction(now:)`` is due.
    package var deadline: MonotonicTime { min(warningTime, end) }

    /// Returns the action that is due, if any. Each action is returned once.
    package mutating func nextAction(now: MonotonicTime) -> Action? {
        guard now >= deadline else { return nil }
        warningTime = .never
        guard now >= end else { return .warn }
        end = .never
        return .giveUp
    }
}
