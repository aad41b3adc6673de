package import LeaseholdBase

/// Internal state that tests, the simulator and its checks read.
extension RaftNode {
    /// Whether a snapshot has replaced the log and the journal has not persisted that yet.
    package var isLogResetPending: Bool { persistQueue.isResetPending }
    /// The indices of the membership entries that may still matter: the one in effect at the last applied entry, and all
    /// later ones.
    package var membershipIndices: [LogIndex] { memberships.versions.map(\.index) }
    /// The index of the newest membership entry. Zero if there is none.
    package var newestMembershipIndex: LogIndex { memberships.currentIndex }
    /// The newest membership in the log, committed or not. ``membership`` must be the same.
    package var membershipInLog: Membership { _read { yield memberships.current } }
    /// Whether a leader would give up leadership now if its clock was found to be the outlier.
    package var canStepDownForClock: Bool { now >= ownClock.nextStepDownAt && role.leaderState?.transfer == nil }
    /// The term and vote on disk.
    package var durableState: HardState { persistQueue.durableState }
    /// The number of persist requests that the disk has not completed.
    package var persistRequestsInFlight: Int { persistQueue.inFlightCount }

    /// The size of a leader's uncommitted entries of its own term, in bytes. Zero for a single entry, which is accepted
    /// whatever its size, and on any other node.
    /// - Complexity: O(uncommitted entries).
    package var uncommittedBytes: Int {
        guard let leader = role.leaderState else { return 0 }
        let committed = max(commitIndex, leader.termStartIndex.previous)
        return lastIndex > committed.next
            ? log.batchEnd(from: committed.next, maxBytes: .max, maxEntries: .max).bytes : 0
    }

    /// The upper bound of ``uncommittedBytes``: the configured limit, the overhead of the first and the last entry, and a
    /// membership change, which is not subject to the limit.
    package var uncommittedBytesLimit: Int {
        // The entry may also name who has requested the change.
        let changeBytes = membership.encoded().count + 256 + RaftLog.entryOverheadBytes
        let change = membershipChangeInProgress == nil ? 0 : changeBytes
        return configuration.maxUncommittedBytes + 2 * RaftLog.entryOverheadBytes + change
    }

    /// The greatest number of unacknowledged appends to one peer. Zero unless this node leads.
    package var maxMessagesInFlight: Int { role.leaderState?.peers.map(\.inFlightMessages).max() ?? 0 }
    /// The number of read batches that wait for a quorum. Zero unless this node leads.
    package var readBatchesInFlight: Int { role.leaderState?.reads.batchCount ?? 0 }
    /// The upper bound of ``readBatchesInFlight``.
    package static var maxReadBatchesInFlight: Int { ReadQueue.maxBatches }
    /// The size of the entries that must stay in memory because they are not applied or not durable, in bytes.
    package var unreleasableBytes: Int { log.bytes(after: max(log.releasedIndex, min(appliedIndex, durableIndex))) }
}
