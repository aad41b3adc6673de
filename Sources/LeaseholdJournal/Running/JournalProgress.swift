package import LeaseholdBase

/// The result of a completion.
package enum JournalProgress: Hashable, Sendable {
    /// All persistence requests up to this one are durable. The term is the one in which the last of them was issued
    /// (trap 17).
    case persisted(through: PersistNumber, issuedIn: Term)
    /// A write or sync to allocated space failed, and the journal has stopped. The node must step down and exit (traps
    /// 42, 43).
    case poisoned(JournalFailure)
    /// The file of the local snapshot is durable. Its install record is part of the next batch, and then the log before
    /// it can be removed.
    case snapshotTaken(DurableSnapshot)
    /// The file of the received snapshot is durable. Install it with ``Journal/appendSnapshotInstall(resetsLog:)``.
    case snapshotReceived(DurableSnapshot)
    /// The snapshot could not be written. Nothing else is affected.
    case snapshotFailed(JournalFailure)
    /// The clean shutdown of ``Journal/stop(now:into:)`` is complete.
    case stopped
}

/// The failure that stopped a journal.
package struct JournalFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file, relative to the data directory.
    package var file: String
    /// The result of the failed operation.
    package var result: DiskCompletion.Result

    /// An error message in one line.
    package var description: String {
        switch result {
        case .success: "the journal stopped in \(file)"
        case .failed(let code, let text): "writing or syncing \(file) failed: \(text.isEmpty ? "error \(code)" : text)"
        case .outOfSpace: "writing or syncing \(file) failed: the disk is full, or out of inodes or quota"
        case .replaced(.directory): "the data directory was deleted, moved or replaced while this node was using it"
        case .replaced(.lock): "another process has locked the data directory that this node was using"
        case .replaced(.file): "\(file) was deleted or replaced while this node was using it"
        }
    }

    /// Whether another process has changed the data directory, rather than the disk failing.
    package var isReplacement: Bool { if case .replaced = result { true } else { false } }
}
