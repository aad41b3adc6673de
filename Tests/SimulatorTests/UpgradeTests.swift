import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import Simulator
import TestSupport
import XCTest

/// Programs with different command levels in one cluster.
final class UpgradeTests: XCTestCase {
    private func cluster(_ levels: [UInt64], runningFor time: Nanoseconds = .seconds(5)) -> World {
        var plan = Plan(seed: 3)
        plan.nodes = levels.count
        plan.core = Array(0..<levels.count)
        let world = World(plan)
        for (index, level) in levels.enumerated() { world.nodes[index].knownLevel = level }
        world.startAll()
        world.addClient()
        world.run(for: time)
        return world
    }

    private func levels(_ world: World) -> [UInt64?] { world.nodes.map { $0.replica?.machine.settings.level } }

    /// An operator stops a node and starts another program in its directory.
    private func restart(_ index: Int, knowing level: UInt64, _ world: World) {
        let node = world.nodes[index]
        world.stopGracefully(node)
        world.run(for: .seconds(10)) { !node.isUp }
        node.knownLevel = level
        world.start(node)
        world.run(for: .seconds(3))
    }

    /// An operator requests level 2.
    private func raise(_ world: World) {
        world.clients[0].raiseLevel(to: 2, world)
        world.run(for: .seconds(2))
    }

    /// Runs a cluster, and expects that no node that has the first entry is ever at another level.
    private func expectOnly(_ level: UInt64, in world: World) {
        var seen: Set<UInt64> = []
        world.run(for: .seconds(3)) {
            for node in world.nodes where node.replica?.isInitialized == true {
                seen.insert(node.replica?.machine.settings.level ?? 0)
            }
            return false
        }
        XCTAssertEqual(seen, [level])
        XCTAssertEqual(world.violations, [])
        assertAll(world.nodes) { $0.replica?.appliedIndex ?? .zero > .zero }
    }

    func testNewClusterBeginsAtTheLevelOfItsOldestFounder() throws {
        try skipUnlessOptimized()
        let cases: [[UInt64]] = [[2], [2, 2, 2], [3, 2, 3], [2, 3, 3], [2, 2, 1]]
        forEachCase(cases) { levels in
            expectOnly(try XCTUnwrap(levels.min()), in: cluster(levels, runningFor: .zero))
        }
    }

    /// A leader could not raise the level without this node.
    func testFounderThatCrashesAfterTheBootstrapDoesNotHoldTheLevelBack() throws {
        try skipUnlessOptimized()
        let world = cluster([2, 2, 2], runningFor: .zero)
        let node = world.nodes[2]
        world.run(for: .seconds(5)) { node.replica?.isInitialized == true }
        XCTAssertEqual(node.replica?.appliedIndex, .zero)
        world.crash(node, losingPower: true)
        world.run(for: .seconds(3))
        XCTAssertEqual(levels(world), [2, 2, nil])
        world.start(node)
        expectOnly(2, in: world)
    }

    func testInitialLevelIsReplayedFromTheLog() throws {
        try skipUnlessOptimized()
        let world = cluster([2, 2, 2], runningFor: .seconds(2))
        for node in world.nodes { world.crash(node, losingPower: true) }
        world.startAll()
        expectOnly(2, in: world)
    }

    func testRollingUpgradeCanBeRolledBackUntilTheLevelIsRaised() throws {
        try skipUnlessOptimized()
        let world = cluster([1, 1, 1])
        for index in 0..<3 { restart(index, knowing: 2, world) }
        restart(1, knowing: 1, world)
        raise(world)
        XCTAssertEqual(levels(world), [1, 1, 1])
        XCTAssertEqual(world.upgrade.refusedRaises, 1)
        restart(1, knowing: 2, world)
        XCTAssertEqual(levels(world), [1, 1, 1])
        raise(world)
        XCTAssertEqual(levels(world), [2, 2, 2])
        assertAny(world.logLines) { $0.contains("commands have level 2") }
        XCTAssertEqual(world.violations, [])
    }

    /// The leader knows that the node supported the level, but it may return with another program.
    func testMissingNodePreventsTheRaise() throws {
        try skipUnlessOptimized()
        let world = cluster([2, 2, 1])
        restart(2, knowing: 2, world)
        world.crash(world.nodes[2], losingPower: false)
        world.run(for: .seconds(3))
        raise(world)
        XCTAssertEqual(levels(world), [1, 1, nil])
        XCTAssertEqual(world.upgrade.refusedRaises, 1)
        world.start(world.nodes[2])
        world.run(for: .seconds(3))
        raise(world)
        XCTAssertEqual(levels(world), [2, 2, 2])
        XCTAssertEqual(world.violations, [])
    }

    func testPlannedUpgradeRollsBackAndThenRaisesTheLevel() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 3)
        (plan.nodes, plan.core, plan.upgrade) = (3, [0, 1, 2], 2)
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(2))
        func restart(_ node: SimulatedNode) {
            world.crash(node, losingPower: false)
            world.start(node)
            world.run(for: .milliseconds(500))
        }
        for _ in 0..<30 where world.upgrade.rollbacks == 0 { restart(world.nodes[0]) }
        XCTAssertEqual(world.nodes[0].knownLevel, 1)
        XCTAssertEqual(levels(world), [1, 1, 1])
        for node in world.nodes { restart(node) }
        world.addClient()
        world.run(for: .seconds(20)) { levels(world) == [2, 2, 2] }
        XCTAssertEqual(levels(world), [2, 2, 2])
        XCTAssertEqual(world.violations, [])
    }

    func testLevelPreventsDowngrades() throws {
        try skipUnlessOptimized()
        let world = cluster([2, 2, 2])
        XCTAssertEqual(levels(world), [2, 2, 2])
        let node = world.nodes[1]
        restart(1, knowing: 1, world)
        XCTAssertFalse(node.isUp)
        XCTAssertEqual(node.exitReason?.contains("levels up to 1"), true)
        // The other nodes continue, and so does this one after its upgrade.
        world.run(for: .seconds(3))
        restart(1, knowing: 2, world)
        XCTAssertTrue(node.isUp)
        XCTAssertEqual(levels(world), [2, 2, 2])
        XCTAssertEqual(world.violations, [])
    }

    /// A node that was away when the level was raised has no entry about it. The others tell it.
    func testOldProgramStopsBeforeApplyingNewCommands() throws {
        try skipUnlessOptimized()
        let world = cluster([2, 2, 2, 2, 1])
        let node = world.nodes[4]
        XCTAssertEqual(levels(world), [1, 1, 1, 1, 1])
        // The node is upgraded, the level is raised immediately, and the operator tries a downgrade.
        world.crash(node, losingPower: true)
        node.knownLevel = 2
        world.start(node)
        world.run(for: .seconds(3))
        world.clients[0].raiseLevel(to: 2, world)
        world.run(for: .seconds(10)) { world.nodes[0].replica?.machine.settings.level == 2 }
        world.crash(node, losingPower: true)
        node.knownLevel = 1
        world.start(node)
        world.run(for: .seconds(5))
        XCTAssertFalse(node.isUp)
        XCTAssertEqual(node.exitReason?.contains("levels up to 1"), true)
        XCTAssertEqual(world.violations, [])
    }
}
