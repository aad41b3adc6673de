package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdJournal
package import LeaseholdSystem
internal import LeaseholdWire

/// A backup that is downloaded to standard output.
///
/// Output cannot be taken back. So the chunk with the trailer is written only after all checksums have matched, and a
/// download that has written something never starts again. Without its trailer, no reader accepts the output.
///
/// The state is not loaded. The command needs memory for one chunk, so it can run in the container of a node.
package struct BackupStream: BackupDestination {
    private static var name: String { "the download" }

    private let stream: StandardStream
    private var reader = SnapshotFileReader(name: Self.name)
    private var progress = ProgressLine("saving")
    private var announced: SnapshotReference?
    private var sender = NodeID(0)
    private var cluster = ClusterID.uninitialized
    /// The content of the trailer, and the chunk that ends with it.
    private var end: (id: SnapshotID, chunk: [UInt8])?
    private var writtenCount = 0
    private(set) var corruption: DownloadCorruption?
    var isDamaged = false

    package init(to stream: StandardStream = .output) { self.stream = stream }

    /// Handles events of the snapshot download. Returns true when the whole backup was written.
    package mutating func handleEvents(_ events: [SnapshotDownload.Event]) throws(CommandError) -> Bool {
        for event in events where !isDamaged {
            switch event {
            case .began(let reference, let node):
                guard writtenCount == 0 else {
                    throw incomplete(.backupInterrupted, "the snapshot of node \(sender) is no longer available")
                }
                (reader, announced, sender, end) = (SnapshotFileReader(name: Self.name), reference, node, nil)
                progress = ProgressLine("saving from node \(node)", total: reference.byteCount)
            case .bytes(let chunk) where end == nil:
                do throws(JournalError) { try check(chunk) } catch { try reject(error) }
                if end == nil, !isDamaged { try write(chunk) }
            case .complete:
                guard let end, end.id.checksum == announced?.checksum, end.id.byteCount == announced?.byteCount else {
                    let reason = "size or checksum differ from those the node announced"
                    try reject(.snapshotCorrupt(file: Self.name, offset: 0, reason: reason))
                    return false
                }
                try write(end.chunk)
                progress.end()
                return true
            case .bytes, .failed: break
            }
        }
        return false
    }

    private mutating func check(_ chunk: [UInt8]) throws(JournalError) {
        unsafe reader.feed(chunk.span.bytes)
        while let item = try reader.next() {
            switch item {
            case .header(let header): cluster = header.cluster
            case .content: break
            case .trailer(let id): end = (id, chunk)
            }
        }
    }

    /// Another node can replace damaged data only if nothing was written yet.
    private mutating func reject(_ error: JournalError) throws(CommandError) {
        guard writtenCount == 0 else {
            throw incomplete(.corrupt, "node \(sender) sent damaged data (\(error))")
        }
        (corruption, isDamaged) = (DownloadCorruption(node: sender, error: error), true)
    }

    private func incomplete(_ code: ErrorCode, _ reason: String) -> CommandError {
        progress.end()
        return CommandError(code, "the output is incomplete: \(reason); discard it, and run the command again")
    }

    private mutating func write(_ chunk: [UInt8]) throws(CommandError) {
        try stream.writeBackup(chunk)
        writtenCount += chunk.count
        progress.advance(chunk.count)
    }

    /// Writes the report on a complete download.
    func report(to output: Output) throws(CommandError) {
        guard let id = end?.id else { throw CommandError(.internal, "the backup was not saved") }
        let checksum = hexadecimal(UInt64(id.checksum), digits: 8)
        let fields: [JSON.Member] = [
            ("file", .string(BackupFile.standardStream)), ("bytes", .number(id.byteCount)),
            ("checksum", .string(checksum)), ("cluster", .string(cluster.description)),
            ("last", .number(id.lastIndex.rawValue)), ("last_term", .number(id.lastTerm.rawValue)),
            ("node", .number(sender.rawValue)),
        ]
        try output.write(.object(fields)) {
            fieldTable([
                ("bytes", "\(id.byteCount)"), ("checksum", checksum), ("cluster", cluster.description),
                ("last entry", "\(id.lastIndex) of term \(id.lastTerm)"),
            ]) + ClusterBackup.summary(from: sender, after: corruption)
        }
    }
}

extension StandardStream {
    /// Writes a part of a backup.
    func writeBackup(_ bytes: [UInt8]) throws(CommandError) {
        do throws(SystemError) { try writeAll(bytes) } catch { throw Self.backupError(error) }
    }

    /// Closes the stream after a backup. A file on a mounted bucket reports a failed upload only then.
    func finishBackup() throws(CommandError) {
        do throws(SystemError) { try close() } catch { throw Self.backupError(error) }
    }

    private static func backupError(_ error: SystemError) -> CommandError {
        let reason = error.code == .brokenPipe ? "its reader has closed the pipe" : "\(error.code)"
        return CommandError(
            .ioError,
            "the backup cannot be written to standard output: \(reason); discard the output, which is incomplete")
    }
}
