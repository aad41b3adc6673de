internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// How a cluster grows by a longer `--cluster` list.
///
/// An operator scales from three nodes to five by starting all of them with a list of five. The new nodes wait until
/// all listed nodes show an empty data directory, which the old ones never will. So the leader adds a listed node with
/// an unused ID as a learner. That changes no quorum, and is what `--join` requests. The new node gets a refusal
/// (``BootstrapRefusal/joinedLater``) and waits for the log. Only an operator promotes it to a voter.
extension Replica {
    // MARK: In the existing cluster

    /// Adds a node that is not a member, has an empty data directory and lists this one.
    mutating func addListedNode(_ sender: NodeIdentity, listed: [NodeID], now: TimeReading) {
        guard let peer = peers.uninitializedPeer(sender) else { return }
        let highest = raft.committedMembership.highestID
        guard sender.node > highest else {
            return declineListedNode(
                peer, "IDs only grow, and node \(highest) has joined this cluster already: \(peerContext.joinAdvice)")
        }
        guard raft.isLeader, stopState == .running, operations.change == nil, !isLevelChanging else { return }
        // IDs only grow, so a node with a smaller ID could not be added after this one.
        guard !listed.contains(where: { $0 > highest && $0 < sender.node }) else { return }
        let member = peer.hello.member
        switch raft.proposeMembershipChange(.addLearner(member), now: now) {
        case .appended:
            output.hit(.listedNodeAdded)
            log(
                .info, "membership_change",
                "adding node \(member.id) at \(member.peerAddress), which lists this cluster")
        case .refused(.notLeader), .refused(.transferring), .refused(.nothingCommittedInTerm),
            .refused(.changeInProgress):
            break
        case .refused(let refusal): declineListedNode(peer, Refusal(refusal, retryAfter: retryDelay).message)
        }
    }

    private mutating func declineListedNode(_ peer: UninitializedPeer, _ reason: String) {
        output.hit(.listedNodeDeclined)
        refuseConnection(peer.connection, .wrongNode, reason)
    }

    // MARK: In the new node

    /// Records that a listed node already belongs to a cluster.
    mutating func recordExistingCluster(from hello: PeerHello) {
        guard !isInitialized, hello.cluster != .uninitialized else { return }
        bootstrap.existingCluster = ExistingCluster(
            cluster: hello.cluster, node: hello.sender.node, clientAddress: hello.clientAddress)
    }

    /// Adopts the cluster ID from the first node that knows this data directory: the cluster has added this node.
    mutating func adoptClusterID(from hello: PeerHello) {
        guard bootstrap.isJoining, cluster == .uninitialized, hello.receiver.incarnation == identity.incarnation
        else { return }
        output.hit(.clusterJoined)
        log(.info, "joined", "joined cluster \(hello.cluster) through node \(hello.sender.node)")
        journal.setCluster(hello.cluster)
        closeEarlyClients()
    }

    /// Logs that this node waits until an existing cluster adds it.
    mutating func logExistingCluster(_ existing: ExistingCluster) {
        log(
            .info, "awaiting",
            "node \(existing.node) already belongs to cluster \(existing.cluster); waiting for its leader to add this node, "
                + "after listed nodes with smaller IDs. To add it at once, start it with --join \(existing.clientAddress) "
                + "instead of --cluster; nodes with smaller IDs cannot join after that")
    }

    /// Waits for the log, like a node that was started with `--join`, because the cluster of a listed node has added
    /// this one.
    mutating func joinExistingCluster(of node: NodeID) {
        guard !isInitialized else { return }
        output.hit(.joinedByList)
        log(
            .info, "joining",
            "the cluster of node \(node) has added this node as a learner; leasehold member promote \(configuration.id) makes "
                + "it a voter")
        bootstrap.joinExistingCluster()
        // This node learns its cluster ID from the next handshake of a member.
        for connection in sessions.peerConnections { closeConnection(connection) }
        updateLinks()
    }
}
