import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

final class ClusterLifecycleTests: XCTestCase {
    func testEmptyNodesBootstrapACluster() {
        forEachCase([1, 3, 5]) { nodes in
            var plan = Plan(seed: 7)
            plan.nodes = nodes
            let world = World(plan)
            world.startAll()
            let elected = world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
            XCTAssertEqual(world.violations, [])
            XCTAssertTrue(elected)
            let settled = world.run(for: .seconds(2)) {
                world.nodes.allSatisfy { $0.replica?.appliedIndex ?? .zero >= LogIndex(2) }
            }
            XCTAssertEqual(world.violations, [])
            XCTAssertTrue(settled)
        }
    }

    func testKilledLeaderIsReplaced() {
        let world = World(Plan(seed: 11))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let leader = world.nodes.first { $0.replica?.isLeader == true }
        XCTAssertNotNil(leader)
        guard let leader else { return }
        world.crash(leader, losingPower: true)
        let replaced = world.run(for: .seconds(10)) {
            world.nodes.contains { $0.id != leader.id && $0.replica?.isLeader == true }
        }
        XCTAssertTrue(replaced)
        XCTAssertEqual(world.violations, [])
        world.start(leader)
        let caughtUp = world.run(for: .seconds(5)) {
            let applied = world.nodes.map { $0.replica?.appliedIndex }
            return applied.allSatisfy { $0 == applied[0] && $0 != nil }
        }
        XCTAssertTrue(caughtUp)
        XCTAssertEqual(world.violations, [])
    }

    /// One of three nodes is lost permanently. All leases stay held for many TTLs.
    func testTrap58_losingOneOfThreeServersLosesNoLease() throws {
        try skipUnlessOptimized()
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

        world.crash(try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == true }), losingPower: true)
        world.run(for: .seconds(20))

        // Clients may still cancel and release. Nothing else may end a lease.
        let lost = tenures.compactMap { tenure -> LossReason? in
            let status = tenure.withValidity { validity, now in validity.status(now: now) }
            guard case .ended(let reason) = status else { return nil }
            return [.cancelled, .released].contains(reason) ? nil : reason
        }
        XCTAssertGreaterThan(tenures.count, 2)
        XCTAssertEqual(lost, [])
        XCTAssertEqual(world.violations, [])
    }
}
