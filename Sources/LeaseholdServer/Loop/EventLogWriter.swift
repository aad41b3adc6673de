internal import LeaseholdBase
package import LeaseholdReplica
internal import LeaseholdSystem

/// Writes log lines to standard error. A node logs nothing in steady state.
package struct EventLogWriter: Sendable {
    package init() {}

    /// Writes a line such as `2026-11-21T06:50:00.123Z info leader leading term 4`. If the reader of standard error
    /// does not keep up, the line is dropped, because a terminal must not block a node.
    package func write(_ line: LogLine) {
        let time = Self.timestamp(SystemClocks.wall.rawValue)
        let priority: StandardStream.Priority =
            switch line.level {
            case .info: .info
            case .warning: .warning
            case .error: .error
            }
        let prefix = StandardStream.error.journalPrefix(priority)
        StandardStream.error.writeNonblocking(
            "\(prefix)\(time) \(line.level.rawValue) \(line.event) \(printable(line.message))\n")
    }

    /// Formats a wall-clock time in nanoseconds as RFC 3339, in UTC with milliseconds.
    static func timestamp(_ nanoseconds: UInt64) -> String {
        let date = calendarTime(WallTime(nanoseconds), separator: "T")
        return "\(date).\(padded(nanoseconds / 1_000_000 % 1_000, to: 3))Z"
    }

    private static func padded(_ number: UInt64, to width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }
}
