internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Which other nodes this one keeps links to.
extension Peers {
    /// Keeps links to all nodes that consensus may have to send something to. Before the bootstrap, these are the
    /// listed nodes.
    mutating func updateLinks(_ context: PeerContext, _ sessions: inout SessionTable, _ output: inout TurnOutput) {
        guard !isWithdrawn else { return }
        let unused =
            context.isInitialized
            ? updateLinks(members: context.raft.contacts, leader: context.raft.leader) {
                sessions.connection(fromPeer: $0)
            }
            : setLinks(to: listed.map(\.member))
        for connection in unused { close(connection, &sessions, &output) }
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
