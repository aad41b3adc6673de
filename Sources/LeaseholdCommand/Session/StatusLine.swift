internal import LeaseholdBase
internal import LeaseholdSystem

/// A status line on the terminal, for waits and operations of more than a second.
struct StatusLine {
    private static var interval: Nanoseconds { .milliseconds(200) }

    private let isInteractive = StandardStream.error.isTerminal
    private let start = SystemClocks.monotonic
    private var isShown = false
    /// When to update the line next; never if standard error is not a terminal.
    private(set) var nextUpdate: MonotonicTime

    /// Starts the time that the line shows.
    init() { nextUpdate = isInteractive ? start + .seconds(1) : .never }

    /// Updates the line if it is due.
    mutating func update(_ text: () -> String) {
        let now = SystemClocks.monotonic
        guard now >= nextUpdate else { return }
        (nextUpdate, isShown) = (now + Self.interval, true)
        StandardStream.error.write("\r\u{1B}[K\(printable(text())), \((now - start).milliseconds / 1_000)s")
    }

    /// Clears the line.
    func clear() {
        if isShown { StandardStream.error.write("\r\u{1B}[K") }
    }
}
