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
            // After healing, the lists alone decide the members.
            guard change.kind == .transfer || !world.faultEngine.hasStopped else { continue }
            if change.kind != .promote { world.checks.recordRequestedLeaderChange() }
            if change.kind == .transfer {
                transferLeadership(to: change.node < 0 ? nil : world.nodes[change.node].id, now)
                continue
            }
            guard let request = world.request(for: change) else { continue }
            world.checks.automation.requestedRemovals += request.removed
            submit("\(change.kind.rawValue) node \(change.node + 1)", .membershipChange) {
                core throws(SubmissionError) in
                try core.changeMembers(request, timeout: .seconds(15), now: now)
            }
            // The leader first waits for the voters, so the change is uncommitted at some of these moments.
            for exponent in 0..<12 {
                world.schedule(after: .microseconds(250 << exponent)) { [unowned self, unowned world] in
                    listMembers(world)
                }
            }
        }
    }

    /// Runs `node list`, which must show only committed members (property 21).
    private func listMembers(_ world: World) {
        guard isUp, !isStopping, !world.faultEngine.hasStopped else { return }
        let now = steadyNow(world)
        submit("members", .membershipChange) { core throws(SubmissionError) in
            try core.getMembers(timeout: .seconds(5), now: now)
        }
        world.scheduleTurn(self)
    }

    /// Whether a command of this operator is in flight.
    var isChangingMembers: Bool {
        isUp && callsInFlight.contains { if case .membershipChange = $0.purpose { true } else { false } }
    }

    private func transferLeadership(to target: NodeID?, _ now: MonotonicTime) {
        submit("transfer leadership to \(target?.description ?? "any node")", .membershipChange) {
            core throws(SubmissionError) in
            try core.transferLeadership(to: target, timeout: .seconds(5), now: now)
        }
    }
}

extension World {
    /// The request for a planned change, with the IDs that `node list` shows. Nil if a machine has no member.
    func request(for change: MemberChange) -> MembershipChangeRequest? {
        let members = checks.memberships.committed?.members ?? []
        // A voter and its successor share a name.
        func ids(_ index: Int) -> [NodeID] {
            members.filter { $0.peerAddress == nodes[index].listing.peerAddress }.map(\.id)
        }
        switch change.kind {
        case .transfer: return nil
        case .promote: return ids(change.node).max().map { MembershipChangeRequest(promote: [$0]) }
        case .remove: return ids(change.node).min().map { MembershipChangeRequest(remove: [$0]) }
        case .replace:
            guard let old = ids(change.node).min(), let new = ids(change.other).max() else { return nil }
            return MembershipChangeRequest(promote: [new], remove: [old])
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

    /// Whether the present directory of a node is a member.
    func isMember(_ node: SimulatedNode) -> Bool { node.declared.belongsToCluster && membership.member(node.id) != nil }
}
