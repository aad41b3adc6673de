public import LeaseholdBase

/// Whether a node stores entries in time. A node with a hung disk still answers heartbeats, so they prove nothing.
///
/// The limit grows with the time that the quickest voter needs. So equally slow disks leave no node behind.
extension RaftNode {
    /// How long a leader waits for a node to store an entry: four election timeouts, and three times as long as the first
    /// voter needed for the newest one. An entry may wait for an earlier sync, for its own, and for a new segment.
    public var storageTimeout: Nanoseconds { storageTimeout(forDelay: role.leaderState?.firstStored.delay ?? .zero) }

    /// Whether this node leads, and its own disk does not store entries in time.
    public var isOwnDiskLagging: Bool {
        guard isLeader, let oldest = persistQueue.oldestIssuedAt else { return false }
        return isLagging(at: durableIndex, for: now - oldest)
    }

    /// Whether the disk has not completed a request within half an election timeout.
    package var isDiskStalled: Bool {
        guard let oldest = persistQueue.oldestIssuedAt else { return false }
        return now - oldest >= configuration.electionTimeout / 2
    }

    /// Whether a peer does not store entries in time.
    func isLagging(_ peer: Progress) -> Bool { isLagging(at: peer.matchIndex, for: peer.catchUpDuration(at: now)) }

    /// While no voter has the next entry, all disks may have become slow together. They then get the longest timeout.
    private func isLagging(at stored: LogIndex, for duration: Nanoseconds) -> Bool {
        guard let leader = role.leaderState, stored < log.lastIndex else { return false }
        return duration >= (stored < leader.firstStored.index ? storageTimeout : storageTimeout(forDelay: .max))
    }

    private func storageTimeout(forDelay delay: Nanoseconds) -> Nanoseconds {
        configuration.electionTimeout * 4 + min(delay, AdaptiveTimeout.limit) * 3
    }

    /// The greatest index that another voter has stored, as far as this leader knows.
    var bestFollowerIndex: LogIndex {
        guard let leader = role.leaderState else { return .zero }
        var best = LogIndex.zero
        for index in leader.peers.indices
        where leader.peers[index].matchIndex > best && membership.isVoter(leader.peers[index].id) {
            best = leader.peers[index].matchIndex
        }
        return best
    }

    /// Measures how long the first voter has needed to store the newest entries.
    mutating func recordFirstStored() {
        let stored = max(durableIndex, bestFollowerIndex)
        guard let previous = role.leaderState?.firstStored.index, stored > previous, let time = leaderLogTime else {
            return
        }
        let delay = time - (log.header(at: previous.next)?.logTime ?? time)
        role.updateLeaderState { $0.firstStored = (stored, delay) }
    }
}
