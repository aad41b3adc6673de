package import LeaseholdBase

/// A leader commits with its followers while its own disk lags. It gives way only if that disk hangs (trap 26), or if
/// too much waits for it, and only to a follower that is ahead. If all disks are slow, no other leader would do better.
extension RaftNode {
    /// A disk hangs if it completes nothing for this many configured election timeouts while a follower is ahead.
    private static let hungDiskTimeouts: Int64 = 5

    /// Whether the disk has not completed a request within half an election timeout.
    package var isDiskStalled: Bool {
        guard let oldest = persistQueue.oldestIssuedAt else { return false }
        return now - oldest >= configuration.electionTimeout / 2
    }

    /// When the oldest request to the disk was made, if the others have committed entries that this disk lacks. A majority
    /// is never behind in this way, however slow all disks are.
    package var diskBehindQuorumSince: MonotonicTime? { commitIndex > durableIndex ? persistQueue.oldestIssuedAt : nil }

    /// The size of the entries that are committed, and not yet on this node's disk.
    package var unsyncedCommittedBytes: Int {
        commitIndex > durableIndex ? log.bytes(after: durableIndex) - log.bytes(after: commitIndex) : 0
    }

    /// Whether this leader is giving way because of its disk.
    package var isYieldingForDisk: Bool { role.leaderState?.transfer?.cause == .disk }

    /// Starts a transfer if this leader must give way. It appends nothing from then on, which bounds its memory.
    mutating func checkDiskLag(into effects: inout [RaftEffect]) {
        #if PLANTED_BUGS
        if checkDiskWithPlantedBug(into: &effects) { return }
        #endif
        guard isDiskStalled || commitIndex > durableIndex, !isTransferring else { return }
        guard let target = voterAheadOfOwnDisk else { return diskBehindSince = nil }
        let since = diskBehindSince ?? now
        diskBehindSince = since
        let isHung = now - since >= max(configuration.electionTimeout * Self.hungDiskTimeouts, responseTimeout)
        guard isHung || unsyncedCommittedBytes >= configuration.maxUnsyncedBytes else { return }
        marks.hit(.transferBegunByStalledDisk)
        transferLeadership(to: target, because: .disk, into: &effects)
    }

    /// The responsive voter with the longest durable log, if that is longer than this leader's. Nil if a quorum
    /// needs this node's disk anyway, because then no other leader could commit sooner.
    private var voterAheadOfOwnDisk: NodeID? {
        guard let leader = role.leaderState else { return nil }
        let isQuorumFaster = membership.isQuorum { voter in
            guard let index = leader.peerIndex(of: voter) else { return false }
            let peer = leader.peers[index]
            // A peer that waits for this disk would catch up from the next leader's.
            return peer.isResponsive(within: responseTimeout, at: now)
                && (peer.matchIndex > durableIndex || peer.pendingJournalRead != nil || peer.isReceivingSnapshot)
        }
        guard isQuorumFaster else { return nil }
        return mostCaughtUpVoter(leader) {
            $0.matchIndex > durableIndex && $0.isResponsive(within: responseTimeout, at: now)
        }
    }
}
