internal import LeaseholdBase
internal import LeaseholdJournal

/// All snapshots that this node writes, sends or receives.
struct SnapshotTransfers: Sendable {
    /// The snapshot of this node's own state.
    var creation: SnapshotCreation
    /// Snapshots for peers.
    var outgoing = OutgoingSnapshots()
    /// Backups for clients.
    var downloads = SnapshotDownloads()
    /// The snapshot from the leader.
    var incoming = IncomingSnapshotState()

    init(startedAt now: MonotonicTime) { creation = SnapshotCreation(startedAt: now) }

    /// Whether a snapshot is being sent to a peer or a client. Then the next one of this node waits.
    func isSending(now: MonotonicTime) -> Bool { outgoing.isActive || downloads.isActive(now: now) }

    /// How many bytes per second each receiver gets, if all receivers together get `total`.
    func bytesPerSecondEach(ofTotal total: Int, now: MonotonicTime) -> Int {
        let receivers = outgoing.count + (downloads.isActive(now: now) ? 1 : 0)
        return max(1, total / max(1, receivers))
    }

    /// The invariants that do not hold after a turn. O(1).
    func violations(isLeader: Bool) -> [String] {
        var found: [String] = []
        if !isLeader, !outgoing.isEmpty { found.append("a node that does not lead sends snapshots") }
        if incoming.hasReceived { found.append("a received state outlives its turn") }
        if downloads.count > SnapshotDownloads.maxQueuedPieces + 1 {
            found.append("\(downloads.count) pieces wait for clients")
        }
        return found
    }
}
