import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// The health of nodes and paths at one moment. Sets of nodes are bit sets.
struct ClusterHealth {
    /// Nodes that are running and responsive, with fast disks and correct clocks.
    var healthyNodes = 0
    /// For each node, those with which it can exchange messages over fault-free paths.
    var reachableNodes: [Int] = []
    /// Leader of the newest term.
    var leader: Int?
    /// Voters of each group that needs its own majority, for all memberships that are in effect on some node.
    var voterGroups: [Int] = []
    /// The highest term of any node.
    var newestTerm = Term.zero
    /// Whether the leader sends a snapshot to a healthy node.
    var isHealthyNodeCatchingUp = false

    /// Whether all voters are healthy and reach each other.
    var isFlawless: Bool {
        let voters = voterGroups.reduce(0, |)
        return voters & ~healthyNodes == 0
            && reachableNodes.indices.allSatisfy {
                voters & 1 << $0 == 0 || voters & ~(reachableNodes[$0] | 1 << $0) == 0
            }
    }
}

extension World {
    var clusterHealth: ClusterHealth {
        var health = ClusterHealth()
        let current = membership
        health.reachableNodes = [Int](repeating: 0, count: nodes.count)
        for node in nodes where !node.isOutsideCluster {
            if let running = node.running, running.inPlace({ $0.raft.membershipRole != .nonMember }) {
                let membership = running.inPlace { $0.raft.membership }
                for group in [membership.voters, membership.outgoing] where !group.isEmpty {
                    // A voter whose directory is gone counts as a node that is never healthy.
                    let bits = group.reduce(0) {
                        $0 | 1 << (self.node($1)?.processIndex ?? nodes.count + $0.nonzeroBitCount)
                    }
                    if !health.voterGroups.contains(bits) { health.voterGroups.append(bits) }
                }
            }
            if isHealthy(node, as: current.member(node.id)) { health.healthyNodes |= 1 << node.processIndex }
            if let term = node.running?.replica.raft.term { health.newestTerm = max(health.newestTerm, term) }
            for other in nodes where other.processIndex < node.processIndex {
                guard isPathHealthy(from: node.processIndex, to: other.processIndex),
                    isPathHealthy(from: other.processIndex, to: node.processIndex)
                else {
                    continue
                }
                health.reachableNodes[node.processIndex] |= 1 << other.processIndex
                health.reachableNodes[other.processIndex] |= 1 << node.processIndex
            }
        }

        // Only empty and removed nodes are running.
        if health.voterGroups.isEmpty { health.healthyNodes = 0 }
        for node in nodes
        where node.running?.inPlace({ $0.raft.isLeader && $0.raft.term == health.newestTerm }) == true {
            if !node.isOutsideCluster { health.leader = node.processIndex }
        }
        if let peers = health.leader.flatMap({ nodes[$0].running?.inPlace { $0.raft.peers } }) {
            let receivers = peers.filter(\.isReceivingSnapshot).compactMap { node($0.id)?.processIndex }
            health.isHealthyNodeCatchingUp = receivers.contains { health.healthyNodes & 1 << $0 != 0 }
        }
        // The manual promises no times while the leader's clock is wrong. Property 28 limits how long that lasts.
        if let leader = health.leader, nodes[leader].clock.hasFaultRate { health.healthyNodes = 0 }
        return health
    }

    private func isHealthy(_ node: SimulatedNode, as member: Member?) -> Bool {
        // The provisional ID of an empty data directory may be that of a member.
        if let member, member.incarnation != node.running?.inPlace({ $0.journal.identity.incarnation }) { return false }
        guard slowdown == nil, node.declared.nameIsStaleUntil <= now else { return false }
        // A node that ran out of disk space retries only after a while, even if space is available again.
        guard !(node.running?.inPlace { $0.journal.isDiskLow } ?? true) else { return false }
        return node.isUp && !node.isExiting && node.slowness == 0 && !node.isPaused(at: now) && !node.clock.hasFaultRate
            && node.disk.faults.slowFactor <= 1
            && node.disk.faults.stalledUntil <= now && node.stalledUntil <= now + maxUnnoticedStall
    }

    private func isPathHealthy(from: Int, to: Int) -> Bool {
        let path = network.paths[network.path(from: from, to: to)]
        return path.blocks == 0 && path.loss == 0 && path.delay == 0 && path.corruption == 0 && path.reordering == 0
            && path.replay == 0 && path.duplication == 0 && path.cloggedUntil <= now
            && !network.hasUnnoticedDamage(from: from, to: to, at: now, probeTime: plan.probeTime)
    }

    /// All work in flight on core nodes and clients (property 24).
    var workInFlight: [String] {
        var found: [String] = []
        for node in nodes where core.contains(node.processIndex) && isMember(node) {
            guard let replica = node.running?.replica else { continue }
            found += ResourceLimits.inFlight(in: replica).map { "\(node.label) has \($0)" }
        }
        // A node that receives nothing must abandon its snapshot transfer too.
        for node in nodes where node.running?.inPlace({ $0.journal.receivingSnapshot != nil }) == true {
            let isCutOff = nodes.allSatisfy { $0 === node || isBlocked(from: $0.processIndex, to: node.processIndex) }
            if isCutOff { found.append("\(node.label) has a partial snapshot") }
        }
        for client in clients {
            guard let core = client.core else { continue }
            found += ResourceLimits.inFlight(in: core).map { "\(client.label) has \($0)" }
        }
        return found
    }
}
