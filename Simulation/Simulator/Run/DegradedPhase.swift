import DiskSimulator
import LeaseholdBase
import LeaseholdReplica
import Raft

/// The phase in which a healthy majority serves busy clients while the other nodes are faulty.
///
/// The others are down, isolated in one or both directions, or come and go. If all nodes were healed, a minority is
/// isolated for this phase. They must not disturb the majority or keep leading. The checks with deadlines apply here:
/// terms do not grow (property 23), abandoned leases become free (16), and the probe succeeds (22).
struct DegradedPhase {
    let world: World
    private var duration: Nanoseconds { Self.duration(for: world.plan) }

    init(_ world: World) { self.world = world }

    /// The duration. It is shorter in short runs.
    static func duration(for plan: Plan) -> Nanoseconds {
        let drawn = 20_000 + Int64(plan.choices.below(10_001, .plan, 0, 80))
        return .milliseconds(plan.faultDuration < 30_000 ? Int64(max(0, plan.faultDuration / 3)) : drawn)
    }

    /// Runs the phase. Returns the nodes that it has isolated, which the caller must reconnect.
    func run() -> [SimulatedNode] {
        let lost = isolateMinority()
        world.run(for: duration)
        return lost
    }

    /// Isolates a minority if all nodes were healed, and returns it.
    private func isolateMinority() -> [SimulatedNode] {
        guard world.core.count == world.nodes.count else { return [] }
        // If operators change the voters, choose a minority of the current ones.
        let isSettled = !world.plan.hasChangingVoters
        let voters = world.membership.voters.compactMap { world.node($0) }
        let nodes = isSettled ? world.nodes : voters
        guard nodes.count > 2, isSettled || !world.membership.isJoint else { return [] }
        let kind = isSettled ? world.choices.below(4, .plan, 0, 81) : 3
        if kind == 0, let lost = loseLeaderWithLongestLog() { return lost }
        if kind < 3, let lost = isolateLeaderWithOneFollower() { return lost }
        let most = UInt64((nodes.count - 1) / 2)
        let count = Int(1 + world.choices.below(most, .plan, 0, 82))
        // Include the leader half of the time.
        var first = Int(world.choices.below(UInt64(nodes.count), .plan, 0, 83))
        if world.choices.below(2, .plan, 0, 84) == 0, let leader = nodes.first(where: { $0.isLeading }) {
            first = nodes.firstIndex { $0.processIndex == leader.processIndex } ?? 0
        }
        let lost = (0..<count).map { nodes[(first + $0) % nodes.count] }
        for node in lost {
            let isolations = NodeIsolation.allCases
            let isolation = isolations[Int(world.choices.below(UInt64(isolations.count), .plan, node.processIndex, 85))]
            world.isolate(node, isolation)
        }
        return lost
    }

    /// In a cluster of five, leaves the leader with one follower and stops another node. The other two form a majority
    /// only together with that follower, which votes for nobody while it hears the leader.
    private func isolateLeaderWithOneFollower() -> [SimulatedNode]? {
        let nodes = world.nodes
        guard nodes.count == 5, let leader = nodes.first(where: { $0.isLeading }) else { return nil }
        let others = (1...4).map { nodes[(leader.processIndex + $0) % 5] }
        world.markLastingFault(of: leader, "reaches only \(others[0].label)")
        world.cut([leader.processIndex], others.dropFirst().map(\.processIndex))
        world.isolate(others[3], .poweredOff)
        return [leader, others[3]]
    }

    /// Leaves a majority in which the node with the newest term does not have the longest log, and the others do not
    /// know its term. A candidate is isolated before anybody hears of its campaign, the leader continues without it,
    /// and then disappears.
    private func loseLeaderWithLongestLog() -> [SimulatedNode]? {
        let nodes = world.nodes
        let quorum = nodes.count / 2 + 1
        guard nodes.allSatisfy(\.isUp), let leader = nodes.first(where: { $0.isLeading }) else { return nil }
        // Nodes without a connection to the leader may campaign immediately, and get the votes of others like them.
        world.markFault(of: leader, "loses its connections")
        world.resetConnections(of: leader.processIndex)
        let isSeen = world.run(for: .seconds(1)) { nodes.contains { $0.isCandidate } }
        guard isSeen, let candidate = nodes.first(where: { $0.isCandidate }) else { return nil }
        world.isolate(candidate, .disconnected)
        world.run(for: .seconds(1))
        let followers = nodes.filter {
            $0.processIndex != candidate.processIndex && $0.processIndex != leader.processIndex
        }
        let lost = [leader] + followers.dropFirst(quorum - 1)
        for node in lost { world.isolate(node, .poweredOff) }
        world.reconnect([candidate])
        return lost
    }
}

extension SimulatedNode {
    /// Whether the node considers itself the leader.
    fileprivate var isLeading: Bool { running?.replica.raft.isLeader == true }
    /// Whether the node is a candidate or about to become one.
    fileprivate var isCandidate: Bool { running?.replica.raft.currentRole == .candidate }
}
