import DiskSimulator
import LeaseholdBase
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// Nodes whose data directories are deleted or replaced while they run.
final class ReplacedDirectoryTests: XCTestCase {
    private func working(_ seed: UInt64, faults: [Fault] = []) -> World {
        var plan = Plan(seed: seed)
        (plan.core, plan.faults) = ([0, 1], faults)
        let world = World(plan)
        world.startAll()
        world.addClient()
        world.run(for: .seconds(3))
        return world
    }

    func testNodeStopsWhenAnotherProcessReplacesItsSegment() throws {
        try skipUnlessOptimized()
        forEachCase(1...2 as ClosedRange<UInt64>) { seed in
            let world = working(seed)
            let node = world.nodes[Int(seed) % 3]
            let life = node.startCount
            world.startSecondProcess(on: node)
            XCTAssertTrue(node.isDirectoryReplaced)
            XCTAssertTrue(world.run(for: .seconds(3)) { !node.isUp })
            XCTAssertEqual(node.exitReason?.contains("directoryReplaced"), true)
            // The restarted node has everything that it had acknowledged.
            XCTAssertTrue(
                world.run(for: .seconds(5)) { node.isUp && node.startCount > life && node.replica?.raft.leader != nil })
            world.run(for: .seconds(2))
            XCTAssertEqual(world.violations, [])
        }
    }

    func testNodeStopsAfterASyncThatOutlastsTheHealing() throws {
        try skipUnlessLongTestsRun()
        let stall = Fault(number: 1, kind: .stalledDisk, at: 2_000, lasts: 7_000, target: .processIndices([0]))
        let world = working(1, faults: [stall])
        let node = world.nodes[0]
        world.startSecondProcess(on: node)
        world.run(for: .milliseconds(100))
        node.disk.faults = node.disk.faults.withoutFaults
        XCTAssertFalse(world.run(for: .seconds(4)) { !node.isUp })
        XCTAssertTrue(world.run(for: .seconds(5)) { !node.isUp })
        XCTAssertEqual(world.violations, [])
    }

    func testNodeStopsWhenItsDirectoryIsDeletedAndJoinsWithANewID() throws {
        try skipUnlessOptimized()
        let deletion = Fault(number: 1, kind: .deletedDirectory, at: 3_001, lasts: 0, target: .processIndices([2]))
        let world = working(1, faults: [deletion])
        let node = world.nodes[2]
        XCTAssertTrue(world.run(for: .seconds(3)) { !node.isUp })
        XCTAssertEqual(node.exitReason?.contains("directoryReplaced"), true)
        world.run(for: .seconds(10))
        XCTAssertEqual(node.id, NodeID(4))
        XCTAssertEqual(node.replica?.raft.membershipRole, .learner)
        XCTAssertEqual(world.violations, [])
    }
}
