import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class SnapshotTests: XCTestCase {
    /// Creates a log of several segments.
    private func longLog(tail: Int = 0) throws -> JournalHarness {
        var harness = try JournalHarness.initialized(tail: tail)
        for _ in 0..<100 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        XCTAssertGreaterThanOrEqual(harness.journal.segments.count, 4)
        return harness
    }

    func testInstalledSnapshotReplacesTheLogBeforeIt() throws {
        var harness = try longLog()
        let used = harness.journal.usedBytes
        let began = harness.takeSnapshot()
        XCTAssertTrue(began)
        harness.performAll()
        let taken = LogIndex(100)
        let installed = DurableSnapshot(
            header: JournalHarness.header(taken, Term(1)), id: JournalHarness.file(taken, Term(1)).id)
        XCTAssertEqual(harness.progress.last, .snapshotTaken(installed))
        XCTAssertNil(harness.journal.snapshot, "the install record is not durable yet")
        XCTAssertGreaterThanOrEqual(harness.journal.segments.count, 4, "the install record is not durable yet")
        harness.append(1)
        harness.flush()
        XCTAssertEqual(harness.journal.snapshot?.id, JournalHarness.file(taken, Term(1)).id)
        XCTAssertEqual(harness.journal.segments.count, 1)
        XCTAssertLessThan(harness.journal.usedBytes, used)
        XCTAssertEqual(harness.disk.contents(harness.snapshotFiles[0]), JournalHarness.file(taken, Term(1)).bytes)
        XCTAssertLessThan(harness.journal.bytesSinceSnapshot, 400)
        XCTAssertGreaterThan(harness.journal.firstIndex, LogIndex(80))
        let found = try recovered(from: harness.disk.durableCopy())
        XCTAssertTrue(found.isState(of: harness.last))
        XCTAssertEqual(found.base?.id.lastIndex, taken)
        XCTAssertEqual(found.entries.count, 1)
        assertEmpty(harness.violations)
        // The next snapshot reuses the space of the older file.
        try harness.reopen()
        for _ in 0..<60 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        harness.takeAndInstallSnapshot()
        harness.takeAndInstallSnapshot()
        XCTAssertEqual(harness.snapshotFiles.count, 1)
        assertContains(harness.disk.fileNames, "journal/snapshot.tmp")
        harness.takeAndInstallSnapshot()
        XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
        assertEmpty(harness.violations)
    }

    func testSnapshotFileDependsOnlyOnItsContent() throws {
        let expected = JournalHarness.file(LogIndex(9), Term(2), count: 200_000)
        for chunk in [1_000, 65_536, 65_537, 199_999] {
            var writer = SnapshotFileWriter(JournalHarness.header(LogIndex(9), Term(2)))
            let content = JournalHarness.content(LogIndex(9), count: 200_000)
            var bytes: [UInt8] = []
            for start in stride(from: 0, to: content.count, by: chunk) {
                writer.append(content.span.bytes.extracting(start..<min(content.count, start + chunk)))
                writer.drainOutput(into: &bytes)
            }
            XCTAssertEqual(writer.finish(), expected.id)
            writer.drainOutput(into: &bytes)
            XCTAssertEqual(bytes, expected.bytes)
            XCTAssertEqual(bytes.count, expected.id.byteCount)
            var reader = SnapshotFileReader(name: "f")
            var found: [UInt8] = []
            for start in stride(from: 0, to: bytes.count, by: chunk) {
                reader.feed(bytes.span.bytes.extracting(start..<min(bytes.count, start + chunk)))
                while let item = try reader.next() {
                    switch item {
                    case .header(let header): XCTAssertEqual(header, JournalHarness.header(LogIndex(9), Term(2)))
                    case .content: found.append(bytes: reader.content)
                    case .trailer(let id): XCTAssertEqual(id, expected.id)
                    }
                }
            }
            XCTAssertEqual(found, content)
        }
    }

    func testBatchesContinueWhileASnapshotIsWritten() throws {
        var harness = try longLog()
        let began = harness.takeSnapshot(at: LogIndex(50), count: 20_000)
        XCTAssertTrue(began)
        guard case .create(let file, name: "journal/snapshot.tmp") = harness.effects.first?.operation else {
            XCTFail("\(harness.effects)")
            return
        }
        var (steps, batches) = (0, 0)
        while harness.journal.isWritingSnapshot {
            // Perform the effects of the snapshot last.
            harness.append(1)
            harness.submit()
            let flushed = harness.journal.flushed
            while harness.journal.flushed == flushed,
                let position = harness.effects.firstIndex(where: { !isOnSnapshotFile($0, file) })
            {
                let effect = harness.effects.remove(at: position)
                harness.effects.insert(effect, at: 0)
                _ = harness.performOne()
            }
            XCTAssertEqual(harness.journal.flushed, harness.journal.accepted, "a batch waited for the snapshot")
            batches += 1
            if harness.performOne() { steps += 1 }
        }
        harness.performAll()
        XCTAssertGreaterThan(batches, 3)
        XCTAssertGreaterThan(steps, 3)
        assertEmpty(harness.violations)
        harness.append(1)
        harness.flush()
        let found = try recovered(from: harness.disk.durableCopy())
        XCTAssertEqual(found.base?.id.lastIndex, LogIndex(50))
        XCTAssertEqual(found.entries, Array(harness.last.entries.dropFirst(50)))
    }

    /// Returns whether an effect is on the file of the snapshot.
    private func isOnSnapshotFile(_ effect: DiskEffect, _ file: FileID) -> Bool {
        switch effect.operation {
        case .writeSnapshot, .create(file, _), .sync(file), .rename(file, _, _), .close(file): true
        default: false
        }
    }

    func testSnapshotRateIsLimited() {
        forEachCase([false, true]) { isAwaited in
            var configuration = JournalHarness.configuration()
            configuration.snapshotStepBytes = 1_000
            configuration.snapshotBytesPerSecond = isAwaited ? .max : 10_000
            configuration.awaitedSnapshotBytesPerSecond = isAwaited ? 10_000 : .max
            var harness = try JournalHarness.initialized()
            harness.append(5)
            harness.flush()
            var visitor = Recovered()
            harness.disk.endProcess()
            harness.journal = try Journal.recover(
                from: &harness.disk, node: JournalHarness.node, configuration: configuration, seed: 1, visitor: &visitor
            )
            harness.effects = []
            let began = harness.takeSnapshot(count: 3_500, isAwaited: isAwaited)
            XCTAssertTrue(began)
            harness.performAll()
            // All available data is written at once, but the rename waits for its time.
            XCTAssertTrue(harness.journal.isWritingSnapshot)
            // With its framing, the file has 3,656 bytes.
            XCTAssertEqual(harness.journal.deadline, MonotonicTime(365_600_000))
            harness.wait(.milliseconds(300))
            XCTAssertTrue(harness.journal.isWritingSnapshot)
            harness.wait(.milliseconds(100))
            XCTAssertFalse(harness.journal.isWritingSnapshot)
            XCTAssertEqual(harness.journal.snapshotContentCapacity, 0)
        }
    }

    func testSnapshotNeedsNewDurableEntries() throws {
        var harness = try JournalHarness.initialized()
        harness.append(3)
        harness.submit()
        let inFlight = harness.takeSnapshot()
        XCTAssertFalse(inFlight, "a snapshot of entries in flight was started")
        harness.performAll()
        harness.append(1)
        let early = harness.takeSnapshot(at: LogIndex(4))
        let durable = harness.takeSnapshot(at: LogIndex(3))
        XCTAssertFalse(early)
        XCTAssertTrue(durable)
        harness.performAll()
        harness.flush()
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(3))
        let others = [3, 2, 4].map { harness.takeSnapshot(at: LogIndex($0)) }
        XCTAssertEqual(others, [false, false, true])
    }

    func testLogTailIsKeptForSlowFollowers() throws {
        var harness = try longLog(tail: 8_192)
        harness.takeAndInstallSnapshot()
        XCTAssertEqual(harness.journal.segments.count, 4)
        let first = harness.journal.firstIndex
        XCTAssertGreaterThan(first, LogIndex(1))
        XCTAssertLessThan(first, LogIndex(60))
        for (index, isThere) in [(first, true), (first.previous, false), (LogIndex(90), true)] {
            let reads = harness.journal.readEntries(for: NodeID(1), from: index, maxBytes: 100, into: &harness.effects)
            XCTAssertEqual(reads, isThere)
            while let effect = harness.effects.first {
                harness.effects.removeFirst()
                let (completion, bytes) = harness.disk.perform(effect, of: harness.journal)
                guard harness.journal.isEntryRead(completion.number) else { continue }
                var batch = EntryBatch()
                let result = harness.journal.handleEntryReadCompletion(
                    completion, bytes: bytes.span.bytes, into: &batch, effects: &harness.effects)
                if result != .continuing { XCTAssertEqual(result, .entries(for: NodeID(1), from: index)) }
            }
        }
        // Recovery keeps the tail too.
        try harness.reopen()
        XCTAssertEqual(harness.journal.firstIndex, first)
        XCTAssertEqual(harness.last.entries.count, 1)
        let reads = harness.journal.readEntries(for: NodeID(1), from: first, maxBytes: 100, into: &harness.effects)
        XCTAssertTrue(reads)
        assertEmpty(harness.journal.violations())
    }

    func testCancelledSnapshotLeavesNoFiles() throws {
        var harness = try longLog()
        let began = harness.journal.beginSnapshot(JournalHarness.header(LogIndex(100), Term(1)), into: &harness.effects)
        XCTAssertTrue(began)
        harness.journal.appendSnapshot(
            JournalHarness.content(LogIndex(100), count: 3_000).span.bytes, now: harness.now, into: &harness.effects)
        _ = harness.performOne()
        harness.journal.cancelSnapshot(into: &harness.effects)
        harness.performAll()
        XCTAssertFalse(harness.journal.isWritingSnapshot)
        assertNotContains(harness.disk.fileNames, "journal/snapshot.tmp")
        harness.takeAndInstallSnapshot()
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(100))
        assertEmpty(harness.violations)
        XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
    }

    func testSnapshotIsDueBySizeAndAge() {
        let policy = SnapshotPolicy(logBytes: 1_000, age: .seconds(60), minLogBytes: 100)
        func isDue(
            _ log: Int, _ snapshot: Int = 0, age: Int64 = 0, busy: Bool = false, sending: Bool = false,
            low: Bool = false
        ) -> Bool {
            policy.isDue(
                SnapshotPolicy.Situation(
                    logBytes: log, snapshotBytes: snapshot, age: .seconds(age), isBusy: busy, isSending: sending,
                    isDiskLow: low))
        }
        XCTAssertFalse(isDue(999))
        XCTAssertTrue(isDue(1_000))
        XCTAssertFalse(isDue(1_000, busy: true))
        XCTAssertFalse(isDue(1_999, 2_000), "a snapshot must wait until the log outgrows it")
        XCTAssertTrue(isDue(2_000, 2_000), "a snapshot must wait until the log outgrows it")
        XCTAssertTrue(isDue(100, age: 60))
        XCTAssertFalse(isDue(100, age: 59))
        XCTAssertFalse(isDue(99, age: 9_999))
        XCTAssertTrue(isDue(100, low: true))
        XCTAssertFalse(isDue(99, low: true))
        XCTAssertFalse(isDue(3_999, sending: true))
        XCTAssertTrue(isDue(4_000, sending: true))
        XCTAssertFalse(isDue(2_000, age: 99, sending: true))
        XCTAssertFalse(isDue(.max - 1, .max, sending: true))
        XCTAssertTrue(isDue(100, sending: true, low: true))
        XCTAssertFalse(isDue(99, sending: true, low: true))
    }

    /// A state that takes more than half of the budget must not count as a low disk, because two snapshots and some log
    /// need space.
    func testDiskBudgetGrowsWithTheState() throws {
        var harness = try JournalHarness { ($0.budgetBytes, $0.reserveBytes) = (64_000, 8_000) }
        harness.journal.setCluster(JournalHarness.cluster)
        harness.append(1)
        harness.flush()
        harness.takeAndInstallSnapshot(count: 30_000)
        harness.takeAndInstallSnapshot(count: 30_000)
        XCTAssertGreaterThan(harness.journal.usedBytes, 60_000)
        XCTAssertFalse(harness.journal.isDiskLow)
        while harness.journal.bytesSinceSnapshot < 2 * 30_000 {
            harness.append(10, bytes: 200)
            harness.flush()
        }
        XCTAssertFalse(harness.journal.isDiskLow)
        assertEmpty(harness.violations)
        while harness.journal.usedBytes < 8 * 30_000 {
            harness.append(10, bytes: 200)
            harness.flush()
        }
        XCTAssertTrue(harness.journal.isDiskLow)
    }
}
