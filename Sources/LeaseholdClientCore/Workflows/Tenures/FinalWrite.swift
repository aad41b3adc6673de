package import LeaseholdBase

/// Times the wait for a write that records finished work: the success of a job, or the record of a command.
///
/// If that write fails, the next holder repeats the work. So the client retries the write for as long as the lease is
/// valid, whereas a plain release gets only the timeout of a request. All attempts belong to one request, which keeps
/// its ID and its backoff.
package struct FinalWrite: Sendable {
    package enum Action: Hashable, Sendable {
        /// Warn the user that the work is done, but not recorded yet.
        case warn
        /// Stop waiting, because the process was asked to stop.
        case giveUp
    }

    /// The longest timeout that a write gets because its lease is still valid.
    package static let maxTimeout = Nanoseconds.seconds(300)
    /// How long the write may take before the user is warned. An ordinary failover takes less time.
    package static let warningDelay = Nanoseconds.seconds(5)

    private var warningTime: MonotonicTime
    private var end = MonotonicTime.never

    /// Returns the timeout of the write: the time for which the lease is still held, up to ``maxTimeout``.
    /// - Parameter usual: The timeout of a plain release. The result is never shorter.
    package static func timeout(atLeast usual: Nanoseconds, heldUntil: MonotonicTime, now: MonotonicTime) -> Nanoseconds
    {
        max(usual, min(heldUntil - now, maxTimeout))
    }

    /// Begins the wait.
    package init(now: MonotonicTime) { warningTime = now + Self.warningDelay }

    /// Records that the process was asked to stop. From now on, the write gets only as much time as any other cleanup.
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
