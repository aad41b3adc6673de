package import LeaseholdBase
package import LeaseholdReplica
internal import LeaseholdSystem

/// Writes log lines to standard error. A node logs nothing in steady state.
package struct EventLogWriter: Sendable {
    /// The lines that wait for the thread. The first is being written.
    private struct Backlog {
        var lines: [String] = []
        var droppedCount = 0
        var hasThread = false
    }

    private static let backlog = Monitor(Backlog())
    private static let maxLines = 1_024
    /// Finding this out takes a system call on the file, which may hang.
    private static let isJournal = !StandardStream.error.journalPrefix(.info).isEmpty

    private static let isJSON = Monitor(false)

    /// Whether each line of this process is a JSON object. Set this before the first line.
    package static var writesJSON: Bool {
        get { isJSON.withLock { $0 } }
        set { isJSON.withLock { $0 = newValue } }
    }

    package init() {}

    /// Writes a line such as `2026-11-21T06:50:00.123Z info leader leading term 4`.
    ///
    /// A file, pipe or terminal can block, so servers leave it to a thread. The caller waits briefly unless that is behind:
    /// the last lines before a crash matter most.
    package func write(_ line: LogLine) {
        let text = Self.text(of: line)
        guard Self.backlog.withLock({ $0.hasThread }) else { return StandardStream.error.writeNonblocking(text) }
        let isFirst = Self.backlog.withLockAndNotify {
            if $0.lines.count < Self.maxLines { $0.lines.append(text) } else { $0.droppedCount += 1 }
            return $0.lines.count == 1
        }
        if isFirst { Self.backlog.wait(atMost: .milliseconds(20)) { $0.lines.isEmpty } }
    }

    /// Waits until all lines are written, for at most a second.
    package static func flush() { backlog.wait(atMost: .seconds(1)) { $0.lines.isEmpty } }

    static func startThread() throws(SystemError) {
        _ = isJournal
        _ = try SystemThread(name: "lease-log") {
            while true {
                let next = backlog.wait { $0.lines.first }
                FileWatchdog.watch(.log, at: nil) { _ = StandardStream.error.write(next) }
                backlog.withLockAndNotify {
                    $0.lines.removeFirst()
                    guard $0.droppedCount > 0 else { return }
                    let message = "\(exchange(&$0.droppedCount, with: 0)) lines were lost while standard error hung"
                    $0.lines.append(text(of: LogLine(.warning, "log_dropped", message)))
                }
            }
        }
        backlog.withLock { $0.hasThread = true }
    }

    /// Formats a line for standard error, with the current time.
    /// - Parameter details: Further keys of a JSON line.
    package static func text(of line: LogLine, details: [JSON.Member] = []) -> String {
        let time = Self.timestamp(SystemClocks.wall.rawValue)
        let priority: StandardStream.Priority =
            switch line.level {
            case .info: .info
            case .warning: .warning
            case .error: .error
            }
        let prefix = isJournal ? "<\(priority.rawValue)>" : ""
        if writesJSON { return "\(prefix)\(json(of: line, at: time, details: details).text)\n" }
        return "\(prefix)\(time) \(line.level.rawValue) \(line.event) \(printable(line.message))\n"
    }

    /// The four keys of every line come first, and no detail replaces them.
    static func json(of line: LogLine, at time: String, details: [JSON.Member]) -> JSON {
        let members: [JSON.Member] = [
            ("time", .string(time)), ("level", .string(line.level.rawValue)), ("event", .string(line.event)),
            ("message", .string(line.message)),
        ]
        return .object(members + details.filter { detail in !members.contains { $0.key == detail.key } })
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
