internal import LeaseholdBase

/// A node's attempts to give up a leadership that makes no progress. They outlast its terms: two leaders that are both
/// stalled would otherwise transfer to each other without a pause.
struct StallAttempts: Sendable {
    /// The backoff doubles this often, from four election timeouts.
    static let maxDoublings: Int64 = 5

    /// A timely commit this long after the last backoff has ended starts the count again.
    static let memory = Nanoseconds.seconds(60)
    var count: Int64 = 0
    var lastTarget: NodeID?
    var nextAt = MonotonicTime.zero
}

/// A leader is judged by its commits.
///
/// It is stalled if a follower has stored an entry, and for ``storageTimeout`` that entry is not committed or not on the
/// leader's own disk (trap 26). The leader cannot know whether the follower reaches more working nodes, so it just
/// transfers its leadership. If all disks are equally slow, no entry waits that long after the first has stored it.
extension RaftNode {
    /// The size of the entries that are committed, and not yet on this node's disk.
    package var unsyncedCommittedBytes: Int {
        commitIndex > durableIndex ? log.bytes(after: durableIndex) - log.bytes(after: commitIndex) : 0
    }

    /// Whether this leader is stepping down because it is stalled.
    package var isYieldingForStall: Bool { role.leaderState?.transfer?.cause == .stall }

    /// Whether this leader must step down if its transfer fails, because entries accumulate before its disk.
    var mustSpareOwnDisk: Bool { isOwnDiskLagging || unsyncedCommittedBytes >= configuration.maxUnsyncedBytes }

    /// Gives up the leadership if it is stalled.
    /// - Returns: Whether the node has stepped down.
    mutating func checkForStall(into effects: inout [RaftEffect]) -> Bool {
        updateAwaitedEntry()
        guard !isTransferring else { return false }
        guard let awaited = role.leaderState?.awaited else { return stepDownIfPeersWaitForDisk() }
        // A leader appends nothing during a transfer, which bounds its memory.
        let isFull = unsyncedCommittedBytes >= configuration.maxUnsyncedBytes
        guard isFull || now >= max(awaited.since + storageTimeout, stallAttempts.nextAt),
            let target = nextSuccessor(storing: awaited.index)
        else { return false }
        marks.hit(.transferBegunByStall)
        recordStallAttempt(target)
        transferLeadership(to: target, because: .stall, into: &effects)
        return false
    }

    /// Ends the wait for an entry that is committed and on this disk, and begins the wait for the next.
    private mutating func updateAwaitedEntry() {
        let (completed, now) = (min(commitIndex, durableIndex), now)
        if let awaited = role.leaderState?.awaited {
            guard awaited.index <= completed else { return }
            // Commits may be timely and late in turn, so one timely commit ends no backoff.
            if now < awaited.since + storageTimeout, now - stallAttempts.nextAt >= StallAttempts.memory {
                stallAttempts = StallAttempts()
            }
            role.updateLeaderState { $0.awaited = nil }
        }
        guard completed < log.lastIndex, let start = role.leaderState?.termStartIndex else { return }
        // Entries of earlier terms are committed only together with the first one of this term.
        let stored = bestFollowerIndex
        if stored > completed, stored >= start { role.updateLeaderState { $0.awaited = (stored, now) } }
    }

    /// The follower to try next: first the most caught-up one, then the others in turn.
    private func nextSuccessor(storing index: LogIndex) -> NodeID? {
        guard let leader = role.leaderState else { return nil }
        func isEligible(_ peer: Progress) -> Bool {
            membership.voters.contains(peer.id) && peer.matchIndex >= index && !isLagging(peer)
                && peer.isResponsive(within: responseTimeout, at: now)
        }
        guard let last = stallAttempts.lastTarget else { return mostCaughtUpVoter(leader, where: isEligible) }
        return (leader.peers.first { $0.id > last && isEligible($0) } ?? leader.peers.first(where: isEligible))?.id
    }

    /// Steps down if a voter can store nothing because it has to catch up from this node's stalled disk. It may form a
    /// majority with nodes that this one does not reach, but refuses to vote while it hears a leader.
    private mutating func stepDownIfPeersWaitForDisk() -> Bool {
        guard let oldest = persistQueue.oldestIssuedAt, now >= max(oldest + storageTimeout, stallAttempts.nextAt),
            let leader = role.leaderState, !Quorum.isSoleVoter(id, in: membership)
        else { return false }
        let isAwaited = leader.peers.contains {
            membership.isVoter($0.id) && $0.isResponsive(within: responseTimeout, at: now)
                && ($0.pendingJournalRead != nil || $0.isReceivingSnapshot)
        }
        guard isAwaited else { return false }
        marks.hit(.steppedDownForStalledDisk)
        recordStallAttempt(nil)
        stepDown()
        return true
    }

    private mutating func recordStallAttempt(_ target: NodeID?) {
        let backoff = configuration.electionTimeout * (4 << min(stallAttempts.count, StallAttempts.maxDoublings))
        stallAttempts = StallAttempts(count: stallAttempts.count + 1, lastTarget: target, nextAt: now + backoff)
    }
}
