package import LeaseholdBase

/// Decides when a node's next backup is due.
///
/// The interval counts on the wall clock from the last success, which the name of its file records. So a restart
/// neither repeats nor skips a backup. Delays count on the monotonic clock.
package struct BackupSchedule: Sendable {
    private static var firstRetryDelay: Nanoseconds { .seconds(10) }
    private static var maxRetryDelay: Nanoseconds { .seconds(15 * 60) }

    package let interval: Nanoseconds
    /// When the last successful backup began.
    package var lastSuccess: WallTime?
    private var notBefore: MonotonicTime
    private var retryDelay = Self.firstRetryDelay

    /// Creates the schedule of a node that starts now. Nodes that start together wait for different times, at most four
    /// minutes, so that a majority is not busy with backups at once.
    package init(every interval: Nanoseconds, node: NodeID, now: MonotonicTime) {
        self.interval = interval
        notBefore = now + min(interval / 10, .seconds(60)) * Int64((node.rawValue &- 1) % 5)
    }

    /// Whether to begin a backup. A last success far in the future does not count: the clock was or is wrong.
    package func isDue(at now: TimeReading) -> Bool {
        guard now.monotonic >= notBefore else { return false }
        guard let lastSuccess else { return true }
        return max(now.wall, lastSuccess) - min(now.wall, lastSuccess) >= interval
    }

    /// Records a backup.
    package mutating func recordSuccess(begunAt time: TimeReading) {
        (lastSuccess, retryDelay) = (time.wall, Self.firstRetryDelay)
        // A wall clock that jumps again and again must not replace all older backups within minutes.
        notBefore = time.monotonic + interval / 2
    }

    /// Records an attempt that saved nothing. The delay before the next one doubles, up to 15 minutes or the interval.
    package mutating func retryLater(at now: MonotonicTime) {
        notBefore = now + min(retryDelay, interval)
        retryDelay = min(retryDelay * 2, Self.maxRetryDelay)
    }
}
