internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Connects ``SnapshotTransfers`` with consensus, and installs received snapshots.
extension Replica {
    mutating func maintainSnapshots(now: TimeReading) {
        // Releases the log that the journal has removed: only entries before a durable snapshot (trap 37).
        let removed = journal.firstIndex.previous
        if isInitialized, stopState == .running, removed > raft.log.compactedPosition.index {
            raft.step(.compact(through: removed), now: now, into: &turn.raftEffects)
            processRaftEffects(now: now)
        }
        let failed = snapshots.maintain(
            &machine, &journal, &audit, raft, peers, bootstrapEntry: bootstrap.payload, context(at: now.monotonic),
            &output)
        if machine.snapshotDigestError != 0 { health.integrity.recordDigestError(machine.snapshotDigestError, &output) }
        for node in failed { raft.step(.snapshotFailed(to: node), now: now, into: &turn.raftEffects) }
    }

    /// Handles a request to begin or continue a download.
    mutating func handleSnapshotRequest(_ body: RawSpan, _ requester: Requester, now: TimeReading) {
        let request: SnapshotRequest
        do throws(ByteDecodingError) { request = try SnapshotRequest(decoding: body) } catch {
            let code: ErrorCode = error == .unsupported ? .notSupported : .malformed
            return refuseRequest(requester, with: Refusal(code, message: "the request cannot be read"))
        }
        guard stopState == .running else {
            return refuseRequest(requester, with: .stopping)
        }
        let context = context(at: now.monotonic)
        switch request {
        case .begin(let index, let timeout):
            let needsEntry = snapshots.beginDownload(
                atLeast: index, timeout: timeout, requester, &journal, context, &output)
            if needsEntry, raft.isLeader, proposals.pulse.inFlight == nil { _ = appendPulse(now: now) }
        case .chunk(let reference, let offset, let count):
            let chunk = SnapshotDownloads.ChunkRequest(
                requester: requester, id: reference.id, offset: offset, count: count)
            snapshots.enqueueChunk(chunk, journal, context, &output)
        }
    }

    /// Handles a message about a snapshot from a node whose handshake is complete.
    mutating func handleSnapshotMessage(
        _ body: RawSpan, from sender: NodeIdentity, now: TimeReading
    ) throws(ByteDecodingError) {
        let received = try SnapshotMessageCodec.decode(body)
        guard isInitialized, stopState == .running, peers.admit(received.envelope, from: sender, raft) else {
            return output.hit(.misdirectedMessageDropped)
        }
        guard received.term == raft.term else { return }
        switch received.content {
        case .chunk(let offset, let bytes):
            // Only from the leader of this term. On a slow link, its heartbeats wait behind the chunk for longer than
            // the election timeout, so this node may have forgotten it. That is safe: a snapshot is committed.
            let isFromLeader = raft.leader == sender.node || raft.leader == nil
            guard isFromLeader, sender.node != configuration.id, !raft.isRemoved(sender.node) else { return }
            var reply = SnapshotReply.refused
            do throws(IncomingSnapshot.LoadError) {
                reply = try snapshots.receiveChunk(
                    body.extracting(bytes), at: offset, of: received.reference.id, from: sender.node, raft, &machine,
                    &journal, &random, context(at: now.monotonic), &output)
            } catch { handleLoadError(error, of: received.reference.id) }
            guard let route = peers.route(to: sender.node) else { return output.hit(.messageDroppedWithoutLink) }
            output.send(to: route.connection) {
                SnapshotMessageCodec.encodeFrame(
                    reply, to: received.reference, term: received.term, route.envelope, into: &$0)
            }
        case .reply(let reply):
            let event = snapshots.handleReply(
                reply, to: received.reference, from: sender.node, current: journal.snapshot?.id,
                context(at: now.monotonic), &output)
            if let event { raft.step(event, now: now, into: &turn.raftEffects) }
        }
    }

    private mutating func handleLoadError(_ error: IncomingSnapshot.LoadError, of id: SnapshotID) {
        if error.isUnsupported {
            // The leader would send it again and again, and this node cannot continue with its own state.
            terminate(output.logTooOld("the cluster's state is of a later version: \(error.description)"))
        } else {
            log(.error, error.code, "snapshot \(id) cannot be loaded: \(error.description)")
        }
    }

    // MARK: Installation

    /// Handles that a snapshot is complete and durable. Consensus decides whether it is still needed.
    mutating func handleReceivedSnapshot(_ snapshot: DurableSnapshot, now: TimeReading) {
        // Entries that were committed in this turn are applied first. The log may be removed after this (trap 38).
        processRaftEffects(now: now)
        guard let incoming = snapshots.incoming.takeLoading(), incoming.id == snapshot.id,
            raft.needsSnapshot(snapshot.id), stopState == .running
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
        snapshots.abandonCreation(&machine, &output)
        machine = state.machine
        health.integrity.reset()
        applied = AppliedPosition(index: metadata.index, logTime: metadata.logTime)
        watches.reset(after: metadata.index)
        audit?.recordSnapshot(at: metadata.index, metadata.membership)
        enforceRights()
        enforceProofs()
        if !state.bootstrapEntry.isEmpty { bootstrap.payload = state.bootstrapEntry }
        output.hit(.snapshotInstalled)
        output.counters.snapshotsInstalled &+= 1
        log(.info, "snapshot_installed", "installed the state of entry \(metadata.index)")
        updateLinks()
    }
}
