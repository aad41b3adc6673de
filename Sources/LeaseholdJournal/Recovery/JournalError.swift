package import LeaseholdBase

/// Why a data directory cannot be opened, or can no longer be used.
package enum JournalError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Durable data is damaged or missing. Nothing was changed (trap 41).
    case corrupt(file: String, offset: Int, reason: String)
    /// A required snapshot is damaged or missing, and no older one can replace it.
    case snapshotCorrupt(file: String, offset: Int, reason: String)
    /// The directory, or a file in it, belongs to another node, incarnation or cluster.
    case wrongIdentity(file: String, expected: String, found: String)
    /// A newer version has written the data.
    case unsupported(file: String, offset: Int, reason: String)
    /// The log contains a command of a newer version.
    case unsupportedCommand(index: LogIndex, reason: String)
    /// The directory is empty, or its initialization was interrupted.
    case notInitialized
    /// The directory is already initialized.
    case alreadyInitialized
    /// Restoring a backup into the directory was interrupted. Only another restore can continue.
    case restoreIncomplete
    /// A system call failed.
    case disk(DiskError, call: String, file: String)
    /// The visitor rejected the recovered data.
    case rejected(index: LogIndex, reason: String)

    /// The stable error code for scripts: `corrupt`, `wrong_cluster`, `not_supported`,
    /// `io_error` or `internal`.
    package var code: String {
        switch self {
        case .corrupt, .snapshotCorrupt: "corrupt"
        case .wrongIdentity: "wrong_cluster"
        case .unsupported, .unsupportedCommand: "not_supported"
        case .disk, .restoreIncomplete: "io_error"
        case .notInitialized, .alreadyInitialized, .rejected: "internal"
        }
    }

    /// An error message with file and offset, if there are any.
    package var description: String {
        switch self {
        case .corrupt(let file, let offset, let reason), .snapshotCorrupt(let file, let offset, let reason):
            "\(file) is corrupt at offset \(offset): \(reason)"
        case .wrongIdentity(let file, let expected, let found):
            "\(file) belongs to \(found) instead of \(expected)"
        case .unsupported(let file, let offset, let reason):
            "\(file) was written by another version, at offset \(offset): \(reason)"
        case .unsupportedCommand(let index, let reason): "entry \(index) \(reason)"
        case .notInitialized: "the data directory is not initialized"
        case .alreadyInitialized: "the data directory is already initialized"
        case .restoreIncomplete:
            "restoring a backup into the data directory was interrupted: run leasehold backup restore "
                + "again with the same directory"
        case .disk(let error, let call, let file):
            switch error.reason {
            case .notFound: "\(call) of \(file) failed: the file does not exist"
            case .outOfSpace: "\(call) of \(file) failed: the disk is full, or out of inodes or quota"
            case .failed(let code, let text): "\(call) of \(file) failed: \(text.isEmpty ? "error \(code)" : text)"
            }
        case .rejected(let index, let reason): "the entry at index \(index) was rejected: \(reason)"
        }
    }
}
