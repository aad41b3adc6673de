internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdWire
internal import Raft

/// Recognizes the cases that `guarantees.md` lists as not guaranteed. Any other second holder or lower token is a bug.
///
/// An excuse covers only the clusters that its case concerns. It ends when all machines have one history again.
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

        /// Whether it explains a contradiction between the grants of two clusters, which may be the same.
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

    /// A node that depends on others for a while, with those that have run and reached it so far.
    private struct Watch {
        let culprit: NodeProcess
        let endsAt: UInt64
        var witnesses: [NodeProcess]
        let needed: Int
        let excuse: Excuse
    }

    /// The longest wait at a start, and the initialization delay, with the time for a sample.
    private static let startWait: UInt64 = 3_100_000_000
    /// How long a comparison of states may take.
    static let comparisonTime: UInt64 = 5_000_000_000
    /// How long a restored cluster may take to see a new leader of another cluster, as `guarantees.md` states it.
    private static let noticeTime: UInt64 = 1_500_000_000
    /// After this time with one history, no client relies on a lease of another history.
    private static let settlingTime = UInt64(MachineClient.ttl.rawValue) + 1_000_000_000

    /// The cluster of which the operator has the images and the backup.
    private var imagedCluster = ClusterID.uninitialized
    private(set) var excuses: [Excuse] = []
    /// When excuses have last ended. Earlier tokens may belong to a history that is gone.
    private(set) var settledAt: UInt64 = 0
    private var unsettledAt: UInt64 = 0
    private var watches: [Watch] = []
    private var witnessLedger = WitnessLedger()
    /// The directories that have returned to an earlier state, or whose node's memory was damaged.
    private var copies: [Incarnation] = []
    private var damaged: [Incarnation] = []
    private var withdrawn: [Incarnation] = []
    /// The clusters that the steps have restored, and those of them that have run while the old cluster had a leader.
    private(set) var restored: [ClusterID] = []
    private var mistakenRestores: [ClusterID] = []
    /// The restored clusters that have been out of quarantine while they could not know of another cluster's leader.
    private var released: [ClusterID] = []
    private var grantingClusters: [ClusterID] = []
    /// By machine: the nodes of a successor that have been able to warn its process ever since it started.
    private var successors: [[SimulatedNode]] = [[], [], [], []]
    /// By machine: since when it has been declared by a node with data that reaches it. Nil if it is not.
    private var declaredSince: [UInt64?] = [nil, nil, nil, nil]
    /// The clusters that had a leader at the last sample, and since when they have had one.
    private var ledClusters: [(cluster: ClusterID, since: UInt64)] = []

    /// Whether no step has rolled the directory back, damaged the memory of its node, or given that node a reason to withdraw.
    func isIntact(_ directory: Incarnation) -> Bool {
        !copies.contains(directory) && !damaged.contains(directory) && !withdrawn.contains(directory)
    }

    func mayHaveTwoHistories(_ cluster: ClusterID) -> Bool { excuses.contains { $0.covers(cluster, cluster) } }

    // MARK: Steps

    /// What has happened so far was no mistake.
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

    /// An empty node must know of a cluster that has declared it for the whole initialization delay.
    mutating func recordInitialization(of cluster: ClusterID, at node: SimulatedNode, _ world: World) {
        // The name of a clone leads to another machine.
        let others = world.ownMachines.filter { node.lists($0) && $0.listing.peerAddress != node.listing.peerAddress }
        let longest = ([node] + others).compactMap { declaredSince[$0.processIndex] }.map { world.now - $0 }.max()
        if longest ?? 0 < Self.startWait - 200_000_000 { add(.reinstall(cluster), world) }
    }

    mutating func recordDamage(of node: SimulatedNode, _ world: World) {
        guard let own = node.facts else { return }
        damaged.append(own.directory)
        let judges = world.nodesWithData.filter { other, facts in
            facts.cluster == own.cluster && facts.hasLeader && !damaged.contains(facts.directory) && node.lists(other)
        }
        let majority = own.voterCount / 2 + 1
        watch(
            node, by: judges.map(\.node), needed: majority, for: Self.comparisonTime, .unseenDamage(own.cluster), world)
    }

    /// Call it before the first turn of the process.
    mutating func recordStart(of node: SimulatedNode, _ world: World) {
        successors[node.processIndex] = world.ownMachines.filter { warns($0, node, world) }
        // A clone cannot be reached at its name.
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

    /// Call it at short intervals.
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

    /// Suppose that a majority was rolled back unseen, and uses a term again. A node with entries from the first use can then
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

    /// A restored cluster stops granting only if it sees the other leader, and an old node abstains only if it is warned.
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
        // A restored cluster that ends its quarantine beside a leader that it sees has no excuse.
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
            // An earlier restore is an old cluster too.
            let later = restored.reversed().prefix { $0 != old.cluster }
            for cluster in later where released.contains(cluster) {
                add(.returningMajority(old: old.cluster, restored: cluster), world)
            }
        }
    }

    private func ledSince(_ cluster: ClusterID, _ world: World) -> UInt64 {
        ledClusters.first { $0.cluster == cluster }?.since ?? world.now
    }

    /// Whether an old node reaches a successor of its cluster after the quarantine, and must therefore abstain.
    private func warns(_ successor: SimulatedNode, _ old: SimulatedNode, _ world: World) -> Bool {
        guard old.lists(successor), world.connects(successor, old), let facts = successor.facts else { return false }
        let isUnusedMistake = mistakenRestores.contains(facts.cluster) && !grantingClusters.contains(facts.cluster)
        let isSuccessor = restored.contains(facts.cluster) && old.facts?.cluster == imagedCluster
        return isSuccessor && facts.mayGrant && !isUnusedMistake
    }

    /// Whether all nodes that can still vote follow one leader. A stopped machine may return with any history.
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
