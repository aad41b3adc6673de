package import LeaseModel
package import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal

/// Why a data directory cannot be backed up.
package enum BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The directory cannot be read, or is damaged.
    case journal(JournalError)
    /// The bytes of the journal's snapshot are intact, but contain no valid state.
    case state(SnapshotError)
    /// An entry has a command of a later version.
    case unknownCommand(LogIndex, UnsupportedCommandError)
    /// No entry is known to be committed: the cluster was never bootstrapped, or the node never learned of a commit.
    case nothingCommitted
    /// The contents contradict each other.
    case contradiction(String)
    /// Its node has computed another state than the majority.
    case stateDiverged

    /// The stable code for scripts.
    package var code: String {
        switch self {
        case .journal(let error): error.code
        case .state(let error): error.code
        case .unknownCommand: "not_supported"
        case .nothingCommitted: "io_error"
        case .contradiction, .stateDiverged: "corrupt"
        }
    }

    /// One line for people.
    package var description: String {
        switch self {
        case .journal(let error): error.description
        case .state(let error): error.description
        case .unknownCommand(let index, let error): "entry \(index) \(error)"
        case .nothingCommitted: "it holds nothing that is known to be committed"
        case .contradiction(let reason): "the journal contradicts itself: \(reason)"
        case .stateDiverged: "its state differs from that of the majority; use the directory of another node"
        }
    }
}
