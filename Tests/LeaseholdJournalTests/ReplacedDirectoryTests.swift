import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

/// Another process deletes or replaces files that the journal writes to.
final class ReplacedDirectoryTests: XCTestCase {
    private func initializedHarness() throws -> JournalHarness {
        var harness = try JournalHarness()
        harness.append(5)
        harness.flush()
        return harness
    }

    /// Replaces a file by an empty one, as another process would.
    private func replace(_ name: String, in harness: inout JournalHarness) throws {
        try harness.disk.create("journal/other")
        try harness.disk.rename("journal/other", to: name)
    }

    private func segment(_ harness: JournalHarness) -> String {
        harness.journal.segments[harness.journal.segments.count - 1].name
    }

    private func failure(_ harness: JournalHarness) -> DiskCompletion.Result? {
        if case .poisoned(let failure) = harness.progress.last { failure.result } else { nil }
    }

    func testReplacedSegmentAcknowledgesNothing() throws {
        var harness = try initializedHarness()
        try replace(segment(harness), in: &harness)
        harness.append(1)
        harness.flush()
        XCTAssertEqual(failure(harness), .replaced(.file))
        XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
        XCTAssertEqual(harness.journal.failure?.isReplacement, true)
        XCTAssertEqual(
            harness.journal.failure?.description.contains("\(segment(harness)) was deleted or replaced"), true)
        assertEmpty(harness.violations)
    }

    func testIdleJournalDetectsReplacement() {
        forEachCase([true, false]) { hasWritten in
            var harness = try initializedHarness()
            if !hasWritten {
                harness.stop()
                try harness.reopen()
            }
            harness.journal.verifyDirectory(into: &harness.effects)
            harness.performAll()
            XCTAssertNil(harness.journal.failure)
            try replace(segment(harness), in: &harness)
            harness.journal.verifyDirectory(into: &harness.effects)
            XCTAssertEqual(harness.effects.count, 1)
            harness.performAll()
            XCTAssertEqual(failure(harness), .replaced(.file))
        }
    }

    /// After a clean shutdown, a second process cannot tell a leftover from a snapshot that the node is about to
    /// install.
    func testRemovalOfAnUninstalledSnapshotIsDetected() {
        forEachCase([true, false]) { hasSnapshot in
            var harness = try initializedHarness()
            harness.stop()
            try harness.reopen()
            harness.journal.verifyDirectory(into: &harness.effects)
            harness.performAll()
            if hasSnapshot { try harness.disk.create("journal/0000000000000005.snap") }
            var visitor = Recovered()
            _ = try Journal.recover(
                from: &harness.disk, node: JournalHarness.node, configuration: harness.journal.configuration, seed: 1,
                visitor: &visitor)
            harness.append(1)
            harness.flush()
            XCTAssertEqual(failure(harness), (hasSnapshot ? .replaced(.file) : nil))
        }
    }

    /// A copy of the segment needs space, which a full disk may not have until the snapshot is removed.
    func testRemovalOfAnObsoleteSnapshotKeepsTheLastSegment() throws {
        var harness = try JournalHarness.initialized()
        harness.append(5)
        harness.flush()
        harness.takeAndInstallSnapshot()
        harness.stop()
        try harness.reopen()
        harness.journal.verifyDirectory(into: &harness.effects)
        harness.performAll()
        try harness.disk.create("journal/0000000000000002.snap")
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &harness.disk, node: JournalHarness.node, configuration: harness.journal.configuration, seed: 1,
            visitor: &visitor)
        XCTAssertEqual(harness.snapshotFiles, ["journal/0000000000000005.snap"])
        harness.append(1)
        harness.flush()
        XCTAssertNil(failure(harness))
    }

    func testJournalWaitingForSpaceDetectsReplacement() throws {
        var harness = try initializedHarness()
        harness.append(40, bytes: 100)
        harness.disk.script.failing = (.fill, .outOfSpace)
        harness.flush()
        XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
        XCTAssertTrue(harness.journal.isDiskLow)
        try replace(segment(harness), in: &harness)
        harness.journal.verifyDirectory(into: &harness.effects)
        harness.performAll()
        XCTAssertEqual(failure(harness), .replaced(.file))
    }

    func testNewSegmentIsVerifiedBeforeUse() throws {
        var harness = try initializedHarness()
        harness.append(40, bytes: 100)
        harness.submit()
        var name: String?
        while name == nil, let effect = harness.effects.first {
            if case .rename(_, _, let new) = effect.operation { name = new }
            _ = harness.performOne()
        }
        try replace(try XCTUnwrap(name), in: &harness)
        let batches = harness.disk.script.recordedCalls.count { $0 == .write }
        harness.performAll()
        XCTAssertEqual(failure(harness), .replaced(.file))
        XCTAssertEqual(
            harness.disk.script.recordedCalls.count { $0 == .write }, batches,
            "a batch was written to the replaced directory")
    }

    /// A cleaner of temporary files may run on all machines at the same time, and must not stop their nodes.
    func testDeletedPreallocatedSegmentIsReplaced() throws {
        var harness = try initializedHarness()
        for _ in 0..<40 where !harness.disk.fileNames.contains("journal/spare.tmp") {
            harness.append(1, bytes: 100)
            harness.flush()
            harness.wait(.milliseconds(50))
        }
        try harness.disk.remove("journal/spare.tmp")
        let segments = harness.journal.segments.count
        for _ in 0..<200 where harness.journal.segments.count == segments {
            harness.append(1, bytes: 100)
            harness.flush()
            harness.wait(.milliseconds(50))
        }
        XCTAssertNil(harness.journal.failure)
        XCTAssertGreaterThan(harness.journal.segments.count, segments)
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
    }

    func testDeletedTemporaryFileIsReplaced() throws {
        var harness = try initializedHarness()
        harness.append(10, bytes: 100)
        harness.submit()
        while harness.disk.script.recordedCalls.last != .fill, harness.performOne() {}
        try harness.disk.remove("journal/spare.tmp")
        harness.performAll()
        XCTAssertNil(harness.journal.failure)
        harness.wait(.seconds(2))
        harness.append(40, bytes: 100)
        harness.flush()
        if harness.journal.flushed < PersistNumber(3) { harness.wait(.seconds(2)) }
        XCTAssertNil(harness.journal.failure)
        XCTAssertEqual(harness.journal.flushed, PersistNumber(3))
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
    }
}
