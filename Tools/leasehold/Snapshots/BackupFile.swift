package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdJournal
package import LeaseholdReplica
internal import LeaseholdSystem

/// Reading and writing backup files.
package enum BackupFile {
    /// The size of a read, in bytes.
    private static var chunkBytes: Int { 1 << 20 }

    /// Reads and checks a whole file.
    package static func read(_ path: String) throws(CommandError) -> (backup: Backup, id: SnapshotID) {
        try checkIsFile(path)
        let file = try open(path)
        var reader = BackupReader(name: path, hashSeed: try CommandError.randomBits())
        var progress = ProgressLine("reading \(path)", total: try? file.size())
        defer { progress.end() }
        var chunk: [UInt8] = []
        var offset = 0
        while !reader.isComplete {
            chunk.removeAll(keepingCapacity: true)
            do throws(SystemError) { try file.read(at: offset, count: chunkBytes, appendingTo: &chunk) } catch {
                throw CommandError(.ioError, "\(path) at offset \(offset): \(error)")
            }
            offset += chunk.count
            if chunk.isEmpty, !reader.hasHeader {
                throw CommandError(
                    .snapshotCorrupt, "\(path) is not a backup: it ends after \(offset) bytes, within its header")
            }
            do throws(JournalError) {
                guard !chunk.isEmpty else { throw reader.truncationError }
                try unsafe reader.feed(chunk.span.bytes)
            } catch { throw CommandError(error, inBackup: path) }
            progress.advance(chunk.count)
        }
        let (backup, id): (Backup, SnapshotID)
        do throws(JournalError) { (backup, id) = try reader.finish() } catch {
            throw CommandError(error, inBackup: path)
        }
        do throws(SystemError) {
            chunk.removeAll(keepingCapacity: true)
            try file.read(at: id.byteCount, count: 1, appendingTo: &chunk)
        } catch { throw CommandError(.ioError, "\(path) at offset \(id.byteCount): \(error)") }
        guard chunk.isEmpty else {
            throw CommandError(
                .snapshotCorrupt(file: path, offset: id.byteCount, reason: "unexpected bytes after the end"),
                inBackup: path)
        }
        return (backup, id)
    }

    private static func checkIsFile(_ path: String) throws(CommandError) {
        switch try kind(of: path) {
        case .file: return
        case .missing: throw CommandError(.ioError, "\(path) does not exist")
        case .directory: throw CommandError(.ioError, "\(path) is a directory, not a backup file")
        case .other: throw CommandError(.ioError, "\(path) is not a regular file")
        }
    }

    private static func open(_ path: String) throws(CommandError) -> File {
        do throws(SystemError) { return try File(path, .read) } catch {
            throw CommandError(.ioError, "\(path): \(error)")
        }
    }

    /// Writes a backup to a new file, which appears under its name only when it is complete.
    /// - Parameter check: Called before each part. If it throws, no file is left behind.
    package static func write(
        _ backup: consuming Backup, to path: String, check: () throws(CommandError) -> Void = {}
    ) throws(CommandError) -> SnapshotID {
        try requireAbsent(path)
        var file = try AtomicFile(for: path)
        var writer = BackupWriter(backup)
        var progress = ProgressLine("writing \(path)")
        defer { progress.end() }
        var bytes: [UInt8] = []
        var offset = 0
        while true {
            try check()
            bytes.removeAll(keepingCapacity: true)
            let id = writer.write(into: &bytes)
            unsafe try file.write(bytes.span.bytes, at: offset)
            offset += bytes.count
            progress.advance(bytes.count)
            if let id {
                try file.commit()
                return id
            }
        }
    }

    /// Throws if the path exists, because a backup never replaces a file.
    package static func requireAbsent(_ path: String) throws(CommandError) {
        guard try kind(of: path) == .missing else {
            throw CommandError(.usage, "\(path) already exists and is not overwritten; choose another name")
        }
        guard try kind(of: directory(of: path)) == .directory else {
            throw CommandError(.ioError, "\(path) cannot be written: \(directory(of: path)) is not a directory")
        }
    }

    /// The directory that contains a path.
    package static func directory(of path: String) -> String {
        guard let directory = path.split(atLast: "/")?.before else { return "." }
        return directory.isEmpty ? "/" : directory
    }

    static func kind(of path: String) throws(CommandError) -> FileSystem.Kind {
        do throws(SystemError) { return try FileSystem.kind(of: path) } catch {
            throw CommandError(.ioError, "\(path): \(error)")
        }
    }
}
