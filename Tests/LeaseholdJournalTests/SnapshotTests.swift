import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

struct SnapshotTests {
    /// Creates a log of several segments.
    private func longLog(tail: Int = 0) throws -> Rig {
        var rig = try Rig.initialized(tail: tail)
        for _ in 0..<100 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        #expect(rig.journal.segments.count >= 4)
        return rig
    }

    @Test func installedSnapshotReplacesTheLogBeforeIt() throws {
        var rig = try longLog()
        let used = rig.journal.usedBytes
        let began = rig.takeSnapshot()
        #expect(began)
        rig.performAll()
        let taken = LogIndex(100)
        let installed = DurableSnapshot(header: Rig.header(taken, Term(1)), id: Rig.file(taken, Term(1)).id)
        #expect(rig.progress.last == .snapshotTaken(installed))
        #expect(rig.journal.snapshot == nil && rig.journal.segments.count >= 4, "the install record is not durable yet")
        rig.append(1)
        rig.flush()
        #expect(rig.journal.snapshot?.id == Rig.file(taken, Term(1)).id)
        #expect(rig.journal.segments.count == 1 && rig.journal.usedBytes < used)
        #expect(rig.disk.contents(rig.snapshotFiles[0]) == Rig.file(taken, Term(1)).bytes)
        #expect(rig.journal.bytesSinceSnapshot < 400 && rig.journal.firstIndex > LogIndex(80))
        let found = try recovered(from: rig.disk.durableCopy())
        #expect(found.isState(of: rig.last) && found.base?.id.lastIndex == taken && found.entries.count == 1)
        #expect(rig.violations.isEmpty)
        // The next snapshot reuses the space of the older file.
        try rig.reopen()
        for _ in 0..<60 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        rig.takeAndInstallSnapshot()
        rig.takeAndInstallSnapshot()
        #expect(rig.snapshotFiles.count == 1 && rig.disk.fileNames.contains("journal/snapshot.tmp"))
        rig.takeAndInstallSnapshot()
        #expect(try recovered(from: rig.disk.durableCopy()).isState(of: rig.last))
        #expect(rig.violations.isEmpty)
    }

    @Test func snapshotFileDependsOnlyOnItsContent() throws {
        let expected = Rig.file(LogIndex(9), Term(2), count: 200_000)
        for piece in [1_000, 65_536, 65_537, 199_999] {
            var writer = SnapshotFileWriter(Rig.header(LogIndex(9), Term(2)))
            let content = Rig.content(LogIndex(9), count: 200_000)
            var bytes: [UInt8] = []
            for start in stride(from: 0, to: content.count, by: piece) {
                writer.append(content.span.bytes.extracting(start..<min(content.count, start + piece)))
                writer.drainOutput(into: &bytes)
            }
            #expect(writer.finish() == expected.id)
            writer.drainOutput(into: &bytes)
            #expect(bytes == expected.bytes && bytes.count == expected.id.byteCount)
            var reader = SnapshotFileReader(name: "f")
            var found: [UInt8] = []
            for start in stride(from: 0, to: bytes.count, by: piece) {
                reader.feed(bytes.span.bytes.extracting(start..<min(bytes.count, start + piece)))
                while let item = try reader.next() {
                    switch item {
                    case .header(let header): #expect(header == Rig.header(LogIndex(9), Term(2)))
                    case .content: found.append(bytes: reader.content)
                    case .trailer(let id): #expect(id == expected.id)
                    }
                }
            }
            #expect(found == content)
        }
    }

    @Test func batchesContinueWhileASnapshotIsWritten() throws {
        var rig = try longLog()
        let began = rig.takeSnapshot(at: LogIndex(50), count: 20_000)
        #expect(began)
        guard case .create(let file, name: "journal/snapshot.tmp") = rig.effects.first?.operation else {
            Issue.record("\(rig.effects)")
            return
        }
        var (steps, batches) = (0, 0)
        while rig.journal.isWritingSnapshot {
            // Perform the effects of the snapshot last.
            rig.append(1)
            rig.submit()
            let flushed = rig.journal.flushed
            while rig.journal.flushed == flushed,
                let position = rig.effects.firstIndex(where: { !isOnSnapshotFile($0, file) })
            {
                let effect = rig.effects.remove(at: position)
                rig.effects.insert(effect, at: 0)
                _ = rig.performOne()
            }
            #expect(rig.journal.flushed == rig.journal.accepted, "a batch waited for the snapshot")
            batches += 1
            if rig.performOne() { steps += 1 }
        }
        rig.performAll()
        #expect(batches > 3 && steps > 3 && rig.violations.isEmpty)
        rig.append(1)
        rig.flush()
        let found = try recovered(from: rig.disk.durableCopy())
        #expect(found.base?.id.lastIndex == LogIndex(50) && found.entries == Array(rig.last.entries.dropFirst(50)))
    }

    /// Returns whether an effect is on the file of the snapshot.
    private func isOnSnapshotFile(_ effect: DiskEffect, _ file: FileID) -> Bool {
        switch effect.operation {
        case .writeSnapshot, .create(file, _), .sync(file), .rename(file, _, _), .close(file): true
        default: false
        }
    }

    @Test func snapshotRateIsLimited() throws {
        var configuration = Rig.configuration()
        configuration.snapshotStepBytes = 1_000
        configuration.snapshotBytesPerSecond = 10_000
        var rig = try Rig.initialized()
        rig.append(5)
        rig.flush()
        var visitor = Recovered()
        rig.disk.endProcess()
        rig.journal = try Journal.recover(
            from: &rig.disk, node: Rig.node, configuration: configuration, seed: 1, visitor: &visitor)
        rig.effects = []
        let began = rig.takeSnapshot(count: 3_500)
        #expect(began)
        rig.performAll()
        // All available data is written at once, but the rename waits for its time.
        #expect(rig.journal.isWritingSnapshot && rig.journal.deadline <= MonotonicTime(365_000_000))
        rig.wait(.milliseconds(300))
        #expect(rig.journal.isWritingSnapshot)
        rig.wait(.milliseconds(100))
        #expect(!rig.journal.isWritingSnapshot)
        #expect(rig.journal.snapshotContentCapacity == 0)
    }

    @Test func snapshotNeedsNewDurableEntries() throws {
        var rig = try Rig.initialized()
        rig.append(3)
        rig.submit()
        let inFlight = rig.takeSnapshot()
        #expect(!inFlight, "a snapshot of entries in flight was started")
        rig.performAll()
        rig.append(1)
        let early = rig.takeSnapshot(at: LogIndex(4))
        let durable = rig.takeSnapshot(at: LogIndex(3))
        #expect(!early && durable)
        rig.performAll()
        rig.flush()
        #expect(rig.journal.snapshot?.id.lastIndex == LogIndex(3))
        let others = [3, 2, 4].map { rig.takeSnapshot(at: LogIndex($0)) }
        #expect(others == [false, false, true])
    }

    @Test func logTailIsKeptForSlowFollowers() throws {
        var rig = try longLog(tail: 8_192)
        rig.takeAndInstallSnapshot()
        #expect(rig.journal.segments.count == 4)
        let first = rig.journal.firstIndex
        #expect(first > LogIndex(1) && first < LogIndex(60))
        for (index, isThere) in [(first, true), (first.previous, false), (LogIndex(90), true)] {
            let reads = rig.journal.readEntries(for: NodeID(1), from: index, maxBytes: 100, into: &rig.effects)
            #expect(reads == isThere)
            while let effect = rig.effects.first {
                rig.effects.removeFirst()
                let (completion, bytes) = rig.disk.perform(effect, of: rig.journal)
                guard rig.journal.isEntryRead(completion.number) else { continue }
                var batch = EntryBatch()
                let result = rig.journal.handleEntryReadCompletion(
                    completion, bytes: bytes.span.bytes, into: &batch, effects: &rig.effects)
                if result != .continuing { #expect(result == .entries(for: NodeID(1), from: index)) }
            }
        }
        // Recovery keeps the tail too.
        try rig.reopen()
        #expect(rig.journal.firstIndex == first && rig.last.entries.count == 1)
        let reads = rig.journal.readEntries(for: NodeID(1), from: first, maxBytes: 100, into: &rig.effects)
        #expect(reads)
        #expect(rig.journal.violations().isEmpty)
    }

    @Test func cancelledSnapshotLeavesNoFiles() throws {
        var rig = try longLog()
        let began = rig.journal.beginSnapshot(Rig.header(LogIndex(100), Term(1)), into: &rig.effects)
        #expect(began)
        rig.journal.appendSnapshot(
            Rig.content(LogIndex(100), count: 3_000).span.bytes, now: rig.now, into: &rig.effects)
        _ = rig.performOne()
        rig.journal.cancelSnapshot(into: &rig.effects)
        rig.performAll()
        #expect(!rig.journal.isWritingSnapshot && !rig.disk.fileNames.contains("journal/snapshot.tmp"))
        rig.takeAndInstallSnapshot()
        #expect(rig.journal.snapshot?.id.lastIndex == LogIndex(100) && rig.violations.isEmpty)
        #expect(try recovered(from: rig.disk.durableCopy()).isState(of: rig.last))
    }

    @Test func snapshotIsDueBySizeAndAge() {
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
        #expect(!isDue(999) && isDue(1_000) && !isDue(1_000, busy: true))
        #expect(!isDue(1_999, 2_000) && isDue(2_000, 2_000), "a snapshot must wait until the log outgrows it")
        #expect(isDue(100, age: 60) && !isDue(100, age: 59) && !isDue(99, age: 9_999))
        #expect(isDue(100, low: true) && !isDue(99, low: true))
        #expect(!isDue(3_999, sending: true) && isDue(4_000, sending: true) && !isDue(2_000, age: 99, sending: true))
        #expect(!isDue(.max - 1, .max, sending: true))
        #expect(isDue(100, sending: true, low: true) && !isDue(99, sending: true, low: true))
    }

    /// A state that takes more than half of the budget must not count as a low disk, because two snapshots and some log
    /// need space.
    @Test func diskBudgetGrowsWithTheState() throws {
        var rig = try Rig { ($0.budgetBytes, $0.reserveBytes) = (64_000, 8_000) }
        rig.journal.setCluster(Rig.cluster)
        rig.append(1)
        rig.flush()
        rig.takeAndInstallSnapshot(count: 30_000)
        rig.takeAndInstallSnapshot(count: 30_000)
        #expect(rig.journal.usedBytes > 60_000 && !rig.journal.isDiskLow)
        while rig.journal.bytesSinceSnapshot < 2 * 30_000 {
            rig.append(10, bytes: 200)
            rig.flush()
        }
        #expect(!rig.journal.isDiskLow && rig.violations.isEmpty)
        while rig.journal.usedBytes < 8 * 30_000 {
            rig.append(10, bytes: 200)
            rig.flush()
        }
        #expect(rig.journal.isDiskLow)
    }
}
