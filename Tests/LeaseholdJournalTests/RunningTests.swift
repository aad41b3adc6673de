import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class RunningTests: XCTestCase {
    func testAppendedEntriesAreRecovered() throws {
        var harness = try JournalHarness()
        harness.append(Request(term: Term(1), votedFor: NodeID(2)))
        harness.append(3)
        harness.flush()
        XCTAssertEqual(harness.progress, [.persisted(through: PersistNumber(2), issuedIn: Term(1))])
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
        assertEmpty(harness.violations)
    }

    func testRequestsAreBatchedWhileOneIsInFlight() throws {
        var harness = try JournalHarness()
        harness.append(Request(term: Term(1), votedFor: NodeID(2)))
        harness.submit()
        let inFlight = harness.effects
        for _ in 0..<5 { harness.append(1) }
        harness.submit()
        XCTAssertEqual(harness.effects, inFlight, "a batch was written before the previous sync")
        harness.performAll()
        harness.flush()
        XCTAssertEqual(
            harness.progress,
            [
                .persisted(through: PersistNumber(1), issuedIn: Term(1)),
                .persisted(through: PersistNumber(6), issuedIn: Term(1)),
            ])
        XCTAssertEqual(harness.journal.lastSyncedBatch, 2)
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
    }

    func testBytesInFlightDoNotChange() throws {
        var harness = try JournalHarness()
        harness.append(4)
        harness.submit()
        let before = copy(harness.journal.batchBytes)
        for _ in 0..<50 { harness.append(1, bytes: 100) }
        harness.submit()
        XCTAssertEqual(copy(harness.journal.batchBytes), before)
    }

    func testSegmentsRollOver() throws {
        var harness = try JournalHarness()
        for _ in 0..<200 {
            harness.append(2, bytes: 50)
            harness.flush()
        }
        XCTAssertGreaterThan(harness.journal.segments.count, 5)
        XCTAssertEqual(harness.journal.flushed, PersistNumber(200))
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
        assertEmpty(harness.violations)
        let first = harness.journal.segments.map { $0.name }
        XCTAssertEqual(first[0], "journal/0000000000000001.seg")
        XCTAssertEqual(
            first, harness.journal.segments.map { "journal/\(hexadecimal($0.header.firstIndex.rawValue)).seg" })
    }

    func testLargeBatchGetsALargerSegment() throws {
        var harness = try JournalHarness()
        harness.append(1)
        harness.flush()
        harness.append(10, bytes: 5000)
        harness.flush()
        XCTAssertEqual(harness.journal.flushed, PersistNumber(2))
        XCTAssertGreaterThan(harness.journal.segments[1].size, 50_000)
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
        assertEmpty(harness.violations)
    }

    func testEmptySegmentIsReplacedByALargerOne() throws {
        // The first batch does not fit into the first segment.
        var harness = try JournalHarness(segmentBytes: 1024)
        harness.append(2, bytes: 2000)
        harness.flush()
        XCTAssertEqual(harness.journal.segments.count, 1)
        assertEmpty(harness.violations)
        XCTAssertEqual(try recovered(from: harness.disk, segmentBytes: 1024), harness.last)
        // The power fails when a segment has its name but no batch. The next batch is larger.
        harness.append(1, bytes: 900)
        harness.submit()
        while harness.disk.script.recordedCalls.last != .syncDirectory, harness.performOne() {}
        harness.disk = harness.disk.durableCopy()
        try harness.reopen()
        let count = harness.journal.segments.count
        harness.append(3, bytes: 3000)
        harness.flush()
        XCTAssertEqual(harness.journal.segments.count, count)
        assertEmpty(harness.violations)
        XCTAssertEqual(try recovered(from: harness.disk.durableCopy(), segmentBytes: 1024), harness.last)
        harness.append(1)
        harness.flush()
        try harness.reopen()
        XCTAssertEqual(harness.last.entries.count, 6)
    }

    func testRepeatedRecoveryLosesNothing() throws {
        var harness = try JournalHarness()
        for round in 0..<40 {
            for _ in 0..<3 {
                harness.append(1, bytes: 30)
                harness.flush()
            }
            let expected = harness.last
            switch round % 3 {
            case 0: harness.stop()
            case 1: harness.wait()
            default: break
            }
            try harness.reopen(seed: UInt64(round))
            XCTAssertEqual(harness.last, expected)
        }
        XCTAssertEqual(harness.last.entries.count, 120)
        assertEmpty(harness.violations)
    }

    func testIdleJournalWritesOneSyncMarker() throws {
        var harness = try JournalHarness()
        harness.append(1)
        harness.flush()
        XCTAssertEqual(harness.journal.deadline, harness.now + .milliseconds(5))
        harness.journal.recordCommit(through: LogIndex(1))
        let usedBytes = harness.journal.usedBytes
        harness.wait(.milliseconds(4))
        XCTAssertEqual(try recovered(from: harness.disk).commit, .zero)
        harness.wait(.milliseconds(1))
        XCTAssertEqual(try recovered(from: harness.disk).commit, LogIndex(1))
        XCTAssertEqual(harness.journal.deadline, .never)
        XCTAssertEqual(harness.journal.lastSyncedBatch, 1, "a lost marker must not look like a rollback")
        XCTAssertEqual(harness.journal.usedBytes, usedBytes, "a marker must not use the reserve of a full disk")
        harness.append(1)
        harness.flush()
        harness.append(1)
        harness.submit()
        XCTAssertEqual(harness.journal.deadline, .never, "only the last batch needs a sync marker")
        harness.performAll()
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
    }

    func testCleanShutdownAvoidsTheCopy() throws {
        var harness = try JournalHarness()
        harness.append(3)
        harness.stop()
        XCTAssertEqual(harness.progress.last, .stopped)
        XCTAssertTrue(harness.journal.isStopped)
        let file = harness.disk.fileNumber(harness.journal.segments[0].name)
        let expected = harness.last
        for seed in 0..<30 as Range<UInt64> {
            try harness.reopen(seed: seed)
            XCTAssertEqual(harness.disk.fileNumber(harness.journal.segments[0].name), file)
            XCTAssertEqual(harness.last, expected)
            harness.stop()
            XCTAssertTrue(harness.journal.isStopped)
            XCTAssertEqual(harness.journal.lastSyncedBatch, 1)
        }
        // After a kill, recovery copies the segment.
        try harness.reopen(seed: 50)
        harness.append(1)
        harness.flush()
        try harness.reopen(seed: 51)
        XCTAssertNotEqual(harness.disk.fileNumber(harness.journal.segments[0].name), file)
    }

    func testSegmentNamesAreUnique() throws {
        var harness = try JournalHarness(segmentBytes: 1024)
        // Segments without entries, and a log that is truncated and grows again.
        for term in 1...60 as ClosedRange<UInt64> {
            harness.append(Request(term: Term(term), votedFor: NodeID(1)))
            harness.flush()
        }
        for term in 61...70 as ClosedRange<UInt64> {
            let entries = (1...4).map { Request.item($0, term, [UInt8](repeating: 1, count: 150)) }
            harness.append(Request(term: Term(term), truncateAfter: .zero, entries: entries))
            harness.flush()
        }
        let names = harness.journal.segments.map { $0.name }
        XCTAssertGreaterThan(names.count, 8)
        XCTAssertEqual(Set(names).count, names.count)
        XCTAssertGreaterThan(harness.journal.segments.filter { $0.header.firstIndex == LogIndex(1) }.count, 2)
        assertAll(names) { harness.disk.fileNames.contains($0) }
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
        assertEmpty(harness.violations)
    }

    func testBatchesDoNotAllocateUnderConstantLoad() throws {
        var harness = try JournalHarness(segmentBytes: 1 << 20)
        var capacities: Set<Int> = []
        for round in 0..<200 {
            harness.append(5)
            harness.submit()
            if round >= 2 { capacities.insert(harness.journal.bufferCapacity) }
            harness.performAll()
        }
        XCTAssertEqual(capacities.count, 1, "a buffer was reallocated")
    }

    private func copy(_ bytes: RawSpan) -> [UInt8] {
        var copy: [UInt8] = []
        copy.append(bytes: bytes)
        return copy
    }
}
