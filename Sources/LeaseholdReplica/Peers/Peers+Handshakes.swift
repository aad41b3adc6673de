internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// What follows from handshakes: new addresses of members, and refusals.
extension Peers {
    /// Learns an address of a member. That of another data directory is ignored.
    mutating func learnAddress(
        _ address: String, of node: NodeIdentity, in membership: Membership, now: MonotonicTime,
        _ output: inout TurnOutput
    ) {
        guard let index = index(of: node.node), membership.member(node.node)?.incarnation == node.incarnation,
            learnAddress(address, of: index, now: now)
        else { return }
        output.hit(.addressLearned)
    }

    /// The members that have moved, with their new addresses.
    ///
    /// A typing error of an operator must not get into the membership. So each address needs a proof: this leader has
    /// dialed the member there and completed the handshake, or another member has dialed this leader there.
    func movedMembers(of membership: Membership, ownAddresses: (peer: String, client: String)) -> [Member] {
        var moved: [Member] = []
        for link in links {
            guard let confirmed = link.confirmedAddresses, var member = membership.member(link.id) else {
                continue
            }
            (member.peerAddress, member.clientAddress) = confirmed
            moved.append(member)
        }
        if isOwnAddressConfirmed, var member = membership.member(own.node) {
            (member.peerAddress, member.clientAddress) = ownAddresses
            if member != membership.member(own.node) { moved.append(member) }
        }
        return moved
    }

    /// Whether there is a connection with a certain data directory of another node, in either direction.
    private func isConnected(with other: NodeIdentity, _ sessions: borrowing SessionTable) -> Bool {
        if sessions.isConnected(from: other) { return true }
        guard let link = self[other.node], link.openConnection != nil else { return false }
        return link.incarnation == other.incarnation
    }

    /// Logs that this node has refused the handshake of another one.
    mutating func logRefusal(
        _ refusal: (code: ConnectionErrorCode, message: String), of sender: NodeIdentity,
        _ sessions: borrowing SessionTable, now: MonotonicTime, _ output: inout TurnOutput
    ) {
        switch refusal.code {
        case .levelUnsupported: output.hit(.oldProgramRefused)
        case .wrongNode: output.hit(.incarnationRefused)
        case .diskRolledBack: output.hit(.rolledBackRefused)
        default: break
        }
        // A node that was paused may read a handshake after a later one from the same directory. That says nothing
        // about the disk. If the disk was rolled back, the other node reports that when it stops.
        if refusal.code == .diskRolledBack, isConnected(with: sender, sessions) { return }
        guard
            let suppressed = sentRefusals.recordRefusal(of: sender.node, refusal.code, now: now)
        else { return }
        let note = RefusalLogLimiter.suppressionNote(suppressed)
        output.log(.warning, "peer_refused", "refused node \(sender.node): \(refusal.message)\(note)")
    }
}
