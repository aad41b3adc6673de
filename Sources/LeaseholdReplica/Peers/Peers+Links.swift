internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Keeps the links open, and sends over them.
extension Peers {
    // MARK: Periodic work

    /// When a link needs attention next.
    var deadline: MonotonicTime {
        var deadline = MonotonicTime.never
        for index in links.indices { deadline = min(deadline, links[index].deadline) }
        return deadline
    }

    /// Dials, probes and closes the connections that are due.
    /// - Parameter requestsDiskSpace: Whether probes ask the other nodes to check for free space.
    mutating func maintain(
        requestsDiskSpace: Bool, _ sessions: inout SessionTable, _ random: inout RandomSource, now: MonotonicTime,
        _ output: inout TurnOutput
    ) {
        for index in links.indices {
            if self[index].openConnection != nil {
                maintainOpenLink(index, requestsDiskSpace: requestsDiskSpace, &sessions, &random, now: now, &output)
            }
            if let connection = self[index].timedOutHandshake(now: now) {
                output.hit(.outgoingHandshakeTimedOut)
                _ = self[index].recordLoss(of: connection, now: now, random: &random)
                close(connection, &sessions, &output)
            }
            if self[index].isDialDue(now: now) {
                let address = self[index].beginDial(now: now)
                output.append(.dial(.member(self[index].id), address: address))
            }
        }
    }

    private mutating func maintainOpenLink(
        _ index: Int, requestsDiskSpace: Bool, _ sessions: inout SessionTable, _ random: inout RandomSource,
        now: MonotonicTime, _ output: inout TurnOutput
    ) {
        switch self[index].nextAction(now: now) {
        case .wait: break
        case .probe(let connection):
            let correlation = beginProbe(over: index, now: now)
            let ping = PeerPing(correlation: correlation, requestsDiskSpace: requestsDiskSpace)
            output.send(to: connection) { ping.encodeFrame(into: &$0) }
        case .redial:
            output.hit(.slowLinkRedialed)
            self[index].beginReplacement(now: now)
        case .close(let connection):
            output.hit(.unresponsiveLinkClosed)
            output.log(.warning, "peer_unresponsive", "node \(self[index].id) does not respond; reconnecting")
            self[index].recordOpenConnectionLoss(now: now, random: &random)
            close(connection, &sessions, &output)
        }
    }

    /// Closes the connection of a link or a handshake. It carries no requests or watches that would have to end.
    func close(
        _ connection: ConnectionID, with error: HandshakeRefusal? = nil, _ sessions: inout SessionTable,
        _ output: inout TurnOutput
    ) {
        if let error { output.refuseConnection(connection, error.code, error.message) }
        _ = sessions.remove(connection)
        output.append(.close(connection))
    }

    // MARK: Probes

    /// Handles the response to a probe.
    ///
    /// Its report belongs to that probe and to no other: the other node read its clock, and had applied that much,
    /// between the probe and the response.
    /// - Returns: When the probe was sent, and what the other node had applied. Nil for any other response.
    mutating func handleProbeResponse(
        _ response: PeerPing, from node: NodeID, _ connection: ConnectionID, now: MonotonicTime,
        _ output: inout TurnOutput
    ) -> (sentAt: MonotonicTime, applied: LogIndex)? {
        guard let index = index(of: node, using: connection) else { return nil }
        if let report = response.report { self[index].recordReport(report, now: now) }
        guard response.correlation != PeerPing.unsolicited else {
            self[index].recordAcknowledgement(now: now)
            return nil
        }
        defer { self[index].recordProbeResponse() }
        guard let probe = self[index].pendingProbe, probe.correlation == response.correlation else { return nil }
        self[index].recordProbeRoundTrip(since: probe.at, now: now)
        warnIfDistant(index, &output)
        guard let report = response.report else { return nil }
        self[index].clock.recordExchange(sentAt: probe.at, reading: report.clock, receivedAt: now)
        // A response that has waited for a paused process would show a date in the past.
        if now - probe.at < DateComparison.maxRoundTrip, report.date != .zero { self[index].date = (report.date, now) }
        return (probe.at, report.applied)
    }

    /// Warns the operator once if the round trip to another node is too long for the election timeout.
    private mutating func warnIfDistant(_ index: Int, _ output: inout TurnOutput) {
        let (roundTrip, timeout) = (self[index].roundTrip, electionTimeout)
        guard roundTrip > timeout * 9 / 10, !self[index].isDistanceLogged else { return }
        self[index].isDistanceLogged = true
        output.hit(.distanceWarned)
        output.log(
            .warning, "peer_distant",
            "the round trip to node \(self[index].id) takes \(roundTrip.milliseconds) ms, which is too long for the "
                + "election timeout of \(timeout.milliseconds) ms; restart the nodes, one by one, with --election-timeout "
                + "\(max(1, (roundTrip * 6).milliseconds / 1_000 + 1))s or more")
    }

    // MARK: Messages

    /// Whether a message is for this data directory, and from the sender's directory that the membership has and not a
    /// copy of it. Adds the message to the evidence.
    ///
    /// Messages of unknown senders are valid: a lagging node must accept a leader that it does not know yet (trap 34).
    mutating func admit(_ envelope: PeerEnvelope, from sender: NodeIdentity, _ raft: borrowing RaftNode) -> Bool {
        guard envelope.sender == sender, envelope.receiver == own else { return false }
        guard let member = raft.membership.member(sender.node) else { return true }
        guard member.incarnation == sender.incarnation else { return false }
        // Before its own handshake, this node cannot tell a clone from the declared node, and could not answer either.
        guard let index = index(withEvidenceOf: sender) else { return false }
        return self[index].evidence?.recordMessage(envelope.progress) == true
    }

    /// Sends a message of consensus. Without a connection it is dropped, which consensus tolerates.
    func send(
        _ message: RaftMessage, to node: NodeID, from first: LogIndex, source: EntrySource, _ raft: borrowing RaftNode,
        readBack: borrowing EntryBatch, _ output: inout TurnOutput
    ) {
        guard let route = self.route(to: node) else { return output.hit(.messageDroppedWithoutLink) }
        let start = output.bytes.count
        guard case .appendEntries(_, _, _, _, let count) = message.body, count > 0 else {
            RaftMessageCodec.encodeFrame(message, route.envelope, into: &output.bytes)
            return output.send(from: start, to: route.connection)
        }
        let frame = RaftMessageCodec.begin(message, route.envelope, in: &output.bytes)
        switch source {
        case .log: raft.log.copyEntries(first..<first + UInt64(count), into: &output.bytes)
        case .readBack: readBack.copyEntries(count, into: &output.bytes)
        }
        guard FrameWriter.finish(at: frame, in: &output.bytes) else { return }
        output.send(from: start, to: route.connection)
    }
}
