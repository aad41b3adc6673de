internal import LeaseholdBase
package import LeaseholdJournal
internal import LeaseholdReplica
package import LeaseholdSystem

/// Blocking access to a data directory, for recovery. All names are relative to the directory.
package struct DataDirectory: Disk {
    package let path: String
    /// The directory, after the first call.
    private var directory: Directory?
    /// The file that was written last. It stays open from its creation to its rename, so that no write error is lost,
    /// and so that a file of another process with the same name is not renamed instead.
    private var openFile: (name: String, file: SharedFile)?

    /// Creates access to the directory at a path. The first call opens it.
    package init(_ path: String) { self.path = path }

    package init(_ directory: Directory) {
        path = directory.path
        self.directory = directory
    }

    private mutating func withDirectory<Value>(
        _ body: (Directory) throws(SystemError) -> Value
    ) throws(DiskError) -> Value {
        let open = try watched { () throws(SystemError) in if let directory { directory } else { try Directory(path) } }
        directory = open
        return try watched { () throws(SystemError) in try body(open) }
    }

    private func watched<Value>(_ work: () throws(SystemError) -> Value) throws(DiskError) -> Value {
        do throws(SystemError) { return try FileWatchdog.watch(.data, at: path, work) } catch { throw DiskError(error) }
    }

    private mutating func open(_ name: String) throws(DiskError) -> SharedFile {
        if let openFile, openFile.name == name { return openFile.file }
        let file = try withDirectory { (directory) throws(SystemError) in try SharedFile(name, in: directory, .write) }
        openFile = (name, file)
        return file
    }

    package mutating func list(_ directory: String) throws(DiskError) -> [String] {
        try withDirectory { (parent) throws(SystemError) in try parent.list(directory) }
    }

    package mutating func size(_ file: String) throws(DiskError) -> Int {
        try withDirectory { (directory) throws(SystemError) in try File(file, in: directory, .read).size() }
    }

    package mutating func read(
        _ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]
    ) throws(DiskError) {
        let open = try withDirectory { (directory) throws(SystemError) in try SharedFile(file, in: directory, .read) }
        try watched { () throws(SystemError) in _ = try open.file.read(at: offset, count: count, appendingTo: &bytes) }
    }

    package mutating func create(_ file: String) throws(DiskError) {
        openFile = nil
        openFile = (
            file, try withDirectory { (directory) throws(SystemError) in try SharedFile(creating: file, in: directory) }
        )
    }

    package mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError) {
        let shared = try open(file)
        try watched { () throws(SystemError) in try shared.file.write(bytes, at: offset) }
    }

    package mutating func sync(_ file: String) throws(DiskError) {
        let shared = try open(file)
        try watched { () throws(SystemError) in try shared.file.synchronize() }
    }

    package mutating func rename(_ file: String, to name: String) throws(DiskError) {
        if let openFile, openFile.name == file {
            self.openFile = nil
            // Another process has replaced the file, so its contents are not those that were synced.
            guard try watched({ openFile.file.file.isAt("\(path)/\(file)") }) else { throw DiskError(.notFound) }
        }
        try withDirectory { (directory) throws(SystemError) in try directory.rename(file, to: name) }
    }

    package mutating func remove(_ file: String) throws(DiskError) {
        // The space of an open file is not freed.
        if openFile?.name == file { openFile = nil }
        try withDirectory { (directory) throws(SystemError) in try directory.remove(file) }
    }

    package mutating func makeDirectory(_ directory: String) throws(DiskError) {
        try withDirectory { (parent) throws(SystemError) in try parent.makeDirectory(directory) }
    }

    package mutating func syncDirectory(_ directory: String) throws(DiskError) {
        try withDirectory { (parent) throws(SystemError) in try parent.synchronize(directory) }
    }

    /// Keeps other processes from staging a ``DirectoryReplacement`` while the returned file is open.
    package static func lockReplacement(in path: String) throws(SystemError) -> File {
        let file = try File("\(path)/replacement.lock", .openOrCreate)
        try file.lock()
        return file
    }

    /// Returns the space for the directory in bytes: the current size of the journal plus the free space of the volume.
    /// Nil if it cannot be determined.
    mutating func availableBytes() -> Int? {
        guard var bytes = try? FileSystem.freeBytes(at: path) else { return nil }
        for name in (try? list("journal")) ?? [] { bytes += (try? size("journal/\(name)")) ?? 0 }
        return bytes
    }

    /// Returns a segment that another process has locked, if there is one. That process writes to it.
    ///
    /// This is the third lock of a data directory, after those of ``DirectoryLock``. It still works if the `lock` file
    /// was deleted and the file system cannot lock directories, and for a copy of the directory that consists of hard
    /// links.
    mutating func segmentLockedElsewhere() throws(JournalError) -> String? {
        for name in try JournalDirectory.segmentNames(on: &self) {
            do throws(SystemError) {
                try FileWatchdog.watch(.data, at: path) { () throws(SystemError) in try tryLock(name) }
            } catch {
                if error.call == .lock, error.code == .wouldBlock { return name }
            }
        }
        return nil
    }

    private func tryLock(_ name: String) throws(SystemError) {
        if let directory { try File(name, in: directory, .write).lock() }
    }
}
