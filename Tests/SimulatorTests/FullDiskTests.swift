import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// Full disks on some nodes, and their effect on new leases.
final class FullDiskTests: XCTestCase {
    private func working(_ seed: UInt64) -> World {
        var plan = Plan(seed: seed)
        plan.disk.segmentBytes = 8_192
        let world = World(plan)
        world.startAll()
        for _ in 0..<2 { world.addClient() }
        world.run(for: .seconds(3))
        return world
    }

    private func leader(_ world: World) throws -> SimulatedNode {
        try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == true })
    }

    /// Fills the disks and waits until the nodes notice.
    private func fill(_ nodes: [SimulatedNode], _ world: World) {
        for node in nodes { node.disk.faults.capacityBytes = 0 }
        let areLow = { nodes.allSatisfy { $0.replica?.journal.isDiskLow == true } }
        XCTAssertTrue(world.run(for: .seconds(60), until: areLow))
        // The other nodes learn this with the next heartbeat.
        world.run(for: .seconds(1))
    }

    private func granted(_ world: World) -> Int { world.clients.reduce(0) { $0 + $1.counters.granted } }

    func testFullDiskOfTheLeaderDoesNotBlockLeases() throws {
        try skipUnlessOptimized()
        let world = working(1)
        let full = try leader(world)
        fill([full], world)
        for _ in 0..<2 {
            let before = granted(world)
            world.run(for: .seconds(5))
            XCTAssertGreaterThan(granted(world), before)
        }
        // Leadership moves once, to a node with free space.
        let next = try leader(world)
        XCTAssertNotEqual(next.id, full.id)
        XCTAssertEqual(next.replica?.journal.isDiskLow, false)
        let term = next.replica?.raft.term
        world.run(for: .seconds(5))
        XCTAssertEqual(next.replica?.raft.term, term)
        XCTAssertEqual(next.replica?.isLeader, true)
        XCTAssertEqual(world.violations, [])
    }

    func testFullMajorityRefusesLeasesUntilThereIsSpace() throws {
        try skipUnlessOptimized()
        forEachCase([true, false]) { isLeaderFull in
            let world = working(4)
            let first = try leader(world)
            let followers = world.nodes.filter { $0.id != first.id }
            let full = isLeaderFull ? [first, followers[0]] : followers
            fill(full, world)
            // Held leases can be renewed and released. Then nobody holds one.
            world.run(for: .seconds(10))
            let before = granted(world)
            world.run(for: .seconds(5))
            XCTAssertEqual(granted(world), before)
            for node in full { node.disk.faults.capacityBytes = nil }
            XCTAssertTrue(world.run(for: .seconds(6)) { granted(world) > before })
            XCTAssertEqual(world.violations, [])
        }
    }
}
