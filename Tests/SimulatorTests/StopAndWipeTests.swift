import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

final class StopAndWipeTests: XCTestCase {
    private func leads(_ world: World) -> SimulatedNode? { world.nodes.first { $0.replica?.isLeader == true } }

    func testIdleNodeStopsAgain() {
        let world = World(Plan(seed: 3))
        let node = world.nodes[0]
        for _ in 0..<3 {
            world.start(node)
            world.run(for: .milliseconds(200))
            world.stopGracefully(node)
            XCTAssertTrue(world.run(for: .seconds(6)) { !node.isUp })
            XCTAssertEqual(world.violations, [])
        }
    }

    /// The node is busy: it writes many times per second and waits for each sync.
    func testNodeThatDoesNotStopIsFound() {
        let world = World(Plan(seed: 3))
        world.startAll()
        world.run(for: .seconds(10)) { leads(world) != nil }
        guard let leader = leads(world) else {
            XCTFail("nobody leads")
            return
        }
        world.expectEnd(of: leader, startCount: leader.startCount, within: 5_000_000_000)
        world.run(for: .seconds(4))
        XCTAssertEqual(world.violations, [])
        world.run(for: .seconds(20))
        XCTAssertEqual(world.violations.map(\.property), [.livenessAfterHealing])
    }

    func testClusterSurvivesRollingRestart() {
        let world = World(Plan(seed: 4))
        world.startAll()
        world.run(for: .seconds(10)) { leads(world) != nil }
        for node in world.nodes {
            world.run(for: .seconds(1))
            world.stopGracefully(node)
            XCTAssertTrue(world.run(for: .seconds(6)) { !node.isUp && leads(world) != nil })
            world.start(node)
        }
        XCTAssertEqual(world.violations, [])
    }

    func testWipeBeforeBootstrapIsHarmless() {
        let world = World(Plan(seed: 5))
        world.start(world.nodes[0])
        world.start(world.nodes[1])
        world.run(for: .seconds(1))
        world.wipe(world.nodes[1])
        world.start(world.nodes[1])
        world.run(for: .seconds(2))
        world.start(world.nodes[2])
        XCTAssertTrue(world.run(for: .seconds(10)) { leads(world) != nil })
        XCTAssertTrue(world.run(for: .seconds(10)) { world.nodes.allSatisfy { $0.replica?.isInitialized == true } })
        XCTAssertEqual(world.violations, [])
    }

    func testWipedNodeIsNotPartOfAHealthyMajority() {
        let world = World(Plan(seed: 5))
        world.startAll()
        world.run(for: .seconds(5))
        XCTAssertEqual(world.clusterHealth.healthyNodes, 0b111)
        world.wipe(world.nodes[0])
        world.start(world.nodes[0])
        XCTAssertTrue(world.nodes[0].isUp)
        XCTAssertEqual(world.clusterHealth.healthyNodes, 0b110)
    }

    func testTrap36_wipedMajorityCannotBootstrapAgain() throws {
        try skipUnlessOptimized()
        forEachCase(1...3 as ClosedRange<UInt64>) { seed in
            let world = World(Plan(seed: seed))
            world.startAll()
            world.run(for: .seconds(10)) { leads(world) != nil }
            world.run(for: .seconds(1))
            let wiped = world.nodes.prefix(2)
            for node in wiped {
                world.wipe(node)
            }
            for node in wiped { world.start(node) }
            world.run(for: .seconds(10))
            assertAll(wiped) { $0.replica?.isInitialized == false }
            XCTAssertNil(leads(world))
            XCTAssertTrue(world.nodes[2].isUp)
            XCTAssertEqual(world.violations, [])
        }
    }

    func testLeadershipTransferDoesNotSpin() {
        let world = World(Plan(seed: 8))
        world.startAll()
        var workload = SimulatedClient.Workload()
        workload.names = 1
        workload.ttl = .milliseconds(500)...(.milliseconds(500))
        workload.hold = .seconds(60)...(.seconds(60))
        world.run(for: .seconds(10)) { leads(world) != nil }
        let client = world.addClient(workload)
        XCTAssertTrue(world.run(for: .seconds(10)) { client.counters.granted > 0 })
        guard let leader = leads(world) else { return }
        // The claim expires while no other node can take over.
        world.pause(client, for: .seconds(2))
        world.run(for: .milliseconds(250))
        for node in world.nodes where node.id != leader.id { world.pause(node, for: .seconds(2)) }
        world.run(for: .milliseconds(5))
        let before = world.eventCount
        world.stopGracefully(leader)
        world.run(for: .milliseconds(450))
        XCTAssertTrue(leader.isUp)
        XCTAssertLessThan(world.eventCount - before, 1_000)
    }
}
