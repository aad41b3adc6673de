import LeaseholdBase
import LeaseholdClientCore
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft

/// Membership changes requested by a client that acts as an operator.
extension SimulatedClient {
    /// Requests the membership changes of the plan that are due.
    func changeMembers(_ world: World, _ now: MonotonicTime) {
        let own = (world.plan.members ?? []).filter { $0.client == number - 1 }
        while memberChangesMade < own.count, UInt64(max(0, own[memberChangesMade].at)) * 1_000_000 <= world.now {
            let change = own[memberChangesMade]
            memberChangesMade += 1
            if change.kind == .transfer || change.kind == .remove || change.kind == .replace {
                world.checks.recordRequestedLeaderChange()
            }
            if change.kind == .transfer {
                transferLeadership(to: change.node, now)
                continue
            }
            // A node that does not run cannot report its identity.
            guard let expected = world.membershipChange(for: change) else { continue }
            submit("\(change.kind.rawValue) node \(change.node + 1)", .membershipChange) {
                core throws(SubmissionError) in
                let request = MembershipChangeRequest(expected, supportedLevel: world.nodes[change.node].knownLevel)
                return try core.changeMembers(request, timeout: .seconds(15), now: now)
            }
            // A joining node sends the same request to see whether it is a member.
            submit("members", .membershipChange) { core throws(SubmissionError) in
                try core.getMembers(timeout: .seconds(5), now: now)
            }
        }
    }

    /// Asks the cluster to record the current addresses of a member.
    func announceAddresses(of node: SimulatedNode, _ world: World) {
        let change = MembershipChange.setAddresses(
            node.id, peer: node.listing.peerAddress, client: node.listing.clientAddress)
        let now = steadyNow(world)
        submit("record the addresses of \(node.label)", .membershipChange) { core throws(SubmissionError) in
            try core.changeMembers(
                MembershipChangeRequest(change, supportedLevel: node.knownLevel), timeout: .seconds(5), now: now)
        }
        world.scheduleTurn(self)
    }

    private func transferLeadership(to position: Int, _ now: MonotonicTime) {
        let target = position < 0 ? nil : NodeID(UInt64(position + 1))
        submit("transfer leadership to \(target?.description ?? "any node")", .membershipChange) {
            core throws(SubmissionError) in
            try core.transferLeadership(to: target, timeout: .seconds(5), now: now)
        }
    }
}

extension World {
    /// The request for a planned change. Nil if it concerns a node that does not run.
    func membershipChange(for change: MemberChange) -> MembershipChange? {
        func id(_ position: Int) -> NodeID { NodeID(UInt64(position + 1)) }
        switch change.kind {
        case .transfer: return nil
        case .add:
            guard change.node < nodes.count, let replica = nodes[change.node].replica else { return nil }
            let (own, incarnation) = (nodes[change.node].listing, replica.journal.identity.incarnation)
            return .addLearner(
                Member(
                    id: own.id, peerAddress: own.peerAddress, clientAddress: own.clientAddress,
                    incarnation: incarnation))
        case .promote: return .promote(id(change.node))
        case .remove: return .remove(id(change.node))
        case .replace: return .replace(id(change.node), with: id(change.other))
        }
    }

    /// The current membership according to the newest leader, or else to the most up-to-date log.
    var membership: Membership {
        var newest: (term: Term, isLeader: Bool, index: LogIndex) = (.zero, false, .zero)
        var found = Membership.none
        for node in nodes where !node.isOutsideCluster {
            guard let raft = node.running?.replica.raft, raft.membershipRole != .nonMember else { continue }
            let (term, isLeader, index) = (raft.isLeader ? raft.term : raft.log.lastTerm, raft.isLeader, raft.lastIndex)
            let isNewer = (term, isLeader ? 1 : 0, index) > (newest.term, newest.isLeader ? 1 : 0, newest.index)
            if isNewer { (newest, found) = ((term, isLeader, index), raft.membership) }
        }
        return found
    }

    /// True if the node has moved after it was added, and before any member reached it. It then knows no member, and no
    /// member knows its address.
    func hasMovedBeforeFirstContact(_ node: SimulatedNode) -> Bool {
        guard let member = membership.member(node.id), member.peerAddress != node.listing.peerAddress else {
            return false
        }
        return node.running?.inPlace { $0.raft.lastIndex == .zero } ?? false
    }

    /// True if the node is a member. Until a membership is known, the founding nodes are.
    func isMember(_ node: SimulatedNode) -> Bool {
        if plan.declared != nil { return node.declared.belongsToCluster && membership.member(node.id) != nil }
        guard plan.members != nil || plan.founders != nil else { return true }
        let membership = membership
        guard membership != .none else { return node.processIndex < plan.founders ?? plan.nodes }
        return membership.member(node.id) != nil
    }
}
