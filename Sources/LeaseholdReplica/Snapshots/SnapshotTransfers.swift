internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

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
    /// A leader sends its snapshot again at once.
    var failureLog = Throttle(interval: .seconds(10))
    /// The bytes of the own snapshot that are written in one turn.
    var writtenBytes: [UInt8] = []
    let configuration: ReplicaConfiguration

    init(configuration: ReplicaConfiguration, startedAt now: MonotonicTime) {
        self.configuration = configuration
        creation = SnapshotCreation(startedAt: now)
    }

    // MARK: Periodic work

    /// Continues every snapshot that is being written, sent or received, and begins a new one if that is due.
    /// - Returns: The peers whose transfers have failed.
    mutating func maintain(
        _ machine: inout StateMachine, _ journal: inout Journal, _ audit: inout AuditLog?, _ raft: borrowing RaftNode,
        _ peers: borrowing Peers, bootstrapEntry: [UInt8]?, _ context: NodeContext, _ output: inout TurnOutput
    ) -> [NodeID] {
        if context.isServing {
            abandonStalledIncoming(&journal, context, &output)
            if isCreationDue(journal, context),
                let metadata = raft.snapshotMetadata(at: context.applied.index, logTime: context.applied.logTime)
            {
                beginCreation(metadata, bootstrapEntry: bootstrapEntry ?? [], &machine, journal, context)
                audit?.markPosition()
            }
            continueCreation(&machine, &journal, context, &output)
        }
        let failed = sendDueChunks(&journal, peers, context, &output)
        readNextDownloadChunk(&journal, context, &output)
        return failed
    }

    /// When the periodic work is due, even if nothing happens.
    func deadline(_ journal: borrowing Journal, _ context: NodeContext) -> MonotonicTime {
        let sending = min(outgoing.deadline, downloads.deadline)
        guard context.isServing else { return sending }
        switch creation.stage {
        case .idle:
            if journal.receivingSnapshot != nil { return min(sending, incoming.deadline) }
            guard journal.bytesSinceSnapshot >= configuration.snapshots.minLogBytes, !journal.isBusyWithSnapshot,
                !isSending(now: context.now)
            else { return sending }
            return min(sending, max(creation.nextStart, creation.startedAt + configuration.snapshots.age))
        // The journal reports a completion.
        case .waiting: return sending
        case .writing: return journal.snapshotContentCapacity > 0 ? min(sending, context.now) : sending
        }
    }

    // MARK: Rates

    /// Whether a snapshot is being sent to a peer or a client. Then the next one of this node waits.
    func isSending(now: MonotonicTime) -> Bool { outgoing.isActive || downloads.isActive(now: now) }

    /// How many bytes per second each receiver gets, if all receivers together get `total`.
    func bytesPerSecondEach(ofTotal total: Int, now: MonotonicTime) -> Int {
        let receivers = outgoing.count + (downloads.isActive(now: now) ? 1 : 0)
        return max(1, total / max(1, receivers))
    }

    /// How many bytes of snapshots each receiver gets per second.
    func bytesPerSecondEach(_ context: NodeContext) -> Int {
        bytesPerSecondEach(ofTotal: configuration.snapshotBytesPerSecond, now: context.turnEndedAt)
    }

    /// The invariants that do not hold after a turn. O(1).
    func violations(isLeader: Bool) -> [String] {
        var found: [String] = []
        if !isLeader, !outgoing.isEmpty { found.append("a node that does not lead sends snapshots") }
        if incoming.hasReceived { found.append("a received state outlives its turn") }
        if downloads.count > SnapshotDownloads.maxQueuedChunks + 1 {
            found.append("\(downloads.count) chunks wait for clients")
        }
        return found
    }
}
