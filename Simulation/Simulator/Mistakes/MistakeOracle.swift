internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdWire
internal import Raft

/// Recognizes the cases that `guarantees.md` lists as not guaranteed. Any other second holder or lower token is a bug.
///
/// It asks a node only what it is and what it has seen, never what it concludes from that.
struct MistakeOracle {
    enum Case: String {
        case unseenRollback = "a rollback that no node sees"
        case unseenClone = "a clone of the only voter"
        case unseenDamage = "a damaged state that is used before a majority has compared it"
        case reinstall = "a reinstall"
        case unseenRival = "a restored cluster that does not see the other"
        case returningMajority = "an old majority that returns after the quarantine"

        var concernsTwoClusters: Bool { self == .reinstall || self == .unseenRival || self == .returningMajority }
    }

    /// A node that depends on others for a while, with those that have run and reached it so far.
    private struct Watch {
        let culprit: SimulatedNode
        let startCount: Int
        let endsAt: UInt64
        var witnesses: [(node: SimulatedNode, startCount: Int)]
        let needed: Int
        let excuse: Case
    }

    /// The longest wait at a start, and the founding delay, with the time for a sample.
    private static let startWait: UInt64 = 3_100_000_000
    /// How long a comparison of states may take.
    static let comparisonTime: UInt64 = 5_000_000_000

    private(set) var cases: [Case] = []
    private var watches: [Watch] = []
    /// The directories that have returned to an earlier state, or were cloned.
    private(set) var copies: [Incarnation] = []
    private(set) var damaged: [Incarnation] = []
    private var restored: [ClusterID] = []
    /// By machine: the nodes of a granting restore that have reached its process since it started with the old data.
    private var successors: [[SimulatedNode]] = [[], [], [], []]
    /// By machine: since when it has been declared by a node with data that reaches it. Nil if it is not.
    private var declaredSince: [UInt64?] = [nil, nil, nil, nil]

    mutating func recordCopy(of directory: Incarnation) { copies.append(directory) }

    mutating func recordRestore(_ cluster: ClusterID) { restored.append(cluster) }

    mutating func recordClone(isSoleVoter: Bool) { if isSoleVoter { add(.unseenClone) } }

    /// An empty node must know of a cluster that has declared it for the whole founding delay.
    mutating func recordFounding(at node: SimulatedNode, _ world: World) {
        // The name of a clone leads to another machine.
        let others = node.declared.list.filter { world.nodes[$0].listing.peerAddress != node.listing.peerAddress }
        let longest = ([node.processIndex] + others).compactMap { declaredSince[$0] }.map { world.now - $0 }.max()
        if longest ?? 0 < Self.startWait - 200_000_000 { add(.reinstall) }
    }

    mutating func recordDamage(of node: SimulatedNode, _ world: World) {
        guard let own = node.facts else { return }
        damaged.append(own.directory)
        let judges = world.nodes.filter { other in
            other.facts.map { $0.cluster == own.cluster && $0.isReady && !damaged.contains($0.directory) } == true
                && node.lists(other)
        }
        watch(node, by: judges, needed: own.voterCount / 2 + 1, for: Self.comparisonTime, .unseenDamage, world)
    }

    /// Call it before the first turn of the process.
    mutating func recordStart(of node: SimulatedNode, _ world: World) {
        successors[node.processIndex] = world.nodes.filter { $0.succeeds(node, world) }
        // A clone cannot be reached at its name.
        guard let own = node.facts, !own.hasFault, node.processIndex < 3 else { return }
        declaredSince[node.processIndex] = nil
        guard copies.contains(own.directory) else { return }
        let witnesses = world.nodes.filter { other in
            // A node that the copy does not declare must dial it within half a second. A fault can delay that dial.
            (node.lists(other) || other.lists(node) && world.plan.faults.isEmpty)
                && other.running?.inPlace {
                    $0.seenBatches.contains { $0.directory == own.directory && $0.batch > own.batch }
                }
                    == true
        }
        watch(node, by: witnesses, needed: 1, for: Self.startWait, .unseenRollback, world)
    }

    /// Call it at short intervals.
    mutating func sample(grantingClusters: [ClusterID], _ world: World) {
        for index in watches.indices {
            let watch = watches[index]
            guard watch.culprit.startCount == watch.startCount, let own = watch.culprit.facts, !own.hasFault else {
                continue
            }
            watches[index].witnesses.removeAll {
                $0.node.startCount != $0.startCount || $0.node.facts?.hasFault != false
                    || !world.connects($0.node, watch.culprit)
            }
            if watches[index].witnesses.count < watch.needed || watch.excuse == .unseenDamage && own.isLeader {
                add(watch.excuse)
            }
        }
        watches.removeAll { $0.endsAt <= world.now }
        for node in world.nodes {
            let isDeclared = world.nodes.contains {
                $0.lists(node) && $0.facts?.cluster ?? .uninitialized != .uninitialized && world.connects($0, node)
            }
            declaredSince[node.processIndex] = isDeclared ? declaredSince[node.processIndex] ?? world.now : nil
        }
        sampleRivals(grantingClusters, world)
    }

    /// A restored cluster gives way to another leader only if it sees it, and only with the grants that follow.
    private mutating func sampleRivals(_ grantingClusters: [ClusterID], _ world: World) {
        let leaders = world.nodes.compactMap { node in node.facts.flatMap { $0.isLeader ? (node, $0) : nil } }
        for (leader, own) in leaders where restored.contains(own.cluster) {
            for (rival, other) in leaders where other.cluster != own.cluster {
                if !leader.lists(rival) || !world.connects(leader, rival) { add(.unseenRival) }
            }
        }
        for node in world.nodes { successors[node.processIndex].removeAll { !$0.succeeds(node, world) } }
        guard grantingClusters.contains(where: restored.contains) else { return }
        for (_, old) in leaders where !restored.contains(old.cluster) {
            let unwarned = world.nodes.count { $0.facts?.cluster == old.cluster && successors[$0.processIndex].isEmpty }
            if unwarned > old.voterCount / 2 { add(.returningMajority) }
        }
    }

    private mutating func watch(
        _ culprit: SimulatedNode, by nodes: [SimulatedNode], needed: Int, for time: UInt64, _ excuse: Case,
        _ world: World
    ) {
        let witnesses = nodes.filter { world.connects($0, culprit) }.map { ($0, $0.startCount) }
        if witnesses.count < needed { add(excuse) }
        watches.append(
            Watch(
                culprit: culprit, startCount: culprit.startCount, endsAt: world.now + time, witnesses: witnesses,
                needed: needed, excuse: excuse))
    }

    private mutating func add(_ excuse: Case) { if !cases.contains(excuse) { cases.append(excuse) } }
}

extension SimulatedNode {
    /// What a running node is.
    struct Facts {
        let cluster: ClusterID
        let directory: Incarnation
        let batch: UInt64
        let voterCount: Int
        let isLeader: Bool
        let isReady: Bool
        let hasFault: Bool
        /// The cluster from whose backup its own was restored. Nil unless its own grants leases.
        let replaced: ClusterID?
    }

    var facts: Facts? {
        running?.inPlace {
            Facts(
                cluster: $0.journal.identity.cluster, directory: $0.directory.incarnation,
                batch: $0.journal.lastSyncedBatch,
                voterCount: $0.raft.membership.voters.count, isLeader: $0.isLeader, isReady: $0.raft.leader != nil,
                hasFault: $0.raft.isStopped,
                replaced: $0.machine.isUnusedSinceRestore || $0.machine.quarantineRemaining > .zero
                    ? nil : $0.raft.membership.predecessor)
        }
    }

    /// Whether it grants leases in place of the cluster of a node that declares it and reaches it.
    fileprivate func succeeds(_ old: SimulatedNode, _ world: World) -> Bool {
        facts?.replaced != nil && facts?.replaced == old.facts?.cluster && old.lists(self) && world.connects(self, old)
    }

    /// Whether its list has the name of another machine.
    fileprivate func lists(_ other: SimulatedNode) -> Bool {
        other !== self && declared.list.contains(other.processIndex)
    }
}

extension World {
    /// Whether two machines run, and reach each other.
    fileprivate func connects(_ one: SimulatedNode, _ other: SimulatedNode) -> Bool {
        one.isUp && other.isUp && !one.isPaused(at: now) && !other.isPaused(at: now)
            && network.paths[network.path(from: one.processIndex, to: other.processIndex)].blocks == 0
    }
}
