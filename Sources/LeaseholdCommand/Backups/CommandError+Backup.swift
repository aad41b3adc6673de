package import CommandLineToolkit
internal import LeaseModel
package import LeaseStateMachine
internal import LeaseholdBase
package import LeaseholdJournal
package import LeaseholdReplica

/// Command errors for backups, with advice.
extension CommandError {
    /// A backup file cannot be read.
    package init(_ error: JournalError, inBackup path: String) {
        switch error {
        case .snapshotCorrupt(_, let offset, _):
            self.init(
                .corrupt,
                "\(error.description)\(offset == 0 ? "; the file may not be a backup" : ""); use another backup, or "
                    + "save a new one from a node that still works")
        case .unsupported: self.init(.notSupported, error.description)
        default: self.init(ErrorCode(rawValue: error.code) ?? .internal, "\(path): \(error.description)")
        }
    }

    /// A data directory cannot be backed up.
    package init(_ error: BackupError, inDirectory path: String) {
        let code = ErrorCode(rawValue: error.code) ?? .internal
        switch error {
        case .journal(.notInitialized): self = .notDataDirectory(path)
        case .nothingCommitted:
            self.init(code, "\(path) has nothing to save: \(error.description); save from another node")
        case .journal(.corrupt), .journal(.snapshotCorrupt), .state(.corrupt), .contradiction:
            self.init(
                code,
                "\(path): \(error.description); nothing was saved: save from another node, or restore an earlier "
                    + "backup")
        case .journal, .state, .unknownCommand, .stateDiverged: self.init(code, "\(path): \(error.description)")
        }
    }

    /// A backup cannot be restored.
    package init(_ error: RestoreError, restoring path: String) {
        switch error {
        case .clockBehind(let snapshot, let clock):
            self.init(
                .usage,
                "\(path) was not restored: it was saved at \(calendarTime(snapshot)) UTC, but this machine's clock says "
                    + "\(calendarTime(clock)) UTC; correct the clock first, because new tokens depend on it")
        case .exhausted, .tooManyBlocks: self.init(.usage, "\(path) was not restored: \(error)")
        }
    }

    /// A data directory could not be created from a backup.
    package init(_ error: JournalError, making path: String) {
        let code = ErrorCode(rawValue: error.code) ?? .internal
        switch error {
        case .alreadyInitialized:
            self.init(
                .usage,
                "\(path) already belongs to a node; give the new node its own directory")
        case .corrupt:
            self.init(
                code,
                "\(path) contains data of another node: \(error.description); give the new node a new directory")
        default:
            self.init(code, "\(path) was not completed: \(error.description); run the same restore again")
        }
    }

    /// The directory is not a node's data directory.
    package static func notDataDirectory(_ path: String) -> CommandError {
        CommandError(.ioError, "\(path) is not a node's data directory; give the directory that serve has as --data")
    }
}
