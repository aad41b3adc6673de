internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Sends snapshots to peers that need entries which are no longer in the log. Each peer gets one chunk at a time.
///
/// Functions return the event that consensus has to learn about, if there is one.
extension SnapshotTransfers {
    /// Begins to send a snapshot, or continues a transfer, because consensus asks for it.
    mutating func startSending(
        _ current: SnapshotID?, to node: NodeID, _ context: NodeContext, _ output: inout TurnOutput
    ) -> RaftEvent? {
        guard let id = current, context.isLeader else { return .snapshotFailed(to: node) }
        if var transfer = outgoing[node] {
            transfer.restart(with: id, now: context.now)
            transfer.sendSoon(now: context.now)
            outgoing[node] = transfer
        } else {
            output.hit(.snapshotSendStarted)
            output.log(.info, "snapshot_sending", "sending snapshot \(id) to node \(node)")
            outgoing[node] = OutgoingSnapshot(to: node, id, now: context.now)
        }
        return nil
    }

    /// Reads the chunks that are due. Ends transfers without progress.
    /// - Returns: The peers of the ended transfers.
    mutating func sendDueChunks(
        _ journal: inout Journal, _ peers: borrowing Peers, _ context: NodeContext, _ output: inout TurnOutput
    ) -> [NodeID] {
        if !context.isLeader { outgoing.removeAll() }
        var failed: [NodeID] = []
        for node in outgoing.dueNodes(now: context.now) {
            guard outgoing[node]?.hasTimedOut(now: context.now) == true else {
                readChunk(for: node, &journal, peers, context, &output)
                continue
            }
            output.hit(.snapshotSendTimedOut)
            output.log(
                .warning, "snapshot_send_timeout",
                "node \(node) has accepted no more of the snapshot for \(OutgoingSnapshot.timeout)")
            outgoing[node] = nil
            failed.append(node)
        }
        return failed
    }

    // MARK: Chunks

    private mutating func readChunk(
        for node: NodeID, _ journal: inout Journal, _ peers: borrowing Peers, _ context: NodeContext,
        _ output: inout TurnOutput
    ) {
        let isConnected = peers.connection(to: node) != nil
        outgoing[node]?.isConnected = isConnected
        guard let id = journal.snapshot?.id, isConnected else { return pauseSending(to: node, context) }
        outgoing[node]?.restart(with: id, now: context.now)
        guard let offset = outgoing[node]?.offset else { return }
        guard offset < id.byteCount else {
            // The peer has everything and installs it. It is asked from time to time, because it may also have lost
            // everything.
            return sendChunk(RawSpan(), at: offset, of: id, to: node, peers, context, &output)
        }
        outgoing[node]?.beginReading()
        let isReading = journal.readSnapshot(
            for: .peer(node), id, from: offset, count: configuration.snapshotChunkBytes, into: &output.diskEffects)
        if !isReading { pauseSending(to: node, context) }
    }

    /// Handles that a chunk was read for a peer or a client, or could not be read.
    mutating func handleChunkRead(
        _ completion: DiskCompletion, bytes: RawSpan, _ journal: inout Journal, _ peers: borrowing Peers,
        _ context: NodeContext, _ output: inout TurnOutput
    ) -> RaftEvent? {
        switch journal.handleSnapshotReadCompletion(completion, bytes: bytes) {
        case .chunk(.peer(let node), let id, let offset):
            guard let transfer = outgoing[node], transfer.id == id, transfer.stage == .reading,
                transfer.offset == offset
            else { break }
            sendChunk(bytes, at: offset, of: id, to: node, peers, context, &output)
        case .replaced(.peer(let node), _):
            output.hit(.snapshotReplacedWhileSent)
            outgoing[node]?.pause(until: context.now)
        case .failed(.peer(let node), let error):
            // The log after the snapshot and the current state are intact, so another snapshot repairs this.
            output.log(.error, error.code, error.description)
            creation.damagedSnapshot = journal.snapshot?.id
            return abandonSending(to: node)
        case .chunk(.client, let id, let offset): sendDownloadChunk(bytes, at: offset, of: id, context, &output)
        case .replaced(.client, _): failDownload("another snapshot counts by now", context, &output)
        case .failed(.client, let error):
            output.log(.error, error.code, error.description)
            creation.damagedSnapshot = downloads.reading?.id
            failDownload("its file cannot be read on this node", context, &output)
        case .unknown: break
        }
        return nil
    }

    private mutating func sendChunk(
        _ bytes: RawSpan, at offset: Int, of id: SnapshotID, to node: NodeID, _ peers: borrowing Peers,
        _ context: NodeContext, _ output: inout TurnOutput
    ) {
        guard let route = peers.route(to: node) else { return pauseSending(to: node, context) }
        let timeout = configuration.electionTimeout
        outgoing[node]?.recordSentChunk(bytes.byteCount, now: context.now, resendAfter: timeout)
        let start = output.bytes.count
        SnapshotMessageCodec.encodeFrame(
            chunk: bytes, at: offset, of: SnapshotReference(id), term: context.term, route.envelope, into: &output.bytes
        )
        output.send(from: start, to: route.connection)
    }

    // MARK: Replies

    /// Handles a peer's reply to a chunk.
    /// - Parameter current: The snapshot that the journal has now.
    mutating func handleReply(
        _ reply: SnapshotReply, to reference: SnapshotReference, from node: NodeID, current: SnapshotID?,
        _ context: NodeContext, _ output: inout TurnOutput
    ) -> RaftEvent? {
        guard context.isLeader, outgoing[node]?.reference == reference else { return nil }
        switch reply {
        case .next(let offset): return continueSending(to: node, from: offset, context)
        case .complete: return continueSending(to: node, from: reference.byteCount, context)
        case .busy:
            pauseSending(to: node, heartbeats: 2, context)
            return nil
        case .notNeeded: return abandonSending(to: node)
        case .refused:
            output.log(
                .warning, "snapshot_refused", "node \(node) cannot load snapshot \(reference.id); creating another one")
            creation.damagedSnapshot = current
            return abandonSending(to: node)
        }
    }

    private mutating func continueSending(to node: NodeID, from offset: Int, _ context: NodeContext) -> RaftEvent? {
        guard var transfer = outgoing[node] else { return nil }
        let hasProgressed = transfer.recordProgress(
            offset, now: context.now, bytesPerSecond: bytesPerSecondEach(context), pause: configuration.heartbeat)
        let hasEverything = offset == transfer.id.byteCount
        if hasEverything { transfer.pause(until: context.now + configuration.electionTimeout) }
        outgoing[node] = transfer
        return hasProgressed || hasEverything ? .snapshotProgressed(to: node) : nil
    }

    private mutating func pauseSending(to node: NodeID, heartbeats: Int64 = 1, _ context: NodeContext) {
        let end = context.now + configuration.heartbeat * heartbeats
        outgoing[node]?.pause(until: end)
    }

    private mutating func abandonSending(to node: NodeID) -> RaftEvent {
        outgoing[node] = nil
        return .snapshotFailed(to: node)
    }
}
