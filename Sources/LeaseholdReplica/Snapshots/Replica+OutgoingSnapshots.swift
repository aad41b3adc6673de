internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Sends snapshots to peers that need entries which are no longer in the log. Each peer gets one piece at a time.
extension Replica {
    /// Begins to send a snapshot, or continues a transfer, because consensus asks for it.
    mutating func startSendingSnapshot(to node: NodeID, now: TimeReading) {
        guard let id = journal.snapshot?.id, raft.isLeader else {
            return raft.step(.snapshotFailed(to: node), now: now, into: &turn.raftEffects)
        }
        if var transfer = snapshots.outgoing[node] {
            transfer.restart(with: id, now: now.monotonic)
            transfer.sendSoon(now: now.monotonic)
            snapshots.outgoing[node] = transfer
        } else {
            output.hit(.snapshotSendStarted)
            log(.info, "snapshot_sending", "sending snapshot \(id) to node \(node)")
            snapshots.outgoing[node] = OutgoingSnapshot(to: node, id, now: now.monotonic)
        }
    }

    /// Reads the pieces that are due. Ends transfers without progress.
    mutating func sendDueSnapshotPieces(now: TimeReading) {
        guard raft.isLeader else { return snapshots.outgoing.removeAll() }
        for node in snapshots.outgoing.dueNodes(now: now.monotonic) {
            guard snapshots.outgoing[node]?.hasTimedOut(now: now.monotonic) == true else {
                readSnapshotPiece(for: node, now: now)
                continue
            }
            output.hit(.snapshotSendTimedOut)
            log(
                .warning, "snapshot_send_timeout",
                "node \(node) has accepted no more of the snapshot for \(OutgoingSnapshot.timeout)")
            abandonSending(to: node, now: now)
        }
    }

    // MARK: Pieces

    private mutating func readSnapshotPiece(for node: NodeID, now: TimeReading) {
        let isConnected = peers.connection(to: node) != nil
        snapshots.outgoing[node]?.isConnected = isConnected
        guard let id = journal.snapshot?.id, isConnected else {
            return pauseSending(to: node, for: configuration.heartbeat, now: now)
        }
        snapshots.outgoing[node]?.restart(with: id, now: now.monotonic)
        guard let offset = snapshots.outgoing[node]?.offset else { return }
        guard offset < id.byteCount else {
            // The peer has everything and installs it. It is asked from time to time, because it may also have lost
            // everything.
            return sendSnapshotPiece(RawSpan(), at: offset, of: SnapshotReference(id), to: node, now: now)
        }
        snapshots.outgoing[node]?.beginReading()
        let isReading = journal.readSnapshot(
            for: .peer(node), id, from: offset, count: configuration.snapshotPieceBytes, into: &output.diskEffects)
        if !isReading { pauseSending(to: node, for: configuration.heartbeat, now: now) }
    }

    /// Handles that a piece was read for a peer or a client, or could not be read.
    mutating func handleSnapshotPieceRead(_ completion: DiskCompletion, bytes: RawSpan, now: TimeReading) {
        switch journal.handleSnapshotReadCompletion(completion, bytes: bytes) {
        case .piece(.peer(let node), let id, let offset):
            guard let transfer = snapshots.outgoing[node], transfer.id == id, transfer.stage == .reading,
                transfer.offset == offset
            else { return }
            guard peers.connection(to: node) != nil else {
                return pauseSending(to: node, for: configuration.heartbeat, now: now)
            }
            sendSnapshotPiece(bytes, at: offset, of: SnapshotReference(id), to: node, now: now)
        case .replaced(.peer(let node), _):
            output.hit(.snapshotReplacedWhileSent)
            snapshots.outgoing[node]?.pause(until: now.monotonic)
        case .failed(.peer(let node), let error):
            // The log after the snapshot and the current state are intact, so another snapshot repairs this.
            log(.error, error.code, error.description)
            snapshots.creation.damagedSnapshot = journal.snapshot?.id
            abandonSending(to: node, now: now)
        case .piece(.client, let id, let offset): sendDownloadPiece(bytes, at: offset, of: id, now: now)
        case .replaced(.client, _): failDownload("another snapshot counts by now")
        case .failed(.client, let error):
            log(.error, error.code, error.description)
            snapshots.creation.damagedSnapshot = snapshots.downloads.reading?.id
            failDownload("its file cannot be read on this node")
        case .unknown: break
        }
    }

    private mutating func sendSnapshotPiece(
        _ bytes: RawSpan, at offset: Int, of reference: SnapshotReference, to node: NodeID, now: TimeReading
    ) {
        let timeout = configuration.electionTimeout
        snapshots.outgoing[node]?.recordSentPiece(bytes.byteCount, now: now.monotonic, resendAfter: timeout)
        guard let route = peers.route(to: node) else { return }
        let envelope = PeerEnvelope(sender: identity, receiver: route.receiver)
        let start = output.bytes.count
        SnapshotMessageCodec.encodeFrame(
            piece: bytes, at: offset, of: reference, term: raft.term, envelope, into: &output.bytes)
        output.send(from: start, to: route.connection)
    }

    // MARK: Replies

    /// Handles a peer's reply to a piece.
    mutating func handleSnapshotReply(
        _ reply: SnapshotReply, to reference: SnapshotReference, from node: NodeID, now: TimeReading
    ) {
        guard raft.isLeader, snapshots.outgoing[node]?.reference == reference else { return }
        switch reply {
        case .next(let offset): continueSending(to: node, from: offset, now: now)
        case .complete: continueSending(to: node, from: reference.byteCount, now: now)
        case .busy: pauseSending(to: node, for: configuration.heartbeat * 2, now: now)
        case .notNeeded: abandonSending(to: node, now: now)
        case .refused:
            log(.warning, "snapshot_refused", "node \(node) cannot load snapshot \(reference.id); creating another one")
            snapshots.creation.damagedSnapshot = journal.snapshot?.id
            abandonSending(to: node, now: now)
        }
    }

    private mutating func continueSending(to node: NodeID, from offset: Int, now: TimeReading) {
        guard var transfer = snapshots.outgoing[node] else { return }
        let hasProgressed = transfer.recordProgress(
            offset, now: now.monotonic, bytesPerSecond: snapshotBytesPerSecondEach, pause: configuration.heartbeat)
        let hasEverything = offset == transfer.id.byteCount
        if hasEverything { transfer.pause(until: now.monotonic + configuration.electionTimeout) }
        snapshots.outgoing[node] = transfer
        guard hasProgressed || hasEverything else { return }
        raft.step(.snapshotProgressed(to: node), now: now, into: &turn.raftEffects)
    }

    private mutating func pauseSending(to node: NodeID, for time: Nanoseconds, now: TimeReading) {
        snapshots.outgoing[node]?.pause(until: now.monotonic + time)
    }

    private mutating func abandonSending(to node: NodeID, now: TimeReading) {
        snapshots.outgoing[node] = nil
        raft.step(.snapshotFailed(to: node), now: now, into: &turn.raftEffects)
    }

    /// How many bytes of snapshots each receiver gets per second.
    var snapshotBytesPerSecondEach: Int {
        snapshots.bytesPerSecondEach(ofTotal: configuration.snapshotBytesPerSecond, now: turn.endedAt)
    }
}
