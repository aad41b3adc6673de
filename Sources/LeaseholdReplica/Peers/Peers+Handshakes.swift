internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Handshakes between nodes. A function throws if the handshake shows that this node has to stop.
extension Peers {
    /// This node's side of a handshake.
    func hello(to receiver: NodeIdentity, _ context: PeerContext) -> PeerHello {
        PeerHello(
            cluster: context.cluster, sender: own, receiver: receiver, progress: progress,
            peerAddress: addresses.peerAddress, clientAddress: addresses.clientAddress, levels: context.levels)
    }

    /// Begins the handshake on a dialed connection, or closes it if it is no longer needed.
    mutating func beginHandshake(
        with node: NodeID, on connection: ConnectionID, at address: String?, _ context: PeerContext,
        _ sessions: inout SessionTable, now: MonotonicTime, _ output: inout TurnOutput
    ) {
        guard let index = index(of: node) else { return output.append(.close(connection)) }
        let address = address ?? self[index].addresses.lastDialed
        guard self[index].recordDial(connection, at: address, now: now) else {
            return output.append(.close(connection))
        }
        self[index].expectedBatch = self[index].evidence?.batch ?? 0
        sessions.insert(Session(connection: connection, role: .link(node), openedAt: now))
        let hello = hello(to: NodeIdentity(node: node, incarnation: self[index].incarnation), context)
        output.send(to: connection) { hello.encodeFrame(isResponse: false, into: &$0) }
    }

    /// Checks the handshake of a node that has connected to this one.
    /// - Returns: False if the connection was closed.
    mutating func accept(
        _ hello: PeerHello, on session: Session, _ context: PeerContext, _ sessions: inout SessionTable,
        now: MonotonicTime, _ output: inout TurnOutput
    ) throws(StopReason) -> Bool {
        let connection = session.connection
        // First of all: nothing that the hello says may count if its sender is not who it claims to be.
        if let message = certificateRefusal(of: hello, as: session.identity, context) {
            close(connection, with: (.authentication, message), &sessions, &output)
            return false
        }
        let refusal = refusal(of: hello, context)
        if refusal == nil || refusal?.code == .levelUnsupported { try recordLevels(from: hello, context, &output) }
        if let refusal {
            logRefusal(refusal, of: hello.sender, now: now, &output)
            close(connection, with: refusal, &sessions, &output)
            return false
        }
        sessions.update(connection) { $0.role = .peer(hello.sender) }
        return true
    }

    /// Checks the response to this node's handshake. Afterwards messages can be sent.
    mutating func acceptResponse(
        _ hello: PeerHello, on connection: ConnectionID, of index: Int, _ context: PeerContext,
        _ sessions: inout SessionTable, _ random: inout RandomSource, now: MonotonicTime, _ output: inout TurnOutput
    ) throws(StopReason) {
        // A duplicate would look like a rollback beside the handshake of a replacement.
        guard self[index].openConnection != connection else { return }
        let wrongNode: HandshakeRefusal = (.wrongNode, "another node answers at this address than was meant")
        let refusal = hello.sender.node == self[index].id ? refusal(of: hello, context) : wrongNode
        if refusal == nil || refusal?.code == .levelUnsupported { try recordLevels(from: hello, context, &output) }
        if let refusal {
            _ = self[index].recordLoss(of: connection, now: now, random: &random)
            close(connection, with: refusal.code == .levelUnsupported ? refusal : wrongNode, &sessions, &output)
            return
        }
        if let refusal = recordProgress(from: hello, of: index) {
            logRefusal(refusal, of: hello.sender, now: now, &output)
            _ = self[index].recordLoss(of: connection, now: now, random: &random)
            return close(connection, with: refusal, &sessions, &output)
        }
        // What is queued on the replaced connection is still sent.
        if let replaced = self[index].completeHandshake(on: connection, now: now) {
            close(replaced, &sessions, &output)
        }
        if hello.cluster != .uninitialized { self[index].incarnation = hello.sender.incarnation }
    }

    /// Adds the response to a handshake to the evidence. Returns a refusal if its sender may be a copy.
    private mutating func recordProgress(from hello: PeerHello, of index: Int) -> HandshakeRefusal? {
        let known = self.index(withEvidenceOf: hello.sender).flatMap { self[$0].evidence }
        var evidence = known ?? DirectoryEvidence(hello.progress, of: hello.sender.incarnation)
        defer { self[index].evidence = evidence }
        let (expected, isAtName) = (
            known == nil ? 0 : self[index].expectedBatch, self[index].addresses.isHandshakeAtPrimary
        )
        if self[index].keepsProcess(evidence.process, against: hello.progress.process) {
            return (.wrongNode, "another process with its data directory is still connected")
        }
        if evidence.recordHandshake(hello.progress, expected: expected, isAtName: isAtName) { return nil }
        return (
            .diskRolledBack,
            "its data directory was rolled back or copied: it has started at batch \(hello.progress.recoveredBatch), and "
                + "this node has seen batch \(evidence.batch)"
        )
    }

    /// Records the levels that another node reports. Those of a removed node cannot stop this one.
    private mutating func recordLevels(
        from hello: PeerHello, _ context: PeerContext, _ output: inout TurnOutput
    ) throws(StopReason) {
        if let index = index(of: hello.sender.node) { self[index].knownLevel = hello.levels.supported }
        guard hello.levels.active > context.levels.supported, !context.raft.isRemoved(hello.sender.node) else { return }
        throw output.logTooOld(
            "node \(hello.sender.node) reports that the cluster uses commands of level \(hello.levels.active), and this "
                + "version supports levels up to \(context.levels.supported): start a later version")
    }

    // MARK: Refused by this node

    typealias HandshakeRefusal = (code: ConnectionErrorCode, message: String)

    /// Why this node does not talk to another one, if so.
    private func refusal(of hello: PeerHello, _ context: PeerContext) -> HandshakeRefusal? {
        if hello.receiver.node != own.node {
            return (.wrongNode, "node \(hello.receiver.node) was meant, and this is node \(own.node)")
        }
        if hello.cluster != .uninitialized, context.cluster != .uninitialized, hello.cluster != context.cluster {
            return (.wrongCluster, "this node belongs to cluster \(context.cluster), not to \(hello.cluster)")
        }
        if hello.receiver.incarnation != .unknown, hello.receiver.incarnation != own.incarnation {
            return (.wrongNode, "another data directory of node \(own.node) was meant")
        }
        if let member = context.raft.membership.member(hello.sender.node),
            member.incarnation != hello.sender.incarnation
        {
            return (
                .wrongNode,
                "the cluster knows node \(member.id) by another data directory; an emptied one joins with a new ID"
            )
        }
        if let reason = context.levels.conflict(with: hello.levels.supported, of: hello.sender.node) {
            return (.levelUnsupported, reason)
        }
        // A directory whose log does not contain its member yet can start under any name.
        if let member = context.raft.membership.member(hello.sender.node),
            member.peerAddress != hello.peerAddress
        {
            return (.wrongNode, "node \(member.id) is \(member.peerAddress); a new name needs an empty directory")
        }
        return nil
    }

    /// Logs that this node has refused the handshake of another one.
    private mutating func logRefusal(
        _ refusal: HandshakeRefusal, of sender: NodeIdentity, now: MonotonicTime,
        _ output: inout TurnOutput
    ) {
        switch refusal.code {
        case .levelUnsupported: output.hit(.oldProgramRefused)
        case .wrongNode: output.hit(.incarnationRefused)
        case .diskRolledBack: output.hit(.rolledBackRefused)
        default: break
        }
        // A name outlives the directories behind it, so meeting another one there is no error.
        if refusal.code == .wrongNode { return }
        guard let suppressed = sentRefusals.recordRefusal(of: sender.node, refusal.code, now: now) else { return }
        let note = RefusalLogLimiter.suppressionNote(suppressed)
        output.log(.warning, "peer_refused", "refused node \(sender.node): \(refusal.message)\(note)")
    }

    // MARK: Refused by another node

    /// Handles the error with which another node refuses this one.
    mutating func handleRefusal(
        _ error: ConnectionErrorMessage, on connection: ConnectionID, of index: Int,
        _ sessions: inout SessionTable, _ random: inout RandomSource, now: MonotonicTime, _ output: inout TurnOutput
    ) throws(StopReason) {
        let node = self[index].id
        _ = self[index].recordLoss(of: connection, now: now, random: &random)
        close(connection, &sessions, &output)
        switch error.code {
        case .levelUnsupported: throw output.logTooOld("node \(node) refuses this one: \(error.message)")
        case .wrongNode: break
        default:
            guard let suppressed = receivedRefusals.recordRefusal(of: node, error.code, now: now) else { return }
            let note = RefusalLogLimiter.suppressionNote(suppressed)
            output.log(.warning, "refused_by_peer", "node \(node) refuses this one: \(error.message)\(note)")
        }
    }
}
