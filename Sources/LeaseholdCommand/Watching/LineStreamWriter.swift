internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// Writes the output of commands that run until they are stopped, line by line.
struct LineStreamWriter: Sendable {
    private let format: OutputFormat
    private let maxCount: Int?
    private var count = 0
    private var text = ""

    /// Creates a writer that stops after a number of lines.
    init(_ format: OutputFormat, limit maxCount: Int?) {
        self.format = format
        self.maxCount = maxCount
    }

    /// Whether the limit is reached.
    var isFull: Bool { maxCount.map { count >= $0 } ?? false }

    /// Appends a line. The formats `json` and `jsonl` are the same here, because the output has no end.
    mutating func append(_ report: some LineReport) {
        count += 1
        text += (format == .table ? printable(report.line) : report.json.text) + "\n"
    }

    /// Writes the appended lines. Returns false if the limit is reached or the reader has closed the pipe.
    mutating func flush() throws(CommandError) -> Bool {
        defer { text.removeAll(keepingCapacity: true) }
        do throws(SystemError) { try StandardStream.output.writeAll(Array(text.utf8)) } catch {
            if error.code == .brokenPipe { return false }
            throw CommandError(.ioError, "the result cannot be written to standard output: \(error.code)")
        }
        return !isFull
    }
}

/// A result that fits on one line.
protocol LineReport {
    var line: String { get }
    var json: JSON { get }
}
