package import LeaseholdBase
package import Raft

/// The kind of a record in a batch.
package enum RecordKind: UInt8, Sendable {
    /// Padding after the last record. It has neither a length nor a body.
    case padding = 0
    /// The current term and the vote in it (0 for none), eight bytes each.
    case hardState = 1
    /// Removes the entries after an index, eight bytes.
    case truncation = 2
    /// An entry in the format of `EntryCodec`.
    case entry = 3
    /// Installs a snapshot whose file is durable (trap 37): see ``SnapshotInstall``.
    case snapshotInstall = 4
}

/// A record that installs a snapshot. The file of the snapshot was durable before the record was written.
package struct SnapshotInstall: Hashable, Sendable {
    /// The snapshot.
    package var id: SnapshotID
    /// Whether the snapshot replaces the log. If so, all earlier entries are void, and the next entry follows the last
    /// one of the snapshot. Otherwise the snapshot was taken of this log.
    package var resetsLog: Bool

    /// Creates an instance from its fields.
    package init(id: SnapshotID, resetsLog: Bool) {
        self.id = id
        self.resetsLog = resetsLog
    }
}

/// A record of a batch.
package enum JournalRecord: Hashable, Sendable {
    /// The current term and the vote in it.
    case hardState(term: Term, votedFor: NodeID?)
    /// Removes the entries after an index.
    case truncation(after: LogIndex)
    /// An entry, and the range of its payload within the batch's payload.
    case entry(EntryHeader, payload: Range<Int>)
    /// Installs a snapshot.
    case snapshotInstall(SnapshotInstall)
    /// A record of an unknown kind that readers may skip.
    case skipped(kind: UInt8, length: Int)
}
