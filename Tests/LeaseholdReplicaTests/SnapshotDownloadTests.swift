import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import XCTest

/// Backups of a running node.
final class SnapshotDownloadTests: XCTestCase {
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
        let response = try XCTUnwrap(try node.acquire("jobs/\(number)", ttl: .seconds(600), sequence: number))
        XCTAssertEqual(response.header.kind, .outcome)
    }

    private func refusal(_ response: SingleNode.Response?) throws -> ErrorCode {
        try XCTUnwrap(response).refusal().code
    }

    func testRequestedSnapshotIsACompleteBackup() throws {
        var node = try node()
        XCTAssertNil(node.replica.journal.snapshot)
        let index = node.replica.appliedIndex
        let reference = try node.beginDownload(atLeast: index)
        XCTAssertGreaterThanOrEqual(reference.index, index)
        let saved = try node.downloadAll(reference)
        var reader = BackupReader(name: "saved", hashSeed: 3)
        try reader.feed(saved.span.bytes)
        let (backup, id) = try reader.finish()
        XCTAssertEqual(
            SnapshotReference(
                position: LogPosition(index: id.lastIndex, term: id.lastTerm), byteCount: id.byteCount,
                checksum: id.checksum), reference)
        XCTAssertEqual(backup.machine.claimCount, 40)
        XCTAssertEqual(backup.header.lastIndex, reference.index)
        // Another request gets the same snapshot.
        XCTAssertEqual(try node.beginDownload(atLeast: index), reference)
        XCTAssertEqual(node.replica.violations(), [])
        XCTAssertEqual(node.replica.pendingDownloadCount, 0)
    }

    /// The next entry would install the snapshot in the journal, but there is none.
    func testIdleNodeCanBeBackedUp() throws {
        var node = try SingleNode()
        let index = node.replica.appliedIndex
        let start = node.time
        let reference = try node.beginDownload(atLeast: index)
        let saved = try node.downloadAll(reference)
        XCTAssertEqual(reference.index, index)
        XCTAssertEqual(saved.count, reference.byteCount)
        XCTAssertEqual(node.replica.appliedIndex, index)
        XCTAssertLessThan(node.time - start, 5_000_000_000)
        // The next entry installs the same snapshot.
        try grant(&node, 1)
        node.time += 10_000_000
        node.runTurn()
        XCTAssertEqual(node.replica.journal.snapshot?.id.lastIndex, index)
        XCTAssertEqual(try node.downloadChunk(of: reference, from: 0).bytes, Array(saved.prefix(700)))
    }

    func testNodeWithAHungDiskRefusesAtTheClientsTimeout() throws {
        var node = try node()
        node.isDiskWorking = false
        let request = SnapshotRequest.begin(atLeast: node.replica.appliedIndex, timeout: .seconds(3))
        var codes: [ErrorCode] = []
        for _ in 0..<3 {
            codes.append(try refusal(node.request(request)))
            node.time += 2_000_000_000
        }
        XCTAssertEqual(codes, [.inProgress, .inProgress, .backupInterrupted])
    }

    /// A snapshot was created while the last entry was written. It blocks the next one until another batch installs it.
    func testDownloadDoesNotWaitForAnotherEntry() throws {
        var node = try SingleNode { $0.snapshotStepBytes = 256 }
        XCTAssertEqual(try refusal(node.request(.begin(atLeast: node.replica.appliedIndex))), .inProgress)
        // An entry that makes nothing due.
        let renewal = Command.renew([Renewal(claimID: ClaimID(1 << 40), name: "jobs/none")])
        node.receiveFromClient(node.frame(renewal, correlation: 5))
        node.runTurn()
        XCTAssertEqual(try node.takeResponses().count, 1)
        let index = node.replica.appliedIndex
        for _ in 0..<100 where node.replica.journal.readableSnapshot == nil {
            node.time += 1_000_000
            node.runTurn()
        }
        XCTAssertTrue(node.replica.journal.hasPendingInstall)
        XCTAssertEqual(node.replica.journal.readableSnapshot.map { $0.id.lastIndex < index }, true)
        let start = node.time
        let reference = try node.beginDownload(atLeast: index)
        XCTAssertGreaterThanOrEqual(reference.index, index)
        XCTAssertLessThan(node.time - start, 5_000_000_000)
    }

    func testOlderSnapshotIsNotOffered() throws {
        var node = try node()
        let first = try node.beginDownload(atLeast: node.replica.appliedIndex)
        _ = try node.downloadAll(first)
        try grant(&node, 1_000)
        let index = node.replica.appliedIndex
        XCTAssertEqual(try refusal(node.request(.begin(atLeast: index))), .inProgress)
        let second = try node.beginDownload(atLeast: index)
        XCTAssertGreaterThanOrEqual(second.index, index)
        XCTAssertGreaterThan(second.index, first.index)
        // Once the second is installed, the first is gone.
        try grant(&node, 1_001)
        node.runTurn()
        XCTAssertEqual(try refusal(node.request(.chunk(first, offset: 0, count: 10))), .backupInterrupted)
    }

    func testLaggingNodeRefusesADownload() throws {
        var node = try node(3)
        let index = LogIndex(node.replica.appliedIndex.rawValue + 1_000)
        XCTAssertEqual(try refusal(node.request(.begin(atLeast: index))), .notReady)
        XCTAssertNil(node.replica.journal.snapshot)
    }

    func testMalformedSnapshotRequestIsRefused() throws {
        var node = try node(3)
        XCTAssertEqual(try refusal(node.request(.snapshot, [])), .malformed)
        XCTAssertEqual(try refusal(node.request(.snapshot, [9, 0, 0])), .notSupported)
    }

    func testNextSnapshotWaitsForActiveDownloads() throws {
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
        XCTAssertEqual(node.replica.journal.snapshot.map { $0.id.lastIndex }, reference.index)
        // The client disappears.
        for _ in 0..<20 {
            node.time += 1_000_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.journal.snapshot.map { $0.id.lastIndex > reference.index }, true)
        XCTAssertEqual(try refusal(node.request(.chunk(reference, offset: 700, count: 700))), .backupInterrupted)
    }

    func testConcurrentDownloadsAreLimited() throws {
        var node = try node()
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        for slot in 1...2 {
            node.client = ConnectionID(slot: slot, generation: 1)
            node.connectClient()
            let response = try node.request(.begin(atLeast: reference.index))
            if slot == 1 {
                XCTAssertEqual(response?.header.kind, .snapshot)
            } else {
                XCTAssertEqual(try refusal(response), .overloaded)
                XCTAssertEqual(try refusal(node.request(.chunk(reference, offset: 0, count: 1))), .overloaded)
            }
        }
        // One of the two clients disconnects.
        node.replica.closed(ConnectionID(slot: 0, generation: 1), now: node.now)
        XCTAssertEqual(try node.request(.begin(atLeast: reference.index))?.header.kind, .snapshot)
    }

    func testDownloadsAreThrottled() throws {
        var node = try node(bytesPerSecond: 10_000)
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        let start = node.time
        let saved = try node.downloadAll(reference)
        let least = UInt64(saved.count - 700) * 100_000
        XCTAssertGreaterThanOrEqual(node.time - start, least)
        XCTAssertLessThan(node.time - start, least * 2 + 1_000_000_000)
    }

    /// Only the file is damaged, not the state in memory.
    func testFailedReadCausesANewSnapshot() throws {
        var node = try node()
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        node.disk.faults.failingReads = 1
        XCTAssertEqual(try refusal(node.request(.chunk(reference, offset: 0, count: 700))), .backupInterrupted)
        let next = try node.beginDownload(atLeast: reference.index)
        XCTAssertNotEqual(next, reference)
        XCTAssertNil(node.stopReason)
        XCTAssertEqual(try node.downloadAll(next).count, next.byteCount)
    }

    /// The next snapshot needs another entry, so the leader appends one.
    func testUnreadableSnapshotIsReplacedOnAnIdleNode() throws {
        var node = try SingleNode()
        try grant(&node, 1)
        let index = node.replica.appliedIndex
        _ = try node.beginDownload(atLeast: index)
        let renewal = Command.renew([Renewal(claimID: ClaimID(1 << 40), name: "jobs/none")])
        node.receiveFromClient(node.frame(renewal, correlation: 5))
        node.runTurn()
        XCTAssertEqual(try node.takeResponses().count, 1)
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        let marked = node.replica.appliedIndex
        node.disk.faults.failingReads = 1
        XCTAssertEqual(try refusal(node.request(.chunk(reference, offset: 0, count: 700))), .backupInterrupted)
        let start = node.time
        let next = try node.beginDownload(atLeast: marked)
        XCTAssertNotEqual(next, reference)
        XCTAssertLessThan(node.time - start, 5_000_000_000)
        XCTAssertEqual(try node.downloadAll(next).count, next.byteCount)
    }

    /// A client that disappears must not delay others.
    func testClosedConnectionCancelsItsDownload() throws {
        var node = try node(bytesPerSecond: 1)
        let reference = try node.beginDownload(atLeast: node.replica.appliedIndex)
        _ = try node.downloadChunk(of: reference, from: 0)
        XCTAssertNil(try node.request(.chunk(reference, offset: 700, count: 700)))
        XCTAssertEqual(node.replica.pendingDownloadCount, 1)
        node.replica.closed(node.client, now: node.now)
        node.runTurn()
        XCTAssertEqual(node.replica.pendingDownloadCount, 0)
        XCTAssertEqual(node.replica.violations(), [])
    }
}
