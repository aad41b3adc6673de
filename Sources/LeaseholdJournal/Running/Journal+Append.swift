package import LeaseholdBase
package import Raft

extension Journal {
    /// Starts a persistence request. Add its entries with ``appendEntry(_:payload:)``. Everything in a request becomes
    /// durable at the same time (trap 6).
    /// - Parameters:
    ///   - number: The number of the request. It must be greater than all previous ones.
    ///   - term: The term in which the request was issued. It is returned with the progress (trap 17).
    ///   - hardState: The current term and vote, if they have changed.
    ///   - truncateAfter: The index after which entries are removed, if any.
    ///   - commitIndex: The highest index known to be committed. Recovery uses it to apply entries earlier.
    package mutating func beginAppend(
        number: PersistNumber, issuedIn term: Term, hardState: (term: Term, votedFor: NodeID?)?,
        truncateAfter: LogIndex?, commitIndex: LogIndex
    ) {
        precondition(number > accepted, "request numbers must increase")
        precondition(!isStopping, "the journal is stopping")
        accepted = number
        pending.beginRequest(number, issuedIn: term)
        if let hardState { pending.appendHardState(hardState.term, hardState.votedFor) }
        // This includes entries that are pending or in flight, so that a truncation is never omitted (trap 40).
        if let truncateAfter, truncateAfter < terms.lastIndex {
            precondition(
                truncateAfter >= lastSnapshotIndex, "entries that a snapshot covers cannot be truncated")
            terms.truncate(after: truncateAfter)
            marks.hit(.truncationWritten)
            pending.appendTruncation(after: truncateAfter, leaving: terms.lastIndex, terms.lastTerm)
        }
        pending.recordCommit(through: commitIndex)
    }

    /// Adds an entry to the current request. It must follow the last entry of the log.
    /// - Complexity: O(payload). Does not allocate under constant load.
    package mutating func appendEntry(_ header: EntryHeader, payload: RawSpan) {
        precondition(!pending.isEmpty, "start a request before appending entries")
        terms.append(header.index, header.term)
        pending.appendEntry(header, payload: payload)
    }

    /// Sets the cluster ID for all further batches.
    ///
    /// Call this before the request with the bootstrap entry, or at the latest before the next request. Recovery
    /// accepts batches without a cluster ID only before the first one that has it.
    package mutating func setCluster(_ cluster: ClusterID) {
        precondition(
            identity.cluster == .uninitialized || identity.cluster == cluster, "the cluster ID can only be set once")
        identity.cluster = cluster
    }

    /// Records the commit index for the next batch or sync marker. Does not cause a write.
    ///
    /// Without this, a stopped node would not know that its last entries are committed.
    package mutating func recordCommit(through index: LogIndex) {
        pending.recordCommit(through: min(index, terms.lastIndex))
    }
}
