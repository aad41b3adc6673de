package import LeaseholdBase

/// When a command shows its status line: only on a terminal, and only once it has taken a second.
package struct StatusLineSchedule: Sendable {
    private static var interval: Nanoseconds { .milliseconds(200) }

    private let start: MonotonicTime
    /// Whether the line was ever due, so that the command must clear it.
    package private(set) var isShown = false
    /// When to update the line next; never without a terminal.
    package private(set) var nextUpdate: MonotonicTime

    /// Starts the time that the line shows.
    package init(isInteractive: Bool, now: MonotonicTime) {
        start = now
        nextUpdate = isInteractive ? now + .seconds(1) : .never
    }

    /// Returns the time since the start if an update is due, and schedules the next one.
    package mutating func update(now: MonotonicTime) -> Nanoseconds? {
        guard now >= nextUpdate else { return nil }
        nextUpdate = now + Self.interval
        isShown = true
        return now - start
    }
}
