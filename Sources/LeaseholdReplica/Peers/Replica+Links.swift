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

    /// Dials, probes and closes connections that are due.
    mutating func maintainLinks(now: TimeReading) {
        switch stopState {
        case .running, .transferringLeadership: break
        case .closingJournal, .stopped: return
        }
        for index in peers.links.indices {
            if peers[index].openConnection != nil { maintainOpenLink(index, now: now) }
            if let connection = peers[index].timedOutHandshake(now: now.monotonic) {
                output.hit(.outgoingHandshakeTimedOut)
                _ = peers[index].recordLoss(of: connection, now: now.monotonic, random: &random)
                closeConnection(connection)
            }
            if peers[index].isDialDue(now: now.monotonic) {
                let address = peers[index].beginDial(now: now.monotonic)
                output.append(.dial(peers[index].id, address: address))
            }
        }
    }

    private mutating func maintainOpenLink(_ index: Int, now: TimeReading) {
        sendAddressNotice(over: index)
        switch peers[index].nextAction(now: now.monotonic) {
        case .wait: break
        case .probe(let connection):
            let correlation = peers.beginProbe(over: index, now: now.monotonic)
            let requestsDiskSpace = now.monotonic < health.diskSpace.requestedUntil
            let ping = PeerPing(correlation: correlation, requestsDiskSpace: requestsDiskSpace)
            output.send(to: connection) { ping.encodeFrame(into: &$0) }
        case .redial:
            output.hit(.slowLinkRedialed)
            peers[index].beginReplacement(now: now.monotonic)
        case .close(let connection):
            output.hit(.unresponsiveLinkClosed)
            log(.warning, "peer_unresponsive", "node \(peers[index].id) does not respond; reconnecting")
            peers[index].recordOpenConnectionLoss(now: now.monotonic, random: &random)
            closeConnection(connection)
        }
    }

    // MARK: Probes

    /// Handles the response to a probe.
    ///
    /// Its report belongs to that probe and to no other: the other node read its clock, and had applied that much,
    /// between the probe and the response.
    mutating func handlePingResponse(
        _ body: RawSpan, from node: NodeID, _ connection: ConnectionID, now: TimeReading
    ) throws(ByteDecodingError) {
        let response = try PeerPing(decoding: body)
        guard let index = peers.index(of: node, using: connection) else { return }
        guard response.correlation != PeerPing.unsolicited else {
            return peers[index].recordDiskReport(isLow: response.report?.isDiskLow)
        }
        if let probe = peers[index].pendingProbe, probe.correlation == response.correlation {
            peers[index].recordRoundTrip(now.monotonic - probe.at, now: now.monotonic)
            warnIfDistant(index)
            if let report = response.report {
                peers[index].clock.recordExchange(
                    sentAt: probe.at, reading: report.clock, receivedAt: now.monotonic)
                peers[index].recordDiskReport(isLow: report.isDiskLow)
                if node == raft.leader {
                    health.staleness.recordProgress(
                        leaderApplied: report.applied, ownApplied: appliedIndex, probedAt: probe.at,
                        now: now.monotonic)
                    health.readiness.recordRoundTrip(
                        begunAt: probe.at, leaderApplied: report.applied, ownApplied: appliedIndex)
                }
            }
        }
        peers[index].recordProbeResponse()
    }

    /// Warns the operator once if the round trip to another node is too long for the election timeout.
    private mutating func warnIfDistant(_ index: Int) {
        let (roundTrip, timeout) = (peers[index].roundTrip, configuration.electionTimeout)
        guard roundTrip * 2 > timeout, !peers[index].isDistanceLogged else { return }
        peers[index].isDistanceLogged = true
        output.hit(.distanceWarned)
        log(
            .warning, "distant_node",
            "the round trip to node \(peers[index].id) takes \(roundTrip.milliseconds) ms, which is too long for the "
                + "election timeout of \(timeout.milliseconds) ms; restart the nodes, one by one, with --election-timeout "
                + "\(max(1, (roundTrip * 6).milliseconds / 1_000 + 1))s or more")
    }
}
