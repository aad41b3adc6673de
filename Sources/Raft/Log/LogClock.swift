import LeaseholdBase

/// The leader's log clock, which stamps entries with log time.
///
/// A new leader starts it at the log time of the last entry. It then advances with the leader's monotonic clock, but by
/// at most two heartbeats between two readings. A leader that was suspended or blocked therefore expires nobody's lease
/// for the time of its silence. Log time never decreases, runs no faster than real time (except for clock drift), and
/// stands still while no leader is active (traps 46, 47, 53).
struct LogClock: Hashable, Sendable {
    /// The log time as of the latest reading.
    private(set) var logTime: LogTime
    private(set) var lastReading: MonotonicTime
    let maxStep: Nanoseconds

    init(from logTime: LogTime, at now: MonotonicTime, heartbeat: Nanoseconds) {
        self.logTime = logTime
        self.lastReading = now
        self.maxStep = heartbeat * 2
    }

    /// Advances the clock to a reading. An earlier reading than the last one changes nothing.
    mutating func advance(to now: MonotonicTime) {
        guard now > lastReading else { return }
        logTime = logTime + min(now - lastReading, maxStep)
        lastReading = now
    }
}
