import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class EntryReadTests: XCTestCase {
    /// Reads until there is a result. `maxCount` limits the number of bytes that a read returns.
    private func read(
        _ harness: inout JournalHarness, from index: LogIndex, maxBytes: Int, maxCount: () -> Int = { .max }
    ) -> (EntryReadResult?, EntryBatch) {
        var batch = EntryBatch()
        var result: EntryReadResult?
        guard harness.journal.readEntries(for: NodeID(2), from: index, maxBytes: maxBytes, into: &harness.effects)
        else {
            return (nil, batch)
        }
        while !harness.effects.isEmpty {
            let effect = harness.effects.removeFirst()
            let (completion, bytes) = harness.disk.perform(effect, batch: harness.journal.batchBytes)
            if harness.journal.isEntryRead(completion.number) {
                let some = Array(bytes.prefix(maxCount()))
                result = harness.journal.handleEntryReadCompletion(
                    completion, bytes: some.span.bytes, into: &batch, effects: &harness.effects)
            } else {
                _ = harness.journal.handleCompletion(completion, now: harness.now, into: &harness.effects)
            }
        }
        return (result, batch)
    }

    private func check(_ harness: inout JournalHarness, _ random: inout RandomSource) throws {
        let entries = harness.last.entries
        for index in 1...max(1, entries.count) where !entries.isEmpty {
            let maxBytes = Int(random.below(400))
            let (result, batch) = read(&harness, from: LogIndex(UInt64(index)), maxBytes: maxBytes)
            try requireEqual(result, .entries(for: NodeID(2), from: LogIndex(UInt64(index))))
            try require(!batch.isEmpty)
            try require(index - 1 + batch.count <= entries.count)
            for position in 0..<batch.count {
                var payload: [UInt8] = []
                payload.append(bytes: batch.payload(at: position))
                try requireEqual(batch.headers[position], entries[index - 1 + position].header)
                try requireEqual(payload, entries[index - 1 + position].payload)
            }
        }
        let (beyond, _) = read(&harness, from: LogIndex(UInt64(entries.count + 1)), maxBytes: 10)
        XCTAssertNil(beyond)
    }

    func testCurrentVersionOfEveryEntryIsRead() throws {
        try skipUnlessLongTestsRun()
        for seed in 1...8 as ClosedRange<UInt64> {
            var harness = try JournalHarness(segmentBytes: 2048)
            var random = RandomSource(seed: seed)
            var term: UInt64 = 1
            for step in 0..<120 {
                var request = Request()
                var last = UInt64(harness.last.entries.count)
                if random.chance(1, in: 6) {
                    term += 1
                    request.term = Term(term)
                    last -= random.below(min(last, 30) + 1)
                    request.truncateAfter = LogIndex(last)
                }
                for _ in 0..<random.below(5) {
                    last += 1
                    let size = random.chance(1, in: 20) ? 900 : Int(random.below(60))
                    let payload = (0..<size).map { _ in UInt8(truncatingIfNeeded: random.next()) }
                    request.entries.append(Request.item(last, term, payload))
                }
                harness.append(request)
                if random.chance(2, in: 3) { harness.flush() }
                if step % 40 == 39 {
                    harness.flush()
                    try check(&harness, &random)
                }
            }
            let expected = harness.last
            try harness.reopen()
            XCTAssertEqual(harness.last, expected)
            try check(&harness, &random)
            assertEmpty(harness.violations)
            XCTAssertGreaterThan(harness.journal.segments.count, 3)
        }
    }

    /// A message to a peer has space for 1 MiB, and even empty entries use some of it.
    func testReadsLimitTheNumberOfEmptyEntries() throws {
        var harness = try JournalHarness(segmentBytes: 4 << 20)
        var request = Request()
        for index in 1...25_000 as ClosedRange<UInt64> { request.entries.append(Request.item(index, 1, [])) }
        harness.append(request)
        harness.flush()
        let (_, batch) = read(&harness, from: LogIndex(1), maxBytes: 256 << 10)
        assertContains((10_000..<14_000), batch.count)
    }

    func testDamageIsReportedWithFileAndOffset() throws {
        var harness = try JournalHarness()
        for _ in 0..<60 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        let name = harness.journal.segments[0].name
        harness.disk.overwriteDurably(name) { $0[300] ^= 4 }
        let (result, batch) = read(&harness, from: LogIndex(1), maxBytes: 1000)
        guard case .failed(NodeID(2), .corrupt(name, _, _)) = result else {
            XCTFail("\(String(describing: result))")
            return
        }
        XCTAssertTrue(batch.isEmpty)
        harness.disk.hide(name)
        let (missing, _) = read(&harness, from: LogIndex(1), maxBytes: 1000)
        guard case .failed(NodeID(2), .disk) = missing else {
            XCTFail("\(String(describing: missing))")
            return
        }
    }

    func testTruncatedFileIsReported() throws {
        var harness = try JournalHarness()
        for _ in 0..<10 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        let name = harness.journal.segments[0].name
        let end = harness.journal.segments[0].end
        // In the middle of the last batch, and before it.
        for count in [end - 20, end - 300] {
            harness.disk.overwriteDurably(name) { $0.removeLast($0.count - count) }
            let (result, batch) = read(&harness, from: LogIndex(10), maxBytes: 1000)
            guard case .failed(NodeID(2), .corrupt(name, _, _)) = result else {
                XCTFail("\(String(describing: result))")
                return
            }
            XCTAssertTrue(batch.isEmpty)
        }
    }

    func testReadOfTruncatedEntriesIsNotDamage() throws {
        var harness = try JournalHarness()
        for _ in 0..<10 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        for (from, lastKept) in [(8, 5), (6, 5), (5, 5)] as [(UInt64, UInt64)] {
            var batch = EntryBatch()
            try require(
                harness.journal.readEntries(
                    for: NodeID(2), from: LogIndex(from), maxBytes: 1_000, into: &harness.effects))
            let reads = harness.effects
            harness.effects = []
            var request = Request()
            (request.term, request.truncateAfter) = (Term(from), LogIndex(lastKept))
            request.entries.append(Request.item(lastKept + 1, from, [7]))
            request.entries.append(Request.item(lastKept + 2, from, [8]))
            request.entries.append(Request.item(lastKept + 3, from, [9]))
            // First, a truncation without new entries.
            var truncation = request
            truncation.entries = []
            harness.append(truncation)
            var result: EntryReadResult?
            for effect in reads {
                let (completion, bytes) = harness.disk.perform(effect, batch: harness.journal.batchBytes)
                if harness.journal.isEntryRead(completion.number) {
                    result = harness.journal.handleEntryReadCompletion(
                        completion, bytes: bytes.span.bytes, into: &batch, effects: &harness.effects)
                } else {
                    _ = harness.journal.handleCompletion(completion, now: harness.now, into: &harness.effects)
                }
            }
            if from > lastKept {
                XCTAssertEqual(result, .truncated(for: NodeID(2), from: LogIndex(from)))
                XCTAssertTrue(batch.isEmpty)
            } else {
                XCTAssertEqual(result, .entries(for: NodeID(2), from: LogIndex(from)))
                XCTAssertEqual(batch.count, 1)
            }
            request.truncateAfter = nil
            harness.append(request)
            harness.flush()
        }
        assertEmpty(harness.violations)
    }

    func testShortReadsAreContinued() throws {
        var harness = try JournalHarness()
        harness.disk.faults.shortReadsPerTenThousand = 4_000
        for _ in 0..<40 {
            harness.append(2, bytes: 150)
            harness.flush()
        }
        for index in 1...80 as ClosedRange<UInt64> {
            let (result, batch) = read(&harness, from: LogIndex(index), maxBytes: 300)
            try requireEqual(result, .entries(for: NodeID(2), from: LogIndex(index)))
            try require(!batch.isEmpty)
            try requireEqual(batch.headers[0], harness.last.entries[Int(index) - 1].header)
        }
    }

    func testVeryShortReadsFinish() {
        forEachCase(searchSize(debug: [97, 2_000], optimized: [1, 7, 97, 2_000])) { bytes in
            var harness = try JournalHarness()
            for _ in 0..<3 {
                harness.append(4, bytes: 200)
                harness.flush()
            }
            harness.append(2, bytes: 2_000)
            harness.flush()
            // Single bytes take long, so only the first and the last entry are read that way.
            for index in stride(from: UInt64(1), through: 14, by: bytes == 1 ? 13 : 1) {
                var reads = 0
                let (result, batch) = read(&harness, from: LogIndex(index), maxBytes: 300) {
                    reads += 1
                    // Most reads return nothing, but some do.
                    return reads.isMultiple(of: 16) ? bytes : 0
                }
                try requireEqual(result, .entries(for: NodeID(2), from: LogIndex(index)))
                XCTAssertEqual(batch.headers[0], harness.last.entries[Int(index) - 1].header)
                XCTAssertGreaterThanOrEqual(reads, 16 * (900 / bytes))
                // Each byte of a batch is read once, wherever the reads end.
                XCTAssertLessThanOrEqual(reads, 16 * (6_000 / bytes + 4))
            }
        }
    }

    func testRepeatedEmptyReadsFail() throws {
        var harness = try JournalHarness()
        harness.append(4, bytes: 200)
        harness.flush()
        var reads = 0
        let (result, batch) = read(&harness, from: LogIndex(1), maxBytes: 300) {
            reads += 1
            return reads == 1 ? 50 : 0
        }
        guard case .failed(NodeID(2), .corrupt(_, let offset, let reason)) = result else {
            XCTFail("\(String(describing: result))")
            return
        }
        XCTAssertEqual(reads, 17)
        XCTAssertTrue(batch.isEmpty)
        XCTAssertEqual(reason, "the file ends at offset \(offset + 50)")
    }

    func testOnlyDurableEntriesAreRead() throws {
        var harness = try JournalHarness()
        harness.append(2)
        harness.flush()
        harness.append(2)
        harness.submit()
        XCTAssertTrue(
            harness.journal.readEntries(for: NodeID(1), from: LogIndex(2), maxBytes: 1, into: &harness.effects))
        XCTAssertFalse(
            harness.journal.readEntries(for: NodeID(1), from: LogIndex(3), maxBytes: 1, into: &harness.effects))
    }
}
