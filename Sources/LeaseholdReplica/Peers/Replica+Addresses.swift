internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Nodes that have moved: how their new addresses are found, and how they get into the membership.
///
/// A node dials the addresses in the membership, in the list of this start, and those that others report:
/// the moved node itself in its handshake, or another node (``AddressNotice``). A declared node keeps its name. If a node
/// with an explicit ID has a new address, the leader records it in the membership.
extension Replica {
    /// The addresses at which this node is reached.
    ///
    /// The addresses of this start take precedence: those in the membership are as old as the last move.
    var advertisedAddresses: (peer: String, client: String) {
        if let listed = configuration.listed.first(where: { $0.id == configuration.id }) {
            return (listed.peerAddress, listed.clientAddress)
        }
        if let member = raft.membership.member(configuration.id) { return (member.peerAddress, member.clientAddress) }
        return ("", "")
    }

    /// Logs that the membership has old addresses of this node.
    mutating func logAddressChange() {
        let own = advertisedAddresses
        guard let member = raft.membership.member(configuration.id),
            !member.hasAddresses((own.peer, own.client))
        else { return }
        log(
            .info, "moved",
            "this node has moved from peer address \(member.peerAddress) and client address \(member.clientAddress) to "
                + "\(own.peer) and \(own.client); the leader records that once a node has reached it there")
    }

    // MARK: Learning addresses

    /// Handles another node's notice about members that have moved.
    mutating func handleAddressNotice(_ body: RawSpan, now: TimeReading) throws(ByteDecodingError) {
        for member in try AddressNotice(decoding: body).members where isInitialized {
            let node = NodeIdentity(node: member.id, incarnation: member.incarnation)
            peers.learnAddress(member.peerAddress, of: node, in: raft.membership, now: now.monotonic, &output)
        }
    }

    // MARK: Recording addresses

    /// Records the new addresses of members in the membership.
    mutating func recordMovedMembers(now: TimeReading) {
        guard raft.isLeader, operations.addressCheck.allow(now: now.monotonic) else { return }
        guard stopState == .running, operations.change == nil, raft.membershipChangeInProgress == nil else { return }
        let moved = peers.movedMembers(of: raft.membership, ownAddresses: advertisedAddresses)
        guard !moved.isEmpty, case .appended = raft.proposeAddressChanges(moved, now: now) else { return }
        output.hit(.newAddressesRecorded)
        let summary = moved.map {
            "node \($0.id) has peer address \($0.peerAddress) and client address \($0.clientAddress)"
        }
        log(.info, "node_change", "recording new addresses: \(summary.joined(separator: ", "))")
    }
}
