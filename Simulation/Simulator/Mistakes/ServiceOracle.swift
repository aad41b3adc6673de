internal import LeaseholdBase
internal import Raft

/// Checks that a healthy majority grants leases within 10 s of the last mistake or fault, as `guarantees.md` promises.
///
/// That page names three cases in which a cluster intentionally grants nothing: it is in quarantine, a restore has
/// replaced it, or it has two histories.
struct ServiceOracle {
    /// How a client reaches a cluster. The numbers are the indices of machines.
    enum Route: Equatable {
        case clientPort(Int)
        case httpPort(Int)
        case endpoints([Int])
    }

    /// The requirement that a cluster grants a lease through a route by `dueAt`. `keptAt` is the time of its last grant.
    private struct Promise {
        let route: Route
        let cluster: ClusterID
        var dueAt: UInt64
        var keptAt: UInt64?
    }

    private static let limit: UInt64 = 10_000_000_000
    private static let quarantine = UInt64(MachineClient.ttl.rawValue)

    private var promises: [Promise] = []
    /// The clusters that a restore has replaced: their successor became able to grant leases, and they have had no
    /// leader since.
    private var replaced: [ClusterID] = []
    /// The restored clusters that have granted a lease since they last had a reason for a quarantine.
    private var serving: [ClusterID] = []

    /// Whether some cluster must serve now.
    var hasPromises: Bool { !promises.isEmpty }

    /// Whether each promised route has granted a lease since a time.
    func arePromisesKept(since time: UInt64) -> Bool { promises.allSatisfy { $0.keptAt ?? 0 >= time } }

    /// Forgets all promises after a step of the operator. The next check makes them again, with new deadlines.
    mutating func recordDisturbance() { promises = [] }

    mutating func recordGrant(of cluster: ClusterID, through route: Route, at now: UInt64) {
        if !serving.contains(cluster) { serving.append(cluster) }
        guard let index = promises.firstIndex(where: { $0.route == route && $0.cluster == cluster }) else { return }
        promises[index].keptAt = now
        promises[index].dueAt = now + Self.limit
    }

    /// Determines the routes through which a cluster must grant leases now, and reports a route that has missed its
    /// deadline. Call it at short intervals.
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

    /// Whether a restored cluster declares a node of another cluster that has a leader. It may then stay in quarantine.
    /// The stranger counts as such a node only until the restored cluster has granted a lease.
    private func hasRival(_ cluster: ClusterID, _ nodes: [World.RunningNode], _ world: World) -> Bool {
        let others = nodes.filter { $0.facts.cluster != cluster && $0.facts.hasLeader }.map(\.node)
        let rivals = serving.contains(cluster) ? others : others + [world.stranger]
        return nodes.contains { $0.facts.cluster == cluster && rivals.contains(where: $0.node.lists) }
    }

    /// Whether a node belongs to a healthy majority. Each healthy node of its cluster must have a membership in which
    /// this node is a voter, and in which the healthy nodes are a quorum.
    private static func isInHealthyMajority(_ own: SimulatedNode.Facts, _ healthy: [World.RunningNode]) -> Bool {
        let peers = healthy.map(\.facts).filter { $0.cluster == own.cluster }
        return peers.allSatisfy { peer in
            let membership = peer.membership
            let isVoter = membership.voters.contains { membership.member($0)?.incarnation == own.directory }
            return isVoter
                && membership.isQuorum { id in peers.contains { $0.directory == membership.member(id)?.incarnation } }
        }
    }

    /// Whether a new client with the endpoints of all three nodes must choose this cluster without delay.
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
