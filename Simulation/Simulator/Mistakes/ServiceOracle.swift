internal import LeaseholdBase
internal import Raft

/// Checks that a healthy majority grants leases within 10 s of the last mistake or fault, as `guarantees.md` promises.
///
/// That page names three intended stops: a quarantine, a cluster that a restore has replaced, and two histories.
struct ServiceOracle {
    /// How a client reaches a cluster. The numbers are machines.
    enum Route: Equatable {
        case clientPort(Int)
        case httpPort(Int)
        case endpoints([Int])
    }

    private struct Promise {
        let route: Route
        let cluster: ClusterID
        var dueAt: UInt64
        var keptAt: UInt64?
    }

    private static let limit: UInt64 = 10_000_000_000
    private static let quarantine = UInt64(MachineClient.ttl.rawValue)

    private var promises: [Promise] = []
    /// The clusters that have had no leader since a successor of theirs could grant leases.
    private var replaced: [ClusterID] = []
    /// The restored clusters that have granted a lease since they last had a reason for a quarantine.
    private var serving: [ClusterID] = []

    /// Whether some cluster must serve now.
    var hasPromises: Bool { !promises.isEmpty }

    /// Whether each promised route has granted a lease since a time.
    func arePromisesKept(since time: UInt64) -> Bool { promises.allSatisfy { $0.keptAt ?? 0 >= time } }

    /// The time of all promises begins again.
    mutating func recordDisturbance() { promises = [] }

    mutating func recordGrant(of cluster: ClusterID, through route: Route, at now: UInt64) {
        if !serving.contains(cluster) { serving.append(cluster) }
        guard let index = promises.firstIndex(where: { $0.route == route && $0.cluster == cluster }) else { return }
        promises[index].keptAt = now
        promises[index].dueAt = now + Self.limit
    }

    /// Call it at short intervals.
    /// - Parameter clients: The client of each machine.
    mutating func check(_ mistakes: MistakeOracle, clients: [MachineClient], _ world: World) {
        let nodes = world.nodesWithData
        updateReplacedClusters(nodes)
        let earlier = exchange(&promises, with: [])
        let healthy = nodes.filter { $0.node !== world.spare && mistakes.isIntact($0.facts.directory) }
        for (node, own) in healthy {
            let isRestored = mistakes.restored.contains(own.cluster)
            if isRestored, hasRival(own.cluster, nodes, world) {
                serving.removeAll { $0 == own.cluster }
                continue
            }
            let isStopped = replaced.contains(own.cluster) || mistakes.mayHaveTwoHistories(own.cluster)
            guard !isStopped, Self.isInHealthyMajority(own, healthy), !Self.hasFault(world) else { continue }
            var routes: [Route] = [.httpPort(node.processIndex)]
            // A client that still holds a lease of the machine's former cluster does not ask the new one.
            if !clients[node.processIndex].isStranded { routes.append(.clientPort(node.processIndex)) }
            if Self.isChosenByEndpoints(own.cluster, nodes) { routes.append(.endpoints([0, 1, 2])) }
            let dueAt = world.now + Self.limit + (isRestored ? Self.quarantine : 0)
            for route in routes where !promises.contains(where: { $0.route == route }) {
                let known = earlier.first { $0.route == route && $0.cluster == own.cluster }
                promises.append(known ?? Promise(route: route, cluster: own.cluster, dueAt: dueAt))
            }
        }
        if let broken = promises.first(where: { $0.dueAt < world.now }) {
            world.violate(
                .mistakesGiveNoSecondHolder, by: "cluster \(broken.cluster)", "grants nothing through \(broken.route)",
                "it has had a healthy majority for 10 s")
        }
    }

    private mutating func updateReplacedClusters(_ nodes: [World.RunningNode]) {
        for (_, facts) in nodes where facts.mayGrant {
            if let old = facts.membership.predecessor, !replaced.contains(old) { replaced.append(old) }
        }
        replaced.removeAll { cluster in nodes.contains { $0.facts.cluster == cluster && $0.facts.isLeader } }
    }

    /// Whether a restored cluster may hold its quarantine. The stranger counts only until the quarantine has ended.
    private func hasRival(_ cluster: ClusterID, _ nodes: [World.RunningNode], _ world: World) -> Bool {
        let others = nodes.filter { $0.facts.cluster != cluster && $0.facts.hasLeader }.map(\.node)
        let rivals = serving.contains(cluster) ? others : others + [world.stranger]
        return nodes.contains { $0.facts.cluster == cluster && rivals.contains(where: $0.node.lists) }
    }

    /// Whether a node is a voter, and the healthy nodes are a majority, in the membership of each healthy node.
    private static func isInHealthyMajority(_ own: SimulatedNode.Facts, _ healthy: [World.RunningNode]) -> Bool {
        let peers = healthy.map(\.facts).filter { $0.cluster == own.cluster }
        return peers.allSatisfy { peer in
            let membership = peer.membership
            let isVoter = membership.voters.contains { membership.member($0)?.incarnation == own.directory }
            return isVoter
                && membership.isQuorum { id in peers.contains { $0.directory == membership.member(id)?.incarnation } }
        }
    }

    /// Whether a new client with the endpoints of all three nodes must choose a cluster at once.
    private static func isChosenByEndpoints(_ cluster: ClusterID, _ nodes: [World.RunningNode]) -> Bool {
        let answers = nodes.filter { $0.node.processIndex < 3 }.map(\.facts)
        let others = answers.filter { $0.cluster != cluster }
        let isNamedByMost = answers.count - others.count >= 2
        return others.isEmpty || (isNamedByMost && !others.contains(where: \.hasLeader))
    }

    private static func hasFault(_ world: World) -> Bool {
        let milliseconds = Int(world.now / 1_000_000)
        return world.plan.faults.contains { $0.at <= milliseconds && milliseconds <= $0.at + $0.lasts }
    }
}
