package import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Which node the owner of a certificate may claim to be.
///
/// A certificate for an ID proves that ID, and one for any node proves every ID. A certificate for a name proves the IDs
/// of the members whose peer address has that host. So a member with such a certificate cannot move to another host: a
/// rename looks like one node that poses as another.
extension Peers {
    /// Why the sender of a handshake is not who it claims to be, if so.
    func certificateRefusal(of hello: PeerHello, as identity: Identity, _ context: PeerContext) -> String? {
        let node = hello.sender.node
        switch identity.kind {
        case .node(let verified) where verified != node:
            return "the certificate is that of node \(verified), and not of node \(node)"
        case .namedNode where !identity.mayBeNode(at: hello.peerAddress):
            return "the certificate is that of \(identity), and the node advertises another host"
        default: return nameRefusal(of: node, as: identity, context)
        }
    }

    /// Why a certificate for a name does not prove an ID, if so. The answer changes with the membership.
    func nameRefusal(of node: NodeID, as identity: Identity, _ context: PeerContext) -> String? {
        guard identity.kind == .namedNode else { return nil }
        let (membership, committed) = (context.raft.membership, context.raft.committedMembership)
        if let known = membership.member(node) ?? committed.member(node) {
            if identity.identifies(known) { return nil }
            return "the certificate is that of \(identity), and node \(node) is at \(known.peerAddress); a node with "
                + "another name must join with a new ID"
        }
        // Consensus ignores a removed ID.
        if context.raft.isRemoved(node) || isExpected(identity, in: membership) { return nil }
        // Consensus would follow an unknown ID as a leader that was added later (trap 34). A removed node could claim one.
        return
            "\(identity) is not in the cluster, and is not in the list of nodes of node \(own.node): add it to that list"
    }

    /// Whether the name in a certificate may have a new ID: a member has the name, or the operator has listed it.
    func isExpected(_ identity: Identity, in membership: Membership) -> Bool {
        (membership.members.map(\.peerAddress) + [addresses.peerAddress] + declaredNames + reportedNames).contains(
            where: identity.mayBeNode)
    }
}

extension Replica {
    /// The node that must answer a dial. Its name is that in the membership, also if a learned address is dialed.
    package func expectedNode(_ target: DialTarget) -> ExpectedNode {
        switch target {
        // Without a link, the empty address matches no name.
        case .member(let node): ExpectedNode(id: node, peerAddress: peers[node]?.addresses.primary ?? "")
        case .declared(let name): ExpectedNode(peerAddress: name)
        }
    }

    /// The newest member that a certificate identifies. A voter and its successor share a name, and the successor stays.
    func member(identifiedBy identity: Identity) -> NodeID? {
        raft.membership.members.filter(identity.identifies).map(\.id).max()
    }
}
