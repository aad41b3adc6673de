import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

struct SnapshotTrapTests {
    private func longLog() throws -> Rig {
        var rig = try Rig.initialized()
        for _ in 0..<100 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        return rig
    }

    @Test func trap37_logIsRemovedOnlyAfterTheSnapshotInstallIsDurable() throws {
        var rig = try longLog()
        let segments = rig.journal.segments.map { $0.name }
        rig.takeSnapshot()
        var order: [String] = []
        rig.append(1)
        while !rig.effects.isEmpty || rig.journal.flushed != rig.journal.accepted {
            if rig.effects.isEmpty { rig.submit() }
            let effect = rig.effects[0]
            switch effect.operation {
            case .rename(_, _, let to) where to.hasSuffix(".snap"): order.append("renamed")
            case .syncDirectory: order.append("directory")
            case .remove(let name) where segments.contains(name):
                if order.last != "directory" || !order.contains("removed") { order.append("removed") }
                // Recovery from the durable data does not need any of it.
                var disk = rig.disk.durableCopy()
                disk.hide(name)
                let found = try recovered(from: disk)
                #expect(found.isState(of: rig.last) && found.base?.id.lastIndex == LogIndex(100))
            default: break
            }
            let flushed = rig.journal.flushed
            _ = rig.performOne()
            if rig.journal.flushed != flushed, rig.journal.snapshot != nil { order.append("installed") }
        }
        #expect(order.prefix(4) == ["renamed", "directory", "installed", "removed"], "\(order)")
        #expect(rig.violations.isEmpty)
    }

    @Test func trap37_voteSurvivesRemovalOfItsSegment() throws {
        var rig = try Rig.initialized()
        rig.append(Request(term: Term(5), votedFor: NodeID(2)))
        rig.flush()
        let voted = try #require(rig.journal.segments.first)
        for _ in 0..<100 {
            rig.append(1, bytes: 100, term: 5)
            rig.flush()
        }
        rig.takeSnapshot()
        rig.performAll()
        rig.append(1, term: 5)
        rig.flush()
        #expect(!rig.journal.segments.contains { $0.header.segmentID == voted.header.segmentID })
        for image in rig.disk.crashImages(.fine) {
            let found = try recovered(from: image)
            #expect(found.term == Term(5) && found.votedFor == NodeID(2))
        }
        try rig.reopen()
        #expect(rig.last.term == Term(5) && rig.last.votedFor == NodeID(2))
    }

    @Test func trap38_noNewSnapshotBeforeThePreviousIsInstalled() throws {
        var rig = try longLog()
        rig.takeSnapshot(at: LogIndex(50))
        var begun = 0
        while rig.performOne() { if rig.takeSnapshot(at: LogIndex(60)) { begun += 1 } }
        #expect(begun == 0 && rig.snapshotFiles.count == 1, "a second snapshot was started too early")
        rig.append(1)
        rig.submit()
        while rig.performOne() { if rig.takeSnapshot(at: LogIndex(60)) { begun += 1 } }
        #expect(begun == 1)
        rig.append(1)
        rig.flush()
        #expect(rig.journal.snapshot?.id.lastIndex == LogIndex(60) && rig.violations.isEmpty)
        #expect(try recovered(from: rig.disk.durableCopy()).isState(of: rig.last))
    }

    @Test func trap38_snapshotInstallIsOrderedWithTheEntries() throws {
        // Records that are pending or in flight precede the install record, and are void.
        var rig = try longLog()
        rig.receive(LogIndex(150), Term(3))
        rig.performAll()
        rig.append(5)
        rig.submit()
        rig.append(5)
        rig.append(Request(term: Term(3), votedFor: NodeID(1)))
        rig.install(LogIndex(150), Term(3), resetsLog: true, entries: [Request.item(151, 3, [1])])
        rig.append(2, term: 3)
        let old = rig.journal.readEntries(for: NodeID(1), from: LogIndex(103), maxBytes: 9, into: &rig.effects)
        let new = rig.journal.readEntries(for: NodeID(1), from: LogIndex(151), maxBytes: 9, into: &rig.effects)
        #expect(!old && !new, "only durable entries of the current log can be read")
        rig.performAll()
        rig.flush()
        #expect(rig.journal.lastIndex == LogIndex(153) && rig.violations.isEmpty)
        let found = try recovered(from: rig.disk.durableCopy())
        #expect(found.isState(of: rig.last) && found.entries.map { $0.header.index.rawValue } == [151, 152, 153])
    }

    @Test func trap39_snapshotFileHoldsStateAndIndex() throws {
        var rig = try longLog()
        rig.takeAndInstallSnapshot()
        // The install record identifies the exact contents: another state with the same name is not accepted.
        let name = rig.snapshotFiles[0]
        rig.disk.overwriteDurably(name) { $0 = Rig.file(LogIndex(100), Term(1), count: 9).bytes }
        do throws(JournalError) {
            _ = try recovered(from: rig.disk)
            Issue.record("a wrong snapshot of entry 100 was accepted")
        } catch { #expect(error.code == "snapshot_corrupt") }
    }

    @Test func trap41_everyFlippedSnapshotByteIsDetected() throws {
        var rig = try longLog()
        rig.takeAndInstallSnapshot()
        let name = rig.snapshotFiles[0]
        let count = rig.disk.contents(name).count
        for position in stride(from: 0, to: count, by: 7) {
            var disk = rig.disk
            disk.overwriteDurably(name) { $0[position] ^= 0x40 }
            do throws(JournalError) {
                _ = try recovered(from: disk)
                // The checksum also covers the padding of each part.
                Issue.record("a flipped bit at \(position) was not detected")
            } catch {
                #expect(error.code == "snapshot_corrupt" || error.code == "not_supported", "\(position): \(error)")
            }
        }
    }

    @Test func trap42_snapshotWithAFailedSyncIsNotUsed() throws {
        for call in [DiskCall.write, .sync, .rename] {
            var rig = try longLog()
            rig.takeSnapshot(count: 600)
            // Only effects of the snapshot are left.
            rig.disk.script.failing = (call, .failed(code: 5))
            rig.performAll()
            guard case .snapshotFailed = rig.progress.last else {
                Issue.record("\(call): \(rig.progress.suffix(1))")
                continue
            }
            #expect(rig.journal.failure == nil && rig.snapshotFiles.isEmpty && !rig.journal.isWritingSnapshot)
            rig.takeAndInstallSnapshot()
            #expect(rig.journal.snapshot?.id.lastIndex == LogIndex(100) && rig.violations.isEmpty)
            #expect(try recovered(from: rig.disk.durableCopy()).isState(of: rig.last))
        }
        // The failed sync of the directory may also have affected other names.
        var rig = try longLog()
        rig.takeSnapshot()
        rig.disk.script.failing = (.syncDirectory, .failed(code: 5))
        rig.performAll()
        guard case .poisoned = rig.progress.last else {
            Issue.record("\(rig.progress.suffix(1))")
            return
        }
    }

    @Test func trap43_fullDiskAbortsOnlyTheSnapshot() throws {
        var rig = try longLog()
        rig.takeSnapshot(count: 600)
        rig.disk.script.failing = (.write, .outOfSpace)
        rig.performAll()
        guard case .snapshotFailed(let failure) = rig.progress.last else {
            Issue.record("\(rig.progress.suffix(1))")
            return
        }
        #expect(failure.result == .outOfSpace && rig.journal.failure == nil)
        rig.append(1)
        rig.flush()
        #expect(rig.journal.flushed == rig.journal.accepted)
        rig.takeAndInstallSnapshot()
        #expect(rig.journal.snapshot?.id.lastIndex == LogIndex(101) && rig.violations.isEmpty)
    }

    @Test func trap44_snapshotLengthsNeedAValidChecksum() throws {
        let (bytes, _) = Rig.file(LogIndex(9), Term(1))
        let chunk = 88 + 4
        for (position, what) in [(72, "membership"), (chunk + 16, "chunk")] {
            for length in [0, 3, 1 << 20, UInt32.max] {
                var damaged = bytes
                damaged.overwrite(uint32: length, at: position)
                var reader = SnapshotFileReader(name: "f")
                // Damage is detected with its part, before the rest of the data has arrived.
                reader.feed(damaged.span.bytes.extracting(0..<chunk + 24))
                var failure: JournalError?
                do throws(JournalError) { while try reader.next() != nil {} } catch { failure = error }
                #expect(failure?.code == "snapshot_corrupt", "\(what) of \(length)")
            }
        }
    }
}
