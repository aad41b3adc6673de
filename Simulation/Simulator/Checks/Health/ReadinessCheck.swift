import LeaseholdBase
import LeaseholdReplica
import Raft

/// A node that is cut off from all other nodes in one direction completes no round trip. So it is ready for at most two
/// seconds more on its own clock (property 37).
struct ReadinessCheck {
    /// The readings of a node's clock since which it has been cut off.
    private struct Isolation {
        var startCount = 0
        var outboundSince: MonotonicTime?
        var inboundSince: MonotonicTime?
    }

    private var isolations: [Isolation]
    /// Stated here again, so that a change of the node's constant is noticed.
    private static let limit = Nanoseconds.seconds(2)

    init(nodeCount: Int) { isolations = [Isolation](repeating: Isolation(), count: nodeCount) }

    /// Checks all nodes. Call it periodically, and after each change of the paths, so that no short connection is missed.
    mutating func sample(_ world: World) {
        for node in world.nodes { sample(node, world) }
    }

    private mutating func sample(_ node: SimulatedNode, _ world: World) {
        let index = node.processIndex
        var isolation = isolations[index]
        defer { isolations[index] = isolation }
        if isolation.startCount != node.startCount { isolation = Isolation(startCount: node.startCount) }
        let now = node.reading(at: world.now).monotonic
        let isMute = world.nodes.allSatisfy { $0 === node || world.isBlocked(from: index, to: $0.processIndex) }
        let isDeaf = world.nodes.allSatisfy { $0 === node || world.isBlocked(from: $0.processIndex, to: index) }
        isolation.outboundSince = isMute ? isolation.outboundSince ?? now : nil
        isolation.inboundSince = isDeaf ? isolation.inboundSince ?? now : nil
        guard isMute || isDeaf, let running = node.running else { return }
        let id = node.id
        // A node that is a quorum by itself needs nobody.
        guard !running.inPlace({ $0.raft.membership.isQuorum { $0 == id } }) else {
            return isolation = Isolation(startCount: node.startCount)
        }
        let since = min(isolation.outboundSince ?? .never, isolation.inboundSince ?? .never)
        let until = running.inPlace { $0.readyUntil }
        world.findings.countEvaluation(of: .cutOffNodesAreNotReady)
        guard until > since + Self.limit else { return }
        world.violate(
            .cutOffNodesAreNotReady, by: node.label, "is ready until \(seconds(until.rawValue)) on its clock",
            "it has been cut off since \(seconds(since.rawValue))")
    }
}

extension SimulatedNode {
    /// What a probe of the node sees at a true time, even while the node takes no turns.
    func isReady(at time: UInt64) -> Bool {
        let now = reading(at: time).monotonic
        return running?.inPlace { now < $0.readyUntil } ?? false
    }
}
