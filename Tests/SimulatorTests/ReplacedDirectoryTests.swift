import LeaseholdBase
import LeaseholdReplica
import Raft
import Testing

@testable import Simulator

/// Nodes whose data directories are deleted or replaced while they run.
struct ReplacedDirectoryTests {
    private func working(_ seed: UInt64) -> World {
        var plan = Plan(seed: seed)
        plan.core = [0, 1]
        let world = World(plan)
        world.startAll()
        world.addClient()
        world.run(for: .seconds(3))
        return world
    }

    @Test(arguments: 1...2 as ClosedRange<UInt64>) func nodeStopsWhenAnotherProcessReplacesItsSegment(seed: UInt64) {
        let world = working(seed)
        let node = world.nodes[Int(seed) % 3]
        let life = node.startCount
        world.startSecondProcess(on: node)
        #expect(node.isDirectoryReplaced)
        #expect(world.run(for: .seconds(3)) { !node.isUp })
        #expect(node.exitReason?.contains("directoryReplaced") == true)
        // The restarted node has everything that it had acknowledged.
        #expect(world.run(for: .seconds(5)) { node.isUp && node.startCount > life && node.replica?.raft.leader != nil })
        world.run(for: .seconds(2))
        #expect(world.violations == [])
    }

    @Test func nodeStopsWhenItsDirectoryIsDeletedAndIsRefusedLater() {
        let world = working(1)
        let node = world.nodes[2]
        world.deleteDirectory(of: node)
        #expect(world.run(for: .seconds(3)) { !node.isUp })
        #expect(node.exitReason?.contains("directoryReplaced") == true)
        world.run(for: .seconds(10))
        #expect(!node.isUp && node.exitReason?.contains("wrongIdentity") == true)
        #expect(world.violations == [])
    }
}
