internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Handshakes between nodes.
extension Replica {
    /// Handles the handshake of a node that has connected to this one.
    mutating func handlePeerHello(
        _ body: RawSpan, _ session: Session, now: TimeReading
    ) throws(ByteDecodingError) {
        let protocols = try ProtocolRange(ofHello: body)
        guard let version = protocols.newestCommonVersion(with: .current) else {
            let reason = ProtocolRange.current.incompatibilityMessage(for: protocols, protocolName: "peer")
            return refuseConnection(session.connection, .protocolUnsupported, reason)
        }
        let hello = try PeerHello(decoding: body)
        // First of all: nothing that the hello says may count if its sender is not who it claims to be.
        if case .node(let verified) = session.principal.kind, verified != hello.sender.node {
            return refuseConnection(
                session.connection, .authentication,
                "the certificate is that of node \(verified), and not of node \(hello.sender.node)")
        }
        let refusal = handshakeRefusal(for: hello)
        if refusal == nil || refusal?.code == .levelUnsupported, !updatePeerLevels(from: hello) { return }
        if peers.awaitsClusterConfirmation {
            // While it is unknown whose directory this is, a refusal could stop nodes that are in the right cluster.
            guard refusal == nil, confirmsCluster(hello) else { return closeConnection(session.connection) }
            confirmCluster(by: hello.sender.node)
        }
        if let refusal {
            peers.logRefusal(refusal, of: hello.sender, sessions, now: now.monotonic, &output)
            return refuseConnection(session.connection, refusal.code, refusal.message)
        }
        peers.recordBatch(hello.newestSyncedBatch, of: hello.sender)
        sessions.update(session.connection) { $0.role = .peer(hello.sender) }
        recordAdvertisedAddresses(from: hello)
        registerUninitializedPeer(hello, on: session.connection)
        registerUnknownPeer(hello, on: session.connection)
        let response = PeerHello(
            protocols: ProtocolRange(oldest: version, newest: version), cluster: cluster, sender: identity,
            receiver: hello.sender,
            newestSyncedBatch: journal.lastSyncedBatch, peerAddress: advertisedAddresses.peer,
            clientAddress: advertisedAddresses.client, levels: levels)
        output.send(to: session.connection) { response.encodeFrame(isResponse: true, into: &$0) }
    }

    /// Handles the response to this node's handshake. Afterwards messages can be sent.
    mutating func handlePeerHelloResponse(
        _ body: RawSpan, from node: NodeID, _ session: Session, now: TimeReading
    ) throws(ByteDecodingError) {
        let hello = try PeerHello(decoding: body)
        guard let index = peers.index(of: node, using: session.connection) else {
            return closeConnection(session.connection)
        }
        guard hello.sender.node == node else { return refuseLink(index, session, .wrongNode, now: now) }
        switch handshakeRefusal(for: hello) {
        case nil: break
        case (.levelUnsupported, let message)?:
            _ = updatePeerLevels(from: hello)
            return refuseLink(index, session, .levelUnsupported, message, now: now)
        case _?: return refuseLink(index, session, .wrongNode, now: now)
        }
        guard updatePeerLevels(from: hello) else { return }
        peers.recordBatch(hello.newestSyncedBatch, of: hello.sender)
        recordAdvertisedAddresses(from: hello)
        let replaced = peers[index].completeHandshake(on: session.connection, now: now.monotonic)
        // What is queued on the replaced connection is still sent.
        if let replaced { closeConnection(replaced) }
        recordExistingCluster(from: hello)
        if !isInitialized || hello.cluster != .uninitialized { peers[index].incarnation = hello.sender.incarnation }
    }

    private mutating func refuseLink(
        _ index: Int, _ session: Session, _ code: ConnectionErrorCode,
        _ message: String = "another node answers at this address than was meant", now: TimeReading
    ) {
        _ = peers[index].recordLoss(of: session.connection, now: now.monotonic, random: &random)
        refuseConnection(session.connection, code, message)
    }

    private mutating func recordAdvertisedAddresses(from hello: PeerHello) {
        guard isInitialized, let member = raft.membership.member(hello.sender.node) else { return }
        peers.recordAdvertisedAddresses(hello, of: member, ownAddress: advertisedAddresses.peer)
    }

    // MARK: Refused by this node

    /// Why this node does not talk to another one, if so.
    private func handshakeRefusal(for hello: PeerHello) -> (code: ConnectionErrorCode, message: String)? {
        if hello.receiver.node != configuration.id {
            return (.wrongNode, "node \(hello.receiver.node) was meant, and this is node \(configuration.id)")
        }
        if hello.cluster != .uninitialized, cluster != .uninitialized, hello.cluster != cluster {
            return (.wrongCluster, "this node belongs to cluster \(cluster), not to \(hello.cluster)")
        }
        if let expected = configuration.expectedCluster, hello.cluster != .uninitialized, hello.cluster != expected {
            return (.wrongCluster, "this node expects cluster \(expected), not \(hello.cluster)")
        }
        if hello.receiver.incarnation != .unknown, hello.receiver.incarnation != identity.incarnation {
            return (.wrongNode, "another data directory of node \(configuration.id) was meant")
        }
        if isInitialized, let member = raft.membership.member(hello.sender.node),
            member.incarnation != hello.sender.incarnation
        {
            return (
                .wrongNode,
                "the cluster knows node \(member.id) by another data directory; an emptied one joins as a new member: "
                    + joinAdvice
            )
        }
        if isInitialized, let reason = levelConflict(hello.levels.supported, of: hello.sender.node) {
            return (.levelUnsupported, reason)
        }
        if let newest = peers.newestBatch(of: hello.sender), newest > hello.newestSyncedBatch {
            return (
                .diskRolledBack,
                "the data directory of node \(hello.sender.node) is older than it was: it ends at batch "
                    + "\(hello.newestSyncedBatch) and had shown \(newest)"
            )
        }
        return nil
    }

    // MARK: Refused by another node

    /// Handles the error with which another node refuses this one.
    mutating func handlePeerRefusal(
        _ body: RawSpan, from node: NodeID, _ session: Session, now: TimeReading
    ) throws(ByteDecodingError) {
        let error = try ConnectionErrorMessage(decoding: body)
        guard let index = peers.index(of: node, using: session.connection) else {
            return closeConnection(session.connection)
        }
        let wasInOtherCluster = peers[index].addresses.isInOtherCluster
        // If the listed nodes are in another cluster or in none yet, the list and the directory do not belong together.
        let isOtherCluster =
            error.code == .wrongCluster || error.code == .wrongNode && peers.awaitsClusterConfirmation
        if isInitialized, isOtherCluster { peers[index].addresses.recordOtherCluster() }
        _ = peers[index].recordLoss(of: session.connection, now: now.monotonic, random: &random)
        closeConnection(session.connection)
        switch error.code {
        case .diskRolledBack where journal.lastSyncedBatch > peers[index].advertisedBatch:
            // One handshake may have overtaken another. The other node may have seen a batch that was written since.
            output.hit(.staleHandshakeIgnored)
        case .diskRolledBack:
            log(.error, "disk_rolled_back", error.message)
            terminate(.wrongIdentity(error.message))
        case .levelUnsupported: stopAsTooOld("node \(node) refuses this one: \(error.message)")
        case .wrongNode where !isInitialized, .wrongCluster where !isInitialized:
            // The cluster knows this node by another data directory. An empty one has forgotten its votes.
            output.hit(.emptiedDirectoryStopped)
            let message = "node \(node) refuses this empty data directory: \(error.message)"
            log(.error, "wrong_identity", message)
            terminate(.wrongIdentity(message))
        case _ where isOtherCluster: handleOtherCluster(index, error.message, isNew: !wasInOtherCluster)
        default:
            guard let suppressed = peers.receivedRefusals.recordRefusal(of: node, error.code, now: now.monotonic)
            else { return }
            let note = RefusalLogLimiter.suppressionNote(suppressed)
            log(.warning, "refused_by_peer", "node \(node) refuses this one: \(error.message)\(note)")
        }
    }

    /// Handles that a node at a member's address belongs to another cluster.
    ///
    /// If this is true for so many members that the others are no quorum, then this data directory is in the wrong
    /// cluster, and the node stops. A single misconfigured node must not stop healthy ones. Nor may emptied
    /// directories: they belong to no cluster, and object to the expected directory, not to this one.
    private mutating func handleOtherCluster(_ index: Int, _ reason: String, isNew: Bool) {
        let message = "node \(peers[index].id): \(reason)"
        if isNew { log(.warning, "refused_by_peer", message) }
        let canServe = raft.membership.isQuorum { voter in
            !peers.links.contains { $0.id == voter && $0.addresses.isInOtherCluster }
        }
        guard !canServe else { return }
        log(.error, "wrong_identity", message)
        terminate(.wrongIdentity("this data directory is in another cluster than most of its members: \(message)"))
    }
}
