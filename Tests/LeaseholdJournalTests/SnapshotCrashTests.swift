import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

/// Enumerates all states that a crash can leave at every step of a snapshot.
struct SnapshotCrashTests {
    private static let segmentBytes = 1024

    private func recover(_ disk: inout SimulatedDisk) throws -> Recovered {
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &disk, node: Rig.node, configuration: Rig.configuration(segmentBytes: Self.segmentBytes), seed: 5,
            visitor: &visitor)
        return visitor
    }

    private func check(_ image: SimulatedDisk, _ rig: Rig, _ allowed: ClosedRange<Int>) throws {
        var disk = image
        let found = try recover(&disk)
        try #require(
            rig.states[allowed].contains { found.isState(of: $0) },
            "base \(String(describing: found.base?.id.lastIndex)), \(found.entries.count) entries")
        // Only the installed snapshot is left.
        try #require(disk.fileNames.filter { $0.hasSuffix(".snap") }.count == (found.base == nil ? 0 : 1))
        let again = try recover(&disk)
        disk = disk.durableCopy()
        let afterCrash = try recover(&disk)
        try #require(again == found && afterCrash == found)
    }

    private func performAllWithCrashes(_ rig: inout Rig, every: Int = 1) throws -> Int {
        var images = 0
        var step = 0
        while rig.performOne() {
            step += 1
            guard step % every == 0 else { continue }
            let allowed = Int(rig.journal.flushed.rawValue)...Int(rig.journal.submitted.rawValue)
            for image in rig.disk.crashImages(.coarse) {
                try check(image, rig, allowed)
                images += 1
            }
            try check(rig.disk, rig, allowed)
        }
        return images
    }

    @Test func crashWhileTakingASnapshotLeavesTheOldOrTheNewOne() throws {
        var rig = try Rig.initialized(segmentBytes: Self.segmentBytes)
        var images = 0
        for round in 0..<3 {
            for _ in 0..<8 {
                rig.append(2, bytes: 60)
                rig.flush()
            }
            rig.takeSnapshot()
            // Append batches between the steps.
            for _ in 0..<3 {
                rig.append(1)
                rig.submit()
                images += try performAllWithCrashes(&rig)
            }
            rig.append(1)
            rig.submit()
            images += try performAllWithCrashes(&rig)
            #expect(rig.journal.snapshot != nil && rig.journal.segments.count <= 3, "round \(round)")
        }
        #expect(rig.violations.isEmpty && images > 100, "\(images) images")
    }

    @Test func crashWhileInstallingASnapshotLeavesTheOldOrTheNewOne() throws {
        var rig = try Rig.initialized(segmentBytes: Self.segmentBytes)
        var images = 0
        for index in [100, 300] as [UInt64] {
            for _ in 0..<10 {
                rig.append(2, bytes: 60, term: rig.last.term == .zero ? 1 : rig.last.term.rawValue)
                rig.flush()
            }
            let term = Term(index / 100 + 1)
            let (bytes, id) = Rig.file(LogIndex(index), term)
            var offset = 0
            while offset < bytes.count {
                let end = min(bytes.count, offset + 300)
                let receipt = rig.journal.receiveSnapshot(
                    id, from: offset, bytes: bytes.span.bytes.extracting(offset..<end), now: rig.now,
                    into: &rig.effects)
                images += try performAllWithCrashes(&rig)
                if case .next(let next) = receipt { offset = next } else if receipt == .complete { break }
            }
            rig.append(Request(term: term, votedFor: NodeID(2)))
            rig.install(
                LogIndex(index), term, resetsLog: true,
                entries: [Request.item(index + 1, term.rawValue, [UInt8](repeating: 1, count: 40))])
            rig.submit()
            images += try performAllWithCrashes(&rig)
            #expect(rig.journal.snapshot?.id == id && rig.journal.firstIndex == LogIndex(index + 1))
        }
        #expect(rig.violations.isEmpty && images > 60, "\(images) images")
    }

    @Test func tornInstallRecordIsIgnored() throws {
        var rig = try Rig.initialized(segmentBytes: Self.segmentBytes)
        rig.append(3, bytes: 60)
        rig.flush()
        rig.takeSnapshot()
        rig.performAll()
        rig.append(1)
        rig.submit()
        guard case .write = rig.effects.first?.operation else {
            Issue.record("\(rig.effects)")
            return
        }
        _ = rig.performOne()
        var (old, new) = (0, 0)
        for image in rig.disk.crashImages(.fine) {
            try check(image, rig, rig.states.count - 2...rig.states.count - 1)
            var disk = image
            if try recover(&disk).base == nil { old += 1 } else { new += 1 }
        }
        #expect(old > 10 && new > 0, "\(old) without, \(new) with")
    }

    @Test func crashDuringRecoveryLeavesOneSnapshotAndItsLog() throws {
        var rig = try Rig.initialized(segmentBytes: Self.segmentBytes)
        for _ in 0..<10 {
            rig.append(2, bytes: 60)
            rig.flush()
        }
        rig.takeAndInstallSnapshot()
        rig.append(4, bytes: 60)
        rig.flush()
        // A snapshot that is not installed, one that is half written, and a batch that may be torn.
        rig.takeSnapshot()
        rig.performAll()
        let (bytes, id) = Rig.file(LogIndex(900), Term(2))
        _ = rig.journal.receiveSnapshot(
            id, from: 0, bytes: bytes.span.bytes.extracting(0..<300), now: rig.now, into: &rig.effects)
        rig.performAll()
        rig.append(1)
        rig.submit()
        _ = rig.performOne()
        try checkEveryStart(rig)
    }

    /// The install record of the new snapshot was written but not synced. Recovery must not remove the old snapshot
    /// yet.
    @Test func trap37_crashDuringRecoveryKeepsTheInstalledSnapshot() throws {
        var isMet = false
        // The position of the next batch depends on earlier ones, and not every batch is written at once.
        for count in 1...12 where !isMet {
            var rig = try Rig.initialized(segmentBytes: Self.segmentBytes)
            rig.append(count, bytes: 40)
            rig.flush()
            rig.takeAndInstallSnapshot()
            rig.takeSnapshot()
            rig.performAll()
            rig.append(1)
            rig.submit()
            _ = rig.performOne()
            var (written, durable) = (rig.disk, rig.disk.durableCopy())
            guard try recover(&written).base?.id != recover(&durable).base?.id else { continue }
            isMet = true
            try checkEveryStart(rig)
        }
        #expect(isMet, "no crash lost the install record")
    }

    /// Recovers from all states that a crash can have left, with another crash at every call.
    private func checkEveryStart(_ rig: Rig) throws {
        let allowed = Int(rig.journal.flushed.rawValue)...Int(rig.journal.submitted.rawValue)
        for disk in [rig.disk] + rig.disk.crashImages(.coarse) {
            for calls in 0..<40 {
                var interrupted = disk
                interrupted.script.count = 0
                interrupted.script.failsAfter = calls
                let isWhole = (try? recover(&interrupted)) != nil
                for var image in interrupted.crashImages(.coarse).sampled(from: calls) {
                    image.script = DiskCallScript()
                    try check(image, rig, allowed)
                }
                interrupted.script = DiskCallScript()
                try check(interrupted, rig, allowed)
                if isWhole { break }
                try #require(calls < 39, "recovery does not end")
            }
        }
    }

    @Test func crashWhileRemovingSegmentsLeavesNoGap() throws {
        var rig = try Rig.initialized(segmentBytes: Self.segmentBytes)
        for _ in 0..<60 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        #expect(rig.journal.segments.count > 6)
        rig.takeSnapshot()
        rig.performAll()
        rig.append(1)
        rig.submit()
        let images = try performAllWithCrashes(&rig)
        #expect(rig.journal.segments.count <= 2 && rig.violations.isEmpty && images > 20, "\(images) images")
    }
}
