import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft

/// Checks what declared nodes do by themselves (properties 43 to 45), by what really happens to their machines.
struct AutomationCheck {
    private(set) var cluster: ClusterID?
    /// The index of the node that has created the first entry.
    private(set) var creator = 0
    /// When each directory was last a ready voter. Never iterated.
    private var readyAt: [NodeID: UInt64] = [:]
    /// By node: the start of its process in which it has decided that its exit is safe.
    private var safeExits: [Int: Int] = [:]
    /// How many learners leaders have proposed for each name.
    private(set) var additions: [String: Int] = [:]

    /// The voters that an operator has asked to remove or replace. Such a request does not wait for their silence.
    var requestedRemovals: [NodeID] = []

    /// For this long after its end, a leader may rightly take a node for alive.
    private static let detectionTime: UInt64 = 5_000_000_000
    /// A voter that was ready this recently has not been silent for 30 s.
    private static let minSilence: UInt64 = 20_000_000_000

    /// Checks a node after its turn.
    /// - Parameter before: Its newest membership before the turn.
    mutating func checkTurn(of replica: Replica, on node: SimulatedNode, before: Membership, _ world: World) {
        node.declared.belongsToCluster = replica.journal.identity.cluster != .uninitialized
        guard replica.isInitialized else { return }
        let (own, after) = (replica.journal.identity.cluster, replica.raft.membership)
        world.findings.countEvaluation(of: .declaredNodesInitializeOneCluster)
        if let cluster, cluster != own {
            world.violate(
                .declaredNodesInitializeOneCluster, by: node.label, "belongs to cluster \(own)",
                "cluster \(cluster) was initialized before")
        }
        if cluster == nil { creator = node.processIndex }
        cluster = own
        node.declared.knowsClusterSince = node.declared.knowsClusterSince ?? world.now
        if node.reading(at: world.now).monotonic < replica.readyUntil { readyAt[node.id] = world.now }
        if replica.isLeader, before != .none, before != after { checkChange(from: before, to: after, by: node, world) }
        if replica.marks.contains(.stopWaitEnded), safeExits[node.processIndex] != node.startCount {
            checkExit(of: node, after, world)
        }
    }

    private mutating func checkChange(
        from before: Membership, to after: Membership, by node: SimulatedNode, _ world: World
    ) {
        for member in after.members where before.member(member.id) == nil {
            additions[member.peerAddress, default: 0] += 1
        }
        guard after.isJoint, !before.isJoint else { return }
        func isLive(_ id: NodeID) -> Bool {
            world.nodes.contains { $0.id == id && $0.isUp && $0.declared.belongsToCluster }
                || world.nodes.contains {
                    $0.listing.peerAddress == after.member(id)?.peerAddress
                        && world.now < $0.declared.endedAt + Self.detectionTime
                }
        }
        world.findings.countEvaluation(of: .automationKeepsLiveMajority)
        let live = after.voters.filter(isLive)
        if before.isQuorum(isLive), live.count <= after.voters.count / 2 {
            world.violate(
                .automationKeepsLiveMajority, by: node.label, "changes the voters to \(after.voters)",
                "only \(live) of them are alive")
        }
        for member in after.members where !after.outgoing.contains(member.id) && after.voters.contains(member.id) {
            if before.voter(sharingAddressWith: member) != nil {
                world.findings.countEvaluation(of: .membersAreNotExchangedWithoutCause)
            }
            guard let old = before.voter(sharingAddressWith: member), !requestedRemovals.contains(old),
                let ready = readyAt[old], world.now < ready + Self.minSilence
            else { continue }
            world.violate(
                .membersAreNotExchangedWithoutCause, by: node.label, "replaces node \(old)",
                "that node was ready at \(seconds(ready))")
        }
    }

    /// Voters that each find their exit safe must leave a majority behind.
    private mutating func checkExit(of node: SimulatedNode, _ membership: Membership, _ world: World) {
        safeExits[node.processIndex] = node.startCount
        let gone = world.nodes.filter { safeExits[$0.processIndex] == $0.startCount && $0.declared.belongsToCluster }
            .map(\.id)
        guard membership.isVoter(node.id), !membership.isQuorum({ !gone.contains($0) }) else { return }
        world.violate(
            .automationKeepsLiveMajority, by: node.label, "exits",
            "nodes \(gone) of \(membership.voters) have found that safe")
    }

    /// A directory is given up only if it has no cluster, or its removal is committed. A copy needs a committed successor.
    func checkStartOver(of node: SimulatedNode, with next: NextDirectory, _ world: World) {
        if node.declared.runsOnCopy, world.checks.memberships.committed?.highestID ?? NodeID(0) < next.identity.node {
            world.violate(
                .diskCopiesDoNotVote, by: node.label, "sets its directory aside", "its successor is not committed")
        }
        guard node.declared.belongsToCluster, world.checks.memberships.committed?.member(node.id) != nil else { return }
        world.violate(
            .membersAreNotExchangedWithoutCause, by: node.label, "gives up the directory of node \(node.id)",
            "that node is a member")
    }
}
