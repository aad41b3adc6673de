import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

struct SnapshotRecoveryTests {
    /// Creates a log with an installed snapshot of entry 60. The earlier entries are still there.
    private func withInstalledSnapshot(tail: Int = .max) throws -> Rig {
        var rig = try Rig.initialized(tail: tail)
        for _ in 0..<60 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        rig.takeAndInstallSnapshot()
        for _ in 0..<30 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        return rig
    }

    private func name(_ index: UInt64) -> String { "journal/" + hexadecimal(index) + ".snap" }

    /// Stores a durable file among the snapshots.
    private func put(_ bytes: [UInt8], as name: String, on disk: inout SimulatedDisk) throws {
        try disk.create(name)
        try disk.write(name, at: 0, bytes.span.bytes)
        try disk.sync(name)
        try disk.syncDirectory("journal")
    }

    @Test func recoveryFallsBackToAnOlderSnapshot() throws {
        var rig = try withInstalledSnapshot()
        let older = Rig.file(LogIndex(40), Term(1))
        try put(older.bytes, as: name(40), on: &rig.disk)
        rig.disk.overwriteDurably(name(60)) { $0[200] ^= 1 }
        try rig.reopen()
        #expect(rig.journal.snapshot?.id == older.id && rig.last.base?.id == older.id)
        #expect(rig.last.entries.count == 51 && rig.journal.snapshotWarning?.code == "snapshot_corrupt")
        #expect(rig.journal.violations().isEmpty && rig.snapshotFiles.count == 2)
        // The log continues until there is an intact snapshot again.
        rig.append(30, bytes: 100)
        rig.flush()
        rig.takeAndInstallSnapshot()
        #expect(rig.journal.snapshot?.id.lastIndex == LogIndex(121) && rig.violations.isEmpty)
        try rig.reopen()
        #expect(rig.journal.snapshotWarning == nil && rig.snapshotFiles.count == 1)
    }

    @Test func recoveryFailsWithoutAUsableSnapshot() throws {
        for (tail, older, damage) in [
            (Int.max, nil, 200), (0, 10, 200), (0, 40, -1), (.max, 40, -1),
        ] as [(Int, UInt64?, Int)] {
            var rig = try withInstalledSnapshot(tail: tail)
            if let older {
                var bytes = Rig.file(LogIndex(older), Term(1)).bytes
                // The older snapshot is damaged too, or the log does not reach back to it.
                if damage < 0 { bytes[90] ^= 1 }
                try put(bytes, as: name(older), on: &rig.disk)
            }
            if damage < 0 { rig.disk.hide(name(60)) } else { rig.disk.overwriteDurably(name(60)) { $0[damage] ^= 1 } }
            let before = rig.disk.fileNames
            do throws(JournalError) {
                _ = try recovered(from: rig.disk)
                Issue.record("tail \(tail), older \(String(describing: older))")
            } catch {
                #expect(error.code == "snapshot_corrupt", "\(error)")
                guard case .snapshotCorrupt(name(60), _, _) = error else {
                    Issue.record("\(error)")
                    continue
                }
            }
            #expect(rig.disk.fileNames == before)
        }
    }

    @Test func snapshotsWithoutInstallRecordAreRemoved() throws {
        var rig = try withInstalledSnapshot()
        try put(Rig.file(LogIndex(80), Term(1)).bytes, as: name(80), on: &rig.disk)
        try put([1, 2, 3], as: "journal/received.tmp", on: &rig.disk)
        try put([1, 2, 3], as: "journal/snapshot.tmp", on: &rig.disk)
        let expected = rig.last
        try rig.reopen()
        #expect(rig.snapshotFiles == [name(60)] && rig.last.isState(of: expected))
        #expect(!rig.disk.fileNames.contains { $0.hasSuffix(".tmp") && !$0.hasSuffix("spare.tmp") })
        // Without an install record, every snapshot is obsolete.
        var fresh = try Rig.initialized()
        fresh.append(3)
        fresh.flush()
        fresh.takeSnapshot()
        fresh.performAll()
        #expect(fresh.snapshotFiles.count == 1)
        try fresh.reopen()
        #expect(fresh.snapshotFiles.isEmpty && fresh.last.entries.count == 3)
    }

    @Test func snapshotOfAnotherLogIsRejected() throws {
        // The file is intact but contains a wrong last term.
        var rig = try Rig.initialized()
        rig.append(5)
        rig.flush()
        rig.append(Request(term: Term(2), votedFor: NodeID(1), entries: [Request.item(6, 2, [1])]))
        rig.flush()
        let wrong = Rig.file(LogIndex(4), Term(2))
        var records: [UInt8] = []
        RecordCodec.encode(SnapshotInstall(id: wrong.id, resetsLog: false), into: &records)
        var reader = ByteReader(records.span.bytes)
        #expect(try RecordCodec.next(&reader) == .snapshotInstall(SnapshotInstall(id: wrong.id, resetsLog: false)))
        // An intact file with the right name, but different contents than the installed snapshot.
        var other = try withInstalledSnapshot()
        try put(Rig.file(LogIndex(60), Term(1), count: 5).bytes, as: name(60), on: &other.disk)
        do throws(JournalError) {
            _ = try recovered(from: other.disk)
            Issue.record("a different file with the same name was accepted")
        } catch { #expect(error.code == "snapshot_corrupt") }
    }

    @Test func visitorCanRejectTheSnapshot() throws {
        struct SnapshotRejectingVisitor: JournalVisitor {
            mutating func visitHardState(term: Term, votedFor: NodeID?) {}
            mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool { true }
            mutating func visitTruncation(after index: LogIndex) {}
            mutating func visitCommitIndex(_ index: LogIndex) {}
        }
        var rig = try withInstalledSnapshot()
        var visitor = SnapshotRejectingVisitor()
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &rig.disk, node: Rig.node, configuration: Rig.configuration(), seed: 1, visitor: &visitor)
            Issue.record("entries were accepted without their snapshot")
        } catch { #expect(error.code == "internal") }
    }

    @Test func truncationBelowTheFirstSegmentIsRecovered() throws {
        var rig = try Rig.initialized()
        while rig.journal.segments.count < 3 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        // A truncation leads below the first index of the current segment, and the log grows over it again.
        let first = try #require(rig.journal.segments.last).header.firstIndex
        let lastKept = first.previous.previous.previous
        rig.append(
            Request(
                term: Term(2), votedFor: NodeID(1), truncateAfter: lastKept,
                entries: (1...8).map { Request.item(lastKept.rawValue + $0, 2, [UInt8](repeating: 2, count: 50)) }))
        rig.flush()
        rig.takeSnapshot()
        rig.performAll()
        rig.append(1, term: 2)
        rig.flush()
        #expect(rig.journal.segments[0].header.firstIndex == first && rig.violations.isEmpty)
        let found = try recovered(from: rig.disk.durableCopy())
        #expect(found.isState(of: rig.last) && found.entries.count == 1)
    }

    /// Returns whether the directory contains an interrupted restore.
    private func isInterruptedRestore(_ disk: inout SimulatedDisk) -> Bool {
        do throws(JournalError) {
            _ = try JournalDirectory.identity(on: &disk)
            return false
        } catch { return error == .restoreIncomplete }
    }

    @Test func directoryCanBeInitializedFromASnapshot() throws {
        let (identity, index) = (DirectoryIdentity(node: Rig.node, incarnation: Rig.incarnation), LogIndex(1 << 50))
        let content = Rig.content(index, count: 3_000)
        func make(on disk: inout SimulatedDisk) throws(JournalError) {
            var left = content[...]
            try JournalDirectory.initialize(
                on: &disk, identity: identity, configuration: Rig.configuration(), seed: 3,
                restoring: Rig.header(index, Term(9))
            ) { bytes in
                bytes += left.prefix(1_000)
                left = left.dropFirst(1_000)
                return left.isEmpty
            }
        }
        for calls in 0..<60 {
            var disk = SimulatedDisk()
            disk.script.failsAfter = calls
            let isWhole = (try? make(on: &disk)) != nil
            for var image in disk.crashImages(.coarse).sampled(from: calls) {
                image.script = DiskCallScript()
                if isInterruptedRestore(&image) {
                    #expect(!isWhole, "a completed operation was lost")
                    // Only another restore can continue.
                    #expect(throws: JournalError.restoreIncomplete) {
                        try JournalDirectory.initialize(
                            on: &image, identity: identity, configuration: Rig.configuration(), seed: 4)
                    }
                    try make(on: &image)
                } else if try JournalDirectory.identity(on: &image) == nil {
                    #expect(!isWhole && image.fileNames.isEmpty, "a completed operation was lost")
                    continue
                }
                let found = try recovered(from: image)
                #expect(found.base?.header == Rig.header(index, Term(9)) && found.isWhole)
                #expect(found.content == content && found.entries.isEmpty)
            }
            guard isWhole else { continue }
            var visitor = Recovered()
            disk.script = DiskCallScript()
            var rig = try Rig.initialized()
            rig.journal = try Journal.recover(
                from: &disk, node: Rig.node, cluster: Rig.cluster, configuration: Rig.configuration(), seed: 5,
                visitor: &visitor)
            (rig.disk, rig.states, rig.effects) = (disk, [visitor], [])
            #expect(rig.journal.identity.cluster == Rig.cluster && rig.journal.firstIndex == index.next)
            rig.append(3, term: 9)
            rig.flush()
            #expect(try recovered(from: rig.disk.durableCopy()) == rig.last && rig.violations.isEmpty)
            rig.takeSnapshot()
            rig.performAll()
            rig.append(1, term: 9)
            rig.flush()
            #expect(rig.journal.snapshot?.id.lastIndex == index + 3 && rig.snapshotFiles.count == 1)
            return
        }
        Issue.record("the call count never reached the end")
    }

    @Test func inspectorListsAJournalWithASnapshot() throws {
        let rig = try withInstalledSnapshot(tail: 0)
        var disk = rig.disk
        var inspector = try JournalInspector(on: &disk)
        var installs: [SnapshotInstall] = []
        while let item = inspector.next(on: &disk) {
            switch item {
            case .record(.snapshotInstall(let install)): installs.append(install)
            case .damage(let error): Issue.record("\(error)")
            default: break
            }
        }
        #expect(installs == [SnapshotInstall(id: Rig.file(LogIndex(60), Term(1)).id, resetsLog: false)])
    }
}
