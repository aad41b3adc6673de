internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Which other nodes this one keeps links to.
extension Peers {
    /// Keeps links to all nodes that consensus may have to send something to. Before the bootstrap, these are the
    /// listed nodes.
    mutating func updateLinks(_ context: PeerContext, _ sessions: inout SessionTable, _ output: inout TurnOutput) {
        let unused =
            context.isInitialized
            ? updateLinks(members: contacts(context), leader: context.raft.leader) { sessions.connection(fromPeer: $0) }
            : setLinks(to: listed.map(\.member))
        for connection in unused { close(connection, &sessions, &output) }
    }

    private func contacts(_ context: PeerContext) -> [Member] {
        if awaitsClusterConfirmation { return listedMembers(context) }
        guard context.raft.log.lastIndex == .zero, context.cluster != .uninitialized else {
            return context.raft.contacts
        }
        // An existing cluster has added this node, but no entry has arrived yet. If it has moved, the listed nodes still
        // dial its old address. So it dials those that have not connected.
        return listed.map(\.member).filter { node in
            node.id != own.node && !unknownPeers.contains { $0.member.id == node.id }
        }
    }

    /// Records a connected node that is not a member.
    /// - Returns: Whether it is such a node, and needs a link.
    mutating func registerUnknownPeer(_ hello: PeerHello, on connection: ConnectionID, _ context: PeerContext) -> Bool {
        guard context.isInitialized, hello.sender.node != own.node, hello.cluster != .uninitialized,
            context.raft.membership.member(hello.sender.node) == nil, !hello.peerAddress.isEmpty
        else { return false }
        addUnknownPeer(UnknownPeer(member: hello.member, connection: connection), leader: context.raft.leader)
        return true
    }
}

/// Whether the data directory belongs to the cluster of the `--cluster` list.
///
/// If all nodes have moved, the membership in the directory and the list have no address in common. The same is true if
/// an operator has used the wrong directory. Only the listed nodes can tell these cases apart. So this node dials the
/// listed addresses only and refuses nobody, until a listed node connects as a member of the directory's cluster. Until
/// then it cannot disturb either cluster. It stops if so many listed nodes refuse it that the others are no quorum.
extension Peers {
    /// Contacts only the listed nodes until one of them has confirmed the cluster.
    /// - Returns: False if none could confirm it, or if this node could make decisions without them.
    mutating func awaitClusterConfirmation(
        _ context: PeerContext, _ sessions: inout SessionTable, _ output: inout TurnOutput
    ) -> Bool {
        guard !listedMembers(context).isEmpty, !context.raft.membership.isQuorum({ $0 == own.node }) else {
            return false
        }
        awaitsClusterConfirmation = true
        // The node is starting, so no link has a connection.
        _ = setLinks(to: [])
        updateLinks(context, &sessions, &output)
        output.log(
            .warning, "moved",
            "no listed node has an address that cluster \(context.cluster) knows: all nodes have moved, or this is the "
                + "data directory of another cluster; waiting for a listed node to confirm the cluster")
        return true
    }

    /// Ends the wait if an acceptable handshake comes from this directory's cluster.
    /// - Returns: Whether it does.
    mutating func confirmCluster(
        by hello: PeerHello, _ context: PeerContext, _ sessions: inout SessionTable, _ output: inout TurnOutput
    ) -> Bool {
        let node = hello.sender.node
        guard hello.cluster == context.cluster || context.raft.membership.member(node) != nil else { return false }
        output.hit(.clusterConfirmed)
        awaitsClusterConfirmation = false
        output.log(.info, "moved", "node \(node) has confirmed that the listed nodes are cluster \(context.cluster)")
        updateLinks(context, &sessions, &output)
        return true
    }

    /// The other members that are listed, with their listed addresses.
    private func listedMembers(_ context: PeerContext) -> [Member] {
        context.raft.contacts.compactMap { contact in
            var member = listed.first { $0.id == contact.id }?.member
            member?.incarnation = contact.incarnation
            return member
        }
    }
}

extension ListedNode {
    /// The node as a member whose data directory is not known.
    var member: Member {
        Member(id: id, peerAddress: peerAddress, clientAddress: clientAddress, incarnation: .unknown)
    }
}

extension PeerHello {
    /// The sender as a member, at the addresses that it advertises.
    var member: Member {
        Member(id: sender.node, peerAddress: peerAddress, clientAddress: clientAddress, incarnation: sender.incarnation)
    }
}
