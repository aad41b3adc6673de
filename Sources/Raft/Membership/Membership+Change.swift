public import LeaseholdBase

/// Computes the result of a change, without knowing which nodes are available.
///
/// Any change of voters goes through a joint membership, whether it affects one voter or all. So there is one
/// mechanism, and a node can be replaced in one step (thesis §4.3). Changes of learners keep all quorums,
/// and take a single entry.
extension Membership {

    /// The maximum length of an address in bytes.
    public static let addressBytesLimit = 255

    /// The membership right after a change. It is joint if the voters change.
    func applying(_ change: MembershipChange) throws(MembershipRefusal) -> Membership {
        switch change {
        case .addLearner(let member): try adding(member)
        case .reconfigure(let promoted, let removed): try reconfigured(promoting: promoted, removing: removed)
        }
    }

    /// Whether the membership already is the result of a change. An ID that no member ever had does not count as
    /// removed.
    public func reflects(_ change: MembershipChange) -> Bool {
        switch change {
        case .addLearner(let wanted): member(wanted.id) == wanted
        case .reconfigure(let promoted, let removed):
            promoted.allSatisfy { voters.contains($0) } && removed.allSatisfy { member($0) == nil && $0 <= highestID }
                && !(promoted.isEmpty && removed.isEmpty)
        }
    }

    /// The final membership after a joint one: the incoming voters and the learners.
    var withoutOutgoingVoters: Membership {
        let kept = members.filter { voters.contains($0.id) || learners.contains($0.id) }
        return (try? validated(kept, voters: voters, learners: learners)) ?? self
    }

    /// Whether every quorum of this membership overlaps with every quorum of the previous one. That holds if the voters
    /// are the same, or if one membership is joint and contains the other's voters.
    package func sharesQuorums(with previous: Membership) -> Bool {
        switch (previous.isJoint, isJoint) {
        case (false, false): previous.voters == voters
        case (false, true): previous.voters == outgoing
        case (true, false): previous.voters == voters
        case (true, true): (previous.voters, previous.outgoing) == (voters, outgoing)
        }
    }

    private func adding(_ member: Member) throws(MembershipRefusal) -> Membership {
        guard self.member(member.id) == nil else { throw .alreadyMember(member.id) }
        guard member.id != NodeID(0), member.incarnation != .unknown,
            !members.contains(where: { $0.incarnation == member.incarnation })
        else { throw .invalidMember(member.id) }
        guard member.id > highestID else { throw .idUsed(highest: highestID) }
        // The successor of a voter has the same addresses, for example after the loss of a volume.
        let replaced = members.first { isVoter($0.id) && $0.hasAddresses((member.peerAddress, member.clientAddress)) }
        try checkAddresses(peer: member.peerAddress, client: member.clientAddress, ignoring: replaced?.id ?? member.id)
        guard members.count < Self.memberLimit else { throw .tooManyMembers }
        return try validated(members + [member], voters: voters, learners: learners + [member.id])
    }

    private func reconfigured(
        promoting promoted: [NodeID], removing removed: [NodeID]
    ) throws(MembershipRefusal) -> Membership {
        let changed = (promoted + removed).sorted()
        guard !changed.isEmpty else { throw .unchanged }
        for (left, right) in zip(changed, changed.dropFirst()) where left == right { throw .namedTwice(left) }
        for id in changed where member(id) == nil { throw .unknownMember(id) }
        for id in promoted where isVoter(id) { throw .alreadyVoter(id) }
        for member in members where promoted.contains(member.id) {
            if let other = voter(sharingAddressWith: member), !removed.contains(other) {
                throw .addressTaken(by: other)
            }
        }
        let incoming = (voters.filter { !removed.contains($0) } + promoted).sorted()
        guard !incoming.isEmpty else { throw .noVoters }
        let remainingLearners = learners.filter { !changed.contains($0) }
        let kept = members.filter { isVoter($0.id) || !removed.contains($0.id) }
        return try validated(
            kept, voters: incoming, outgoing: incoming == voters ? [] : voters, learners: remainingLearners)
    }

    private func checkAddresses(peer: String, client: String, ignoring id: NodeID) throws(MembershipRefusal) {
        for address in [peer, client] where address.isEmpty || address.utf8.count > Self.addressBytesLimit {
            throw .invalidAddress
        }
        for other in members where other.id != id {
            if other.peerAddress == peer || other.clientAddress == client { throw .addressTaken(by: other.id) }
        }
    }

    private func validated(
        _ members: [Member], voters: [NodeID], outgoing: [NodeID] = [], learners: [NodeID]
    ) throws(MembershipRefusal) -> Membership {
        guard
            let next = Membership(
                clusterID: clusterID, members: members, voters: voters, outgoing: outgoing, learners: learners,
                highestID: highestID, predecessor: predecessor)
        else { throw .unchanged }
        return next
    }
}
