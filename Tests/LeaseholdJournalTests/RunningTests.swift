import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import Testing

struct RunningTests {
    @Test func appendedEntriesAreRecovered() throws {
        var harness = try JournalHarness()
        harness.append(Request(term: Term(1), votedFor: NodeID(2)))
        harness.append(3)
        harness.flush()
        #expect(harness.progress == [.persisted(through: PersistNumber(2), issuedIn: Term(1))])
        #expect(try recovered(from: harness.disk) == harness.last)
        #expect(harness.violations.isEmpty)
    }

    @Test func requestsAreBatchedWhileOneIsInFlight() throws {
        var harness = try JournalHarness()
        harness.append(Request(term: Term(1), votedFor: NodeID(2)))
        harness.submit()
        let inFlight = harness.effects
        for _ in 0..<5 { harness.append(1) }
        harness.submit()
        #expect(harness.effects == inFlight, "a batch was written before the previous sync")
        harness.performAll()
        harness.flush()
        #expect(
            harness.progress == [
                .persisted(through: PersistNumber(1), issuedIn: Term(1)),
                .persisted(through: PersistNumber(6), issuedIn: Term(1)),
            ])
        #expect(harness.journal.lastSyncedBatch == 2)
        #expect(try recovered(from: harness.disk) == harness.last)
    }

    @Test func bytesInFlightDoNotChange() throws {
        var harness = try JournalHarness()
        harness.append(4)
        harness.submit()
        let before = copy(harness.journal.batchBytes)
        for _ in 0..<50 { harness.append(1, bytes: 100) }
        harness.submit()
        #expect(copy(harness.journal.batchBytes) == before)
    }

    @Test func segmentsRollOver() throws {
        var harness = try JournalHarness()
        for _ in 0..<200 {
            harness.append(2, bytes: 50)
            harness.flush()
        }
        #expect(harness.journal.segments.count > 5)
        #expect(harness.journal.flushed == PersistNumber(200))
        #expect(try recovered(from: harness.disk) == harness.last)
        #expect(harness.violations.isEmpty)
        let first = harness.journal.segments.map { $0.name }
        #expect(first[0] == "journal/0000000000000001.seg")
        #expect(first == harness.journal.segments.map { "journal/\(hexadecimal($0.header.firstIndex.rawValue)).seg" })
    }

    @Test func largeBatchGetsALargerSegment() throws {
        var harness = try JournalHarness()
        harness.append(1)
        harness.flush()
        harness.append(10, bytes: 5000)
        harness.flush()
        #expect(harness.journal.flushed == PersistNumber(2))
        #expect(harness.journal.segments[1].size > 50_000)
        #expect(try recovered(from: harness.disk) == harness.last)
        #expect(harness.violations.isEmpty)
    }

    @Test func emptySegmentIsReplacedByALargerOne() throws {
        // The first batch does not fit into the first segment.
        var harness = try JournalHarness(segmentBytes: 1024)
        harness.append(2, bytes: 2000)
        harness.flush()
        #expect(harness.journal.segments.count == 1 && harness.violations.isEmpty)
        #expect(try recovered(from: harness.disk, segmentBytes: 1024) == harness.last)
        // The power fails when a segment has its name but no batch. The next batch is larger.
        harness.append(1, bytes: 900)
        harness.submit()
        while harness.disk.script.recordedCalls.last != .syncDirectory, harness.performOne() {}
        harness.disk = harness.disk.durableCopy()
        try harness.reopen()
        let count = harness.journal.segments.count
        harness.append(3, bytes: 3000)
        harness.flush()
        #expect(harness.journal.segments.count == count && harness.violations.isEmpty)
        #expect(try recovered(from: harness.disk.durableCopy(), segmentBytes: 1024) == harness.last)
        harness.append(1)
        harness.flush()
        try harness.reopen()
        #expect(harness.last.entries.count == 6)
    }

    @Test func repeatedRecoveryLosesNothing() throws {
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
            #expect(harness.last == expected)
        }
        #expect(harness.last.entries.count == 120)
        #expect(harness.violations.isEmpty)
    }

    @Test func idleJournalWritesOneSyncMarker() throws {
        var harness = try JournalHarness()
        harness.append(1)
        harness.flush()
        #expect(harness.journal.deadline == harness.now + .milliseconds(5))
        harness.wait(.milliseconds(4))
        #expect(harness.journal.lastSyncedBatch == 1)
        harness.wait(.milliseconds(1))
        #expect(harness.journal.lastSyncedBatch == 2 && harness.journal.deadline == .never)
        harness.wait(.seconds(1))
        #expect(harness.journal.lastSyncedBatch == 2)
        harness.append(1)
        harness.flush()
        harness.append(1)
        harness.submit()
        #expect(harness.journal.deadline == .never, "only the last batch needs a sync marker")
        harness.performAll()
        #expect(try recovered(from: harness.disk) == harness.last)
    }

    @Test func cleanShutdownAvoidsTheCopy() throws {
        var harness = try JournalHarness()
        harness.append(3)
        harness.stop()
        #expect(harness.progress.last == .stopped && harness.journal.isStopped)
        let file = harness.disk.fileNumber(harness.journal.segments[0].name)
        let expected = harness.last
        for seed in 0..<30 as Range<UInt64> {
            try harness.reopen(seed: seed)
            #expect(harness.disk.fileNumber(harness.journal.segments[0].name) == file && harness.last == expected)
            harness.stop()
            #expect(harness.journal.isStopped && harness.journal.lastSyncedBatch == 2)
        }
        // After a kill, recovery copies the segment.
        try harness.reopen(seed: 50)
        harness.append(1)
        harness.flush()
        try harness.reopen(seed: 51)
        #expect(harness.disk.fileNumber(harness.journal.segments[0].name) != file)
    }

    @Test func segmentNamesAreUnique() throws {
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
        #expect(names.count > 8 && Set(names).count == names.count)
        #expect(harness.journal.segments.filter { $0.header.firstIndex == LogIndex(1) }.count > 2)
        #expect(names.allSatisfy { harness.disk.fileNames.contains($0) })
        #expect(try recovered(from: harness.disk) == harness.last)
        #expect(harness.violations.isEmpty)
    }

    @Test func batchesDoNotAllocateUnderConstantLoad() throws {
        var harness = try JournalHarness(segmentBytes: 1 << 20)
        var capacities: Set<Int> = []
        for round in 0..<200 {
            harness.append(5)
            harness.submit()
            if round >= 2 { capacities.insert(harness.journal.bufferCapacity) }
            harness.performAll()
        }
        #expect(capacities.count == 1, "a buffer was reallocated")
    }

    private func copy(_ bytes: RawSpan) -> [UInt8] {
        var copy: [UInt8] = []
        copy.append(bytes: bytes)
        return copy
    }
}
