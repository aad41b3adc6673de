import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import Testing

@testable import Simulator

struct ClusterLifecycleTests {
    @Test(arguments: [1, 3, 5]) func emptyNodesBootstrapACluster(nodes: Int) {
        var plan = Plan(seed: 7)
        plan.nodes = nodes
        let world = World(plan)
        world.startAll()
        let elected = world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        #expect(world.violations == [])
        #expect(elected)
        let settled = world.run(for: .seconds(2)) {
            world.nodes.allSatisfy { $0.replica?.appliedIndex ?? .zero >= LogIndex(2) }
        }
        #expect(world.violations == [])
        #expect(settled)
    }

    @Test func killedLeaderIsReplaced() {
        let world = World(Plan(seed: 11))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let leader = world.nodes.first { $0.replica?.isLeader == true }
        #expect(leader != nil)
        guard let leader else { return }
        world.crash(leader, losingPower: true)
        let replaced = world.run(for: .seconds(10)) {
            world.nodes.contains { $0.id != leader.id && $0.replica?.isLeader == true }
        }
        #expect(replaced && world.violations == [])
        world.start(leader)
        let caughtUp = world.run(for: .seconds(5)) {
            let applied = world.nodes.map { $0.replica?.appliedIndex }
            return applied.allSatisfy { $0 == applied[0] && $0 != nil }
        }
        #expect(caughtUp && world.violations == [])
    }

    /// One of three nodes is lost permanently. All leases stay held for many TTLs.
    @Test func trap58_losingOneOfThreeServersLosesNoLease() throws {
        var plan = Plan(seed: 5)
        (plan.work.ttlAtLeast, plan.work.ttlAtMost) = (3_000, 4_000)
        plan.work.names = 8
        (plan.work.holdAtLeast, plan.work.holdAtMost) = (60_000, 60_000)
        let world = World.allStarted(plan)
        defer { world.discardEvents() }
        var tenures: [SimulatedClient.SimulatedTenure] = []
        world.run(for: .seconds(60)) {
            tenures = world.clients.flatMap(\.heldTenures).filter { $0.workStallsAt == .never }
            return tenures.count > 2
        }
        for tenure in tenures { tenure.releaseAt = .never }

        world.crash(try #require(world.nodes.first { $0.replica?.isLeader == true }), losingPower: true)
        world.run(for: .seconds(20))

        // Clients may still cancel and release. Nothing else may end a lease.
        let lost = tenures.compactMap { tenure -> LossReason? in
            let status = tenure.withValidity { validity, now in validity.status(now: now) }
            guard case .ended(let reason) = status else { return nil }
            return [.cancelled, .released].contains(reason) ? nil : reason
        }
        #expect(tenures.count > 2)
        #expect(lost == [])
        #expect(world.violations == [])
    }
}
