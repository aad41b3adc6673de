internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

/// The file of the audit log. Lines are only ever appended.
///
/// The lines are not synced. After a power failure some may be missing, and the node writes them again from its log.
final class AuditFile {
    private let path: String
    /// Where the file ended when the node started.
    let position: AuditPosition
    /// Nil after the file was closed, until it is opened again.
    private var file: SharedFile?
    /// Whether the file ends within a line. Only a power failure or an interrupted write leaves it like that.
    private var endsWithinLine: Bool
    private var isFailing = false
    private var nextAttempt = MonotonicTime.zero

    /// The time between two attempts to write after an error.
    private static var retryInterval: Nanoseconds { .seconds(1) }
    /// How much of a file is read to find its position. Beyond that, lines may be repeated.
    private static var maxSearchedBytes: Int { 64 << 20 }

    /// Opens the file, or creates it.
    init(_ path: String) throws(SystemError) {
        self.path = path
        let file = try SharedFile(path, .append)
        let size = try file.file.size()
        var last: [UInt8] = []
        if size > 0 { try file.file.read(at: size - 1, count: 1, appendingTo: &last) }
        endsWithinLine = !last.isEmpty && last != [UInt8(ascii: "\n")]
        position = try Self.position(atEndOf: file, size: size)
        self.file = file
    }

    private static func position(atEndOf file: SharedFile, size: Int) throws(SystemError) -> AuditPosition {
        var count = 64 << 10
        while count <= maxSearchedBytes {
            let start = max(0, size - count)
            var end: [UInt8] = []
            try file.file.read(at: start, count: size - start, appendingTo: &end)
            if let position = AuditPosition(endOfFile: end, isWholeFile: start == 0) { return position }
            count *= 4
        }
        return .start
    }

    // MARK: Writing

    var isOpen: Bool { file != nil }

    /// Whether to try now. After an error, the node waits for a moment.
    var isAttemptDue: Bool { !isFailing || SystemClocks.monotonic >= nextAttempt }

    /// Closes the file, because it may have been renamed. The next attempt opens the path again.
    func close() {
        file = nil
        nextAttempt = .zero
    }

    /// Opens the file again if it is closed. Returns whether it is empty, and therefore a new one.
    func openIfClosed() throws(SystemError) -> Bool {
        guard file == nil else { return false }
        let new = try SharedFile(path, .append)
        let isEmpty = try new.file.size() == 0
        if isEmpty { endsWithinLine = false }
        file = new
        return isEmpty
    }

    /// Appends lines. Returns the number of bytes written, and the error if the write is incomplete.
    func append(_ lines: ArraySlice<UInt8>) -> (count: Int, error: SystemError?) {
        guard let open = file, !lines.isEmpty else { return (0, nil) }
        var start = 0
        do throws(SystemError) {
            start = try open.file.size()
            if endsWithinLine {
                let lineBreak = [UInt8(ascii: "\n")]
                try unsafe open.file.write(lineBreak.span.bytes, at: start)
                endsWithinLine = false
                start += 1
            }
            try unsafe open.file.write(lines.span.bytes, at: start)
            return (lines.count, nil)
        } catch {
            // A full disk may have accepted some of the bytes.
            let end = (try? open.file.size()) ?? start
            return (min(max(0, end - start), lines.count), error)
        }
    }

    /// Records the result of an attempt. Returns a line for the operator's log when writes begin to fail or recover.
    func recordResult(_ error: SystemError?) -> LogLine? {
        guard let error else {
            guard isFailing else { return nil }
            isFailing = false
            return LogLine(.info, "audit_resumed", "\(path) can be written again")
        }
        nextAttempt = SystemClocks.monotonic + Self.retryInterval
        guard !isFailing else { return nil }
        isFailing = true
        return LogLine(
            .warning, "audit_failed",
            "\(path) cannot be written: \(error); the node keeps the lines in memory and tries again")
    }
}
