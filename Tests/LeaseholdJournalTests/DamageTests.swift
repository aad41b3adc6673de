import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

/// Damage to stored data is reported with file and offset. It is only truncated if no acknowledged data can be
/// affected.
final class DamageTests: XCTestCase {
    static let segmentBytes = 1024

    /// Creates a journal of a dozen batches in several segments, with at least three in the last one.
    static func journal(hasSyncMarker: Bool) throws -> JournalHarness {
        var harness = try JournalHarness(segmentBytes: segmentBytes)
        harness.append(Request(term: Term(1), votedFor: NodeID(1)))
        harness.flush()
        for step in 0..<14 {
            harness.append(1 + step % 3, bytes: 10 + step)
            harness.flush()
        }
        if hasSyncMarker { harness.wait() }
        return harness
    }

    /// Returns the byte ranges of the batches in a segment.
    static func batches(_ disk: SimulatedDisk, _ name: String) -> [Range<Int>] {
        var disk = disk
        var found: [Range<Int>] = []
        var isInside = false
        guard var inspector = try? JournalInspector(on: &disk) else { return [] }
        while let item = inspector.next(on: &disk) {
            switch item {
            case .segment(let segment, _, _, _): isInside = segment == name
            case .batch(let batch, let offset) where isInside: found.append(offset..<offset + batch.totalCount)
            default: break
            }
        }
        return found
    }

    func testFlippedBitsNeverLoseAcknowledgedDataSilently() throws {
        try skipUnlessLongTestsRun()
        forEachCase([false, true]) { hasSyncMarker in
            let harness = try Self.journal(hasSyncMarker: hasSyncMarker)
            let last = harness.journal.segments[harness.journal.segments.count - 1]
            let tail = try XCTUnwrap(Self.batches(harness.disk, last.name).last)
            var (reported, truncated, intact) = (0, 0, 0)
            for segment in harness.journal.segments {
                // Every field has at least three bytes.
                for position in stride(from: 0, to: segment.size, by: 3) {
                    var disk = harness.disk
                    disk.overwriteDurably(segment.name) { $0[position] ^= 1 << UInt8(position % 8) }
                    do {
                        let found = try recovered(from: disk, segmentBytes: Self.segmentBytes)
                        if found == harness.last {
                            intact += 1
                            // Neither a sync marker nor the space after the last batch contains data.
                            try require(position >= segment.end || (128..<224).contains(position))
                        } else {
                            truncated += 1
                            try require(!hasSyncMarker)
                            try requireEqual(segment, last)
                            try require(tail.contains(position))
                            try requireEqual(found, harness.states[14])
                        }
                    } catch let error as JournalError {
                        reported += 1
                        guard case .corrupt(let file, let offset, _) = error else {
                            XCTFail("\(error)")
                            continue
                        }
                        try requireEqual(file, segment.name)
                        try require(offset <= position)
                        try require(position < segment.end)
                    }
                }
            }
            XCTAssertGreaterThan(reported, 300, "\(reported) reported, \(truncated) truncated, \(intact) intact")
            XCTAssertGreaterThan(intact, 150, "\(reported) reported, \(truncated) truncated, \(intact) intact")
            XCTAssertEqual(
                (truncated > 30), !hasSyncMarker, "\(reported) reported, \(truncated) truncated, \(intact) intact")
        }
    }

    func testNoDamagedBlockOfAnIdleJournalLosesDataSilently() {
        forEachCase(["idle", "stopped", "recovered"], [3, 60, 130]) { ending, batchCount in
            var harness = try JournalHarness(segmentBytes: 16384)
            for _ in 0..<batchCount {
                harness.append(1)
                harness.flush()
            }
            switch ending {
            case "idle": harness.wait()
            case "stopped": harness.stop()
            default: try harness.reopen()
            }
            for segment in harness.journal.segments {
                for start in stride(from: 0, to: segment.size, by: 4096) {
                    for byte: UInt8 in [0, 0xA5] {
                        var disk = harness.disk.durableCopy()
                        let block = [UInt8](repeating: byte, count: 4096)
                        disk.overwriteDurably(segment.name) { $0.replaceSubrange(start..<start + 4096, with: block) }
                        if start < segment.end {
                            XCTAssertEqual(try error(of: disk).code, "corrupt", "\(segment.name) at \(start)")
                        } else {
                            XCTAssertEqual(try recovered(from: disk), harness.last, "\(segment.name) at \(start)")
                        }
                    }
                }
            }
        }
    }

    func testTornTailIsReportedOnce() throws {
        var harness = try Self.journal(hasSyncMarker: false)
        let last = try XCTUnwrap(harness.journal.segments.last)
        let tail = try XCTUnwrap(Self.batches(harness.disk, last.name).last)
        harness.disk.overwriteDurably(last.name) { $0[tail.lowerBound] ^= 1 }
        try harness.reopen()
        XCTAssertEqual(harness.journal.tornTail?.file, last.name)
        XCTAssertEqual(harness.journal.tornTail?.offset, tail.lowerBound)
        try harness.reopen()
        XCTAssertNil(harness.journal.tornTail)
    }

    func testFileTruncatedInItsLastBatchIsRecovered() throws {
        let harness = try Self.journal(hasSyncMarker: false)
        let last = harness.journal.segments[harness.journal.segments.count - 1]
        let tail = try XCTUnwrap(Self.batches(harness.disk, last.name).last)
        for position in tail {
            var (shortened, zeroed) = (harness.disk, harness.disk)
            shortened.overwriteDurably(last.name) { $0.removeLast($0.count - position) }
            zeroed.overwriteDurably(last.name) { bytes in for rest in position..<bytes.count { bytes[rest] = 0 } }
            XCTAssertEqual(try recovered(from: shortened, segmentBytes: Self.segmentBytes), harness.states[14])
            // The last bytes are padding, so they may already be zero.
            let isWhole = zeroed.contents(last.name) == harness.disk.contents(last.name)
            XCTAssertTrue(!isWhole || position >= tail.upperBound - 7)
            XCTAssertEqual(
                try recovered(from: zeroed, segmentBytes: Self.segmentBytes),
                (isWhole ? harness.last : harness.states[14]))
        }
    }

    func testEarlierSegmentsAreNeverTruncated() throws {
        let harness = try Self.journal(hasSyncMarker: true)
        for segment in harness.journal.segments.dropLast() {
            let tail = try XCTUnwrap(Self.batches(harness.disk, segment.name).last)
            for position in [tail.lowerBound, tail.lowerBound + 40, tail.lowerBound + 100] {
                var (shortened, zeroed) = (harness.disk, harness.disk)
                shortened.overwriteDurably(segment.name) { $0.removeLast($0.count - position) }
                zeroed.overwriteDurably(segment.name) { bytes in for rest in position..<bytes.count { bytes[rest] = 0 }
                }
                for disk in [shortened, zeroed] {
                    let error = try error(of: disk)
                    guard case .corrupt(segment.name, tail.lowerBound, _) = error else {
                        XCTFail("\(error)")
                        continue
                    }
                }
            }
        }
    }

    func testMissingSegmentIsCorruption() throws {
        let harness = try Self.journal(hasSyncMarker: true)
        for segment in harness.journal.segments.dropLast() {
            var disk = harness.disk
            disk.hide(segment.name)
            guard case .corrupt = try error(of: disk) else {
                XCTFail("\(segment.name) is not missed")
                continue
            }
        }
        var none = harness.disk
        for segment in harness.journal.segments { none.hide(segment.name) }
        XCTAssertEqual(try error(of: none).code, "corrupt")
        var nameless = harness.disk
        nameless.hide("identity")
        XCTAssertEqual(try error(of: nameless).code, "corrupt")
    }

    func testDuplicateSegmentIsCorruption() throws {
        let harness = try Self.journal(hasSyncMarker: true)
        for segment in harness.journal.segments {
            var disk = harness.disk
            let header = segment.header
            let name = "journal/\(hexadecimal(header.firstIndex.rawValue))-\(hexadecimal(header.firstBatch)).seg"
            disk.link(segment.name, as: name)
            guard case .corrupt = try error(of: disk) else {
                XCTFail("\(segment.name) is taken twice")
                continue
            }
            var misnamed = harness.disk
            misnamed.link(segment.name, as: "journal/00000000000000ff.seg")
            guard case .corrupt("journal/00000000000000ff.seg", 0, _) = try error(of: misnamed) else {
                XCTFail("\(segment.name) goes by another name")
                continue
            }
        }
    }

    func testBatchesOfOtherSegmentsAreIgnored() throws {
        let harness = try Self.journal(hasSyncMarker: true)
        let last = harness.journal.segments[harness.journal.segments.count - 1]
        let first = harness.journal.segments[0]
        let old = Self.batches(harness.disk, first.name)[0]
        var disk = harness.disk
        let bytes = Array(disk.contents(first.name)[old])
        disk.overwriteDurably(last.name) { $0.replaceSubrange(last.end..<last.end + bytes.count, with: bytes) }
        XCTAssertEqual(try recovered(from: disk, segmentBytes: Self.segmentBytes), harness.last)
        var settled = disk
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &settled, node: JournalHarness.node,
            configuration: JournalHarness.configuration(segmentBytes: Self.segmentBytes), seed: 4,
            visitor: &visitor)
        assertAll(settled.contents(last.name)[last.end...], "old data remains after the end") { $0 == 0 }
    }

    func testFailedRecoveryChangesNothing() throws {
        let harness = try Self.journal(hasSyncMarker: true)
        var disk = harness.disk
        disk.overwriteDurably(harness.journal.segments[1].name) { $0[300] ^= 1 }
        disk.script.count = 0
        var visitor = Recovered()
        var refused = false
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &disk, node: JournalHarness.node, configuration: JournalHarness.configuration(), seed: 4,
                visitor: &visitor)
        } catch { refused = true }
        XCTAssertTrue(refused)
        XCTAssertEqual(disk.script.count, 0)
    }

    func error(of disk: SimulatedDisk) throws -> JournalError {
        do throws(JournalError) {
            _ = try recovered(from: disk, segmentBytes: Self.segmentBytes)
        } catch { return error }
        throw Accepted()
    }

    struct Accepted: Error {}
}
