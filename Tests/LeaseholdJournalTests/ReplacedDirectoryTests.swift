import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import Testing

/// Another process deletes or replaces files that the journal writes to.
struct ReplacedDirectoryTests {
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

    @Test func replacedSegmentAcknowledgesNothing() throws {
        var harness = try initializedHarness()
        try replace(segment(harness), in: &harness)
        harness.append(1)
        harness.flush()
        #expect(failure(harness) == .replaced(.file) && harness.journal.flushed == PersistNumber(1))
        #expect(harness.journal.failure?.isReplacement == true)
        #expect(harness.journal.failure?.description.contains("\(segment(harness)) was deleted or replaced") == true)
        #expect(harness.violations.isEmpty)
    }

    @Test(arguments: [true, false]) func idleJournalDetectsReplacement(hasWritten: Bool) throws {
        var harness = try initializedHarness()
        if !hasWritten {
            harness.stop()
            try harness.reopen()
        }
        harness.journal.verifyDirectory(into: &harness.effects)
        harness.performAll()
        #expect(harness.journal.failure == nil)
        try replace(segment(harness), in: &harness)
        harness.journal.verifyDirectory(into: &harness.effects)
        #expect(harness.effects.count == 1)
        harness.performAll()
        #expect(failure(harness) == .replaced(.file))
    }

    /// After a clean shutdown, a second process cannot tell a leftover from a snapshot that the node is about to
    /// install.
    @Test(arguments: [true, false]) func removalOfAnUninstalledSnapshotIsDetected(hasSnapshot: Bool) throws {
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
        #expect(failure(harness) == (hasSnapshot ? .replaced(.file) : nil))
    }

    /// A copy of the segment needs space, which a full disk may not have until the snapshot is removed.
    @Test func removalOfAnObsoleteSnapshotKeepsTheLastSegment() throws {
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
        #expect(harness.snapshotFiles == ["journal/0000000000000005.snap"])
        harness.append(1)
        harness.flush()
        #expect(failure(harness) == nil)
    }

    @Test func journalWaitingForSpaceDetectsReplacement() throws {
        var harness = try initializedHarness()
        harness.append(40, bytes: 100)
        harness.disk.script.failing = (.fill, .outOfSpace)
        harness.flush()
        #expect(harness.journal.flushed == PersistNumber(1) && harness.journal.isDiskLow)
        try replace(segment(harness), in: &harness)
        harness.journal.verifyDirectory(into: &harness.effects)
        harness.performAll()
        #expect(failure(harness) == .replaced(.file))
    }

    @Test func newSegmentIsVerifiedBeforeUse() throws {
        var harness = try initializedHarness()
        harness.append(40, bytes: 100)
        harness.submit()
        var name: String?
        while name == nil, let effect = harness.effects.first {
            if case .rename(_, _, let new) = effect.operation { name = new }
            _ = harness.performOne()
        }
        try replace(try #require(name), in: &harness)
        let batches = harness.disk.script.recordedCalls.count { $0 == .write }
        harness.performAll()
        #expect(failure(harness) == .replaced(.file))
        #expect(
            harness.disk.script.recordedCalls.count { $0 == .write } == batches,
            "a batch was written to the replaced directory")
    }

    /// A cleaner of temporary files may run on all machines at the same time, and must not stop their nodes.
    @Test func deletedPreallocatedSegmentIsReplaced() throws {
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
        #expect(harness.journal.failure == nil && harness.journal.segments.count > segments)
        #expect(try recovered(from: harness.disk) == harness.last)
    }

    @Test func deletedTemporaryFileIsReplaced() throws {
        var harness = try initializedHarness()
        harness.append(10, bytes: 100)
        harness.submit()
        while harness.disk.script.recordedCalls.last != .fill, harness.performOne() {}
        try harness.disk.remove("journal/spare.tmp")
        harness.performAll()
        #expect(harness.journal.failure == nil)
        harness.wait(.seconds(2))
        harness.append(40, bytes: 100)
        harness.flush()
        if harness.journal.flushed < PersistNumber(3) { harness.wait(.seconds(2)) }
        #expect(harness.journal.failure == nil && harness.journal.flushed == PersistNumber(3))
        #expect(try recovered(from: harness.disk) == harness.last)
    }
}
