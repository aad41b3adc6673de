internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem
internal import Synchronization

/// The open files of the journal, which all disk threads share. Only one thread uses a file at a time.
final class JournalFiles: Sendable {
    private struct OpenFile {
        var path: String
        let file: SharedFile
        /// Whether the file is locked against writes by other processes.
        var isLocked = false
    }

    let directory: Directory
    private let lock: Mutex<DirectoryLock>
    /// Never locked during a system call, which may hang.
    private let files = Monitor([FileID: OpenFile]())

    init(_ lock: consuming DirectoryLock) {
        directory = lock.directory
        self.lock = Mutex(lock)
    }

    /// Performs an operation, and blocks meanwhile.
    /// - Parameter bytes: The buffer that a write refers to. Afterwards the data of a read, or nothing.
    func perform(_ operation: DiskEffect.Operation, bytes: inout [UInt8]) -> DiskCompletion.Result {
        // The journal would copy its buffer if this reference outlived the completion.
        let buffer = exchange(&bytes, with: [])
        do throws(SystemError) {
            switch operation {
            case .open(let id, let name): add(id, name, try SharedFile(name, in: directory, .write))
            case .create(let id, let name): add(id, name, try SharedFile(creating: name, in: directory))
            case .fill(let id, let offset, let count): try file(id).file.fillWithZeros(offset..<offset + count)
            case .write(let id, let offset, let range):
                guard try lockSegment(id) else { return .replaced(.lock) }
                fallthrough
            case .writeSnapshot(let id, let offset, let range):
                try unsafe file(id).file.write(buffer.span.bytes.extracting(range), at: offset)
            case .sync(let id):
                try file(id).file.synchronizeData()
                return verify(id)
            case .rename(let id, let old, let new):
                guard case .success = verify(id) else { return replacedResult }
                try directory.rename(old, to: new)
                files.withLock { $0[id]?.path = path(of: new) }
            case .syncDirectory(let name): try directory.synchronize(name)
            case .read(let id, let offset, let count):
                try file(id).file.read(at: offset, count: count, appendingTo: &bytes)
            case .close(let id): withExtendedLifetime(files.withLock { $0.removeValue(forKey: id) }) {}
            case .remove(let name): try directory.remove(name)
            case .verify(let id): return verifyDirectory(id)
            }
            return .success
        } catch {
            bytes = []
            if case .open = operation, error.code == .notFound { return replacedResult }
            return DiskCompletion.Result(error)
        }
    }

    private func path(of name: String) -> String { "\(directory.path)/\(name)" }

    private func add(_ id: FileID, _ name: String, _ file: SharedFile) {
        files.withLock { $0[id] = OpenFile(path: path(of: name), file: file) }
    }

    private func file(_ id: FileID) throws(SystemError) -> SharedFile {
        guard let file = files.withLock({ $0[id]?.file }) else {
            throw SystemError(call: .open, code: .invalidArgument)
        }
        return file
    }

    // MARK: Verification of the data directory

    /// Checks whether an open file is still at its path. Otherwise its data is lost when this process ends.
    private func verify(_ id: FileID?) -> DiskCompletion.Result {
        guard let id, let open = files.withLock({ $0[id] }) else { return .success }
        return open.file.file.isAt(open.path) ? .success : replacedResult
    }

    /// The result for a file that is not at its path.
    private var replacedResult: DiskCompletion.Result { .replaced(directory.isStillAtPath ? .file : .directory) }

    private func verifyDirectory(_ id: FileID?) -> DiskCompletion.Result {
        switch lock.withLock({ $0.check() }) {
        case .held: return verify(id)
        case .restored:
            EventLogWriter().write(
                LogLine(
                    .warning, "lock_restored",
                    "the lock file in the data directory was deleted, and a new one was created and locked; "
                        + "never delete this file, not even before a start"))
            return verify(id)
        case .directoryReplaced: return .replaced(.directory)
        case .takenOver: return .replaced(.lock)
        }
    }

    /// Locks a segment before the first write to it. If the file system does not support that, the other locks must
    /// suffice.
    /// - Returns: False if another process has locked it.
    private func lockSegment(_ id: FileID) throws(SystemError) -> Bool {
        guard files.withLock({ $0[id]?.isLocked }) != true else { return true }
        do throws(SystemError) { try file(id).file.lock() } catch {
            if error.call != .lock { throw error }
            if error.code == .wouldBlock { return false }
        }
        files.withLock { $0[id]?.isLocked = true }
        return true
    }
}
