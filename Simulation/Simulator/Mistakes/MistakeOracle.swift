internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdWire
internal import Raft

/// Recognizes the cases that `guarantees.md` lists as not guaranteed. Any other second holder or lower token is a bug.
///
/// Each recognized case is an *excuse*. An excuse covers only the clusters that its case concerns. All excuses end when
/// the machines have had one history for the settling time.
struct MistakeOracle {
    enum Excuse: Equatable, CustomStringConvertible {
        case unseenRollback(ClusterID)
        case unseenClone(ClusterID)
        case unseenDamage(ClusterID)
        case reinstall(ClusterID)
        case unseenRival(restored: ClusterID, other: ClusterID)
        case returningMajority(old: ClusterID, restored: ClusterID)

        var description: String {
            switch self {
            case .unseenRollback: "a rollback that no node sees"
            case .unseenClone: "a clone of the only voter"
            case .unseenDamage: "a damaged state that is used before a majority has compared it"
            case .reinstall: "a reinstall"
            case .unseenRival: "a restored cluster that does not see the other"
            case .returningMajority: "an old majority that returns after the quarantine"
            }
        }

        /// Whether this excuse explains a contradiction between the grants of two clusters. Both arguments may name the
        /// same cluster.
        func covers(_ one: ClusterID, _ other: ClusterID) -> Bool {
            switch self {
            case .unseenRollback(let cluster), .unseenClone(let cluster): one == cluster && other == cluster
            // A damaged node may also have forgotten its quarantine.
            case .unseenDamage(let cluster): one == cluster || other == cluster
            case .reinstall(let cluster): (one == cluster) != (other == cluster)
            case .unseenRival(let first, let second), .returningMajority(let first, let second):
                (one, other) == (first, second) || (one, other) == (second, first)
            }
        }
    }

    /// A period in which other nodes must detect that the `culprit` was rolled back or damaged.
    ///
    /// `witnesses` are the nodes that can detect it, and that have run and reached the culprit so far. The excuse
    /// applies if fewer than `needed` remain before `endsAt`.
    private struct Watch {
        let culprit: NodeProcess
        let endsAt: UInt64
        var witnesses: [NodeProcess]
        let needed: Int
        let excuse: Excuse
    }

    /// The longest time for which a starting node waits for objections, plus a margin for sampling. The initialization
    /// delay is just as long.
    private static let startWait: UInt64 = 3_100_000_000
    /// How long a comparison of states may take.
    static let comparisonTime: UInt64 = 5_000_000_000
    /// How long a restored cluster may take to see a new leader of another cluster, as `guarantees.md` states it.
    private static let noticeTime: UInt64 = 1_500_000_000
    /// After this time with one history, no client relies on a lease of another history.
    private static let settlingTime = UInt64(MachineClient.ttl.rawValue) + 1_000_000_000

    /// The cluster from which the operator took the disk images and the backup.
    private var imagedCluster = ClusterID.uninitialized
    private(set) var excuses: [Excuse] = []
    /// The last time at which the excuses ended. Tokens from before that time may belong to a history that no longer
    /// exists.
    private(set) var settledAt: UInt64 = 0
    private var unsettledAt: UInt64 = 0
    private var watches: [Watch] = []
    private var witnessLedger = WitnessLedger()
    /// The directories that were rolled back.
    private var copies: [Incarnation] = []
    /// The directories whose node has damaged memory, or entries of a lost history.
    private var damaged: [Incarnation] = []
    private var withdrawn: [Incarnation] = []
    /// The clusters that the steps of the plan have restored.
    private(set) var restored: [ClusterID] = []
    /// The restored clusters that have run while a node of the old cluster declared them and had a leader.
    private var mistakenRestores: [ClusterID] = []
    /// The restored clusters that were out of quarantine at a time when no other cluster had had a leader for
    /// ``noticeTime``. They were right to end their quarantine.
    private var released: [ClusterID] = []
    private var grantingClusters: [ClusterID] = []
    /// For each machine, the nodes of a restored cluster that have been able to warn it during its whole current
    /// process.
    private var successors: [[SimulatedNode]] = [[], [], [], []]
    /// For each machine, since when some node with data has declared it and reached it. Nil if no node does so now.
    private var declaredSince: [UInt64?] = [nil, nil, nil, nil]
    /// The clusters that had a leader at the last sample, and since when they have had one.
    private var ledClusters: [(cluster: ClusterID, since: UInt64)] = []

    /// Whether a directory is intact: it was not rolled back, its node's state is not damaged, and its node has not
    /// withdrawn.
    func isIntact(_ directory: Incarnation) -> Bool {
        !copies.contains(directory) && !damaged.contains(directory) && !withdrawn.contains(directory)
    }

    func mayHaveTwoHistories(_ cluster: ClusterID) -> Bool { excuses.contains { $0.covers(cluster, cluster) } }

    // MARK: Steps

    /// Records the cluster of the images and the backup. Forgets the excuses and restores of the setup, which were no
    /// mistakes.
    mutating func endSetUp(of cluster: ClusterID) {
        imagedCluster = cluster
        excuses = []
        restored = []
    }

    mutating func recordCopy(of directory: Incarnation) { copies.append(directory) }

    mutating func recordRestore(_ cluster: ClusterID) { restored.append(cluster) }

    mutating func recordCloneOfSoleVoter(of cluster: ClusterID, _ world: World) { add(.unseenClone(cluster), world) }

    mutating func recordWithdrawal(of directory: Incarnation) { withdrawn.append(directory) }

    mutating func recordGrant(of cluster: ClusterID) {
        if !grantingClusters.contains(cluster) { grantingClusters.append(cluster) }
    }

    /// Records that `init` has created a cluster at a node, and excuses it as a reinstall if the empty nodes could not
    /// know better.
    ///
    /// They must know of the old cluster if one of its nodes has declared and reached one of them for the whole
    /// initialization delay.
    mutating func recordInitialization(of cluster: ClusterID, at node: SimulatedNode, _ world: World) {
        // The name of a clone leads to another machine.
        let others = world.ownMachines.filter { node.lists($0) && $0.listing.peerAddress != node.listing.peerAddress }
        let longest = ([node] + others).compactMap { declaredSince[$0.processIndex] }.map { world.now - $0 }.max()
        if longest ?? 0 < Self.startWait - 200_000_000 { add(.reinstall(cluster), world) }
    }

    mutating func recordDamage(of node: SimulatedNode, _ world: World) {
        guard let own = node.facts else { return }
        damaged.append(own.directory)
        // A learner notices the damage too, but only a majority of the voters can stop the node.
        let voters = own.membership.voters.compactMap { own.membership.member($0)?.incarnation }
        let judges = world.nodesWithData.filter { other, facts in
            facts.cluster == own.cluster && facts.hasLeader && !damaged.contains(facts.directory) && node.lists(other)
                && voters.contains(facts.directory)
        }
        let majority = own.voterCount / 2 + 1
        watch(
            node, by: judges.map(\.node), needed: majority, for: Self.comparisonTime, .unseenDamage(own.cluster), world)
    }

    /// Records the start of a node. If its directory was rolled back, begins to watch whether a witness can object.
    /// Call it before the first turn of the process.
    mutating func recordStart(of node: SimulatedNode, _ world: World) {
        successors[node.processIndex] = world.ownMachines.filter { warns($0, node, world) }
        // Skip the spare machine: it runs a clone, and the clone's name leads to the original.
        guard let own = node.facts, !own.hasFault, node !== world.spare else { return }
        declaredSince[node.processIndex] = nil
        guard copies.contains(own.directory) else { return }
        let witnesses = witnessLedger.witnesses(against: own).filter { other in
            // A node that the copy does not declare must dial it within half a second. A fault can delay that dial.
            node.lists(other) || (other.lists(node) && world.plan.faults.isEmpty)
        }
        watch(node, by: witnesses, needed: 1, for: Self.startWait, .unseenRollback(imagedCluster), world)
    }

    // MARK: Samples

    /// Updates what the oracle knows about the nodes, and begins or ends excuses. Call it at short intervals.
    mutating func sample(_ world: World) {
        let nodes = world.nodesWithData
        witnessLedger.sample(nodes.filter { $0.node !== world.spare && isIntact($0.facts.directory) }, world)
        sampleExcuses(world)
        sampleLostHistories(nodes)
        for node in world.ownMachines {
            let isDeclared = nodes.contains { $0.node.lists(node) && world.connects($0.node, node) }
            declaredSince[node.processIndex] = isDeclared ? declaredSince[node.processIndex] ?? world.now : nil
        }
        ledClusters = nodes.filter(\.facts.isLeader).map { ($0.facts.cluster, ledSince($0.facts.cluster, world)) }
        if !hasOneHistory(nodes, world) { unsettledAt = world.now }
        if !excuses.isEmpty, world.now - unsettledAt >= Self.settlingTime {
            excuses = []
            settledAt = world.now
        }
    }

    /// Looks for new excuses, and ends none.
    mutating func sampleExcuses(_ world: World) {
        sampleWatches(world)
        if !restored.isEmpty { sampleRivals(world.nodesWithData, world) }
    }

    /// Marks a node as damaged if its log is ahead of its leader's in the same term, after a rollback that no node saw.
    ///
    /// Suppose that a majority was rolled back, and uses a term again. A node with entries from the first use can then
    /// follow the new leader and keep these entries. It has a second history, like a node with damaged memory.
    private mutating func sampleLostHistories(_ nodes: [World.RunningNode]) {
        for (_, leader) in nodes where leader.isLeader && excuses.contains(.unseenRollback(leader.cluster)) {
            for (_, facts) in nodes where facts.cluster == leader.cluster && !damaged.contains(facts.directory) {
                let isAheadOfLeader =
                    facts.lastEntry.term == leader.lastEntry.term && facts.lastEntry.index > leader.lastEntry.index
                if isAheadOfLeader { damaged.append(facts.directory) }
            }
        }
    }

    private mutating func sampleWatches(_ world: World) {
        for index in watches.indices {
            let watch = watches[index]
            guard !watch.culprit.hasEnded, let own = watch.culprit.node.facts, !own.hasFault else { continue }
            watches[index].witnesses.removeAll {
                $0.hasEnded || $0.node.facts?.hasFault != false || !world.connects($0.node, watch.culprit.node)
            }
            let leadsWithDamage = watch.excuse == .unseenDamage(own.cluster) && own.isLeader
            if watches[index].witnesses.count < watch.needed || leadsWithDamage { add(watch.excuse, world) }
        }
        watches.removeAll { $0.endsAt <= world.now }
    }

    /// Adds the excuses for a restored cluster that grants leases beside another cluster.
    ///
    /// A restored cluster stops granting only if it sees the other leader. A node of the old cluster abstains only if
    /// the restored cluster warns it.
    private mutating func sampleRivals(_ nodes: [World.RunningNode], _ world: World) {
        let leaders = nodes.filter(\.facts.isLeader)
        for (leader, own) in leaders where restored.contains(own.cluster) {
            for (rival, other) in leaders where other.cluster != own.cluster {
                let isSeen = leader.lists(rival) && world.connects(leader, rival)
                if !isSeen { add(.unseenRival(restored: own.cluster, other: other.cluster), world) }
            }
        }
        let oldNodes = nodes.filter { $0.facts.cluster == imagedCluster }
        if oldNodes.isEmpty { mistakenRestores = [] }
        for (node, facts) in nodes where restored.contains(facts.cluster) && !mistakenRestores.contains(facts.cluster) {
            let isBesideLeader = oldNodes.contains { $0.facts.hasLeader && $0.node.lists(node) }
            if isBesideLeader { mistakenRestores.append(facts.cluster) }
        }
        for node in world.ownMachines {
            successors[node.processIndex] = successors[node.processIndex].filter { warns($0, node, world) }
        }
        // Find the restored clusters that were right to end their quarantine. A cluster that ends it although it must
        // have seen another leader gets no excuse.
        let knownLeaders = leaders.filter {
            world.now - ledSince($0.facts.cluster, world) >= Self.noticeTime
        }
        for (_, facts) in nodes where restored.contains(facts.cluster) && facts.mayGrant {
            let isAlone = knownLeaders.allSatisfy { $0.facts.cluster == facts.cluster }
            if isAlone, !released.contains(facts.cluster) { released.append(facts.cluster) }
        }
        for (_, old) in leaders {
            let unwarned = nodes.count { $0.facts.cluster == old.cluster && successors[$0.node.processIndex].isEmpty }
            guard unwarned > old.voterCount / 2 else { continue }
            // The old cluster may itself come from a restore. Then only the restores after it are its successors.
            let later = restored.reversed().prefix { $0 != old.cluster }
            for cluster in later where released.contains(cluster) {
                add(.returningMajority(old: old.cluster, restored: cluster), world)
            }
        }
    }

    private func ledSince(_ cluster: ClusterID, _ world: World) -> UInt64 {
        ledClusters.first { $0.cluster == cluster }?.since ?? world.now
    }

    /// Whether `successor` warns `old` that a restore has replaced its cluster, so that `old` must abstain. That
    /// requires a connection between the two, and the end of the successor's quarantine.
    private func warns(_ successor: SimulatedNode, _ old: SimulatedNode, _ world: World) -> Bool {
        guard old.lists(successor), world.connects(successor, old), let facts = successor.facts else { return false }
        let isUnusedMistake = mistakenRestores.contains(facts.cluster) && !grantingClusters.contains(facts.cluster)
        let isSuccessor = restored.contains(facts.cluster) && old.facts?.cluster == imagedCluster
        return isSuccessor && facts.mayGrant && !isUnusedMistake
    }

    /// Whether all nodes that can still vote follow one leader. False while a machine with data is stopped, because
    /// that machine may return with any history.
    private func hasOneHistory(_ nodes: [World.RunningNode], _ world: World) -> Bool {
        let voting = nodes.map(\.facts).filter { !$0.hasFault }
        let areAllRunning = world.ownMachines.allSatisfy { $0.isUp || !$0.declared.belongsToCluster }
        return areAllRunning && voting.count(where: \.isLeader) == 1
            && voting.allSatisfy { $0.cluster == voting[0].cluster && $0.hasLeader && !damaged.contains($0.directory) }
    }

    private mutating func watch(
        _ culprit: SimulatedNode, by nodes: [SimulatedNode], needed: Int, for time: UInt64, _ excuse: Excuse,
        _ world: World
    ) {
        let witnesses = nodes.filter { world.connects($0, culprit) }.map(NodeProcess.init)
        if witnesses.count < needed { add(excuse, world) }
        watches.append(
            Watch(
                culprit: NodeProcess(culprit), endsAt: world.now + time, witnesses: witnesses, needed: needed,
                excuse: excuse))
    }

    private mutating func add(_ excuse: Excuse, _ world: World) {
        guard !excuses.contains(excuse) else { return }
        excuses.append(excuse)
        unsettledAt = world.now
    }
}
