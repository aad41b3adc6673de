import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import Testing

struct StoppedNodeTests {
    @Test func backupHasOnlyCommittedEntries() throws {
        var script = try ScriptedDirectory.threeLeases()
        for name in ["late/a", "late/b"] { script.acquire(name) }
        let saved = try script.readStoppedNode()
        #expect(saved.owner == DirectoryIdentity(node: NodeID(2), incarnation: Incarnation(22)))
        #expect(saved.backup.machine.leaseCount == 3 && saved.backup.header.lastIndex == LogIndex(4))
        // The entry that records the commit, and two more.
        #expect(saved.uncommittedCount == 3 && saved.warning == nil)
        #expect(saved.backup.header.cluster == ScriptedDirectory.cluster && saved.backup.header.lastTerm == Term(1))
        #expect(saved.backup.membership == (try ScriptedDirectory.membership([1, 2, 3])))
        #expect(saved.backup.header.membershipIndex == LogIndex(1))
        #expect(saved.backup.header.bootstrapEntry == saved.backup.header.membership)
        script.commitAll()
        let later = try script.readStoppedNode()
        #expect(later.backup.machine.leaseCount == 5 && later.uncommittedCount == 1)
    }

    @Test func backupCanIncludeUncommittedEntries() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.acquire("late/a")
        script.append(.membership, try ScriptedDirectory.membership([1, 2, 3, 4]).encoded())
        script.acquire("late/b")
        let saved = try script.readStoppedNode(includesUncommitted: true)
        #expect(saved.backup.machine.leaseCount == 5 && saved.uncommittedCount == 4)
        #expect(saved.backup.header.lastIndex == LogIndex(8))
        #expect(try Backup(file: saved.backup.file().bytes).machine.digest == saved.backup.machine.digest)
        // Except for the membership, which must be committed.
        #expect(saved.backup.membership.members.count == 3 && saved.backup.header.membershipIndex == LogIndex(1))
    }

    @Test func soleVoterHasCommittedItsWholeLog() throws {
        var script = try ScriptedDirectory([2])
        script.acquire("jobs/a")
        #expect(try script.readStoppedNode().backup.machine.leaseCount == 1)
        #expect(try script.readStoppedNode().uncommittedCount == 0)
        // According to the newest membership, committed or not.
        var shrunk = try ScriptedDirectory.threeLeases()
        shrunk.append(.membership, try ScriptedDirectory.membership([2]).encoded())
        shrunk.acquire("jobs/d")
        #expect(try shrunk.readStoppedNode().backup.machine.leaseCount == 4)
        var grown = try ScriptedDirectory([2])
        grown.acquire("jobs/a")
        grown.commitAll()
        grown.append(.membership, try ScriptedDirectory.membership([1, 2]).encoded())
        grown.acquire("jobs/b")
        #expect(try grown.readStoppedNode().backup.machine.leaseCount == 1)
    }

    @Test func backupMatchesTheRunningNode() throws {
        var node = try SingleNode()
        for sequence in 1...5 as ClosedRange<UInt64> {
            #expect(try node.acquire("jobs/\(sequence)", sequence: sequence) != nil)
        }
        var disk = node.disk
        disk.endProcess()
        let saved = try StoppedNode(recoveredFrom: &disk, seed: 1)
        #expect(saved.backup.machine.digest == node.replica.machine.digest)
        #expect(saved.backup.header.lastIndex == node.replica.appliedIndex && saved.uncommittedCount == 0)
    }

    @Test func cleanShutdownRecordsTheCommitIndex() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.acquire("last")
        #expect(try script.readStoppedNode().backup.machine.leaseCount == 3)
        script.stop(knowing: script.index)
        #expect(try script.readStoppedNode().backup.machine.leaseCount == 4)
        #expect(try script.readStoppedNode().uncommittedCount == 0)
    }

    @Test func readingABackupChangesNoFile() throws {
        var script = try ScriptedDirectory.threeLeases()
        for number in 0..<200 { script.acquire("many/\(number)") }
        script.commitAll()
        script.acquire("behind")
        var disk = script.disk
        disk.endProcess()
        // What a stop may leave and a start removes: a torn tail, temporary files, and an unused snapshot.
        let last = try #require(script.journal.segments.last)
        disk.overwriteDurably(last.name) { $0[last.end - 5] ^= 1 }
        for name in ["journal/snapshot.tmp", "journal/0000000000000003.snap", "identity.tmp"] {
            try disk.create(name)
            try disk.write(name, at: 0, [1, 2, 3].span.bytes)
        }
        let before = disk.allFiles
        let saved = try StoppedNode(recoveredFrom: &disk, seed: 6)
        #expect(saved.backup.machine.leaseCount == 203)
        #expect(disk.allFiles == before)
        // A start of the node changes the directory, and has the same result.
        var visitor = IgnoringVisitor()
        _ = try Journal.recover(
            from: &disk, node: NodeID(2), configuration: ScriptedDirectory.configuration, seed: 6, visitor: &visitor)
        #expect(disk.allFiles != before)
        let again = try StoppedNode(recoveredFrom: &disk, seed: 7)
        #expect(again.backup.machine.digest == saved.backup.machine.digest)
    }

    @Test func truncatedEntriesAreNotInTheBackup() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.acquire("void/a")
        script.acquire("void/b")
        script.truncate(after: 5)
        script.acquire("kept")
        script.commitAll()
        let machine = try script.readStoppedNode().backup.machine
        #expect(machine.leaseCount == 4 && machine.appliedIndex == LogIndex(6))
        #expect(machine.lease(named: "void/a").holders.isEmpty && machine.lease(named: "kept").holders.count == 1)
    }

    @Test func trap29_backupHasNoUncommittedMembership() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.append(.membership, try ScriptedDirectory.membership([1, 2, 3, 4]).encoded())
        #expect(try script.readStoppedNode().backup.membership.members.count == 3)
        #expect(try script.readStoppedNode().backup.header.membershipIndex == LogIndex(1))
        script.commitAll()
        let saved = try script.readStoppedNode().backup
        #expect(saved.membership.members.count == 4 && saved.header.membershipIndex == LogIndex(6))
    }

    @Test func uninitializedDirectoryHasNoBackup() throws {
        var empty = SimulatedDisk()
        #expect(throws: BackupError.journal(.notInitialized)) { try StoppedNode(recoveredFrom: &empty, seed: 1) }
        var uninitialized = SimulatedDisk()
        try JournalDirectory.initialize(
            on: &uninitialized, identity: DirectoryIdentity(node: NodeID(1), incarnation: Incarnation(1)),
            configuration: ScriptedDirectory.configuration, seed: 3)
        #expect(throws: BackupError.nothingCommitted) { try StoppedNode(recoveredFrom: &uninitialized, seed: 1) }
        // After the bootstrap, the node does not know of a commit yet.
        #expect(throws: BackupError.nothingCommitted) { try ScriptedDirectory().readStoppedNode() }
    }

    @Test func damagedDirectoryIsRefusedWithItsPosition() throws {
        var script = try ScriptedDirectory.threeLeases()
        let first = try #require(script.journal.segments.first)
        script.disk.overwriteDurably(first.name) { $0[300] ^= 1 }
        do throws(BackupError) {
            _ = try script.readStoppedNode()
            Issue.record("the damage was not detected")
        } catch {
            #expect(error.code == "corrupt" && error.description.contains(first.name))
        }
    }

    @Test func unsupportedEntryIsReported() throws {
        var script = try ScriptedDirectory.threeLeases()
        script.append(.command, [200, 200, 200])
        script.commitAll()
        #expect(throws: BackupError.unknownCommand(LogIndex(6), UnsupportedCommandError())) {
            try script.readStoppedNode()
        }
    }
}
