import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

/// Enumerates all states that a crash can leave at every step of a snapshot.
final class SnapshotCrashTests: XCTestCase {
    private static let segmentBytes = 1024

    private func recover(_ disk: inout SimulatedDisk) throws -> Recovered {
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &disk, node: JournalHarness.node,
            configuration: JournalHarness.configuration(segmentBytes: Self.segmentBytes), seed: 5,
            visitor: &visitor)
        return visitor
    }

    private func check(_ image: SimulatedDisk, _ harness: JournalHarness, _ allowed: ClosedRange<Int>) throws {
        var disk = image
        let found = try recover(&disk)
        try require(
            harness.states[allowed].contains { found.isState(of: $0) },
            "base \(String(describing: found.base?.id.lastIndex)), \(found.entries.count) entries")
        // Only the installed snapshot is left.
        try requireEqual(disk.fileNames.filter { $0.hasSuffix(".snap") }.count, (found.base == nil ? 0 : 1))
        let again = try recover(&disk)
        disk = disk.durableCopy()
        let afterCrash = try recover(&disk)
        try requireEqual(again, found)
        try requireEqual(afterCrash, found)
    }

    private func performAllWithCrashes(_ harness: inout JournalHarness, every: Int = 1) throws -> Int {
        var images = 0
        var step = 0
        while harness.performOne() {
            step += 1
            guard step % every == 0 else { continue }
            let allowed = Int(harness.journal.flushed.rawValue)...Int(harness.journal.submitted.rawValue)
            for image in harness.disk.crashImages(.coarse) {
                try check(image, harness, allowed)
                images += 1
            }
            try check(harness.disk, harness, allowed)
        }
        return images
    }

    func testCrashWhileTakingASnapshotLeavesTheOldOrTheNewOne() throws {
        var harness = try JournalHarness.initialized(segmentBytes: Self.segmentBytes)
        var images = 0
        for round in 0..<3 {
            for _ in 0..<8 {
                harness.append(2, bytes: 60)
                harness.flush()
            }
            harness.takeSnapshot()
            // Append batches between the steps.
            for _ in 0..<3 {
                harness.append(1)
                harness.submit()
                images += try performAllWithCrashes(&harness)
            }
            harness.append(1)
            harness.submit()
            images += try performAllWithCrashes(&harness)
            XCTAssertNotNil(harness.journal.snapshot, "round \(round)")
            XCTAssertLessThanOrEqual(harness.journal.segments.count, 3, "round \(round)")
        }
        assertEmpty(harness.violations, "\(images) images")
        XCTAssertGreaterThan(images, 100, "\(images) images")
    }

    func testCrashWhileInstallingASnapshotLeavesTheOldOrTheNewOne() throws {
        var harness = try JournalHarness.initialized(segmentBytes: Self.segmentBytes)
        var images = 0
        for index in [100, 300] as [UInt64] {
            for _ in 0..<10 {
                harness.append(2, bytes: 60, term: harness.last.term == .zero ? 1 : harness.last.term.rawValue)
                harness.flush()
            }
            let term = Term(index / 100 + 1)
            let (bytes, id) = JournalHarness.file(LogIndex(index), term)
            var offset = 0
            while offset < bytes.count {
                let end = min(bytes.count, offset + 300)
                let receipt = harness.journal.receiveSnapshot(
                    id, from: offset, bytes: bytes.span.bytes.extracting(offset..<end), now: harness.now,
                    into: &harness.effects)
                images += try performAllWithCrashes(&harness)
                if case .next(let next) = receipt { offset = next } else if receipt == .complete { break }
            }
            harness.append(Request(term: term, votedFor: NodeID(2)))
            harness.install(
                LogIndex(index), term, resetsLog: true,
                entries: [Request.item(index + 1, term.rawValue, [UInt8](repeating: 1, count: 40))])
            harness.submit()
            images += try performAllWithCrashes(&harness)
            XCTAssertEqual(harness.journal.snapshot?.id, id)
            XCTAssertEqual(harness.journal.firstIndex, LogIndex(index + 1))
        }
        assertEmpty(harness.violations, "\(images) images")
        XCTAssertGreaterThan(images, 60, "\(images) images")
    }

    func testTornInstallRecordIsIgnored() throws {
        var harness = try JournalHarness.initialized(segmentBytes: Self.segmentBytes)
        harness.append(3, bytes: 60)
        harness.flush()
        harness.takeSnapshot()
        harness.performAll()
        harness.append(1)
        harness.submit()
        guard case .write = harness.effects.first?.operation else {
            XCTFail("\(harness.effects)")
            return
        }
        _ = harness.performOne()
        var (old, new) = (0, 0)
        for image in harness.disk.crashImages(.fine) {
            try check(image, harness, harness.states.count - 2...harness.states.count - 1)
            var disk = image
            if try recover(&disk).base == nil { old += 1 } else { new += 1 }
        }
        XCTAssertGreaterThan(old, 10, "\(old) without, \(new) with")
        XCTAssertGreaterThan(new, 0, "\(old) without, \(new) with")
    }

    func testCrashDuringRecoveryLeavesOneSnapshotAndItsLog() throws {
        var harness = try JournalHarness.initialized(segmentBytes: Self.segmentBytes)
        for _ in 0..<10 {
            harness.append(2, bytes: 60)
            harness.flush()
        }
        harness.takeAndInstallSnapshot()
        harness.append(4, bytes: 60)
        harness.flush()
        // A snapshot that is not installed, one that is half written, and a batch that may be torn.
        harness.takeSnapshot()
        harness.performAll()
        let (bytes, id) = JournalHarness.file(LogIndex(900), Term(2))
        _ = harness.journal.receiveSnapshot(
            id, from: 0, bytes: bytes.span.bytes.extracting(0..<300), now: harness.now, into: &harness.effects)
        harness.performAll()
        harness.append(1)
        harness.submit()
        _ = harness.performOne()
        try checkEveryStart(harness)
    }

    /// The install record of the new snapshot was written but not synced. Recovery must not remove the old snapshot
    /// yet.
    func testTrap37_crashDuringRecoveryKeepsTheInstalledSnapshot() throws {
        var isMet = false
        // The position of the next batch depends on earlier ones, and not every batch is written at once.
        for count in 1...12 where !isMet {
            var harness = try JournalHarness.initialized(segmentBytes: Self.segmentBytes)
            harness.append(count, bytes: 40)
            harness.flush()
            harness.takeAndInstallSnapshot()
            harness.takeSnapshot()
            harness.performAll()
            harness.append(1)
            harness.submit()
            _ = harness.performOne()
            var (written, durable) = (harness.disk, harness.disk.durableCopy())
            guard try recover(&written).base?.id != recover(&durable).base?.id else { continue }
            isMet = true
            try checkEveryStart(harness)
        }
        XCTAssertTrue(isMet, "no crash lost the install record")
    }

    /// Recovers from all states that a crash can have left, with another crash at every call.
    private func checkEveryStart(_ harness: JournalHarness) throws {
        let allowed = Int(harness.journal.flushed.rawValue)...Int(harness.journal.submitted.rawValue)
        for disk in [harness.disk] + harness.disk.crashImages(.coarse) {
            for calls in 0..<40 {
                var interrupted = disk
                interrupted.script.count = 0
                interrupted.script.failsAfter = calls
                let isWhole = (try? recover(&interrupted)) != nil
                for var image in interrupted.crashImages(.coarse).sampled(from: calls) {
                    image.script = DiskCallScript()
                    try check(image, harness, allowed)
                }
                interrupted.script = DiskCallScript()
                try check(interrupted, harness, allowed)
                if isWhole { break }
                try require(calls < 39, "recovery does not end")
            }
        }
    }

    func testCrashWhileRemovingSegmentsLeavesNoGap() throws {
        var harness = try JournalHarness.initialized(segmentBytes: Self.segmentBytes)
        for _ in 0..<60 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        XCTAssertGreaterThan(harness.journal.segments.count, 6)
        harness.takeSnapshot()
        harness.performAll()
        harness.append(1)
        harness.submit()
        let images = try performAllWithCrashes(&harness)
        XCTAssertLessThanOrEqual(harness.journal.segments.count, 2, "\(images) images")
        assertEmpty(harness.violations, "\(images) images")
        XCTAssertGreaterThan(images, 20, "\(images) images")
    }
}
