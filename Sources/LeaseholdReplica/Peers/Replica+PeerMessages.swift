internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Messages of consensus, and probes of other nodes.
extension Replica {
    // MARK: Receiving

    /// Handles a message of consensus from a node whose handshake is complete.
    mutating func handleRaftMessage(
        _ body: RawSpan, from sender: NodeIdentity, now: TimeReading
    ) throws(ByteDecodingError) {
        let received = try RaftMessageCodec.decode(body, into: &turn.entries)
        guard isInitialized, isValid(received.envelope, from: sender) else { return dropMisdirectedMessage() }
        if sender.node == raft.leader { health.staleness.recordLeaderContact(at: now.monotonic) }
        #if PLANTED_BUGS
        if planted(.readyWithoutRoundTrip), sender.node == raft.leader {
            health.readiness.recordRoundTrip(begunAt: now.monotonic, leaderApplied: .zero, ownApplied: appliedIndex)
        }
        #endif
        let entries = turn.entries
        raft.step(.received(from: sender.node, received.message, entries), now: now, into: &turn.raftEffects)
    }

    /// Whether a message is for this data directory, and from the sender's directory that the membership has.
    ///
    /// Messages of unknown senders are valid: a lagging node must accept a leader that it does not know yet (trap 34).
    func isValid(_ envelope: PeerEnvelope, from sender: NodeIdentity) -> Bool {
        guard envelope.sender == sender, envelope.receiver == identity else { return false }
        guard let member = raft.membership.member(sender.node) else { return true }
        return member.incarnation == sender.incarnation
    }

    /// Counts a message for or from another data directory, which is dropped.
    mutating func dropMisdirectedMessage() {
        output.hit(.misdirectedMessageDropped)
        output.counters.peerMessagesMisdirected &+= 1
    }

    /// Handles a probe: returns it with a report.
    mutating func handlePeerPing(_ body: RawSpan, _ session: Session, now: TimeReading) throws(ByteDecodingError) {
        var ping = try PeerPing(decoding: body)
        ping.report = PeerPing.Report(
            clock: now.monotonic, applied: max(appliedIndex, committedIndex), isDiskLow: journal.isDiskLow)
        if ping.requestsDiskSpace {
            journal.requestSpaceCheck()
            ping.requestsDiskSpace = false
        }
        output.send(to: session.connection) { ping.encodeFrame(into: &$0) }
    }
}
