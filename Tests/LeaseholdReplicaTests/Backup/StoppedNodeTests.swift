import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

final class StoppedNodeTests: XCTestCase {
    func testBackupHasOnlyCommittedEntries() throws {
        var script = try ScriptedDirectory.threeLeases()
        for name in ["late/a", "late/b"] { script.acquire(name) }
        let saved = try script.readStoppedNode()
        XCTAssertEqual(saved.owner, DirectoryIdentity(node: NodeID(2), incarnation: Incarnation(22)))
        XCTAssertEqual(saved.backup.machine.leaseCount, 3)
        XCTAssertEqual(saved.backup.header.lastIndex, LogIndex(4))
        // The entry that records the commit, and two more.
        XCTAssertEqual(saved.uncommittedCount, 3)
        XCTAssertNil(saved.warning)
        XCTAssertEqual(saved.backup.header.cluster, ScriptedDirectory.cluster)
        XCTAssertEqual(saved.backup.header.lastTerm, Term(1))
        XCTAssertEqual(saved.backup.membership, (try ScriptedDirectory.membership([1, 2, 3])))
        XCTAssertEqual(saved.backup.header.membershipIndex, LogIndex(1))
        XCTAssertEqual(saved.backup.header.bootstrapEntry, saved.backup.header.membership)
        script.commitAll()
        let later = try script.readStoppedNode()
        XCTAssertEqual(later.backup.machine.leaseCount, 5)
        XCTAssertEqual(later.uncommittedCount, 1)
    }

    func testBackupCanIncludeUncommittedEntries() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.acquire("late/a")
        script.append(.membership, try ScriptedDirectory.membership([1, 2, 3, 4]).encoded())
        script.acquire("late/b")
        let saved = try script.readStoppedNode(includesUncommitted: true)
        XCTAssertEqual(saved.backup.machine.leaseCount, 5)
        XCTAssertEqual(saved.uncommittedCount, 4)
        XCTAssertEqual(saved.backup.header.lastIndex, LogIndex(8))
        XCTAssertEqual(try Backup(file: saved.backup.file().bytes).machine.digest, saved.backup.machine.digest)
        // Except for the membership, which must be committed.
        XCTAssertEqual(saved.backup.membership.members.count, 3)
        XCTAssertEqual(saved.backup.header.membershipIndex, LogIndex(1))
    }

    func testSoleVoterHasCommittedItsWholeLog() throws {
        var script = try ScriptedDirectory([2])
        script.acquire("jobs/a")
        XCTAssertEqual(try script.readStoppedNode().backup.machine.leaseCount, 1)
        XCTAssertEqual(try script.readStoppedNode().uncommittedCount, 0)
        // According to the newest membership, committed or not.
        var shrunk = try ScriptedDirectory.threeLeases()
        shrunk.append(.membership, try ScriptedDirectory.membership([2]).encoded())
        shrunk.acquire("jobs/d")
        XCTAssertEqual(try shrunk.readStoppedNode().backup.machine.leaseCount, 4)
        var grown = try ScriptedDirectory([2])
        grown.acquire("jobs/a")
        grown.commitAll()
        grown.append(.membership, try ScriptedDirectory.membership([1, 2]).encoded())
        grown.acquire("jobs/b")
        XCTAssertEqual(try grown.readStoppedNode().backup.machine.leaseCount, 1)
    }

    func testBackupMatchesTheRunningNode() throws {
        var node = try SingleNode()
        for sequence in 1...5 as ClosedRange<UInt64> {
            XCTAssertNotNil(try node.acquire("jobs/\(sequence)", sequence: sequence))
        }
        var disk = node.disk
        disk.endProcess()
        let saved = try StoppedNode(recoveredFrom: &disk, seed: 1)
        XCTAssertEqual(saved.backup.machine.digest, node.replica.machine.digest)
        XCTAssertEqual(saved.backup.header.lastIndex, node.replica.appliedIndex)
        XCTAssertEqual(saved.uncommittedCount, 0)
    }

    func testCleanShutdownRecordsTheCommitIndex() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.acquire("last")
        XCTAssertEqual(try script.readStoppedNode().backup.machine.leaseCount, 3)
        script.stop(knowing: script.index)
        XCTAssertEqual(try script.readStoppedNode().backup.machine.leaseCount, 4)
        XCTAssertEqual(try script.readStoppedNode().uncommittedCount, 0)
    }

    func testReadingABackupChangesNoFile() throws {
        var script = try ScriptedDirectory.threeLeases()
        for number in 0..<200 { script.acquire("many/\(number)") }
        script.commitAll()
        script.acquire("behind")
        var disk = script.disk
        disk.endProcess()
        // What a stop may leave and a start removes: a torn tail, temporary files, and an unused snapshot.
        let last = try XCTUnwrap(script.journal.segments.last)
        disk.overwriteDurably(last.name) { $0[last.end - 5] ^= 1 }
        for name in ["journal/snapshot.tmp", "journal/0000000000000003.snap", "identity.tmp"] {
            try disk.create(name)
            try disk.write(name, at: 0, [1, 2, 3].span.bytes)
        }
        let before = disk.allFiles
        let saved = try StoppedNode(recoveredFrom: &disk, seed: 6)
        XCTAssertEqual(saved.backup.machine.leaseCount, 203)
        XCTAssertEqual(disk.allFiles, before)
        // A start of the node changes the directory, and has the same result.
        var visitor = IgnoringVisitor()
        _ = try Journal.recover(
            from: &disk, node: NodeID(2), configuration: ScriptedDirectory.configuration, seed: 6, visitor: &visitor)
        XCTAssertNotEqual(disk.allFiles, before)
        let again = try StoppedNode(recoveredFrom: &disk, seed: 7)
        XCTAssertEqual(again.backup.machine.digest, saved.backup.machine.digest)
    }

    func testTruncatedEntriesAreNotInTheBackup() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.acquire("void/a")
        script.acquire("void/b")
        script.truncate(after: 5)
        script.acquire("kept")
        script.commitAll()
        let machine = try script.readStoppedNode().backup.machine
        XCTAssertEqual(machine.leaseCount, 4)
        XCTAssertEqual(machine.appliedIndex, LogIndex(6))
        assertEmpty(machine.lease(named: "void/a").holders)
        XCTAssertEqual(machine.lease(named: "kept").holders.count, 1)
    }

    func testTrap29_backupHasNoUncommittedMembership() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.append(.membership, try ScriptedDirectory.membership([1, 2, 3, 4]).encoded())
        XCTAssertEqual(try script.readStoppedNode().backup.membership.members.count, 3)
        XCTAssertEqual(try script.readStoppedNode().backup.header.membershipIndex, LogIndex(1))
        script.commitAll()
        let saved = try script.readStoppedNode().backup
        XCTAssertEqual(saved.membership.members.count, 4)
        XCTAssertEqual(saved.header.membershipIndex, LogIndex(6))
    }

    func testUninitializedDirectoryHasNoBackup() throws {
        var empty = SimulatedDisk()
        assertThrows(BackupError.journal(.notInitialized)) { try StoppedNode(recoveredFrom: &empty, seed: 1) }
        var uninitialized = SimulatedDisk()
        try JournalDirectory.initialize(
            on: &uninitialized, identity: DirectoryIdentity(node: NodeID(1), incarnation: Incarnation(1)),
            configuration: ScriptedDirectory.configuration, seed: 3)
        assertThrows(BackupError.nothingCommitted) { try StoppedNode(recoveredFrom: &uninitialized, seed: 1) }
        // After the bootstrap, the node does not know of a commit yet.
        assertThrows(BackupError.nothingCommitted) { try ScriptedDirectory().readStoppedNode() }
        assertThrows(BackupError.nothingCommitted) {
            try ScriptedDirectory().readStoppedNode(includesUncommitted: true)
        }
    }

    func testDamagedDirectoryIsRefusedWithItsPosition() throws {
        var script = try ScriptedDirectory.threeLeases()
        let first = try XCTUnwrap(script.journal.segments.first)
        script.disk.overwriteDurably(first.name) { $0[300] ^= 1 }
        do throws(BackupError) {
            _ = try script.readStoppedNode()
            XCTFail("the damage was not detected")
        } catch {
            XCTAssertEqual(error.code, "corrupt")
            assertContains(error.description, first.name)
        }
    }

    func testUnsupportedEntryIsReported() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.append(.command, [200, 200, 200])
        script.commitAll()
        assertThrows(BackupError.unknownCommand(LogIndex(6), UnsupportedCommandError())) {
            try script.readStoppedNode()
        }
    }
}
