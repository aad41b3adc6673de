internal import CLeaseholdSystem
internal import LeaseholdBase

/// Why a directory could not be locked.
package enum DirectoryLockError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Another process holds the lock.
    case alreadyLocked(directory: String)
    /// A system call failed.
    case failed(directory: String, SystemError)

    /// An error message that names the directory.
    package var description: String {
        switch self {
        case .alreadyLocked(let directory): "\(directory) is in use by another process"
        case .failed(let directory, let error):
            "cannot lock \(directory) with its file \(directory)/lock: \(error); the node's user must own the directory and all its files"
        }
    }
}

/// Prevents other processes from using a data directory.
///
/// There are two locks: one on the directory itself, and one on the file `lock` in it. A process that deletes the
/// file can lock a new one. The lock on the directory closes this gap. The kernel releases both locks when the process
/// ends. Child processes do not inherit them.
///
/// Some network file systems lock files across machines, but directories only on one machine or not at all. The file
/// lock protects the directory there, and ``check()`` detects when the file was replaced.
package struct DirectoryLock: ~Copyable, Sendable {
    package let directory: Directory
    /// Whether the directory itself is locked, and not only its `lock` file.
    package let isDirectoryLocked: Bool
    private var file: File

    private static let fileName = "lock"

    /// Locks a directory. Fails at once if another process holds one of the locks.
    package init(_ path: String) throws(DirectoryLockError) {
        do throws(SystemError) {
            let directory = try Directory(path)
            // Before the file, so that a rejected process does not touch the file.
            let isDirectoryLocked = try directory.lock()
            self.init(directory, isDirectoryLocked, try Self.lockFile(in: directory))
        } catch {
            throw error.code == .wouldBlock && error.call == .lock
                ? .alreadyLocked(directory: path) : .failed(directory: path, error)
        }
    }

    private init(_ directory: Directory, _ isDirectoryLocked: Bool, _ file: consuming File) {
        self.directory = directory
        self.isDirectoryLocked = isDirectoryLocked
        self.file = file
    }

    private static func lockFile(in directory: Directory) throws(SystemError) -> File {
        let file = try File(fileName, in: directory, .openOrCreate)
        try file.lock()
        return file
    }

    /// The result of ``check()``.
    package enum State: Hashable, Sendable {
        /// Both locks are in force.
        case held
        /// The `lock` file was deleted or replaced. A new one is locked.
        case restored
        /// The path does not lead to the directory any more.
        case directoryReplaced
        /// Another process has locked the directory after the `lock` file was deleted.
        case takenOver
    }

    /// Checks whether the locks still exclude other processes. Creates and locks the `lock` file again if it was
    /// deleted.
    package mutating func check() -> State {
        guard directory.isStillAtPath else { return .directoryReplaced }
        guard !file.isAt("\(directory.path)/\(Self.fileName)") else { return .held }
        do throws(SystemError) {
            file = try Self.lockFile(in: directory)
            return .restored
        } catch {
            // The file cannot be created if the disk is full, for example. The next check tries again.
            return error.call == .lock && error.code == .wouldBlock ? .takenOver : .held
        }
    }
}
