internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// A status line on the terminal, for waits and operations of more than a second.
struct StatusLine {
    private var schedule: StatusLineSchedule

    /// Starts the time that the line shows.
    init() {
        schedule = StatusLineSchedule(isInteractive: StandardStream.error.isTerminal, now: SystemClocks.monotonic)
    }

    /// When to update the line next; never if standard error is not a terminal.
    var nextUpdate: MonotonicTime { schedule.nextUpdate }

    /// Updates the line if it is due.
    mutating func update(_ text: () -> String) {
        if let elapsed = schedule.update(now: SystemClocks.monotonic) { Self.draw(text(), elapsed: elapsed) }
    }

    /// Clears the line.
    func clear() {
        if schedule.isShown { Self.erase() }
    }

    static func draw(_ text: String, elapsed: Nanoseconds) {
        StandardStream.error.write("\r\u{1B}[K\(printable(text)), \(elapsed.milliseconds / 1_000)s")
    }

    static func erase() { StandardStream.error.write("\r\u{1B}[K") }
}
