internal import LeaseholdBase

/// Limits frames that go to many connections to about half of the node's time.
///
/// Such frames are sent in slices, one in a turn. The node cannot see how long its driver takes for a slice. So it asks
/// for the next turn at once, and counts the time until then. That includes other work, so a frame never counts for
/// more than a limit.
struct SendPacer: Sendable {
    /// Shorter pauses are saved up, because a sleep takes about this long anyway.
    private static let shortestPause = Nanoseconds.milliseconds(1)

    private let maxFrameInterval: Nanoseconds
    /// The last slice, until its time is known.
    private var unmeasured: (sentAt: MonotonicTime, frameCount: Int)?
    /// When the slices so far and their pauses end.
    private var busyUntil = MonotonicTime.zero

    /// - Parameter maxFrameInterval: The most that one frame and its pause count.
    init(maxFrameInterval: Nanoseconds) { self.maxFrameInterval = maxFrameInterval }

    /// When ``admitSlice(now:)`` is called next, if frames are waiting.
    var deadline: MonotonicTime { unmeasured?.sentAt ?? busyUntil }

    /// Returns whether a slice may be sent in this turn.
    mutating func admitSlice(now: MonotonicTime) -> Bool {
        if let (sentAt, frameCount) = unmeasured.take() {
            busyUntil = max(busyUntil, sentAt) + min((now - sentAt) * 2, maxFrameInterval * Int64(frameCount))
        }
        return now + Self.shortestPause >= busyUntil
    }

    mutating func recordSlice(frameCount: Int, now: MonotonicTime) { unmeasured = (now, frameCount) }
}
