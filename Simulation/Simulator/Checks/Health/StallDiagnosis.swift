import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft

/// Explains why a cluster makes no progress, from the disks and the state of each node (property 22).
enum StallDiagnosis {
    /// One line per node: whether it runs, what recovery finds on its disk, its Raft state and its connections.
    static func lines(for world: World) -> [String] {
        var lines: [String] = []
        for node in world.nodes {
            let image = DurableImage(of: node, world.plan)
            var line = node.label + (world.core.contains(node.processIndex) ? "" : " (isolated)")
            line += node.isUp ? " is up" : " is down"
            if let ending = node.exitReason { line += " (\(ending))" }
            if let failure = image.failure {
                line += ", its disk cannot be read: \(failure)"
            } else {
                line += ", disk: term \(image.term) vote \(image.votedFor?.description ?? "none") "
                line += "last \(image.lastIndex) of term \(image.lastTerm)"
            }
            if let replica = node.replica {
                let raft = replica.raft
                line += "; \(raft.currentRole) of term \(raft.term) leader \(raft.leader?.description ?? "none") "
                line += "last \(raft.lastIndex) durable \(raft.durableIndex) commit \(raft.commitIndex) "
                line += "applied \(replica.appliedIndex) links \(replica.connectedPeers.map(\.description))"
                line += " as node \(node.id): \(replica.automationStatus.message)"
                if !replica.isInitialized { line += " not bootstrapped" }
            }
            lines.append(line)
        }
        let inFlight = world.workInFlight
        if !inFlight.isEmpty { lines.append("in flight: " + inFlight.joined(separator: ", ")) }
        return lines
    }
}
