internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdWire
internal import Raft

extension SimulatedNode {
    /// The state of a running node, as the oracles of mistakes see it.
    ///
    /// It omits what the node has seen of other nodes, and what it concludes from that. The oracles check exactly those
    /// conclusions, so they must not rely on them.
    struct Facts {
        let cluster: ClusterID
        let directory: Incarnation
        let hasData: Bool
        let batch: UInt64
        let lastEntry: (index: LogIndex, term: Term)
        let membership: Membership
        let isLeader: Bool
        let hasLeader: Bool
        let hasFault: Bool
        /// Whether the node has applied an entry, and is not in quarantine.
        let mayGrant: Bool

        var voterCount: Int { membership.voters.count }

        func isMember(_ directory: Incarnation) -> Bool { membership.members.contains { $0.incarnation == directory } }
    }

    var facts: Facts? {
        running?.inPlace {
            Facts(
                cluster: $0.cluster, directory: $0.directory.incarnation, hasData: $0.isInitialized,
                batch: $0.journal.lastSyncedBatch, lastEntry: ($0.raft.log.lastIndex, $0.raft.log.lastTerm),
                membership: $0.raft.membership, isLeader: $0.isLeader,
                hasLeader: $0.raft.leader != nil, hasFault: $0.raft.isStopped,
                mayGrant: $0.appliedIndex > .zero && $0.machine.quarantineRemaining == .zero)
        }
    }

    /// Whether this node declares another machine in its list of nodes.
    func lists(_ other: SimulatedNode) -> Bool { other !== self && declared.list.contains(other.processIndex) }
}

/// One process of a node, from its start until it stops or restarts.
struct NodeProcess {
    let node: SimulatedNode
    private let startCount: Int

    init(_ node: SimulatedNode) {
        self.node = node
        startCount = node.startCount
    }

    var hasEnded: Bool { !node.isUp || node.startCount != startCount }
}

/// The machines of a ``MistakePlan``.
extension World {
    typealias RunningNode = (node: SimulatedNode, facts: SimulatedNode.Facts)

    /// The machine on which clones run.
    var spare: SimulatedNode { nodes[3] }
    /// The machine of the unrelated cluster.
    var stranger: SimulatedNode { nodes[4] }
    /// All machines except the stranger.
    var ownMachines: ArraySlice<SimulatedNode> { nodes.prefix(4) }
    /// The running nodes that belong to a cluster, except the stranger.
    var nodesWithData: [RunningNode] {
        ownMachines.compactMap { node in node.facts.flatMap { $0.cluster == .uninitialized ? nil : (node, $0) } }
    }

    /// Whether two machines run, and reach each other.
    func connects(_ one: SimulatedNode, _ other: SimulatedNode) -> Bool {
        one.isUp && other.isUp && !one.isPaused(at: now) && !other.isPaused(at: now)
            && !isBlocked(from: one.processIndex, to: other.processIndex)
    }
}
