import LeaseholdBase
import Raft

/// A cluster that is installed again after the run begins above every index of the old one (property 13, trap 45).
enum ReinstallCheck {
    /// Bootstraps a new cluster with the clock of the node that has bootstrapped the old one.
    static func checkAtEnd(of world: World) {
        guard !world.hasWallJumps, !world.nodes.isEmpty else { return }
        let node = world.nodes[world.checks.automation.creator]
        var now = node.reading(at: world.now)
        // Healing corrects the clocks during a bootstrap. The guarantee does not cover a clock that was set back.
        now.wall = max(now.wall, world.clock(of: node.processIndex).reading(at: world.now).wall)
        let member = Member(
            id: node.id, peerAddress: "new:7501", clientAddress: "new:7401", incarnation: Incarnation(1))
        let entry = Membership(clusterID: ClusterID(high: 1, low: 1), members: [member], voters: [member.id])
            .flatMap { try? BootstrapEntry(initializing: $0, at: now.wall) }
        let first = entry?.header.index ?? .zero
        world.findings.countEvaluation(of: .tokensAfterReinstall)
        guard first <= world.checks.committedIndex else { return }
        world.violate(
            .tokensIncrease, by: "a reinstalled cluster", "starts at \(first)",
            "the old cluster has reached \(world.checks.committedIndex)")
    }
}

extension World {
    /// Whether a fault of the plan moves a wall clock.
    var hasWallJumps: Bool { plan.faults.contains { $0.kind == .wallJump } }

    /// Whether the wall clocks of all nodes show true time during the whole run.
    var hasCorrectWallClocks: Bool { !hasWallJumps && plan.clocks.wallError ?? 0 == 0 }
}
