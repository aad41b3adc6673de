import LeaseholdBase
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// Nodes with permanently wrong clocks and no other faults.
final class ClockDriftTests: XCTestCase {
    private func cluster(_ nodes: Int, rates: [Int64], seed: UInt64 = 5) -> World {
        var plan = Plan(seed: seed)
        plan.nodes = nodes
        plan.core = Array(0..<nodes)
        plan.clocks.ratePartsPerMillion = 0
        let world = World(plan)
        for (index, rate) in rates.enumerated() where rate != 0 {
            world.nodes[index].clock.setRate(rate, from: 0)
            world.markClockWrong(of: index)
        }
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        return world
    }

    private func leader(_ world: World) -> Int? { world.nodes.first { $0.replica?.isLeader == true }?.processIndex }

    func testLeaderWithWrongClockStepsDown() throws {
        try skipUnlessOptimized()
        forEachCase(zip([3, 5], [-40_000, 40_000] as [Int64])) { nodes, rate in
            let world = cluster(nodes, rates: [])
            guard let first = leader(world) else {
                XCTFail("nobody leads")
                return
            }
            let wrong = nodes == 3 ? [first] : [first, (first + 1) % nodes]
            for index in wrong {
                world.nodes[index].clock.setRate(rate, from: world.now)
                world.markClockWrong(of: index)
            }
            let gone = world.run(for: .seconds(30)) { leader(world).map { !wrong.contains($0) } ?? false }
            XCTAssertTrue(gone)
            world.run(for: .seconds(20))
            XCTAssertEqual(world.violations, [])
            XCTAssertTrue(leader(world).map { !wrong.contains($0) } ?? false)
            for index in wrong {
                XCTAssertEqual(world.nodes[index].replica?.clockStatus, (rate > 0 ? .fast : .slow))
            }
            XCTAssertEqual(world.nodes.filter { $0.replica?.clockStatus == .normal }.count, nodes - wrong.count)
            assertAny(world.logLines) { $0.contains("clock_wrong this node's clock is") }
            assertAny(world.logLines) { $0.contains("clock_wrong the clock of node \(first + 1) is") }
        }
    }

    /// Otherwise the leader could hand over to the same flapping voter each time that it is elected again.
    func testLeaderWithWrongDateAvoidsAVoterThatWasJustCutOff() throws {
        try skipUnlessOptimized()
        forEachCase([1, 2]) { offset in
            let world = cluster(3, rates: [])
            let first = try XCTUnwrap(leader(world))
            let (unsteady, steady) = ((first + offset) % 3, (first + 3 - offset) % 3)
            for isCut in [false, true, false] {
                world.cut([unsteady], [first, steady], isCut)
                world.run(for: .seconds(2))
            }
            world.nodes[first].clock.jumpWall(by: 3_600)
            world.run(for: .seconds(2))
            XCTAssertEqual(leader(world), steady)
            XCTAssertEqual(world.violations, [])
        }
    }

    func testClocksWithinBoundsAreAccepted() throws {
        try skipUnlessOptimized()
        let world = cluster(3, rates: [9_900, -9_900, 0])
        world.run(for: .seconds(50))
        XCTAssertEqual(world.violations, [])
        assertAll(world.nodes) { $0.replica?.clockStatus.isOutlier == false }
        assertNone(world.logLines) { $0.contains("clock_wrong") }
    }

    func testTwoNodesCannotIdentifyTheWrongClock() throws {
        try skipUnlessOptimized()
        let world = cluster(2, rates: [100_000])
        world.run(for: .seconds(60))
        XCTAssertEqual(world.violations, [])
        XCTAssertNotNil(leader(world))
        assertAll(world.nodes) { $0.replica?.clockStatus == .unknown }
        assertAny(world.logLines) { $0.contains("or this leader's is wrong") }
    }

    /// The leader learns that its clock is wrong, but there is no other node that can lead.
    func testWrongClockIsBetterThanNoLeader() throws {
        try skipUnlessOptimized()
        let world = cluster(3, rates: [])
        world.nodes[0].clock.setRate(200_000, from: world.now)
        world.markClockWrong(of: 0)
        world.run(for: .seconds(20))
        XCTAssertEqual(world.nodes[0].replica?.clockStatus, .fast)
        world.crash(world.nodes[1], losingPower: true)
        world.run(for: .seconds(10))
        XCTAssertEqual(leader(world), 2)
        world.start(world.nodes[1])
        world.run(for: .seconds(10))
        world.crash(world.nodes[2], losingPower: true)
        world.run(for: .seconds(10))
        XCTAssertNotNil(leader(world))
        XCTAssertEqual(world.violations, [])
    }

    /// A stopped process keeps its clock. A suspended machine may not.
    func testPausesAreNotMistakenForWrongClocks() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 8)
        plan.clocks.ratePartsPerMillion = 9_000
        for turn in 0..<6 {
            plan.faults.append(
                Fault(
                    number: turn + 1, kind: turn % 2 == 0 ? .suspension : .pause, at: 5_000 + 9_000 * turn,
                    lasts: 300 + 400 * (turn % 5), target: .processIndices([turn % 3])))
        }
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(60))
        XCTAssertEqual(world.violations, [])
        assertNone(world.logLines) { $0.contains("clock_wrong") }
    }
}
