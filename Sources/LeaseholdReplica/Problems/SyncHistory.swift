package import LeaseholdBase
package import LeaseholdWire

/// Decides when the syncs of the journal count as slow. A single slow one is logged, but is no problem yet.
package struct SyncHistory: Sendable {
    static var advice: String { "give it a faster disk, or one of its own" }
    private static var slowDuration: Nanoseconds { .milliseconds(250) }
    /// How long a slow sync counts. An idle node has no newer ones.
    private static var lifetime: Nanoseconds { .seconds(60) }
    private static var probeInterval: Nanoseconds { .seconds(10) }

    /// One bit for each of the last eight syncs.
    private var slowBits: UInt8 = 0
    private var lastSlow = (duration: Nanoseconds.zero, at: MonotonicTime.zero)
    private var lastUse: MonotonicTime?
    private var log = Throttle(interval: .seconds(10))

    package init() {}

    /// Whether the node should write to its disk, because it would otherwise not notice a hang.
    package mutating func takeProbe(now: MonotonicTime) -> Bool {
        let isDue = now - (lastUse ?? now) >= Self.probeInterval
        if isDue || lastUse == nil { lastUse = now }
        return isDue
    }

    /// Returns the line for the log, if one is due.
    package mutating func record(_ duration: Nanoseconds, now: MonotonicTime) -> LogLine? {
        (slowBits, lastUse) = (slowBits << 1, now)
        guard duration >= Self.slowDuration else { return nil }
        (slowBits, lastSlow) = (slowBits | 1, (duration, now))
        guard log.allow(now: now) else { return nil }
        let message = "a sync of the journal took \(duration.milliseconds) ms; requests are slow if most disks are"
        return LogLine(.warning, "disk_slow", message)
    }

    package func problem(at now: MonotonicTime) -> Problem? {
        guard slowBits.nonzeroBitCount >= 3, now - lastSlow.at < Self.lifetime else { return nil }
        return Problem(.diskSlow, "syncs of its disk take \(lastSlow.duration.milliseconds) ms", next: Self.advice)
    }
}
