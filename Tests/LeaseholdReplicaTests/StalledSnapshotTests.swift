import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

/// A snapshot whose transfer stops in the middle. It must not block other snapshots forever.
final class StalledSnapshotTests: XCTestCase {
    private func followerWithPartialSnapshot() throws -> ScriptedFollower {
        var follower = try ScriptedFollower()
        XCTAssertEqual(follower.node.replica.raft.leader, NodeID(2))
        XCTAssertGreaterThan(follower.bytes.count, 1_000)
        follower.send(0..<500)
        XCTAssertEqual(follower.node.replica.journal.receivingSnapshot?.lastIndex, follower.snapshot.index)
        return follower
    }

    func testStalledSnapshotCanBeResumed() throws {
        var follower = try followerWithPartialSnapshot()
        follower.runSeconds(29, leading: true)
        XCTAssertNotNil(follower.node.replica.journal.receivingSnapshot)
        follower.sendSnapshot(from: 500)
        XCTAssertEqual(follower.node.replica.appliedIndex, follower.snapshot.index)
        assertContains(follower.node.replica.marks, .snapshotInstalled)
        assertNotContains(follower.node.replica.marks, .snapshotReceiptAbandoned)
        XCTAssertEqual(follower.node.replica.violations(), [])
    }

    /// On a slow link, a chunk takes longer than the election timeout, and the heartbeats wait behind it.
    func testChunkCountsAfterTheElectionTimeout() throws {
        var follower = try ScriptedFollower()
        let old = follower.node.replica.raft.membership
        let joint = Membership(
            clusterID: old.clusterID, members: old.members, voters: [NodeID(1), NodeID(2)], outgoing: [NodeID(1)])
        follower.send(try XCTUnwrap(joint), isCommitted: false)
        for start in stride(from: 0, to: follower.bytes.count, by: 500) {
            follower.sendHeartbeat()
            follower.runSeconds(5, leading: false)
            XCTAssertNil(follower.node.replica.raft.leader)
            follower.send(start..<min(start + 500, follower.bytes.count))
        }
        follower.runSeconds(1, leading: true)
        XCTAssertEqual(follower.node.replica.appliedIndex, follower.snapshot.index)
        XCTAssertEqual(follower.node.replica.violations(), [])
    }

    func testStalledSnapshotIsAbandonedAfterATimeout() throws {
        var follower = try followerWithPartialSnapshot()
        let applied = follower.node.replica.appliedIndex
        follower.runSeconds(31, leading: true)
        XCTAssertNil(follower.node.replica.journal.receivingSnapshot)
        XCTAssertEqual(follower.node.replica.appliedIndex, applied)
        assertContains(follower.node.replica.marks, .snapshotReceiptAbandoned)
        XCTAssertTrue(try follower.createsSnapshots())
        XCTAssertEqual(follower.node.replica.violations(), [])
    }

    func testSnapshotOvertakenByTheLogIsAbandoned() throws {
        var follower = try followerWithPartialSnapshot()
        follower.sendHeartbeat(feeding: .max)
        follower.runSeconds(1, leading: true)
        XCTAssertGreaterThanOrEqual(follower.node.replica.appliedIndex, follower.snapshot.index)
        XCTAssertNil(follower.node.replica.journal.receivingSnapshot)
        assertContains(follower.node.replica.marks, .snapshotReceiptAbandoned)
        XCTAssertTrue(try follower.createsSnapshots())
        XCTAssertEqual(follower.node.replica.violations(), [])
    }

    func testSnapshotOvertakenDuringItsLastSyncIsDiscarded() throws {
        var follower = try followerWithPartialSnapshot()
        follower.node.delaysEffect = { if case .syncDirectory = $0 { true } else { false } }
        follower.sendSnapshot(from: 500)
        let renameSync = try XCTUnwrap(follower.node.delayedEffects.last)
        follower.node.delaysEffect = { _ in false }
        follower.sendHeartbeat(feeding: .max, endsTurn: false)
        let (completion, _) = follower.node.disk.perform(renameSync, bytes: [])
        follower.node.replica.diskCompleted(completion, now: follower.node.now)
        follower.node.runTurn()
        follower.runSeconds(1, leading: true)
        assertContains(follower.node.replica.marks, .snapshotDiscarded)
        assertNotContains(follower.node.replica.marks, .snapshotInstalled)
        XCTAssertEqual(follower.node.replica.machine.digest, follower.ahead.replica.machine.digest)
        XCTAssertTrue(try follower.createsSnapshots())
        XCTAssertEqual(follower.node.replica.violations(), [])
    }

    func testNewLeaderAbandonsItsIncomingSnapshot() throws {
        var follower = try followerWithPartialSnapshot()
        follower.runSeconds(10, leading: false)
        XCTAssertTrue(follower.node.replica.isLeader)
        XCTAssertNil(follower.node.replica.journal.receivingSnapshot)
        XCTAssertTrue(try follower.createsSnapshots())
        XCTAssertEqual(follower.node.replica.violations(), [])
    }

    /// If the leader sends it again, it starts from the beginning.
    func testAbandonedSnapshotRestartsFromTheBeginning() throws {
        var follower = try followerWithPartialSnapshot()
        follower.runSeconds(31, leading: true)
        follower.send(500..<1_000)
        follower.runSeconds(1, leading: true)
        XCTAssertLessThan(follower.node.replica.appliedIndex, follower.snapshot.index)
        follower.sendSnapshot()
        XCTAssertEqual(follower.node.replica.appliedIndex, follower.snapshot.index)
        XCTAssertEqual(follower.node.replica.violations(), [])
    }

    /// In a turn, messages are processed before disk completions. So entries can be committed and not applied yet when a complete snapshot replaces the log.
    func testTrap38_committedEntriesAreAppliedBeforeAnInstall() throws {
        var follower = try followerWithPartialSnapshot()
        follower.node.delaysEffect = { if case .syncDirectory = $0 { true } else { false } }
        follower.sendSnapshot(from: 500)
        let renameSync = try XCTUnwrap(follower.node.delayedEffects.last)
        let applied = follower.node.replica.appliedIndex
        XCTAssertLessThan(applied, follower.snapshot.index)
        // The entries are committed in the same turn in which the snapshot becomes durable.
        follower.sendHeartbeat(feeding: 5)
        follower.sendHeartbeat(feeding: 5, endsTurn: false)
        let (completion, _) = follower.node.disk.perform(renameSync, bytes: [])
        follower.node.delaysEffect = { _ in false }
        follower.node.replica.diskCompleted(completion, now: follower.node.now)
        XCTAssertEqual(follower.node.replica.appliedIndex, follower.snapshot.index)
        follower.node.runTurn()
        follower.runSeconds(1, leading: true)
        assertContains(follower.node.replica.marks, .snapshotInstalled)
        XCTAssertNil(follower.node.stopReason)
        XCTAssertEqual(follower.node.replica.machine.digest, follower.ahead.replica.machine.digest)
        XCTAssertEqual(follower.node.replica.violations(), [])
    }
}
