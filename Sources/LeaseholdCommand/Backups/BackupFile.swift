package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdJournal
package import LeaseholdReplica
internal import LeaseholdSystem

/// Reading and writing backup files.
package enum BackupFile {
    /// The size of a read, in bytes.
    private static var chunkBytes: Int { 1 << 20 }

    /// The name that stands for standard input or output.
    static var standardStream: String { "-" }

    /// Reads and checks a whole file, a pipe, or standard input.
    package static func read(_ path: String) throws(CommandError) -> (backup: Backup, id: SnapshotID) {
        if FileSystem.isStandardInput(path) {
            guard !StandardStream.input.isTerminal else {
                throw CommandError(.usage, "standard input is a terminal; redirect it from a backup, or name a file")
            }
            return try read("standard input", from: .input)
        }
        if FileSystem.isPipe(path) {
            let pipe = try open(path)
            defer { extendLifetime(pipe) }
            return try read(path, from: StandardStream(descriptor: pipe.number))
        }
        try checkIsFile(path)
        let file = try open(path)
        return try read(path, size: try? file.size()) { (offset) throws(SystemError) in
            var chunk: [UInt8] = []
            try file.read(at: offset, count: chunkBytes, appendingTo: &chunk)
            return chunk
        }
    }

    private static func read(
        _ name: String, from stream: StandardStream
    ) throws(CommandError) -> (backup: Backup, id: SnapshotID) {
        // A pipe holds 64 KiB.
        try read(name, size: nil) { (_) throws(SystemError) in try stream.read(atMost: 64 << 10) }
    }

    /// - Parameter source: Returns the bytes that follow an offset, and none at the end.
    private static func read(
        _ path: String, size: Int?, from source: (Int) throws(SystemError) -> [UInt8]
    ) throws(CommandError) -> (backup: Backup, id: SnapshotID) {
        var reader = BackupReader(
            name: path, hashSeed: try CommandError.randomBits(), knownLevel: Dispatcher.knownLevel)
        let progress = ProgressLine("reading \(path)", total: size)
        defer { progress.end() }
        var offset = 0
        func nextChunk() throws(CommandError) -> [UInt8] {
            do throws(SystemError) { return try source(offset) } catch {
                throw CommandError(.ioError, "\(path) at offset \(offset): \(error)")
            }
        }
        while !reader.isComplete {
            let chunk = try nextChunk()
            offset += chunk.count
            if chunk.isEmpty, !reader.hasHeader {
                throw CommandError(
                    .corrupt, "\(path) is not a backup: it ends after \(offset) bytes, within its header")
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
        guard offset == id.byteCount, try nextChunk().isEmpty else {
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
        let progress = ProgressLine("writing \(path)")
        defer { progress.end() }
        let id = try encode(backup) { (bytes, offset) throws(CommandError) in
            try check()
            unsafe try file.write(bytes.span.bytes, at: offset)
            progress.advance(bytes.count)
        }
        try file.commit()
        return id
    }

    /// Passes the parts of a backup's file to a function, each with its offset.
    static func encode(
        _ backup: consuming Backup, to write: ([UInt8], Int) throws(CommandError) -> Void
    ) throws(CommandError) -> SnapshotID {
        var writer = BackupWriter(backup)
        var bytes: [UInt8] = []
        var offset = 0
        while true {
            bytes.removeAll(keepingCapacity: true)
            let id = writer.write(into: &bytes)
            try write(bytes, offset)
            offset += bytes.count
            if let id { return id }
        }
    }

    /// Throws if the path exists, because a backup never replaces a file.
    package static func requireAbsent(_ path: String) throws(CommandError) {
        guard try kind(of: path) == .missing else {
            let advice = path == "/dev/stdout" ? "give - for standard output" : "choose another name"
            throw CommandError(.usage, "\(path) already exists and is not overwritten; \(advice)")
        }
        guard try kind(of: FileSystem.directory(of: path)) == .directory else {
            throw CommandError(
                .ioError, "\(path) cannot be written: there is no directory \(FileSystem.directory(of: path))")
        }
    }

    static func kind(of path: String) throws(CommandError) -> FileSystem.Kind {
        do throws(SystemError) { return try FileSystem.kind(of: path) } catch {
            throw CommandError(.ioError, "\(path): \(error)")
        }
    }
}
