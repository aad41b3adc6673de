import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

/// When nodes are ready.
final class ReadinessTests: XCTestCase {
    private var world: World!

    override func setUp() {
        world = World(Plan(seed: 31))
    }

    private var readyNodes: [Int] { world.nodes.filter { $0.isReady(at: world.now) }.map(\.processIndex) }

    /// Starts three nodes, and returns their indices once they are ready. The leader is the first.
    private func start() throws -> [Int] {
        world.startAll()
        XCTAssertEqual(readyNodes, [])
        try require(world.run(for: .seconds(5)) { readyNodes.count == 3 })
        let leader = try XCTUnwrap(world.nodes.firstIndex { $0.replica?.isLeader == true })
        return [leader] + world.nodes.indices.filter { $0 != leader }
    }

    func testNodeThatIsCutOffInOneDirectionIsNotReady() throws {
        try skipUnlessOptimized()
        forEachCase([0, 1], [true, false]) { position, isOutbound in
            let nodes = try start()
            let (node, others) = ([nodes[position]], nodes.filter { $0 != nodes[position] })
            if isOutbound { world.blockOneWay(node, others) } else { world.blockOneWay(others, node) }
            world.run(for: .milliseconds(2_001))
            assertNotContains(readyNodes, node[0])
            XCTAssertTrue(world.run(for: .seconds(5)) { readyNodes == others.sorted() })
            world.manualBlocks = []
            world.updatePaths()
            XCTAssertTrue(world.run(for: .seconds(10)) { readyNodes.count == 3 })
            XCTAssertEqual(world.violations, [])
        }
    }

    func testMajorityStaysReadyAndMinorityDoesNot() throws {
        let nodes = try start()
        world.crash(world.nodes[nodes[1]], losingPower: true)
        XCTAssertFalse(world.run(for: .seconds(5)) { readyNodes.count != 2 })
        world.crash(world.nodes[nodes[2]], losingPower: true)
        world.run(for: .milliseconds(2_001))
        XCTAssertEqual(readyNodes, [])
    }

    func testReadinessEndsWithoutATurn() throws {
        _ = try start()
        assertNone(world.nodes) { $0.isReady(at: world.now + 2_001_000_000) }
    }
}
