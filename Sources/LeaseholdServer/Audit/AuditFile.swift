internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

/// The file of the audit log. Lines are only ever appended.
///
/// The lines are not synced. After a power failure some may be missing, and the node writes them again from its log.
struct AuditFile: Sendable {
    let path: String
    /// Where the file ended when the node started.
    let position: AuditPosition
    /// Nil after the file was closed, until it is opened again.
    private var file: SharedFile?
    /// Whether the file ends within a line. Only a power failure or an interrupted write leaves it like that.
    private var endsWithinLine: Bool
    /// The lines that are not completely in the file.
    private var pending = AuditBatch(lines: [], after: LogIndex(0))
    /// How many of their bytes are.
    private var writtenBytes = 0
    /// Why lines are pending.
    private(set) var failure: SystemError?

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

    /// Appends a batch, or sets ``failure``. Blocks.
    /// - Parameters:
    ///   - batch: Nil after a failure, to try the rest of the last batch again.
    ///   - reopening: Whether the file may have been renamed.
    mutating func append(_ batch: AuditBatch?, reopening: Bool) {
        if let batch { pending = batch }
        // Lines in a deleted file would be lost.
        if reopening || file?.file.isDeleted == true { file = nil }
        do throws(SystemError) {
            if let file { try writePending(to: file) } else { try writePending(to: try reopen()) }
            (pending.lines, writtenBytes, failure) = ([], 0, nil)
        } catch { failure = error }
    }

    private mutating func reopen() throws(SystemError) -> SharedFile {
        let new = try SharedFile(path, .append)
        if try new.file.size() == 0 {
            // A line that is incomplete in the old file is repeated.
            let start = (pending.lines[..<writtenBytes].lastIndex(of: UInt8(ascii: "\n")) ?? -1) + 1
            (pending.lines, writtenBytes, endsWithinLine) = (pending.fileHeader + pending.lines[start...], 0, false)
        }
        file = new
        return new
    }

    private mutating func writePending(to open: SharedFile) throws(SystemError) {
        if exchange(&endsWithinLine, with: false) { pending.lines.insert(UInt8(ascii: "\n"), at: 0) }
        let (start, rest) = (try open.file.size(), pending.lines[writtenBytes...])
        do throws(SystemError) { try unsafe open.file.write(rest.span.bytes, at: start) } catch {
            // A full disk may have accepted some of the bytes.
            let end = (try? open.file.size()) ?? start
            writtenBytes += min(max(0, end - start), rest.count)
            throw error
        }
    }
}
