internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// A progress line on the terminal, updated every second.
struct BenchProgress: Sendable {
    private var shown = (at: MonotonicTime.zero, operations: 0)
    private let isInteractive = StandardStream.error.isTerminal

    /// Updates the line if a second has passed.
    mutating func show(_ tally: BenchStatistics, at now: MonotonicTime) {
        guard isInteractive else { return }
        if shown.at == .zero { shown.at = now }
        let passed: Nanoseconds = now - shown.at
        guard passed >= .seconds(1) else { return }
        let rate = Int64(tally.operations - shown.operations) * 1_000 / max(1, passed.milliseconds)
        StandardStream.error.write(
            "\r\u{1B}[K\(tally.operations) operations, \(rate)/s, \(tally.errors) errors, \(tally.unknown) unknown")
        shown = (now, tally.operations)
    }

    /// Clears the line, and reports the first error.
    func end(_ tally: BenchStatistics) {
        if isInteractive, shown.at != .zero { StandardStream.error.write("\r\u{1B}[K") }
        guard let failure = tally.firstError else { return }
        StandardStream.error.write(
            "leasehold: first error: \(printable(failure.message)) (\(failure.code.rawValue))\n")
    }
}
