import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

/// A snapshot whose transfer stops in the middle. It must not block other snapshots forever.
struct StalledSnapshotTests {
    private func followerWithPartialSnapshot() throws -> ScriptedFollower {
        var follower = try ScriptedFollower()
        #expect(follower.node.replica.raft.leader == NodeID(2) && follower.bytes.count > 1_000)
        follower.send(0..<500)
        #expect(follower.node.replica.journal.receivingSnapshot?.lastIndex == follower.snapshot.index)
        return follower
    }

    @Test func stalledSnapshotCanBeResumed() throws {
        var follower = try followerWithPartialSnapshot()
        follower.runSeconds(29, leading: true)
        #expect(follower.node.replica.journal.receivingSnapshot != nil)
        follower.sendSnapshot(from: 500)
        #expect(follower.node.replica.appliedIndex == follower.snapshot.index)
        #expect(follower.node.replica.marks.contains(.snapshotInstalled))
        #expect(
            !follower.node.replica.marks.contains(.snapshotReceiptAbandoned) && follower.node.replica.violations() == []
        )
    }

    @Test func stalledSnapshotIsAbandonedAfterATimeout() throws {
        var follower = try followerWithPartialSnapshot()
        let applied = follower.node.replica.appliedIndex
        follower.runSeconds(31, leading: true)
        #expect(follower.node.replica.journal.receivingSnapshot == nil && follower.node.replica.appliedIndex == applied)
        #expect(follower.node.replica.marks.contains(.snapshotReceiptAbandoned))
        #expect(try follower.createsSnapshots())
        #expect(follower.node.replica.violations() == [])
    }

    @Test func snapshotOvertakenByTheLogIsAbandoned() throws {
        var follower = try followerWithPartialSnapshot()
        follower.sendHeartbeat(feeding: .max)
        follower.runSeconds(1, leading: true)
        #expect(follower.node.replica.appliedIndex >= follower.snapshot.index)
        #expect(follower.node.replica.journal.receivingSnapshot == nil)
        #expect(follower.node.replica.marks.contains(.snapshotReceiptAbandoned))
        #expect(try follower.createsSnapshots())
        #expect(follower.node.replica.violations() == [])
    }

    @Test func snapshotOvertakenDuringItsLastSyncIsDiscarded() throws {
        var follower = try followerWithPartialSnapshot()
        follower.node.delaysEffect = { if case .syncDirectory = $0 { true } else { false } }
        follower.sendSnapshot(from: 500)
        let renameSync = try #require(follower.node.delayedEffects.last)
        follower.node.delaysEffect = { _ in false }
        follower.sendHeartbeat(feeding: .max, endsTurn: false)
        let (completion, _) = follower.node.disk.perform(renameSync, bytes: [])
        follower.node.replica.diskCompleted(completion, now: follower.node.now)
        follower.node.runTurn()
        follower.runSeconds(1, leading: true)
        #expect(follower.node.replica.marks.contains(.snapshotDiscarded))
        #expect(!follower.node.replica.marks.contains(.snapshotInstalled))
        #expect(follower.node.replica.machine.digest == follower.ahead.replica.machine.digest)
        #expect(try follower.createsSnapshots())
        #expect(follower.node.replica.violations() == [])
    }

    @Test func newLeaderAbandonsItsIncomingSnapshot() throws {
        var follower = try followerWithPartialSnapshot()
        follower.runSeconds(10, leading: false)
        #expect(follower.node.replica.isLeader && follower.node.replica.journal.receivingSnapshot == nil)
        #expect(try follower.createsSnapshots())
        #expect(follower.node.replica.violations() == [])
    }

    /// If the leader sends it again, it starts from the beginning.
    @Test func abandonedSnapshotRestartsFromTheBeginning() throws {
        var follower = try followerWithPartialSnapshot()
        follower.runSeconds(31, leading: true)
        follower.send(500..<1_000)
        follower.runSeconds(1, leading: true)
        #expect(follower.node.replica.appliedIndex < follower.snapshot.index)
        follower.sendSnapshot()
        #expect(follower.node.replica.appliedIndex == follower.snapshot.index)
        #expect(follower.node.replica.violations() == [])
    }

    /// In a turn, messages are processed before disk completions. So entries can be committed and not applied yet when a complete snapshot replaces the log.
    @Test func trap38_committedEntriesAreAppliedBeforeAnInstall() throws {
        var follower = try followerWithPartialSnapshot()
        follower.node.delaysEffect = { if case .syncDirectory = $0 { true } else { false } }
        follower.sendSnapshot(from: 500)
        let renameSync = try #require(follower.node.delayedEffects.last)
        let applied = follower.node.replica.appliedIndex
        #expect(applied < follower.snapshot.index)
        // The entries are committed in the same turn in which the snapshot becomes durable.
        follower.sendHeartbeat(feeding: 5)
        follower.sendHeartbeat(feeding: 5, endsTurn: false)
        let (completion, _) = follower.node.disk.perform(renameSync, bytes: [])
        follower.node.delaysEffect = { _ in false }
        follower.node.replica.diskCompleted(completion, now: follower.node.now)
        #expect(follower.node.replica.appliedIndex == follower.snapshot.index)
        follower.node.runTurn()
        follower.runSeconds(1, leading: true)
        #expect(follower.node.replica.marks.contains(.snapshotInstalled) && follower.node.stopReason == nil)
        #expect(follower.node.replica.machine.digest == follower.ahead.replica.machine.digest)
        #expect(follower.node.replica.violations() == [])
    }
}
