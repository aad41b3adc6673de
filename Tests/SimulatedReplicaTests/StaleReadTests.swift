import DiskSimulator
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// The staleness in responses to stale reads.
final class StaleReadTests: XCTestCase {
    private func confirmed(_ replica: Replica) -> UInt64? {
        replica.raft.leadershipConfirmedAt(now: TimeReading(monotonic: .zero, wall: WallTime(0)))?.rawValue
    }

    func testPausedLeaderReportsItsStaleness() throws {
        let world = World(Plan(seed: 21))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let leader = try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == true })
        var replica = try XCTUnwrap(leader.replica)
        let confirmed = try XCTUnwrap(self.confirmed(replica))
        // A quorum has confirmed the leader within the last heartbeats.
        XCTAssertEqual(
            try XCTUnwrap(try replica.reportedStaleness(at: confirmed + 60_000_000)), .milliseconds(60))
        // Paused for four seconds. It is asked before and after it notices that it no longer leads.
        var paused = try XCTUnwrap(leader.replica)
        let afterPause = confirmed + 4_000_000_000
        XCTAssertEqual(try XCTUnwrap(try paused.reportedStaleness(at: afterPause)), .seconds(4))
        paused.endTurn(now: TimeReading(monotonic: MonotonicTime(afterPause), wall: WallTime(afterPause)))
        XCTAssertFalse(paused.isLeader)
        XCTAssertEqual(
            try XCTUnwrap(try paused.reportedStaleness(at: afterPause + 1_000_000)), .milliseconds(4_001))
    }

    func testCampaigningDoesNotCountAsLeaderContact() throws {
        try skipUnlessLongTestsRun()
        let world = World(Plan(seed: 22))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let follower = try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == false })
        world.cut([Int(follower.id.rawValue) - 1], Array(0..<3))
        world.run(for: .seconds(8))
        var replica = try XCTUnwrap(follower.replica)
        let staleness = try XCTUnwrap(try replica.reportedStaleness(at: replica.deadline.rawValue))
        XCTAssertGreaterThanOrEqual(staleness, .seconds(7), "a node reports \(staleness) after 8 s without a leader")
    }

    func testFollowerWithAStalledDiskReportsItsStaleness() throws {
        try skipUnlessLongTestsRun()
        let world = World(Plan(seed: 23))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let follower = try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == false })
        let others = world.nodes.filter { $0 !== follower }
        follower.disk.faults.stalledUntil = world.now + 100_000_000_000
        world.start(world.addClient())
        // It applies entries from memory, until the leader sends no more.
        world.run(for: .seconds(80)) { others.contains { $0.replica?.raft.maxMessagesInFlight == 256 } }
        world.run(for: .seconds(10))
        var replica = try XCTUnwrap(follower.replica)
        let now = follower.reading(at: world.now).monotonic.rawValue
        let applied = replica.appliedIndex
        assertAll(others) { ($0.replica?.appliedIndex ?? .zero) > applied }
        let staleness = try XCTUnwrap(try replica.reportedStaleness(at: now))
        XCTAssertGreaterThanOrEqual(staleness, .seconds(5), "a node reports \(staleness) after 10 s without entries")
        XCTAssertLessThanOrEqual(staleness, .seconds(11), "a node reports \(staleness) after 10 s without entries")
    }
}
