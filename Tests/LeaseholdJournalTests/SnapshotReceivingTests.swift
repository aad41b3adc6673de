import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class SnapshotReceivingTests: XCTestCase {
    private func longLog(_ entries: Int = 20) throws -> JournalHarness {
        var harness = try JournalHarness.initialized()
        harness.append(entries)
        harness.flush()
        return harness
    }

    func testReceivedSnapshotReplacesAnOldLog() throws {
        for entries in [1, 20, 200] {
            var harness = try JournalHarness.initialized()
            for _ in 0..<entries {
                harness.append(1, bytes: 60)
                harness.flush()
            }
            let receipt = harness.receive(LogIndex(500), Term(4))
            XCTAssertEqual(receipt, .complete)
            harness.performAll()
            let installed = DurableSnapshot(
                header: JournalHarness.header(LogIndex(500), Term(4)),
                id: JournalHarness.file(LogIndex(500), Term(4)).id)
            XCTAssertEqual(harness.progress.last, .snapshotReceived(installed))
            // Until the install record is durable, recovery uses the old log.
            XCTAssertEqual(try recovered(from: harness.disk.durableCopy()), harness.last)
            harness.append(Request(term: Term(4), votedFor: NodeID(1)))
            harness.install(LogIndex(500), Term(4), resetsLog: true, entries: [Request.item(501, 4, [5])])
            harness.flush()
            XCTAssertEqual(harness.journal.snapshot, installed)
            XCTAssertEqual(harness.journal.firstIndex, LogIndex(501))
            XCTAssertEqual(harness.journal.lastIndex, LogIndex(501))
            XCTAssertEqual(harness.journal.segments.count, 1)
            XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
            harness.append(3, term: 4)
            harness.flush()
            let old = harness.journal.readEntries(
                for: NodeID(1), from: LogIndex(1), maxBytes: 9, into: &harness.effects)
            let new = harness.journal.readEntries(
                for: NodeID(1), from: LogIndex(502), maxBytes: 9, into: &harness.effects)
            XCTAssertFalse(old)
            XCTAssertTrue(new)
            assertEmpty(harness.violations)
            XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
        }
    }

    func testLogWithTheSnapshotsEntryIsKept() throws {
        var harness = try longLog(3)
        // The log gets the entry while the snapshot is being received.
        let receipt = harness.receive(LogIndex(7), Term(1))
        harness.performAll()
        harness.append(6)
        harness.flush()
        harness.install(LogIndex(7), Term(1), resetsLog: false)
        harness.flush()
        XCTAssertEqual(receipt, .complete)
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(7))
        let found = try recovered(from: harness.disk.durableCopy())
        XCTAssertTrue(found.isState(of: harness.last))
        XCTAssertEqual(found.entries.count, 2)
        // If the log has the entry from the start, the snapshot is not received.
        XCTAssertEqual(harness.receive(LogIndex(8), Term(1)), .notNeeded)
        XCTAssertEqual(harness.receive(LogIndex(6), Term(3)), .notNeeded)
        assertEmpty(harness.violations)
    }

    func testInterruptedTransferContinues() throws {
        var harness = try longLog()
        let (bytes, id) = JournalHarness.file(LogIndex(90), Term(2), count: 3_000)
        func offer(_ range: Range<Int>, _ harness: inout JournalHarness) -> SnapshotReceipt {
            let receipt = harness.journal.receiveSnapshot(
                id, from: range.lowerBound, bytes: bytes.span.bytes.extracting(range), now: harness.now,
                into: &harness.effects)
            harness.performAll()
            return receipt
        }
        let receipts = [
            offer(0..<100, &harness), offer(100..<700, &harness),
            // A repeated chunk, one from further on, and the first one again.
            offer(100..<700, &harness), offer(900..<1_000, &harness), offer(0..<100, &harness),
            offer(700..<701, &harness), offer(701..<bytes.count, &harness), offer(0..<100, &harness),
        ]
        XCTAssertEqual(
            receipts,
            [
                .next(offset: 100), .next(offset: 700), .next(offset: 700), .next(offset: 700), .next(offset: 700),
                .next(offset: 701), .complete, .complete,
            ])
        // The file is identical to the sender's.
        XCTAssertEqual(harness.snapshotFiles.map { harness.disk.contents($0) }, [bytes])
        harness.journal.discardReceivedSnapshot(into: &harness.effects)
        harness.performAll()
        assertEmpty(harness.snapshotFiles)
        assertEmpty(harness.violations)
        let again = offer(0..<100, &harness)
        XCTAssertEqual(again, .next(offset: 100))
    }

    func testReceivedSnapshotNeedsLimitedMemory() throws {
        var harness = try longLog()
        let (bytes, id) = JournalHarness.file(LogIndex(90), Term(2), count: 9_000)
        var offset = 0
        for _ in 0..<50 {
            let receipt = harness.journal.receiveSnapshot(
                id, from: offset, bytes: bytes.span.bytes.extracting(offset..<offset + 100), now: harness.now,
                into: &harness.effects)
            guard case .next(let next) = receipt else {
                XCTFail("\(receipt)")
                return
            }
            offset = next
        }
        XCTAssertGreaterThanOrEqual(offset, 512, "\(offset)")
        XCTAssertLessThan(offset, 1_000, "\(offset)")
    }

    func testWrongSnapshotDataIsRejected() throws {
        let (bytes, id) = JournalHarness.file(LogIndex(90), Term(2))
        let other = JournalHarness.file(LogIndex(91), Term(2)).bytes
        var foreign = JournalHarness.header(LogIndex(90), Term(2))
        foreign.cluster = ClusterID(high: 7, low: 7)
        var writer = SnapshotFileWriter(foreign)
        let foreignID = writer.finish()
        var flipped = bytes
        flipped[bytes.count - 60] ^= 1
        var longer = id
        longer.byteCount += 1
        var shorter = id
        shorter.byteCount -= 1
        var mistaken = id
        mistaken.checksum ^= 1
        for (bytes, id) in [
            (flipped, id), (other, id), (bytes + [0], longer), (bytes, shorter), (bytes, mistaken),
            (writer.output, foreignID),
        ] {
            var harness = try longLog()
            let receipt = harness.journal.receiveSnapshot(
                id, from: 0, bytes: bytes.span.bytes, now: harness.now, into: &harness.effects)
            guard case .rejected = receipt else {
                XCTFail("\(receipt)")
                continue
            }
            harness.performAll()
            XCTAssertFalse(harness.journal.isWritingSnapshot)
            XCTAssertEqual(harness.disk.fileNames.filter { $0.hasSuffix("received.tmp") }, [])
            // The correct snapshot is accepted afterwards.
            let right = harness.receive(LogIndex(90), Term(2))
            XCTAssertEqual(right, .complete)
            assertEmpty(harness.violations)
        }
    }

    func testReceivedSnapshotReplacesALocalOne() throws {
        var harness = try longLog()
        harness.takeSnapshot(count: 5_000)
        let first = harness.receive(LogIndex(80), Term(2))
        harness.performAll()
        XCTAssertEqual(first, .complete)
        XCTAssertNil(harness.journal.snapshot)
        harness.install(LogIndex(80), Term(2), resetsLog: true)
        harness.flush()
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(80))
        XCTAssertEqual(harness.snapshotFiles.count, 1)
        // A local snapshot that is not installed yet.
        harness.append(4, term: 2)
        harness.flush()
        harness.takeSnapshot()
        harness.performAll()
        XCTAssertEqual(harness.snapshotFiles.count, 2)
        let second = harness.receive(LogIndex(200), Term(2))
        harness.performAll()
        harness.install(LogIndex(200), Term(2), resetsLog: true)
        harness.flush()
        XCTAssertEqual(second, .complete)
        XCTAssertEqual(harness.snapshotFiles.count, 1)
        assertEmpty(harness.violations)
        XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
    }

    func testSnapshotsAreReadInChunks() throws {
        var harness = try longLog()
        harness.takeAndInstallSnapshot(count: 2_000)
        let id = try XCTUnwrap(harness.journal.snapshot?.id)
        var bytes: [UInt8] = []
        while bytes.count < id.byteCount {
            let begun = harness.journal.readSnapshot(
                for: .peer(NodeID(2)), id, from: bytes.count, count: 700, into: &harness.effects)
            XCTAssertTrue(begun)
            let result = performRead(&harness) { bytes += $0 }
            guard case .chunk(.peer(NodeID(2)), id, _) = result else {
                XCTFail("\(result)")
                return
            }
        }
        XCTAssertEqual(bytes, JournalHarness.file(id.lastIndex, id.lastTerm, count: 2_000).bytes)
        let behind = harness.journal.readSnapshot(
            for: .peer(NodeID(2)), id, from: bytes.count, count: 1, into: &harness.effects)
        // Another snapshot is installed before the read has completed.
        let last = harness.journal.readSnapshot(for: .peer(NodeID(2)), id, from: 0, count: 10, into: &harness.effects)
        let read = harness.effects
        harness.effects = []
        harness.takeAndInstallSnapshot()
        harness.effects = read
        XCTAssertFalse(behind)
        XCTAssertTrue(last)
        XCTAssertEqual(performRead(&harness) { _ in }, .replaced(for: .peer(NodeID(2)), id))
        let old = harness.journal.readSnapshot(for: .peer(NodeID(2)), id, from: 0, count: 10, into: &harness.effects)
        XCTAssertFalse(old)
        assertEmpty(harness.effects)
    }

    private func performRead(_ harness: inout JournalHarness, _ body: ([UInt8]) -> Void) -> SnapshotReadResult {
        var result = SnapshotReadResult.unknown
        while !harness.effects.isEmpty {
            let (completion, bytes) = harness.disk.perform(harness.effects.removeFirst(), of: harness.journal)
            guard harness.journal.isSnapshotRead(completion.number) else { continue }
            result = harness.journal.handleSnapshotReadCompletion(completion, bytes: bytes.span.bytes)
            if case .chunk = result { body(bytes) }
        }
        return result
    }
}

extension SnapshotReceivingTests {
    /// After a reset of the log, old entries with greater indices than the snapshot do not continue it, even if another
    /// snapshot was installed since.
    func testVoidEntriesDoNotContinueTheSnapshot() throws {
        var harness = try JournalHarness.initialized(segmentBytes: 1 << 16)
        harness.append(60)
        harness.flush()
        XCTAssertEqual(harness.receive(LogIndex(40), Term(5)), .complete)
        harness.performAll()
        harness.append(Request(term: Term(5), votedFor: nil))
        harness.install(LogIndex(40), Term(5), resetsLog: true, entries: [Request.item(41, 5, [1])])
        harness.flush()
        XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
        harness.takeSnapshot()
        harness.performAll()
        harness.append(1, term: 5)
        harness.flush()
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(41))
        assertEmpty(harness.violations)
        let found = try recovered(from: harness.disk.durableCopy())
        XCTAssertTrue(found.isState(of: harness.last))
        XCTAssertEqual(found.base?.id.lastTerm, Term(5))
    }

    func testUninitializedNodeAcceptsASnapshot() throws {
        var harness = try JournalHarness()
        let receipt = harness.receive(LogIndex(40), Term(3))
        harness.performAll()
        harness.journal.setCluster(JournalHarness.cluster)
        harness.append(Request(term: Term(3), votedFor: nil))
        harness.install(LogIndex(40), Term(3), resetsLog: true, entries: [Request.item(41, 3, [1])])
        harness.flush()
        XCTAssertEqual(receipt, .complete)
        XCTAssertEqual(harness.journal.firstIndex, LogIndex(41))
        assertEmpty(harness.violations)
        try harness.reopen()
        XCTAssertEqual(harness.last.base?.id.lastIndex, LogIndex(40))
        XCTAssertEqual(harness.last.entries.count, 1)
        XCTAssertEqual(harness.journal.identity.cluster, JournalHarness.cluster)
    }

    /// The last written batch installs another snapshot.
    func testObsoleteReceivedSnapshotIsDiscarded() throws {
        var harness = try longLog()
        harness.takeSnapshot(at: LogIndex(20))
        harness.performAll()
        harness.append(1)
        harness.submit()
        while harness.journal.snapshot == nil, harness.performOne() {}
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(20))
        let receipt = harness.receive(LogIndex(50), Term(2))
        XCTAssertEqual(receipt, .complete)
        while harness.progress.last.map({ if case .snapshotReceived = $0 { false } else { true } }) ?? true,
            harness.performOne()
        {}
        guard case .snapshotReceived = harness.progress.last else {
            XCTFail("the snapshot was not received: \(harness.progress)")
            return
        }
        harness.journal.discardReceivedSnapshot(into: &harness.effects)
        harness.performAll()
        XCTAssertFalse(harness.journal.isBusyWithSnapshot)
        XCTAssertEqual(harness.snapshotFiles.count, 1)
        assertEmpty(harness.violations)
        harness.append(1)
        harness.flush()
        let isTaken = harness.takeSnapshot()
        XCTAssertTrue(isTaken)
    }
}
