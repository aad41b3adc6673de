import LeaseholdBase
import Raft
import Testing

@testable import DiskSimulator
@testable import Simulator

/// Damaged and wiped disks count with their original contents, and no node may continue with one as if it were intact.
struct LostDiskTests {
    private func working(_ seed: UInt64, core: [Int] = [0, 1]) -> World {
        var plan = Plan(seed: seed)
        plan.core = core
        let world = World(plan)
        world.startAll()
        for _ in 0..<2 { world.addClient() }
        world.run(for: .seconds(3))
        return world
    }

    @Test func wipedDirectoryCountsWithItsOldContents() throws {
        let world = working(1)
        let node = world.nodes[2]
        world.crash(node, losingPower: true)
        let last = DurableImage(of: node, world.plan).lastIndex
        world.wipe(node)
        let term = try #require(world.checks.commitLedger.term(at: last))
        #expect(last > .zero && QuorumDurability.holds(node.id, last, term, world))
        world.run(for: .seconds(2))
        let later = world.checks.committedIndex
        let laterTerm = try #require(world.checks.commitLedger.term(at: later))
        #expect(later > last && !QuorumDurability.holds(node.id, later, laterTerm, world))
        #expect(QuorumDurability.holds(world.nodes[0].id, last, term, world))
    }

    @Test func damagedDiskCountsWithItsIntendedContents() throws {
        let world = working(2)
        let node = world.nodes[2]
        world.crash(node, losingPower: true)
        let last = DurableImage(of: node, world.plan).lastIndex
        #expect(node.disk.damage(.rot, isVisible: true, &world.atlas, at: world.now))
        #expect(DurableImage(of: node, world.plan).lastIndex == last)
        world.run(for: .seconds(2))
        let later = world.checks.committedIndex
        #expect(!QuorumDurability.holds(node.id, later, try #require(world.checks.commitLedger.term(at: later)), world))
    }

    @Test(arguments: 1...2 as ClosedRange<UInt64>) func requiredDetectionIsRecorded(seed: UInt64) {
        let world = working(seed)
        let node = world.nodes[2]
        #expect(world.atlas.undetectedDamage(of: 2, on: node.disk) == nil)
        world.crash(node, losingPower: true)
        #expect(node.disk.damage(.lostWrite, isVisible: false, &world.atlas, at: world.now))
        // The cache hides the damage until a power loss.
        #expect(world.atlas.undetectedDamage(of: 2, on: node.disk) == nil)
        world.losePower(node)
        #expect(world.atlas.undetectedDamage(of: 2, on: node.disk) != nil)
        world.start(node)
        #expect(!node.isUp && world.violations == [] && world.statistics.detectedDamage == 1)
    }

    /// The node starts on intact data here, although the disk is recorded as damaged.
    @Test func startDespiteDamageIsFound() {
        let world = working(3)
        let node = world.nodes[2]
        world.crash(node, losingPower: true)
        let whole = node.disk
        #expect(node.disk.damage(.lostWrite, isVisible: true, &world.atlas, at: world.now))
        let damages = node.disk.damages
        node.disk = whole
        // Only the record says that the disk is damaged. Reads return intact data.
        node.disk.damages = damages.map {
            var damage = $0
            damage.intended = damage.intended.map { ~$0 }
            return damage
        }
        world.start(node)
        #expect(world.violations.map(\.property) == [9])
    }
}
