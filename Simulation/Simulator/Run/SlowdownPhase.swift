import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// The fault phase of a ``SlowdownPlan``. Within the envelope, the cluster works *during* the degradation (property 51):
///
/// - Holders with the default TTL keep their leases.
/// - A leader is elected at most twice without need, and never for slow disks. A killed one is replaced within 10 s.
/// - Each request of the probe client succeeds within the default timeout, not counting the time without a leader.
/// - Some node is ready except for 10 s in each half of the phase, which allows for those elections.
struct SlowdownPhase {
    private static let timeLimit: UInt64 = 10_000_000_000

    let plan: SlowdownPlan
    let world: World
    private let holders = FailoverScene(FailoverPlan(clients: 10))

    func run() {
        holders.addClient(to: world)
        holders.awaitGrants(world)
        let (probe, elections) = (world.addProbeClient(), world.checks.electionCount)
        let half = UInt64(world.plan.faultDuration) * 500_000
        world.setSlowdown(plan)
        runProbes(of: probe, until: world.now + half)
        if plan.killsLeader { killLeader() }
        runProbes(of: probe, until: world.now + half)
        let needless = world.checks.electionCount - elections - (plan.killsLeader ? 1 : 0)
        let isOnlyDisks = plan.roundTrip + plan.turnDelay + plan.lossPerTenThousand == 0
        require(needless <= (isOnlyDisks ? 0 : 2), "has had \(needless) needless elections")
        require(holders.figures.losses == 0, "has cost \(holders.figures.losses) holders their leases")
        if plan.isTolerated { world.findings.countEvaluation(of: .slowClusterKeepsWorking) }
        guard world.violations.isEmpty else { return }
        world.setSlowdown(nil)
        for holder in holders.clients { holder.terminate(world) }
        // The lease of an abandoned probe would prolong the run by minutes.
        world.run(for: .seconds(30)) { probe.probe?.isFinished != false }
    }

    private func runProbes(of client: SimulatedClient, until end: UInt64) {
        var (progressedAt, unreadyTime) = (world.now, UInt64(0))
        while world.now < end, world.violations.isEmpty {
            if client.probe?.isFinished != false { client.startProbe(RecoveryProbe.Step.allCases, world) }
            world.run(for: .milliseconds(200))
            progressedAt = max(progressedAt, client.probe?.succeededAt ?? 0)
            require(client.probe?.failure == nil, "has failed the probe: \(client.probe?.failure ?? "")")
            require(world.now - progressedAt <= Self.timeLimit, "has completed no request of the probe for 10 s")
            if !world.nodes.contains(where: { $0.isReady(at: world.now) }) { unreadyTime += 200_000_000 }
            require(unreadyTime <= Self.timeLimit, "has had no ready node for 10 s in total")
        }
    }

    private func killLeader() {
        func leader() -> SimulatedNode? { world.nodes.first { $0.running?.inPlace { $0.isLeader } == true } }
        guard world.violations.isEmpty, let killed = leader() else { return }
        world.markFault(of: killed, "crashes")
        world.crash(killed, losingPower: world.choices.below(2, .plan, 411) == 0)
        let isReplaced = world.run(for: Nanoseconds(Int64(Self.timeLimit))) { leader() != nil }
        require(isReplaced, "has no leader 10 s after the kill of \(killed.label)")
    }

    private func require(_ condition: Bool, _ failure: @autoclosure () -> String) {
        guard plan.isTolerated, !condition, world.violations.isEmpty else { return }
        world.violate(.slowClusterKeepsWorking, by: "the cluster", failure(), "it must tolerate \(plan.summary)")
    }
}

extension World {
    /// Begins or ends a degradation of all nodes.
    func setSlowdown(_ new: SlowdownPlan?) {
        slowdown = new
        let (usual, added) = (plan.disk.timeRange, Nanoseconds.milliseconds(Int64(new?.syncTime ?? 0)))
        for node in nodes {
            node.disk.faults.syncTime = (usual.lowerBound + added)...(usual.upperBound + added)
            if let new { markLastingFault(of: node, "suffers \(new.summary)") } else { markRepair(of: node) }
            node.slowness = (new?.turnDelay ?? 0) * 1_000
        }
        checks.recordDisturbance(of: Array(nodes.indices), at: now)
        updatePaths()
    }
}
