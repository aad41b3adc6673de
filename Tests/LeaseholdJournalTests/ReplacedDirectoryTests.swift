import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

/// Another process deletes or replaces files that the journal writes to.
struct ReplacedDirectoryTests {
    private func initializedRig() throws -> Rig {
        var rig = try Rig()
        rig.append(5)
        rig.flush()
        return rig
    }

    /// Replaces a file by an empty one, as another process would.
    private func replace(_ name: String, in rig: inout Rig) throws {
        try rig.disk.create("journal/other")
        try rig.disk.rename("journal/other", to: name)
    }

    private func segment(_ rig: Rig) -> String { rig.journal.segments[rig.journal.segments.count - 1].name }

    private func failure(_ rig: Rig) -> DiskCompletion.Result? {
        if case .poisoned(let failure) = rig.progress.last { failure.result } else { nil }
    }

    @Test func replacedSegmentAcknowledgesNothing() throws {
        var rig = try initializedRig()
        try replace(segment(rig), in: &rig)
        rig.append(1)
        rig.flush()
        #expect(failure(rig) == .replaced(.file) && rig.journal.flushed == PersistNumber(1))
        #expect(rig.journal.failure?.isReplacement == true)
        #expect(rig.journal.failure?.description.contains("\(segment(rig)) was deleted or replaced") == true)
        #expect(rig.violations.isEmpty)
    }

    @Test(arguments: [true, false]) func idleJournalDetectsReplacement(hasWritten: Bool) throws {
        var rig = try initializedRig()
        if !hasWritten {
            rig.stop()
            try rig.reopen()
        }
        rig.journal.verifyDirectory(into: &rig.effects)
        rig.performAll()
        #expect(rig.journal.failure == nil)
        try replace(segment(rig), in: &rig)
        rig.journal.verifyDirectory(into: &rig.effects)
        #expect(rig.effects.count == 1)
        rig.performAll()
        #expect(failure(rig) == .replaced(.file))
    }

    /// After a clean shutdown, a second process cannot tell a leftover from a snapshot that the node is about to
    /// install.
    @Test(arguments: [true, false]) func removalOfAnUninstalledSnapshotIsDetected(hasSnapshot: Bool) throws {
        var rig = try initializedRig()
        rig.stop()
        try rig.reopen()
        rig.journal.verifyDirectory(into: &rig.effects)
        rig.performAll()
        if hasSnapshot { try rig.disk.create("journal/0000000000000005.snap") }
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &rig.disk, node: Rig.node, configuration: rig.journal.configuration, seed: 1, visitor: &visitor)
        rig.append(1)
        rig.flush()
        #expect(failure(rig) == (hasSnapshot ? .replaced(.file) : nil))
    }

    /// A copy of the segment needs space, which a full disk may not have until the snapshot is removed.
    @Test func removalOfAnObsoleteSnapshotKeepsTheLastSegment() throws {
        var rig = try Rig.initialized()
        rig.append(5)
        rig.flush()
        rig.takeAndInstallSnapshot()
        rig.stop()
        try rig.reopen()
        rig.journal.verifyDirectory(into: &rig.effects)
        rig.performAll()
        try rig.disk.create("journal/0000000000000002.snap")
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &rig.disk, node: Rig.node, configuration: rig.journal.configuration, seed: 1, visitor: &visitor)
        #expect(rig.snapshotFiles == ["journal/0000000000000005.snap"])
        rig.append(1)
        rig.flush()
        #expect(failure(rig) == nil)
    }

    @Test func journalWaitingForSpaceDetectsReplacement() throws {
        var rig = try initializedRig()
        rig.append(40, bytes: 100)
        rig.disk.script.failing = (.fill, .outOfSpace)
        rig.flush()
        #expect(rig.journal.flushed == PersistNumber(1) && rig.journal.isDiskLow)
        try replace(segment(rig), in: &rig)
        rig.journal.verifyDirectory(into: &rig.effects)
        rig.performAll()
        #expect(failure(rig) == .replaced(.file))
    }

    @Test func newSegmentIsVerifiedBeforeUse() throws {
        var rig = try initializedRig()
        rig.append(40, bytes: 100)
        rig.submit()
        var name: String?
        while name == nil, let effect = rig.effects.first {
            if case .rename(_, _, let new) = effect.operation { name = new }
            _ = rig.performOne()
        }
        try replace(try #require(name), in: &rig)
        let batches = rig.disk.script.recordedCalls.count { $0 == .write }
        rig.performAll()
        #expect(failure(rig) == .replaced(.file))
        #expect(
            rig.disk.script.recordedCalls.count { $0 == .write } == batches,
            "a batch was written to the replaced directory")
    }

    /// A cleaner of temporary files may run on all machines at the same time, and must not stop their nodes.
    @Test func deletedPreallocatedSegmentIsReplaced() throws {
        var rig = try initializedRig()
        for _ in 0..<40 where !rig.disk.fileNames.contains("journal/spare.tmp") {
            rig.append(1, bytes: 100)
            rig.flush()
            rig.wait(.milliseconds(50))
        }
        try rig.disk.remove("journal/spare.tmp")
        let segments = rig.journal.segments.count
        for _ in 0..<200 where rig.journal.segments.count == segments {
            rig.append(1, bytes: 100)
            rig.flush()
            rig.wait(.milliseconds(50))
        }
        #expect(rig.journal.failure == nil && rig.journal.segments.count > segments)
        #expect(try recovered(from: rig.disk) == rig.last)
    }

    @Test func deletedTemporaryFileIsReplaced() throws {
        var rig = try initializedRig()
        rig.append(10, bytes: 100)
        rig.submit()
        while rig.disk.script.recordedCalls.last != .fill, rig.performOne() {}
        try rig.disk.remove("journal/spare.tmp")
        rig.performAll()
        #expect(rig.journal.failure == nil)
        rig.wait(.seconds(2))
        rig.append(40, bytes: 100)
        rig.flush()
        if rig.journal.flushed < PersistNumber(3) { rig.wait(.seconds(2)) }
        #expect(rig.journal.failure == nil && rig.journal.flushed == PersistNumber(3))
        #expect(try recovered(from: rig.disk) == rig.last)
    }
}
