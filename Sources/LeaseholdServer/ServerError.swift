internal import LeaseholdJournal

/// Why a node could not start, or why it has stopped without a request.
package enum ServerError: Error, Sendable, CustomStringConvertible {
    /// Another process uses the data directory.
    case directoryLocked(String)
    /// The data directory was deleted, replaced or taken over by another process while the node was using it.
    case directoryReplaced(String)
    /// Another process listens at the endpoint.
    case addressInUse(String)
    /// The data directory belongs to another node or cluster.
    case wrongIdentity(String)
    /// The journal is corrupt. The message contains the file and the offset.
    case journalCorrupt(String)
    /// The disk or the operating system reported an error.
    case ioError(String)
    /// A newer version has written the data.
    case notSupported(String)
    /// A bug in this program.
    case internalError(String)

    /// The stable error code for scripts.
    package var code: String {
        switch self {
        case .directoryLocked: "in_use"
        case .directoryReplaced: "directory_replaced"
        case .addressInUse: "in_use"
        case .wrongIdentity: "wrong_cluster"
        case .journalCorrupt: "corrupt"
        case .ioError: "io_error"
        case .notSupported: "not_supported"
        case .internalError: "internal"
        }
    }

    /// An error message for the operator, with the next step if there is one.
    package var description: String {
        switch self {
        case .directoryLocked(let message), .addressInUse(let message), .wrongIdentity(let message),
            .ioError(let message), .notSupported(let message), .internalError(let message):
            message
        case .directoryReplaced(let message):
            "\(message). The node has stopped, so that no write is lost. Make sure that no other process uses the "
                + "directory and that nothing deletes files in it, then start the node again. If the directory is gone, "
                + "the node joins with a new ID"
        case .journalCorrupt(let message):
            "\(message). Nothing was changed. Keep the directory elsewhere, and start the node with an empty directory"
        }
    }
}

extension ServerError {
    /// Creates the error for a data directory that cannot be opened.
    init(_ error: JournalError, in directory: String) {
        switch error {
        case .corrupt, .snapshotCorrupt: self = .journalCorrupt("in \(directory), \(error)")
        case .wrongIdentity: self = .wrongIdentity(error.description)
        case .unsupported, .unsupportedCommand: self = .notSupported(error.description)
        case .disk, .restoreIncomplete: self = .ioError("in \(directory), \(error)")
        case .notInitialized, .alreadyInitialized, .rejected: self = .internalError(error.description)
        }
    }
}
