package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
package import LeaseholdWire
internal import Raft

/// Connects ``Peers`` with the driver, consensus and the journal.
extension Replica {
    var peerContext: PeerContext { PeerContext(raft: raft, cluster: cluster, levels: levels) }

    // MARK: Events of the driver

    /// Reports that a dial succeeded.
    /// - Parameter address: The address that was dialed. By default the last one.
    package mutating func dialed(
        _ target: DialTarget, _ connection: ConnectionID, at address: String? = nil, now: TimeReading
    ) {
        switch target {
        case .declared(let name):
            let context = automationContext(at: now)
            automation.value.handleDial(of: name, at: address ?? name, connection, context, &sessions, &output)
        case .member(let node):
            health.outages.recordDial(of: node)
            peers.beginHandshake(
                with: node, on: connection, at: address, peerContext, &sessions, now: now.monotonic, &output)
        }
    }

    /// Reports that a dial failed: it was refused, timed out, or the host is unreachable.
    /// - Parameter error: Counts only if `address` is the node's name. Its other addresses may be out of date.
    package mutating func dialFailed(
        _ target: DialTarget, at address: String = "", with error: LinkError = .noAnswer, now: TimeReading
    ) {
        switch target {
        case .declared(let name): automation.value.handleDialFailure(of: name, at: address, error, now: now.monotonic)
        case .member(let node):
            if peers[node]?.addresses.primary == address { health.outages.recordError(error, of: node) }
            guard let index = peers.index(of: node), peers[index].recordDialFailure(now: now.monotonic, random: &random)
            else { return }
            reportLostConnection(to: node, now: now)
        }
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

    // MARK: Handshakes

    /// Handles the handshake of a node that has connected to this one.
    mutating func handlePeerHello(_ body: RawSpan, _ session: Session, now: TimeReading) throws(ByteDecodingError) {
        let protocols = try ProtocolRange(ofHello: body)
        guard let version = protocols.newestCommonVersion(with: .current) else {
            let reason = ProtocolRange.current.incompatibilityMessage(for: protocols, protocolName: "peer")
            return refuseConnection(session.connection, .protocolUnsupported, reason)
        }
        let hello = try PeerHello(decoding: body)
        // The ID of an empty declared node means nothing yet.
        guard isInitialized, !peers.isWithdrawn else { return closeConnection(session.connection) }
        do throws(StopReason) {
            guard try peers.accept(hello, on: session, peerContext, &sessions, now: now.monotonic, &output) else {
                return
            }
        } catch { return terminate(error) }
        if peers.registerUnknownPeer(hello, on: session.connection, peerContext) {
            output.hit(.unknownPeerConnected)
            updateLinks()
        }
        if let address = session.sourceAddress(ofPeerAt: hello.peerAddress) {
            peers.recordSourceAddress(address, of: hello.sender.node, now: now.monotonic, &output)
        }
        var response = peers.hello(to: hello.sender, peerContext)
        response.protocols = ProtocolRange(oldest: version, newest: version)
        output.send(to: session.connection) { response.encodeFrame(isResponse: true, into: &$0) }
    }

    /// Handles the response to this node's handshake.
    mutating func handlePeerHelloResponse(
        _ hello: PeerHello, from node: NodeID, _ connection: ConnectionID, now: MonotonicTime
    ) {
        guard let link = peers.index(of: node, using: connection) else { return closeConnection(connection) }
        do throws(StopReason) {
            try peers.acceptResponse(
                hello, on: connection, of: link, peerContext, &sessions, &random, now: now, &output)
        } catch { terminate(error) }
    }

    /// Handles the error with which another node refuses this one.
    mutating func handlePeerRefusal(
        _ refusal: ConnectionErrorMessage, from node: NodeID, _ connection: ConnectionID, now: MonotonicTime
    ) {
        guard let link = peers.index(of: node, using: connection) else { return closeConnection(connection) }
        if refusal.code != .wrongNode {
            health.outages.recordError(LinkError(.refused, "refused: \(refusal.message)"), of: node)
        }
        do throws(StopReason) {
            try peers.handleRefusal(
                refusal, on: connection, of: link, &sessions, &random, now: now, &output)
        } catch { terminate(error) }
    }

    // MARK: Links

    mutating func updateLinks() { peers.updateLinks(peerContext, &sessions, &output) }

    /// Updates the links if the membership has changed since the last time.
    mutating func updateLinksIfMembershipChanged() {
        guard isInitialized else { return }
        let version = raft.contactsVersion
        let hasChanged = version != peers.linkedVersion
        peers.linkedVersion = version
        if hasChanged {
            updateLinks()
            enforceProofs()
        }
        // A commit changes no link, but it decides whether this node was removed.
        if operations.recordCommittedMembership(raft.membershipChangeInProgress == nil) || hasChanged {
            operations.logRemoval(of: configuration.id, raft, &output)
        }
    }

    /// Forgets the unknown nodes of a connection that has ended.
    mutating func forgetPeers(on connection: ConnectionID) {
        if peers.forgetPeers(on: connection) { updateLinks() }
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
        let mayTransfer = health.date.allowsTransfer(isLeader: raft.isLeader, now: now.monotonic)
        guard health.date.update(peers, raft.membership, now: now, &output), mayTransfer,
            !health.date.outvoting.isEmpty,
            stopState == .running, !raft.isTransferring, let target = successorWithCorrectDate(now: now.monotonic)
        else { return }
        health.date.recordTransfer(now: now.monotonic)
        log(.info, "clock_transfer", "transferring leadership to node \(target), which has the date of the majority")
        startTransfer(to: target, now: now)
        processRaftEffects(now: now)
    }

    /// A wrong date is no emergency. So a voter whose link comes and goes is left out: its failure would be an outage.
    private func successorWithCorrectDate(now: MonotonicTime) -> NodeID? {
        verdict?.bestSuccessor(of: raft) {
            $0.isCaughtUp && health.date.outvoting.contains($0.id) && peers[$0.id]?.isLossy(at: now) == false
        }
    }

    // MARK: Messages

    /// Handles a message of consensus from a node whose handshake is complete.
    mutating func handleRaftMessage(
        _ body: RawSpan, from sender: NodeIdentity, now: TimeReading
    ) throws(ByteDecodingError) {
        let received = try RaftMessageCodec.decode(body, into: &turn.entries)
        guard isInitialized, peers.admit(received.envelope, from: sender, raft) else {
            return output.hit(.misdirectedMessageDropped)
        }
        if sender.node == raft.leader { health.staleness.recordLeaderContact(at: now.monotonic) }
        let entries = turn.entries
        raft.step(.received(from: sender.node, received.message, entries), now: now, into: &turn.raftEffects)
    }

    /// Handles a probe: returns it with a report.
    mutating func handlePeerPing(_ body: RawSpan, from sender: NodeID, _ session: Session, now: TimeReading)
        throws(ByteDecodingError)
    {
        var ping = try PeerPing(decoding: body)
        ping.report = pingReport(for: sender, now: now.monotonic, date: now.wall)
        if ping.requestsDiskSpace {
            journal.requestSpaceCheck()
            ping.requestsDiskSpace = false
        }
        output.send(to: session.connection) { ping.encodeFrame(into: &$0) }
    }

    func pingReport(for receiver: NodeID?, now: MonotonicTime, date: WallTime = .zero) -> PeerPing.Report {
        let isLagging = receiver != nil && raft.peers.contains { $0.id == receiver && $0.isLagging }
        return PeerPing.Report(
            clock: now, applied: max(appliedIndex, committedIndex), isDiskLow: journal.isDiskLow, date: date,
            mustStore: isLagging ? raft.lastIndex : .zero, links: peers.connected)
    }

    /// Shows a node that its data arrives. On a slow link, its probes wait behind that data for seconds.
    mutating func acknowledgeBulkData(on connection: ConnectionID, now: MonotonicTime) {
        guard case .peer(let sender) = sessions[connection]?.role, let link = peers.index(of: sender.node),
            peers[link].acknowledgements.allow(now: now)
        else { return }
        let acknowledgement = PeerPing(correlation: PeerPing.unsolicited, report: pingReport(for: nil, now: now))
        output.send(to: connection) { acknowledgement.encodeFrame(into: &$0) }
    }

    /// Handles the response to a probe. That of the leader shows how far this node is behind.
    mutating func handlePingResponse(
        _ body: RawSpan, from node: NodeID, _ connection: ConnectionID, now: TimeReading
    ) throws(ByteDecodingError) {
        let response = try PeerPing(decoding: body)
        if response.correlation == PeerPing.unsolicited {
            snapshots.outgoing[node]?.postponeResend(until: now.monotonic + configuration.electionTimeout)
        }
        guard let probe = peers.handleProbeResponse(response, from: node, connection, now: now.monotonic, &output),
            node == raft.leader
        else { return }
        health.staleness.recordProgress(
            leaderApplied: probe.applied, ownApplied: appliedIndex, probedAt: probe.sentAt, now: now.monotonic)
        health.readiness.mustStore = response.report?.mustStore ?? .zero
        guard raft.membership.isQuorum({ $0 == configuration.id || peers.connection(to: $0) != nil }) else { return }
        health.readiness.recordRoundTrip(begunAt: probe.sentAt, leaderApplied: probe.applied, ownApplied: appliedIndex)
    }
}
