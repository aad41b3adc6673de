import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

/// Lasting degradations of all nodes.
final class SlowdownTests: XCTestCase {
    private func world() -> World {
        var plan = Plan(seed: 7)
        (plan.clients, plan.faultDuration) = (0, 24_000)
        plan.declareAllNodes()
        let world = World(plan)
        world.startAll()
        return world
    }

    func testCheckFailsOnlyIfTheClusterStops() throws {
        try skipUnlessOptimized()
        let cases: [(sync: Int, failed: [Property])] = [(600, [Property]()), (20_000, [.slowClusterKeepsWorking])]
        forEachCase(cases) { sync, failed in
            let world = world()
            SlowdownPhase(plan: SlowdownPlan(syncTime: sync, killsLeader: true), world: world).run()
            XCTAssertEqual(world.violations.map(\.property), failed)
        }
    }

    func testSlowTransferOfLeadershipHappensOnce() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 7)
        (plan.clients, plan.members) = (1, [MemberChange(at: 8_000, client: 0, kind: .transfer, node: -1)])
        let world = World(plan)
        world.startAll()
        world.addClient()
        world.run(for: .seconds(4))
        world.setSlowdown(SlowdownPlan(syncTime: 600))
        world.run(for: .seconds(16))
        XCTAssertEqual(world.checks.electionCount, 2)
        XCTAssertEqual(world.violations, [])
    }

    func testLostDiskIsRepairedWhileLeadersRestart() throws {
        try skipUnlessOptimized()
        forEachCase([0, 600]) { sync in
            let world = world()
            XCTAssertTrue(
                world.run(for: .seconds(30)) { world.hasVoters([0, 1, 2]) && world.checks.areFoundersInitialized })
            world.setSlowdown(SlowdownPlan(syncTime: sync))
            world.loseDisk(of: world.nodes[2])
            world.start(world.nodes[2])
            // Neither timer can end under one leader on fast disks.
            for _ in 0..<10 where !world.hasVoters([0, 1, 2]) {
                guard !world.run(for: .seconds(sync == 0 ? 8 : 28), until: { world.hasVoters([0, 1, 2]) }),
                    let leader = world.nodes.first(where: { $0.replica?.isLeader == true })
                else { continue }
                world.checks.recordDisturbance(of: [leader.processIndex], at: world.now)
                world.crash(leader, losingPower: false)
                world.start(leader)
            }
            XCTAssertEqual(world.violations, [])
            XCTAssertTrue(world.hasVoters([0, 1, 2]))
        }
    }
}
