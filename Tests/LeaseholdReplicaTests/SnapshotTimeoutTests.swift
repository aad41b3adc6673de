import LeaseholdBase
import LeaseholdJournal
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// A snapshot for a node that is gone. It must time out, because it may postpone other snapshots.
final class SnapshotTimeoutTests: XCTestCase {

    func testSendingTimesOutWithoutProgress() throws {
        var node = try SingleNode()
        let isAdded = node.addLearner()
        XCTAssertTrue(isAdded)
        _ = try node.acquire("jobs/a", ttl: .seconds(600), sequence: 1)
        _ = try node.beginDownload(atLeast: node.replica.appliedIndex)
        _ = try node.acquire("jobs/b", ttl: .seconds(600), sequence: 2)
        XCTAssertNotNil(node.replica.journal.snapshot)
        node.replica.turn.raftEffects.append(.sendSnapshot(to: NodeID(2), atLeast: node.replica.appliedIndex))
        node.replica.processRaftEffects(now: node.now)
        for _ in 0..<290 {
            node.time += 100_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.outgoingSnapshotCount, 1)
        XCTAssertFalse(
            node.replica.snapshots.isSending(now: node.now.monotonic), "a node without any chunk postpones nothing")
        for _ in 0..<20 {
            node.time += 100_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.outgoingSnapshotCount, 0)
        assertContains(node.replica.marks, .snapshotSendTimedOut)
        XCTAssertEqual(node.replica.violations(), [])
    }

    func testSlowLinkGetsFewCopiesOfAChunk() {
        let id = SnapshotID(lastIndex: LogIndex(9), lastTerm: Term(1), byteCount: 1_000, checksum: 0)
        var transfer = OutgoingSnapshot(to: NodeID(2), id, now: .zero)
        for _ in 0..<3 { transfer.recordSentChunk(100, now: transfer.nextSend, resendAfter: .seconds(1)) }
        let now = transfer.nextSend
        XCTAssertEqual(now, MonotonicTime.zero + Nanoseconds.seconds(1 + 2 + 4))
        _ = transfer.recordProgress(100, now: now, bytesPerSecond: .max, pause: .zero)
        transfer.recordSentChunk(100, now: now, resendAfter: .seconds(1))
        // The responses to the other copies do not mean that the peer lacks room for the new chunk.
        for _ in 0..<2 { _ = transfer.recordProgress(100, now: now, bytesPerSecond: .max, pause: .zero) }
        XCTAssertEqual(transfer.nextSend, now + .seconds(1))
    }

    func testOnlyNewBytesAreProgress() {
        func id(_ index: UInt64) -> SnapshotID {
            SnapshotID(lastIndex: LogIndex(index), lastTerm: Term(1), byteCount: 100, checksum: 1)
        }
        var outgoing = OutgoingSnapshot(to: NodeID(2), id(5), now: MonotonicTime(0))
        let end = MonotonicTime(0) + OutgoingSnapshot.timeout
        XCTAssertFalse(outgoing.hasTimedOut(now: MonotonicTime(0)))
        XCTAssertTrue(outgoing.hasTimedOut(now: end))
        outgoing.restart(with: id(6), now: MonotonicTime(0) + .seconds(20))
        XCTAssertTrue(outgoing.hasTimedOut(now: end))
        let later = MonotonicTime(0) + .seconds(1)
        outgoing.recordSentChunk(50, now: later, resendAfter: .seconds(1))
        var hasProgressed = outgoing.recordProgress(0, now: later, bytesPerSecond: 1_000, pause: .seconds(1))
        XCTAssertFalse(hasProgressed)
        XCTAssertTrue(outgoing.hasTimedOut(now: end))
        hasProgressed = outgoing.recordProgress(50, now: later, bytesPerSecond: 1_000, pause: .seconds(1))
        XCTAssertTrue(hasProgressed)
        XCTAssertFalse(outgoing.hasTimedOut(now: end))
        XCTAssertTrue(outgoing.hasTimedOut(now: end + .seconds(1)))
        outgoing.beginReading()
        XCTAssertFalse(outgoing.hasTimedOut(now: end + .seconds(9)), "the local disk is slow, not the peer")
    }

    func testHugeSnapshotDelaysTheNextRequestedOne() {
        var creation = SnapshotCreation(startedAt: MonotonicTime(0))
        creation.recordStart(afterSnapshotOf: 10_000_000_000, now: MonotonicTime(0))
        creation.request(LogIndex(9), now: MonotonicTime(0))
        XCTAssertFalse(creation.isRequested(after: LogIndex(5), now: MonotonicTime(0) + .seconds(9)))
        // At 8 MiB per second, 10 GB take 20 minutes.
        let later = MonotonicTime(0) + .seconds(1_200)
        creation.request(LogIndex(9), now: later)
        XCTAssertTrue(creation.isRequested(after: LogIndex(5), now: later))
    }
}
