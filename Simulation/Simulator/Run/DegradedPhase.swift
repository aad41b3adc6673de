import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import Raft

/// The phase in which a healthy majority serves busy clients while the other nodes are faulty.
///
/// The others are down, isolated in one or both directions, or come and go. If all nodes were healed, a minority is
/// isolated for this phase. They must not disturb the majority or keep leading. The checks with deadlines apply here:
/// terms do not grow (property 23), abandoned leases become free (16), and clients make progress (22).
struct DegradedPhase {
    let world: World
    private var duration: Nanoseconds { Self.duration(for: world.plan) }

    init(_ world: World) { self.world = world }

    /// The duration. It is shorter in short runs.
    static func duration(for plan: Plan) -> Nanoseconds {
        let drawn = 20_000 + Int64(plan.choices.below(10_001, .plan, 0, 80))
        return .milliseconds(plan.faultDuration < 30_000 ? Int64(max(0, plan.faultDuration / 3)) : drawn)
    }

    /// The last part of the phase, in which clients must make progress.
    static let finalPeriod = Nanoseconds.seconds(10)

    /// Runs the phase. Returns false if no command was committed in the last part although a leader was possible. A
    /// membership change may have turned the isolated nodes into a majority, which excuses it.
    func run() -> Bool {
        let lost = isolateMinority()
        let isLong = duration > Self.finalPeriod
        if isLong { world.run(for: duration - Self.finalPeriod) }
        let (before, start) = (committedCommands, world.now)
        world.run(for: isLong ? Self.finalPeriod : duration)
        let isWorking =
            committedCommands > before || hasQueuedAcquire(since: start) || servedOnlyReads(since: start) || !isLong
            || !expectsProgress(since: start) || leavesNoQuorum(lost)
        if !lost.isEmpty { world.reconnect(lost) }
        return isWorking
    }

    private func leavesNoQuorum(_ lost: [SimulatedNode]) -> Bool {
        world.plan.hasChangingVoters && !world.membership.isQuorum { voter in !lost.contains { $0.id == voter } }
    }

    private var committedCommands: Int { world.clients.reduce(0) { $0 + $1.counters.committed } }

    /// Whether an acquire that began after `start` waits in a queue. It was committed, although it has no result yet.
    private func hasQueuedAcquire(since start: UInt64) -> Bool {
        world.clients.contains { client in
            client.callsInFlight.contains { call in
                guard let index = call.historyIndex, client.isQueued(call) else { return false }
                return world.history.operations[index].invokedAt >= start
            }
        }
    }

    /// Whether clients happened to ask for no command after `start`, wait for none, and got the answer to a linearizable
    /// read. Such a read needs a leader with a quorum.
    private func servedOnlyReads(since start: UInt64) -> Bool {
        let operations = world.history.operations
        let recent = operations.reversed().prefix { $0.invokedAt >= start }
        let inFlight = world.clients.flatMap(\.callsInFlight).compactMap(\.historyIndex).map { operations[$0] }
        return !recent.contains(where: \.isCommand) && !inFlight.contains(where: \.isCommand)
            && recent.contains(where: \.isAnsweredLinearizableRead)
    }

    /// Whether clients can expect a command to succeed. Operators may have raised the minimum TTL above everything that
    /// clients ask for.
    private func expectsProgress(since start: UInt64) -> Bool {
        guard !world.clients.isEmpty else { return false }
        let replicas = world.nodes.compactMap { $0.running?.replica }
        guard let newest = replicas.max(by: { $0.appliedIndex < $1.appliedIndex }) else { return true }
        let commands = world.history.operations.reversed().prefix { $0.invokedAt >= start }.filter(\.isCommand)
        return commands.isEmpty || !commands.allSatisfy { $0.isRejected(by: newest.machine.settings) }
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
            world.isolate(node, isolation, for: duration, isPermanent: false)
        }
        return lost
    }

    /// In a cluster of five, leaves the leader with one follower and stops another node. The other two form a majority
    /// only together with that follower, which votes for nobody while it hears the leader.
    private func isolateLeaderWithOneFollower() -> [SimulatedNode]? {
        let nodes = world.nodes
        guard nodes.count == 5, let leader = nodes.first(where: { $0.isLeading }) else { return nil }
        let others = (1...4).map { nodes[(leader.processIndex + $0) % 5] }
        world.cut([leader.processIndex], others.dropFirst().map(\.processIndex))
        world.isolate(others[3], .poweredOff, for: duration, isPermanent: false)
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
        world.resetConnections(of: leader.processIndex)
        let isSeen = world.run(for: .seconds(1)) { nodes.contains { $0.isCandidate } }
        guard isSeen, let candidate = nodes.first(where: { $0.isCandidate }) else { return nil }
        world.isolate(candidate, .disconnected, for: duration, isPermanent: false)
        world.run(for: .seconds(1))
        let followers = nodes.filter {
            $0.processIndex != candidate.processIndex && $0.processIndex != leader.processIndex
        }
        let lost = [leader] + followers.dropFirst(quorum - 1)
        for node in lost { world.isolate(node, .poweredOff, for: duration, isPermanent: false) }
        world.reconnect([candidate])
        return lost
    }
}

extension Operation {
    /// Whether it is answered by a log entry.
    fileprivate var isCommand: Bool {
        switch input {
        case .get, .list: false
        default: true
        }
    }

    fileprivate var isAnsweredLinearizableRead: Bool {
        switch (input, result) {
        case (.get(_, let isStale), .done), (.list(_, _, _, let isStale), .done): !isStale
        default: false
        }
    }

    /// Whether the settings do not allow its TTL.
    fileprivate func isRejected(by settings: Settings) -> Bool {
        guard case .acquire(let expected, _) = input else { return false }
        return !(settings.ttlMinimum...settings.ttlMaximum).contains(expected.ttl)
    }
}

extension SimulatedNode {
    /// Whether the node considers itself the leader.
    fileprivate var isLeading: Bool { running?.replica.raft.isLeader == true }
    /// Whether the node is a candidate or about to become one.
    fileprivate var isCandidate: Bool { running?.replica.raft.currentRole == .candidate }
}
