import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

/// Backups of a running node.
struct SnapshotDownloadTests {
    /// A node that has granted this many leases, and creates snapshots only on request.
    private func node(_ leases: UInt64 = 40, bytesPerSecond: Int = 32 << 20) throws -> SingleNode {
        var node = try SingleNode {
            $0.snapshotBytesPerTurn = 512
            $0.snapshotBytesPerSecond = bytesPerSecond
        }
        for number in 1...leases { try grant(&node, number) }
        return node
    }

    private func grant(_ node: inout SingleNode, _ number: UInt64) throws {
        node.time += 5_000_000
        let response = try #require(try node.acquire("jobs/\(number)", ttl: .seconds(600), sequence: number))
        #expect(response.header.kind == .outcome)
    }

    private func refusal(_ response: SingleNode.Response?) throws -> ErrorCode {
        try #require(response).refusal().code
    }

    @Test func requestedSnapshotIsACompleteBackup() throws {
        var node = try node()
        #expect(node.replica.journal.snapshot == nil)
        let index = node.replica.appliedIndex
        let reference = try node.beginDownload(atLeast: index)
        #expect(reference.index >= index)
        let saved = try node.downloadAll(reference)
        var reader = BackupReader(name: "saved", hashSeed: 3)
        try reader.feed(saved.span.bytes)
        let (backup, id) = try reader.finish()
        #expect(
            SnapshotReference(
                position: LogPosition(index: id.lastIndex, term: id.lastTerm), byteCount: id.byteCount,
                checksum: id.checksum) == reference)
        #expect(backup.machine.claimCount == 40 && backup.header.lastIndex == reference.index)
        // Another request gets the same snapshot.
        #expect(try node.beginDownload(atLeast: index) == reference)
        #expect(node.replica.violations() == [] && node.replica.pendingDownloadCount == 0)
    }

    /// The next entry would install the snapshot in the journal, but there is none.
    @Test func idleNodeCanBeBackedUp() throws {
        var node = try SingleNode()
        let index = node.replica.appliedIndex
        let start = node.time
        let reference = try node.beginDownload(atLeast: index)
        let saved = try node.downloadAll(reference)
        #expect(reference.index == index && saved.count == reference.byteCount)
        #expect(node.replica.appliedIndex == index && node.time - start < 5_000_000_000)
        // The next entry installs the same snapshot.
        try grant(&node, 1)
        node.time += 10_000_000
        node.runTurn()
        #expect(node.replica.journal.snapshot?.id.lastIndex == index)
        #expect(try node.downloadChunk(of: reference, from: 0).bytes == Array(saved.prefix(700)))
    }

    @Test func nodeWithAHungDiskRefusesAtTheClientsTimeout() throws {
        var node = try node()
        node.isDiskWorking = false
        let request = SnapshotRequest.begin(atLeast: node.replica.appliedIndex, timeout: .seconds(3))
        var codes: [ErrorCode] = []
        for _ in 0..<3 {
            codes.append(try refusal(node.request(request)))
            node.time += 2_000_000_000
        }
        #expect(codes == [.inProgress, .inProgress, .backupInterrupted])
    }

    /// A snapshot was created while the last entry was written. It blocks the next one until another batch installs it.
    @Test func downloadDoesNotWaitForAnotherEntry() throws {
        var node = try SingleNode { $0.snapshotStepBytes = 256 }
        #expect(try refusal(node.request(.begin(atLeast: node.replica.appliedIndex))) == .inProgress)
        // An entry that makes nothing due.
        let renewal = Command.renew([Renewal(claimID: ClaimID(1 << 40), name: "jobs/none")])
        node.receiveFromClient(node.frame(renewal, correlation: 5))
        node.runTurn()
        #expect(try node.takeResponses().count == 1)
        let index = node.replica.appliedIndex
        for _ in 0..<100 where node.replica.journal.readableSnapshot == nil {
            node.time += 1_000_000
            node.runTurn()
        }
        #expect(
            node.replica.journal.hasPendingInstall
                && node.replica.journal.readableSnapshot.map { $0.id.lastIndex < index } == true)
        let start = node.time
        let reference = try node.beginDownload(atLeast: index)
        #expect(reference.index >= index && node.time - start < 5_000_000_000)
    }

    @Test func olderSnapshotIsNotOffered() throws {
        var node = try node()
        let first = try node.beginDownload(atLeast: node.replica.appliedIndex)
        _ = try node.downloadAll(first)
        try grant(&node, 1_000)
        let index = node.replica.appliedIndex
        #expect(try refusal(node.request(.begin(atLeast: index))) == .inProgress)
        let second = try node.beginDownload(atLeast: index)
        #expect(second.index >= index && second.index > first.index)
        // Once the second is installed, the first is gone.
        try grant(&node, 1_001)
        node.runTurn()
        #expect(try refusal(node.request(.chunk(first, offset: 0, count: 10))) == .backupInterrupted)
    }

    @Test func laggingNodeRefusesADownload() throws {
        var node = try node(3)
        let index = LogIndex(node.replica.appliedIndex.rawValue + 1_000)
        #expect(try refusal(node.request(.begin(atLeast: index))) == .notReady)
        #expect(node.replica.journal.snapshot == nil)
    }

    @Test func malformedSnapshotRequestIsRefused() throws {
        var node = try node(3)
        #expect(try refusal(node.request(.snapshot, [])) == .malformed)
        #expect(try refusal(node.request(.snapshot, [9, 0, 0])) == .notSupported)
    }

    @Test func nextSnapshotWaitsForActiveDownloads() throws {
        var node = try SingleNode {
            $0.snapshots = SnapshotPolicy(logBytes: 4_096, age: .seconds(60), minLogBytes: 1_024)
            $0.segmentBytes = 4_096
            $0.retainedTailBytes = 0
        }
        for number in 1...60 as ClosedRange<UInt64> { try grant(&node, number) }
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        _ = try node.downloadChunk(of: reference, from: 0)
        // More log than makes a snapshot due otherwise, but less than four times as much.
        for number in 100...150 as ClosedRange<UInt64> { try grant(&node, number) }
        #expect(node.replica.journal.snapshot.map { $0.id.lastIndex } == reference.index)
        // The client disappears.
        for _ in 0..<20 {
            node.time += 1_000_000_000
            node.runTurn()
        }
        #expect(node.replica.journal.snapshot.map { $0.id.lastIndex > reference.index } == true)
        #expect(try refusal(node.request(.chunk(reference, offset: 700, count: 700))) == .backupInterrupted)
    }

    @Test func concurrentDownloadsAreLimited() throws {
        var node = try node()
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        for slot in 1...2 {
            node.client = ConnectionID(slot: slot, generation: 1)
            node.connectClient()
            let response = try node.request(.begin(atLeast: reference.index))
            if slot == 1 {
                #expect(response?.header.kind == .snapshot)
            } else {
                #expect(try refusal(response) == .overloaded)
                #expect(try refusal(node.request(.chunk(reference, offset: 0, count: 1))) == .overloaded)
            }
        }
        // One of the two clients disconnects.
        node.replica.closed(ConnectionID(slot: 0, generation: 1), now: node.now)
        #expect(try node.request(.begin(atLeast: reference.index))?.header.kind == .snapshot)
    }

    @Test func downloadsAreThrottled() throws {
        var node = try node(bytesPerSecond: 10_000)
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        let start = node.time
        let saved = try node.downloadAll(reference)
        let least = UInt64(saved.count - 700) * 100_000
        #expect(node.time - start >= least && node.time - start < least * 2 + 1_000_000_000)
    }

    /// Only the file is damaged, not the state in memory.
    @Test func failedReadCausesANewSnapshot() throws {
        var node = try node()
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        node.disk.faults.failingReads = 1
        #expect(try refusal(node.request(.chunk(reference, offset: 0, count: 700))) == .backupInterrupted)
        let next = try node.beginDownload(atLeast: reference.index)
        #expect(next != reference && node.stopReason == nil)
        #expect(try node.downloadAll(next).count == next.byteCount)
    }

    /// The next snapshot needs another entry, so the leader appends one.
    @Test func unreadableSnapshotIsReplacedOnAnIdleNode() throws {
        var node = try SingleNode()
        try grant(&node, 1)
        let index = node.replica.appliedIndex
        _ = try node.beginDownload(atLeast: index)
        let renewal = Command.renew([Renewal(claimID: ClaimID(1 << 40), name: "jobs/none")])
        node.receiveFromClient(node.frame(renewal, correlation: 5))
        node.runTurn()
        #expect(try node.takeResponses().count == 1)
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        let marked = node.replica.appliedIndex
        node.disk.faults.failingReads = 1
        #expect(try refusal(node.request(.chunk(reference, offset: 0, count: 700))) == .backupInterrupted)
        let start = node.time
        let next = try node.beginDownload(atLeast: marked)
        #expect(next != reference && node.time - start < 5_000_000_000)
        #expect(try node.downloadAll(next).count == next.byteCount)
    }

    /// A client that disappears must not delay others.
    @Test func closedConnectionCancelsItsDownload() throws {
        var node = try node(bytesPerSecond: 1)
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        _ = try node.downloadChunk(of: reference, from: 0)
        #expect(try node.request(.chunk(reference, offset: 700, count: 700)) == nil)
        #expect(node.replica.pendingDownloadCount == 1)
        node.replica.closed(node.client, now: node.now)
        node.runTurn()
        #expect(node.replica.pendingDownloadCount == 0 && node.replica.violations() == [])
    }
}
