import LeaseholdBase

extension RaftNode {
    /// Raises the commit index, and has the entries up to it applied. Every commit goes through here.
    mutating func advanceCommitIndex(to index: LogIndex, into effects: inout [RaftEffect]) {
        guard index >= log.index(after: commitIndex) else { return }
        precondition(index <= log.lastIndex, "only entries in the log can be committed")
        commitIndex = index
        effects.append(.committed(through: index))
    }

    /// As the leader, commits the entries that a quorum has on disk, if the last of them is of this term (thesis §3.6.2).
    ///
    /// An entry of an earlier term is never committed by counting replicas: a later leader could still overwrite it
    /// (figure 3.7, trap 1). It is committed together with the first entry of this term, which does count (trap 2). The
    /// leader counts itself only as far as its own log is durable (trap 19).
    mutating func commitReplicatedEntries(into effects: inout [RaftEffect]) {
        recordFirstStored()
        guard
            let replicated = role.leaderState?.replicatedIndex(membership, id: id, durable: persistQueue.durableIndex)
        else { return }
        guard replicated > commitIndex else { return }
        guard log.term(at: replicated) == term else { return marks.hit(.olderTermNotCommitted) }
        advanceCommitIndex(to: replicated, into: &effects)
    }
}
