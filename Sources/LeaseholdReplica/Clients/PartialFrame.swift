package import LeaseholdBase

/// A frame of which only the beginning has arrived.
///
/// On a slow link, a large frame takes seconds, and the sender's probes wait behind it. So the receiver acknowledges
/// *bulk data*. But a frame whose length was damaged also stays incomplete, and swallows the heartbeats that follow. Those
/// must not count, or the sender would keep the dead link. The rate at which new bytes arrive tells the two apart.
package struct PartialFrame: Sendable {
    /// Bulk data is at least this many new bytes. That is less than a full TCP segment, and more than a heartbeat.
    package static let bulkBytes = 1_024
    /// Reads within this time count as one, for links with small packets. On a link that is slower than that, a chunk of a
    /// snapshot would miss the timeout of its frame anyway.
    package static let bulkInterval = Nanoseconds.milliseconds(200)

    let startedAt: MonotonicTime
    private var byteCount: Int
    /// When the current interval began, and how many bytes had arrived before it.
    private var interval: (start: MonotonicTime, offset: Int)

    init(byteCount: Int, now: MonotonicTime) {
        startedAt = now
        self.byteCount = byteCount
        interval = (now, byteCount < Self.bulkBytes ? 0 : byteCount)
    }

    /// Records a read, after which this many bytes are buffered. Returns whether it completes an amount of bulk data.
    mutating func recordRead(bufferedBytes: Int, now: MonotonicTime) -> Bool {
        if now - interval.start > Self.bulkInterval { interval = (now, byteCount) }
        byteCount = bufferedBytes
        guard byteCount - interval.offset >= Self.bulkBytes else { return false }
        interval = (now, byteCount)
        return true
    }
}
