package import LeaseholdBase
package import Raft

/// Receives the contents of a journal during recovery, in the order in which they were written.
///
/// If the journal starts with a snapshot, that comes first, followed only by the entries after it.
package protocol JournalVisitor {
    /// Starts a snapshot. Its content follows, then ``visitSnapshotEnd()``.
    /// - Returns: False to reject the snapshot. Recovery then fails with ``JournalError/rejected(index:reason:)``. The
    ///   same applies to the next two methods.
    mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool
    /// Receives the next bytes of the snapshot's content. They are only valid during the call.
    mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool
    /// Ends the snapshot.
    mutating func visitSnapshotEnd() -> Bool
    /// Receives a new current term and the vote in it.
    mutating func visitHardState(term: Term, votedFor: NodeID?)
    /// Receives the next entry. The payload is only valid during the call.
    /// - Returns: False to reject the entry. Recovery then fails with ``JournalError/rejected(index:reason:)``.
    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool
    /// Removes the entries after an index.
    mutating func visitTruncation(after index: LogIndex)
    /// Receives a commit index. It is not greater than the last index.
    mutating func visitCommitIndex(_ index: LogIndex)
}

/// By default, visitors reject snapshots.
extension JournalVisitor {
    /// Rejects the snapshot.
    package mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool { false }
    /// Rejects the content.
    package mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool { false }
    /// Rejects the snapshot.
    package mutating func visitSnapshotEnd() -> Bool { false }
}
