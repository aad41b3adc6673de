package import LeaseholdBase

/// When to resume a command that was stopped at the terminal and that nobody resumes.
///
/// The runner stops together with its command, and resumes it when it continues itself. But the kernel does not stop a
/// runner in an orphaned process group, such as a background job whose shell has exited. There, a command that reads
/// from the terminal stops again as soon as it is resumed. So the pause before each attempt grows.
package struct ResumeBackoff: Hashable, Sendable {
    /// When to resume the command; never while it runs.
    package private(set) var nextResume = MonotonicTime.never
    private var pause: Nanoseconds
    private var resumedAt = MonotonicTime.zero

    private static var pauseRange: ClosedRange<Nanoseconds> { .milliseconds(10)...(.seconds(1)) }

    /// The state of a running command.
    package init() { pause = Self.pauseRange.lowerBound }

    /// The command was stopped, and its runner is running.
    package mutating func commandStopped(now: MonotonicTime) {
        // A command that ran for a while was not stopped because it was resumed.
        if now - resumedAt > Self.pauseRange.upperBound { pause = Self.pauseRange.lowerBound }
        nextResume = now + pause
        pause = min(pause * 2, Self.pauseRange.upperBound)
    }

    /// The command was resumed.
    package mutating func commandResumed(now: MonotonicTime) {
        nextResume = .never
        resumedAt = now
    }
}
