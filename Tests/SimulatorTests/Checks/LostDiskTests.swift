import LeaseholdBase
import Raft
import TestSupport
import XCTest

@testable import DiskSimulator
@testable import Simulator

/// Damaged and wiped disks count with their original contents, and no node may continue with one as if it were intact.
final class LostDiskTests: XCTestCase {
    private func working(_ seed: UInt64, core: [Int] = [0, 1]) -> World {
        var plan = Plan(seed: seed)
        plan.core = core
        let world = World(plan)
        world.startAll()
        for _ in 0..<2 { world.addClient() }
        world.run(for: .seconds(3))
        return world
    }

    func testWipedDirectoryCountsWithItsOldContents() throws {
        try skipUnlessOptimized()
        let world = working(1)
        let node = world.nodes[2]
        world.crash(node, losingPower: true)
        let last = DurableImage(of: node, world.plan).lastIndex
        world.wipe(node)
        let term = try XCTUnwrap(world.checks.commitLedger.term(at: last))
        XCTAssertGreaterThan(last, .zero)
        XCTAssertTrue(QuorumDurability.holds(node.id, last, term, world))
        world.run(for: .seconds(2))
        let later = world.checks.committedIndex
        let laterTerm = try XCTUnwrap(world.checks.commitLedger.term(at: later))
        XCTAssertGreaterThan(later, last)
        XCTAssertFalse(QuorumDurability.holds(node.id, later, laterTerm, world))
        XCTAssertTrue(QuorumDurability.holds(world.nodes[0].id, last, term, world))
    }

    func testDamagedDiskCountsWithItsIntendedContents() throws {
        try skipUnlessOptimized()
        let world = working(2)
        let node = world.nodes[2]
        world.crash(node, losingPower: true)
        let last = DurableImage(of: node, world.plan).lastIndex
        XCTAssertTrue(node.disk.damage(.rot, isVisible: true, &world.atlas, at: world.now))
        XCTAssertEqual(DurableImage(of: node, world.plan).lastIndex, last)
        world.run(for: .seconds(2))
        let later = world.checks.committedIndex
        XCTAssertFalse(
            QuorumDurability.holds(node.id, later, try XCTUnwrap(world.checks.commitLedger.term(at: later)), world))
    }

    func testRequiredDetectionIsRecorded() throws {
        try skipUnlessOptimized()
        forEachCase(1...2 as ClosedRange<UInt64>) { seed in
            let world = working(seed)
            let node = world.nodes[2]
            XCTAssertNil(world.atlas.undetectedDamage(of: 2, on: node.disk))
            world.crash(node, losingPower: true)
            XCTAssertTrue(node.disk.damage(.lostWrite, isVisible: false, &world.atlas, at: world.now))
            // The cache hides the damage until a power loss.
            XCTAssertNil(world.atlas.undetectedDamage(of: 2, on: node.disk))
            world.losePower(node)
            XCTAssertNotNil(world.atlas.undetectedDamage(of: 2, on: node.disk))
            world.start(node)
            XCTAssertFalse(node.isUp)
            XCTAssertEqual(world.violations, [])
            XCTAssertEqual(world.statistics.detectedDamage, 1)
        }
    }

    /// The node starts on intact data here, although the disk is recorded as damaged.
    func testStartDespiteDamageIsFound() {
        let world = working(3)
        let node = world.nodes[2]
        world.crash(node, losingPower: true)
        let whole = node.disk
        XCTAssertTrue(node.disk.damage(.lostWrite, isVisible: true, &world.atlas, at: world.now))
        let damages = node.disk.damages
        node.disk = whole
        // Only the record says that the disk is damaged. Reads return intact data.
        node.disk.damages = damages.map {
            var damage = $0
            damage.intended = damage.intended.map { ~$0 }
            return damage
        }
        world.start(node)
        XCTAssertEqual(world.violations.map(\.property), [.recoveryLosesNothing])
    }
}
