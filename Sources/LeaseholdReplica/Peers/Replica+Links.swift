package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// The connections that this node keeps to others.
extension Replica {
    // MARK: Events of the driver

    /// Reports that a dial succeeded.
    /// - Parameter address: The address that was dialed. By default the last one.
    package mutating func dialed(
        _ node: NodeID, _ connection: ConnectionID, at address: String? = nil, now: TimeReading
    ) {
        let index = peers.index(of: node)
        let dialedAddress = address ?? index.map { peers[$0].addresses.lastDialed } ?? ""
        guard let index, peers[index].recordDial(connection, at: dialedAddress, now: now.monotonic) else {
            output.append(.close(connection))
            return
        }
        peers[index].advertisedBatch = journal.lastSyncedBatch
        sessions.insert(Session(connection: connection, role: .link(node), openedAt: now.monotonic))
        let hello = PeerHello(
            cluster: cluster, sender: identity,
            // Before the bootstrap an operator may empty the directory and start again, so any incarnation is accepted.
            receiver: NodeIdentity(node: node, incarnation: isInitialized ? peers[index].incarnation : .unknown),
            newestSyncedBatch: journal.lastSyncedBatch, peerAddress: advertisedAddresses.peer,
            clientAddress: advertisedAddresses.client, levels: levels, dialedAddress: dialedAddress)
        output.send(to: connection) { hello.encodeFrame(isResponse: false, into: &$0) }
    }

    /// Reports that a dial failed: it was refused, timed out, or the host is unreachable.
    package mutating func dialFailed(_ node: NodeID, now: TimeReading) {
        guard let index = peers.index(of: node),
            peers[index].recordDialFailure(now: now.monotonic, random: &random)
        else { return }
        reportLostConnection(to: node, now: now)
    }

    /// Handles the end of a connection that this node had dialed.
    mutating func handleLinkClosed(_ node: NodeID, _ connection: ConnectionID, now: TimeReading) {
        guard let index = peers.index(of: node, using: connection) else { return }
        if peers[index].recordLoss(of: connection, now: now.monotonic, random: &random) {
            reportLostConnection(to: node, now: now)
        }
    }

    /// Tells consensus that a connection was closed or refused. If it was the leader's, the leader may have failed.
    mutating func reportLostConnection(to node: NodeID, now: TimeReading) {
        guard isInitialized else { return }
        raft.step(.connectionLost(node), now: now, into: &turn.raftEffects)
    }

    // MARK: Periodic work

    /// Does the periodic work for other nodes, and tells consensus when this node's clock starts or stops to differ.
    mutating func maintainPeers(now: TimeReading) {
        switch stopState {
        case .running, .transferringLeadership:
            let requestsDiskSpace = now.monotonic < health.diskSpace.requestedUntil
            peers.maintain(requestsDiskSpace: requestsDiskSpace, &sessions, &random, now: now.monotonic, &output)
        case .closingJournal, .stopped: break
        }
        if let others = peers.updateClockStatus(in: raft.membership, &output) {
            raft.step(.clockChecked(differingFrom: others), now: now, into: &turn.raftEffects)
            processRaftEffects(now: now)
        }
        if raft.isLeader { peers.logClockVerdicts(&output) }
    }

    /// Handles the response to a probe. That of the leader shows how far this node is behind.
    mutating func handlePingResponse(
        _ body: RawSpan, from node: NodeID, _ connection: ConnectionID, now: TimeReading
    ) throws(ByteDecodingError) {
        let response = try PeerPing(decoding: body)
        guard let probe = peers.handleProbeResponse(response, from: node, connection, now: now.monotonic, &output),
            node == raft.leader
        else { return }
        health.staleness.recordProgress(
            leaderApplied: probe.applied, ownApplied: appliedIndex, probedAt: probe.sentAt, now: now.monotonic)
        health.readiness.recordRoundTrip(begunAt: probe.sentAt, leaderApplied: probe.applied, ownApplied: appliedIndex)
    }
}
