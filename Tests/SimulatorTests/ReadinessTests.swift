import LeaseholdBase
import LeaseholdReplica
import Testing

@testable import Simulator

/// When nodes are ready.
struct ReadinessTests {
    private let world = World(Plan(seed: 31))

    private var readyNodes: [Int] { world.nodes.filter { $0.isReady(at: world.now) }.map(\.processIndex) }

    /// Starts three nodes, and returns their indices once they are ready. The leader is the first.
    private func start() throws -> [Int] {
        world.startAll()
        #expect(readyNodes == [])
        try #require(world.run(for: .seconds(5)) { readyNodes.count == 3 })
        let leader = try #require(world.nodes.firstIndex { $0.replica?.isLeader == true })
        return [leader] + world.nodes.indices.filter { $0 != leader }
    }

    @Test(arguments: [0, 1], [true, false])
    func nodeThatIsCutOffInOneDirectionIsNotReady(position: Int, isOutbound: Bool) throws {
        let nodes = try start()
        let (node, others) = ([nodes[position]], nodes.filter { $0 != nodes[position] })
        if isOutbound { world.blockOneWay(node, others) } else { world.blockOneWay(others, node) }
        world.run(for: .milliseconds(2_001))
        #expect(!readyNodes.contains(node[0]))
        #expect(world.run(for: .seconds(5)) { readyNodes == others.sorted() })
        world.manualBlocks = []
        world.updatePaths()
        #expect(world.run(for: .seconds(10)) { readyNodes.count == 3 })
        #expect(world.violations == [])
    }

    @Test func majorityStaysReadyAndMinorityDoesNot() throws {
        let nodes = try start()
        world.crash(world.nodes[nodes[1]], losingPower: true)
        #expect(!world.run(for: .seconds(5)) { readyNodes.count != 2 })
        world.crash(world.nodes[nodes[2]], losingPower: true)
        world.run(for: .milliseconds(2_001))
        #expect(readyNodes == [])
    }

    @Test func readinessEndsWithoutATurn() throws {
        _ = try start()
        #expect(!world.nodes.contains { $0.isReady(at: world.now + 2_001_000_000) })
    }
}
