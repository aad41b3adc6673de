import LeaseholdBase

/// An `appendEntries` message as a follower receives it, without its entries.
struct AppendEntriesRequest {
    let sender: NodeID
    let term: Term
    /// Zero before the cluster's first entry, whatever index that has.
    let previousIndex: LogIndex
    let previousTerm: Term
    /// The leader's commit index; in a heartbeat, no greater than what the leader knows this node to hold.
    let commitIndex: LogIndex
    let round: UInt64
    let entryCount: Int

    /// Whether a leader could have sent these values: the entries follow the previous one without gaps, and their terms
    /// neither decrease nor exceed the leader's.
    func isWellFormed(_ entries: EntryBatch) -> Bool {
        guard previousTerm <= term, (previousIndex == .zero) == (previousTerm == .zero) else { return false }
        guard !previousIndex.rawValue.addingReportingOverflow(UInt64(entries.count) + 1).overflow else { return false }
        var (lastIndex, lastTerm) = (previousIndex, previousTerm)
        for header in entries.headers {
            guard lastIndex == .zero ? header.canBeginLog : header.index == lastIndex.next else { return false }
            guard header.term >= lastTerm, header.term <= term else { return false }
            guard header.term > .zero else { return false }
            (lastIndex, lastTerm) = (header.index, header.term)
        }
        return true
    }
}
