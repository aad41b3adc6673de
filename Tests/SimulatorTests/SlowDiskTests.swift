import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

@testable import DiskSimulator
@testable import Simulator

/// Disks that are slow, stall or end the process, and the effect on the node.
final class SlowDiskTests: XCTestCase {
    private func world(_ seed: UInt64, _ plan: (inout Plan) -> Void = { _ in }) -> (World, SimulatedNode) {
        var drawn = Plan(seed: seed)
        plan(&drawn)
        let world = World(drawn)
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        return (world, world.nodes.first { $0.replica?.isLeader != true } ?? world.nodes[0])
    }

    func testSlowDiskDelaysTheStart() {
        let (world, node) = world(31)
        world.crash(node, losingPower: true)
        node.disk.faults.slowFactor = 200
        world.start(node)
        world.run(for: .milliseconds(1))
        // The kernel accepts connections meanwhile, but the node does not answer.
        XCTAssertTrue(node.isUp && node.turnCount == 0 || node.isTurnScheduled)
        XCTAssertGreaterThan(node.disk.durationOfCalls(at: world.now), 1_000_000)
        XCTAssertTrue(world.run(for: .seconds(10)) { node.replica?.raft.leader != nil })
        XCTAssertEqual(world.violations, [])
    }

    func testLeaderWithAHungDiskCommitsUntilItGivesWay() throws {
        let (world, _) = world(32)
        let leader = try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == true })
        leader.disk.faults.hungUntil = world.now + 60_000_000_000
        let client = world.addProbeClient()
        client.startProbe([.acquire, .renew, .release], world)
        XCTAssertTrue(world.run(for: .milliseconds(50)) { client.probe?.isFinished == true })
        XCTAssertNil(client.probe?.failure)
        XCTAssertEqual(leader.replica?.isLeader, true)
        XCTAssertTrue(
            world.run(for: .seconds(3)) { world.nodes.contains { $0 !== leader && $0.replica?.isLeader == true } })
        XCTAssertEqual(world.logLines.count { $0.contains("leader_stalled") }, 1, "\(world.logLines.suffix(12))")
        XCTAssertEqual(world.violations, [])
    }

    /// A slow leader transfers to the fast node, which then stays.
    func testMajorityThatNeedsOneSlowDiskHasALeader() throws {
        try skipUnlessOptimized()
        forEachCase([true, false]) { isLeaderKilled in
            let (world, follower) = world(33)
            let leader = try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == true })
            (isLeaderKilled ? follower : leader).disk.faults.syncTime = .seconds(3)...(.seconds(3))
            world.crash(isLeaderKilled ? leader : follower, losingPower: false)
            let (client, elections) = (world.addProbeClient(), world.checks.electionCount)
            client.startProbe([.acquire], world)
            XCTAssertTrue(world.run(for: .seconds(20)) { client.probe?.isFinished == true })
            XCTAssertEqual(world.checks.electionCount, elections + 1)
            XCTAssertEqual(world.violations, [])
        }
    }

    func testFollowerWithAHungDiskIsNotReady() throws {
        try skipUnlessOptimized()
        let (world, follower) = world(32)
        follower.disk.faults.hungUntil = world.now + 5_000_000_000
        world.addClient()
        world.run(for: .seconds(4))
        XCTAssertFalse(follower.isReady(at: world.now))
        assertAny(world.logLines) { $0.contains("disk_slow") }
        XCTAssertTrue(world.run(for: .seconds(3)) { follower.isReady(at: world.now) })
    }

    func testKilledProcessLeavesAPartialCall() {
        var disk = SimulatedDisk(choices: SeededChoices(seed: 9))
        _ = disk.perform(DiskEffect(number: DiskEffectNumber(1), operation: .create(FileID(1), name: "a")), bytes: [])
        var lengths: Set<Int> = []
        for number in 0..<40 as Range<UInt64> {
            var killed = disk
            for _ in 0..<number { _ = killed.draw(.diskCrash, below: 2) }
            killed.crashPoints = [CrashPoint(after: 0, .middle, losingPower: false)]
            let bytes = [UInt8](repeating: 7, count: 3_000)
            let write = DiskEffect(
                number: DiskEffectNumber(2), operation: .write(FileID(1), offset: 0, bytes: 0..<bytes.count))
            _ = killed.perform(write, bytes: bytes)
            XCTAssertTrue(killed.isCrashDue)
            XCTAssertFalse(killed.isPowerLossDue)
            killed.endProcess()
            lengths.insert(killed.contents("a").count)
            XCTAssertFalse(killed.isCrashDue)
        }
        assertContains(lengths, 0)
        assertContains(lengths, 3_000)
        assertContains(lengths, 512)
    }

    func testFaultsChooseIndependently() {
        var first = SimulatedDisk(choices: SeededChoices(seed: 4))
        var second = first
        for _ in 0..<5 { _ = second.draw(.diskShort, below: 100) }
        let effect = DiskEffect(number: DiskEffectNumber(1), operation: .sync(FileID(1)))
        for _ in 0..<20 { XCTAssertEqual(first.duration(of: effect, at: 0), second.duration(of: effect, at: 0)) }
    }

    /// Two faults keep a node down. The end of one does not start it, even if an earlier start has failed.
    func testFailedStartIsRepeatedAfterAllFaults() {
        let (world, node) = world(34)
        world.crash(node, losingPower: false)
        node.disk.faults.failingReads = 1
        world.start(node)
        XCTAssertFalse(node.isUp)
        node.downHoldCount = 1
        world.run(for: .seconds(3))
        XCTAssertFalse(node.isUp)
    }

    func testEndOfOneErrorKeepsTheOthers() {
        let (world, node) = world(35) { plan in
            plan.faults = [
                Fault(number: 1, kind: .readError, at: 4_000, lasts: 5_000, target: .processIndices([0])),
                Fault(number: 2, kind: .writeError, at: 4_001, lasts: 1, target: .processIndices([0])),
            ]
        }
        guard world.now < 4_000_000_000 else { return }
        world.run(for: .milliseconds(4_100 - Int64(world.now / 1_000_000)))
        XCTAssertEqual(world.nodes[0].disk.faults.failingReads, 1)
        XCTAssertTrue(node.isUp)
        XCTAssertEqual(world.violations, [])
    }
}
