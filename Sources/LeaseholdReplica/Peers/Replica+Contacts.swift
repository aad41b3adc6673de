internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Which other nodes this one keeps links to.
extension Replica {
    /// Keeps links to all nodes that consensus may have to send something to. Before the bootstrap, these are the
    /// listed nodes.
    mutating func updateLinks() {
        let unused: [ConnectionID]
        if isInitialized {
            let members =
                if peers.awaitsClusterConfirmation {
                    listedMembers
                } else if isWithoutMembership {
                    unconnectedListedNodes
                } else {
                    raft.contacts
                }
            let sessions = sessions
            unused = peers.updateLinks(members: members, leader: raft.leader) { sessions.connection(fromPeer: $0) }
        } else {
            unused = peers.setLinks(to: configuration.listed.map(\.member))
        }
        for connection in unused { closeConnection(connection) }
    }

    /// Whether an existing cluster has added this node, but no entry has arrived yet.
    private var isWithoutMembership: Bool { raft.log.lastIndex == .zero && cluster != .uninitialized }

    /// The listed nodes that have not connected to this one. A new member without a log has to find them if it has moved,
    /// because they still dial its old address.
    private var unconnectedListedNodes: [Member] {
        configuration.listed.filter { listed in
            listed.id != configuration.id && !peers.unknownPeers.contains { $0.member.id == listed.id }
        }.map(\.member)
    }

    /// Updates the links if the membership has changed since the last time.
    mutating func updateLinksIfMembershipChanged() {
        guard isInitialized else { return }
        let version = raft.contactsVersion
        let hasChanged = version != peers.linkedVersion
        peers.linkedVersion = version
        if hasChanged {
            updateLinks()
            enforceCredentials()
        }
        // A commit changes no link, but it decides whether this node was removed.
        if operations.recordCommittedMembership(raft.membershipChangeInProgress == nil) || hasChanged { logRemoval() }
    }

    /// Records a connected node that is not a member.
    mutating func registerUnknownPeer(_ hello: PeerHello, on connection: ConnectionID) {
        guard isInitialized, hello.sender.node != configuration.id,
            raft.membership.member(hello.sender.node) == nil, !hello.peerAddress.isEmpty,
            hello.cluster != .uninitialized
        else { return }
        let member = Member(
            id: hello.sender.node, peerAddress: hello.peerAddress, clientAddress: hello.clientAddress,
            incarnation: hello.sender.incarnation)
        peers.addUnknownPeer(UnknownPeer(member: member, connection: connection), leader: raft.leader)
        output.hit(.unknownPeerConnected)
        adoptClusterID(from: hello)
        updateLinks()
    }

    /// Forgets the unknown nodes of a connection that has ended.
    mutating func forgetPeers(on connection: ConnectionID) {
        if peers.forgetPeers(on: connection) { updateLinks() }
    }

    /// Adopts the cluster ID from the first node that knows this data directory: the cluster has added this node.
    private mutating func adoptClusterID(from hello: PeerHello) {
        guard bootstrap.isJoining, cluster == .uninitialized,
            hello.receiver.incarnation == identity.incarnation
        else { return }
        output.hit(.clusterJoined)
        log(.info, "joined", "joined cluster \(hello.cluster) through node \(hello.sender.node)")
        journal.setCluster(hello.cluster)
        closeEarlyClients()
    }
}

extension ListedNode {
    /// The node as a member whose data directory is not known.
    fileprivate var member: Member {
        Member(id: id, peerAddress: peerAddress, clientAddress: clientAddress, incarnation: .unknown)
    }
}
