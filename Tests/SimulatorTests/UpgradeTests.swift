import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import Simulator
import Testing

/// Programs with different command levels in one cluster.
struct UpgradeTests {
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
        #expect(seen == [level] && world.violations == [])
        #expect(world.nodes.allSatisfy { $0.replica?.appliedIndex ?? .zero > .zero })
    }

    @Test(arguments: [[2], [2, 2, 2], [3, 2, 3], [2, 3, 3], [2, 2, 1]] as [[UInt64]])
    func newClusterBeginsAtTheLevelOfItsOldestFounder(levels: [UInt64]) throws {
        expectOnly(try #require(levels.min()), in: cluster(levels, runningFor: .zero))
    }

    /// A leader could not raise the level without this node.
    @Test func founderThatCrashesAfterTheBootstrapDoesNotHoldTheLevelBack() {
        let world = cluster([2, 2, 2], runningFor: .zero)
        let node = world.nodes[2]
        world.run(for: .seconds(5)) { node.replica?.isInitialized == true }
        #expect(node.replica?.appliedIndex == .zero)
        world.crash(node, losingPower: true)
        world.run(for: .seconds(3))
        #expect(levels(world) == [2, 2, nil])
        world.start(node)
        expectOnly(2, in: world)
    }

    @Test func foundingLevelIsReplayedFromTheLog() {
        let world = cluster([2, 2, 2], runningFor: .seconds(2))
        for node in world.nodes { world.crash(node, losingPower: true) }
        world.startAll()
        expectOnly(2, in: world)
    }

    @Test func rollingUpgradeCanBeRolledBackUntilTheLevelIsRaised() {
        let world = cluster([1, 1, 1])
        for index in 0..<3 { restart(index, knowing: 2, world) }
        restart(1, knowing: 1, world)
        raise(world)
        #expect(levels(world) == [1, 1, 1] && world.upgrade.refusedRaises == 1)
        restart(1, knowing: 2, world)
        #expect(levels(world) == [1, 1, 1])
        raise(world)
        #expect(levels(world) == [2, 2, 2])
        #expect(world.logLines.contains { $0.contains("commands have level 2") })
        #expect(world.violations == [])
    }

    /// The leader knows that the node supported the level, but it may return with another program.
    @Test func missingNodePreventsTheRaise() {
        let world = cluster([2, 2, 1])
        restart(2, knowing: 2, world)
        world.crash(world.nodes[2], losingPower: false)
        world.run(for: .seconds(3))
        raise(world)
        #expect(levels(world) == [1, 1, nil] && world.upgrade.refusedRaises == 1)
        world.start(world.nodes[2])
        world.run(for: .seconds(3))
        raise(world)
        #expect(levels(world) == [2, 2, 2] && world.violations == [])
    }

    @Test func plannedUpgradeRollsBackAndThenRaisesTheLevel() {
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
        #expect(world.nodes[0].knownLevel == 1 && levels(world) == [1, 1, 1])
        for node in world.nodes { restart(node) }
        world.addClient()
        world.run(for: .seconds(20)) { levels(world) == [2, 2, 2] }
        #expect(levels(world) == [2, 2, 2] && world.violations == [])
    }

    @Test func levelPreventsDowngrades() {
        let world = cluster([2, 2, 2])
        #expect(levels(world) == [2, 2, 2])
        let node = world.nodes[1]
        restart(1, knowing: 1, world)
        #expect(!node.isUp)
        #expect(node.exitReason?.contains("levels up to 1") == true)
        // The other nodes continue, and so does this one after its upgrade.
        world.run(for: .seconds(3))
        restart(1, knowing: 2, world)
        #expect(node.isUp && levels(world) == [2, 2, 2] && world.violations == [])
    }

    /// A node that was away when the level was raised has no entry about it. The others tell it.
    @Test func oldProgramStopsBeforeApplyingNewCommands() {
        let world = cluster([2, 2, 2, 2, 1])
        let node = world.nodes[4]
        #expect(levels(world) == [1, 1, 1, 1, 1])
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
        #expect(!node.isUp && node.exitReason?.contains("levels up to 1") == true)
        #expect(world.violations == [])
    }
}
