internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Which other nodes this one keeps links to.
extension Peers {
    /// Keeps links to all nodes that consensus may have to send something to.
    mutating func updateLinks(_ context: PeerContext, _ sessions: inout SessionTable, _ output: inout TurnOutput) {
        guard !isWithdrawn else { return }
        let unused = updateLinks(members: context.raft.contacts, leader: context.raft.leader) {
            sessions.connection(fromPeer: $0)
        }
        for connection in unused { close(connection, &sessions, &output) }
    }

    /// Records a connected node that is not a member.
    /// - Returns: Whether it is such a node, and needs a link.
    mutating func registerUnknownPeer(_ hello: PeerHello, on connection: ConnectionID, _ context: PeerContext) -> Bool {
        guard hello.sender.node != own.node, hello.cluster != .uninitialized,
            context.raft.membership.member(hello.sender.node) == nil, !hello.peerAddress.isEmpty
        else { return false }
        addUnknownPeer(UnknownPeer(member: hello.member, connection: connection), leader: context.raft.leader)
        return true
    }
}

extension PeerHello {
    /// The sender as a member, at the addresses that it advertises.
    var member: Member {
        Member(id: sender.node, peerAddress: peerAddress, clientAddress: clientAddress, incarnation: sender.incarnation)
    }
}
