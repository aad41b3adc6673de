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
            peerAddress: context.ownAddresses.peer, clientAddress: context.ownAddresses.client, levels: context.levels)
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
        // Before the bootstrap an operator may empty the directory and start again, so any incarnation is accepted.
        let incarnation = context.isInitialized ? self[index].incarnation : .unknown
        var hello = hello(to: NodeIdentity(node: node, incarnation: incarnation), context)
        hello.dialedAddress = address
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
        recordAdvertisedAddresses(from: hello, context)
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
        recordAdvertisedAddresses(from: hello, context)
        // What is queued on the replaced connection is still sent.
        if let replaced = self[index].completeHandshake(on: connection, now: now) {
            close(replaced, &sessions, &output)
        }
        if !context.isInitialized || hello.cluster != .uninitialized {
            self[index].incarnation = hello.sender.incarnation
        }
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
        if context.isInitialized, let member = context.raft.membership.member(hello.sender.node),
            member.incarnation != hello.sender.incarnation
        {
            return (
                .wrongNode,
                "the cluster knows node \(member.id) by another data directory; an emptied one joins with a new ID"
            )
        }
        if context.isInitialized,
            let reason = context.levels.conflict(with: hello.levels.supported, of: hello.sender.node)
        {
            return (.levelUnsupported, reason)
        }
        // A directory whose log does not contain its member yet can start under any name.
        if isDeclared, let member = context.raft.membership.member(hello.sender.node),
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
        if refusal.code == .wrongNode, isDeclared { return }
        guard let suppressed = sentRefusals.recordRefusal(of: sender.node, refusal.code, now: now) else { return }
        let note = RefusalLogLimiter.suppressionNote(suppressed)
        output.log(.warning, "peer_refused", "refused node \(sender.node): \(refusal.message)\(note)")
    }

    // MARK: Refused by another node

    /// Handles the error with which another node refuses this one.
    mutating func handleRefusal(
        _ error: ConnectionErrorMessage, on connection: ConnectionID, of index: Int, _ context: PeerContext,
        _ sessions: inout SessionTable, _ random: inout RandomSource, now: MonotonicTime, _ output: inout TurnOutput
    ) throws(StopReason) {
        let (node, wasInOtherCluster) = (self[index].id, self[index].addresses.isInOtherCluster)
        let isOtherCluster = error.code == .wrongCluster
        if context.isInitialized, isOtherCluster { self[index].addresses.recordOtherCluster() }
        _ = self[index].recordLoss(of: connection, now: now, random: &random)
        close(connection, &sessions, &output)
        switch error.code {
        case .levelUnsupported: throw output.logTooOld("node \(node) refuses this one: \(error.message)")
        case .wrongNode where !context.isInitialized, .wrongCluster where !context.isInitialized:
            // The cluster knows this node by another data directory. An empty one has forgotten its votes.
            output.hit(.emptiedDirectoryStopped)
            throw output.logWrongIdentity("node \(node) refuses this empty data directory: \(error.message)")
        case .wrongNode where isDeclared: break
        case _ where isOtherCluster && !isDeclared:
            let message = "node \(node): \(error.message)"
            if !wasInOtherCluster { output.log(.warning, "refused_by_peer", message) }
            guard !hasQuorumInOwnCluster(context.raft.membership) else { return }
            output.log(.error, "wrong_cluster", message)
            throw .wrongIdentity("this data directory is in another cluster than most of its nodes: \(message)")
        default:
            guard let suppressed = receivedRefusals.recordRefusal(of: node, error.code, now: now) else { return }
            let note = RefusalLogLimiter.suppressionNote(suppressed)
            output.log(.warning, "refused_by_peer", "node \(node) refuses this one: \(error.message)\(note)")
        }
    }

    /// Whether a quorum remains without the members at whose addresses nodes of other clusters answer.
    ///
    /// If not, this data directory is in the wrong cluster. A single misconfigured node must not stop healthy ones. Nor
    /// may emptied directories: they belong to no cluster, and object to the expected directory, not to this one.
    private func hasQuorumInOwnCluster(_ membership: Membership) -> Bool {
        membership.isQuorum { voter in !links.contains { $0.id == voter && $0.addresses.isInOtherCluster } }
    }
}
