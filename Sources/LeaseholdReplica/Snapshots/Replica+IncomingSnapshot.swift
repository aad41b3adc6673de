internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Receives a snapshot from the leader and installs it.
extension Replica {
    /// Handles a message about a snapshot from a node whose handshake is complete.
    mutating func handleSnapshotMessage(
        _ body: RawSpan, from sender: NodeIdentity, now: TimeReading
    ) throws(ByteDecodingError) {
        let received = try SnapshotMessageCodec.decode(body)
        guard isInitialized, stopState == .running, isValid(received.envelope, from: sender) else {
            return dropMisdirectedMessage()
        }
        guard received.term == raft.term else { return }
        switch received.content {
        case .piece(let offset, let bytes):
            // Only from the current leader, the only node that receives the result.
            guard raft.leader == sender.node, sender.node != configuration.id, !raft.isRemoved(sender.node) else {
                return
            }
            let (id, content) = (received.reference.id, body.extracting(bytes))
            let reply = receivePiece(content, at: offset, of: id, from: sender.node, now: now)
            sendSnapshotReply(reply, to: received.reference, for: sender.node)
        case .reply(let reply): handleSnapshotReply(reply, to: received.reference, from: sender.node, now: now)
        }
    }

    private mutating func sendSnapshotReply(
        _ reply: SnapshotReply, to reference: SnapshotReference, for node: NodeID
    ) {
        guard let route = peers.route(to: node) else { return output.hit(.messageDroppedWithoutLink) }
        let envelope = PeerEnvelope(sender: identity, receiver: route.receiver)
        let (start, term) = (output.bytes.count, raft.term)
        SnapshotMessageCodec.encodeFrame(reply, to: reference, term: term, envelope, into: &output.bytes)
        output.send(from: start, to: route.connection)
    }

    // MARK: Pieces

    /// Receives a piece. The journal writes it to a file, and it is loaded into a second state beside the current one.
    private mutating func receivePiece(
        _ bytes: RawSpan, at offset: Int, of id: SnapshotID, from sender: NodeID, now: TimeReading
    ) -> SnapshotReply {
        guard isSnapshotNeeded(id) else {
            output.hit(.snapshotNotNeeded)
            return .notNeeded
        }
        // The leader has to create another one.
        guard id != snapshots.incoming.unloadable else { return .refused }
        // A snapshot of the state that is about to be replaced is useless. Nor may another be begun while this one
        // arrives: it would block this one again and again.
        abandonSnapshotCreation()
        snapshots.incoming.recordPiece(now: now.monotonic)
        snapshots.creation.postpone(until: now.monotonic + configuration.electionTimeout * 2)
        switch journal.receiveSnapshot(
            id, from: offset, bytes: bytes, now: now.monotonic, into: &output.diskEffects)
        {
        case .next(let next):
            if next == offset + bytes.byteCount, let reply = loadPiece(bytes, at: offset, of: id, from: sender) {
                return reply
            }
            guard next == snapshots.incoming.loadedBytes else {
                // The file and the loaded state differ. The transfer starts again.
                journal.cancelSnapshot(into: &output.diskEffects)
                snapshots.incoming.abandon()
                return .busy
            }
            return .next(offset: next)
        case .complete: return loadPiece(bytes, at: offset, of: id, from: sender) ?? .complete
        case .notNeeded: return .notNeeded
        case .busy: return .busy
        case .rejected(let error):
            snapshots.incoming.abandon()
            log(.warning, error.code, "node \(raft.leader?.description ?? "?") sends snapshot \(id): \(error)")
            return .refused
        }
    }

    /// Whether a snapshot has entries that this node neither holds nor knows to be committed.
    private func isSnapshotNeeded(_ id: SnapshotID) -> Bool {
        id.lastIndex > raft.commitIndex && raft.log.term(at: id.lastIndex) != id.lastTerm
    }

    /// Loads a piece, if it is the next one.
    /// - Returns: The reply if the snapshot cannot be loaded.
    private mutating func loadPiece(
        _ bytes: RawSpan, at offset: Int, of id: SnapshotID, from sender: NodeID
    ) -> SnapshotReply? {
        if snapshots.incoming.begin(id, from: sender, random: &random, knownLevel: configuration.knownLevel) {
            output.hit(.snapshotReceiptStarted)
        }
        do throws(IncomingSnapshot.LoadError) {
            try snapshots.incoming.load(bytes, at: offset)
            return nil
        } catch {
            snapshots.incoming.abandon()
            journal.cancelSnapshot(into: &output.diskEffects)
            handleLoadError(error, of: id)
            return .refused
        }
    }

    private mutating func handleLoadError(_ error: IncomingSnapshot.LoadError, of id: SnapshotID) {
        if error.isUnsupported {
            // The leader would send it again and again, and this node cannot continue with its own state.
            stopAsTooOld("the cluster's state is of a later version: \(error.description)")
        } else {
            log(.error, error.code, "snapshot \(id) cannot be loaded: \(error.description)")
        }
    }

    /// Abandons a snapshot whose transfer has stopped, because it blocks every other one. The log has caught up after
    /// all, another node leads, or this one does.
    mutating func abandonStalledIncomingSnapshot(now: TimeReading) {
        guard let id = journal.receivingSnapshot else { return }
        #if PLANTED_BUGS
        guard !planted(.partialSnapshotKept) else { return }
        #endif
        let isObsolete = id.lastIndex <= appliedIndex || raft.isLeader
        guard isObsolete || now.monotonic >= snapshots.incoming.deadline else { return }
        output.hit(.snapshotReceiptAbandoned)
        snapshots.incoming.abandon()
        journal.cancelSnapshot(into: &output.diskEffects)
    }

    // MARK: Installation

    /// Handles that a snapshot is complete and durable. Consensus decides whether it is still needed.
    mutating func handleReceivedSnapshot(_ snapshot: DurableSnapshot, now: TimeReading) {
        // Entries that were committed in this turn are applied first. The log may be removed after this (trap 38).
        processRaftEffects(now: now)
        guard let incoming = snapshots.incoming.takeLoading(), incoming.id == snapshot.id,
            isSnapshotNeeded(snapshot.id), stopState == .running
        else {
            output.hit(.snapshotDiscarded)
            return journal.discardReceivedSnapshot(into: &output.diskEffects)
        }
        let sender = incoming.sender
        do throws(IncomingSnapshot.LoadError) {
            let metadata = try snapshots.incoming.finish(incoming)
            raft.step(.snapshotReceived(from: sender, metadata), now: now, into: &turn.raftEffects)
            processRaftEffects(now: now)
        } catch {
            handleLoadError(error, of: snapshot.id)
        }
        guard snapshots.incoming.hasReceived || raft.commitIndex < snapshot.id.lastIndex else { return }
        output.hit(.snapshotDiscarded)
        _ = snapshots.incoming.takeReceived()
        journal.discardReceivedSnapshot(into: &output.diskEffects)
    }

    /// Replaces the state with that of a received snapshot, between two entries (trap 38). No request waits for an
    /// earlier entry, because this node does not lead.
    mutating func installSnapshot(_ metadata: SnapshotMetadata, now: TimeReading) {
        guard var state = snapshots.incoming.takeReceived() else {
            preconditionFailure("consensus installs the snapshot that was just received")
        }
        state.machine.mergeMarks(from: machine)
        #if PLANTED_BUGS
        state.machine.plantedBugState.begin(at: configuration.id)
        #endif
        abandonSnapshotCreation()
        machine = state.machine
        applied = AppliedPosition(index: metadata.index, logTime: metadata.logTime)
        watches.reset(after: metadata.index)
        audit?.recordSnapshot(at: metadata.index, metadata.membership)
        enforceRights()
        enforceCredentials()
        if !state.bootstrapEntry.isEmpty { bootstrap.payload = state.bootstrapEntry }
        output.hit(.snapshotInstalled)
        output.counters.snapshotsInstalled &+= 1
        log(.info, "snapshot_installed", "installed the state of entry \(metadata.index)")
        updateLinks()
    }
}
