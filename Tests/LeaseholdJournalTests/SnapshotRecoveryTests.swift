import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class SnapshotRecoveryTests: XCTestCase {
    /// Creates a log with an installed snapshot of entry 60. The earlier entries are still there.
    private func withInstalledSnapshot(tail: Int = .max) throws -> JournalHarness {
        var harness = try JournalHarness.initialized(tail: tail)
        for _ in 0..<60 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        harness.takeAndInstallSnapshot()
        for _ in 0..<30 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        return harness
    }

    private func name(_ index: UInt64) -> String { "journal/" + hexadecimal(index) + ".snap" }

    /// Stores a durable file among the snapshots.
    private func put(_ bytes: [UInt8], as name: String, on disk: inout SimulatedDisk) throws {
        try disk.create(name)
        try disk.write(name, at: 0, bytes.span.bytes)
        try disk.sync(name)
        try disk.syncDirectory("journal")
    }

    func testRecoveryFallsBackToAnOlderSnapshot() throws {
        var harness = try withInstalledSnapshot()
        let older = JournalHarness.file(LogIndex(40), Term(1))
        try put(older.bytes, as: name(40), on: &harness.disk)
        harness.disk.overwriteDurably(name(60)) { $0[200] ^= 1 }
        try harness.reopen()
        XCTAssertEqual(harness.journal.snapshot?.id, older.id)
        XCTAssertEqual(harness.last.base?.id, older.id)
        XCTAssertEqual(harness.last.entries.count, 51)
        XCTAssertEqual(harness.journal.snapshotWarning?.code, "corrupt")
        assertEmpty(harness.journal.violations())
        XCTAssertEqual(harness.snapshotFiles.count, 2)
        // The log continues until there is an intact snapshot again.
        harness.append(30, bytes: 100)
        harness.flush()
        harness.takeAndInstallSnapshot()
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(121))
        assertEmpty(harness.violations)
        try harness.reopen()
        XCTAssertNil(harness.journal.snapshotWarning)
        XCTAssertEqual(harness.snapshotFiles.count, 1)
    }

    func testRecoveryFailsWithoutAUsableSnapshot() throws {
        for (tail, older, damage) in [
            (Int.max, nil, 200), (0, 10, 200), (0, 40, -1), (.max, 40, -1),
        ] as [(Int, UInt64?, Int)] {
            var harness = try withInstalledSnapshot(tail: tail)
            if let older {
                var bytes = JournalHarness.file(LogIndex(older), Term(1)).bytes
                // The older snapshot is damaged too, or the log does not reach back to it.
                if damage < 0 { bytes[90] ^= 1 }
                try put(bytes, as: name(older), on: &harness.disk)
            }
            if damage < 0 {
                harness.disk.hide(name(60))
            } else {
                harness.disk.overwriteDurably(name(60)) { $0[damage] ^= 1 }
            }
            let before = harness.disk.fileNames
            do throws(JournalError) {
                _ = try recovered(from: harness.disk)
                XCTFail("tail \(tail), older \(String(describing: older))")
            } catch {
                XCTAssertEqual(error.code, "corrupt", "\(error)")
                guard case .snapshotCorrupt(name(60), _, _) = error else {
                    XCTFail("\(error)")
                    continue
                }
            }
            XCTAssertEqual(harness.disk.fileNames, before)
        }
    }

    func testSnapshotsWithoutInstallRecordAreRemoved() throws {
        var harness = try withInstalledSnapshot()
        try put(JournalHarness.file(LogIndex(80), Term(1)).bytes, as: name(80), on: &harness.disk)
        try put([1, 2, 3], as: "journal/received.tmp", on: &harness.disk)
        try put([1, 2, 3], as: "journal/snapshot.tmp", on: &harness.disk)
        let expected = harness.last
        try harness.reopen()
        XCTAssertEqual(harness.snapshotFiles, [name(60)])
        XCTAssertTrue(harness.last.isState(of: expected))
        assertNone(harness.disk.fileNames) { $0.hasSuffix(".tmp") && !$0.hasSuffix("spare.tmp") }
        // Without an install record, every snapshot is obsolete.
        var fresh = try JournalHarness.initialized()
        fresh.append(3)
        fresh.flush()
        fresh.takeSnapshot()
        fresh.performAll()
        XCTAssertEqual(fresh.snapshotFiles.count, 1)
        try fresh.reopen()
        assertEmpty(fresh.snapshotFiles)
        XCTAssertEqual(fresh.last.entries.count, 3)
    }

    func testSnapshotOfAnotherLogIsRejected() throws {
        // The file is intact but contains a wrong last term.
        var harness = try JournalHarness.initialized()
        harness.append(5)
        harness.flush()
        harness.append(Request(term: Term(2), votedFor: NodeID(1), entries: [Request.item(6, 2, [1])]))
        harness.flush()
        let wrong = JournalHarness.file(LogIndex(4), Term(2))
        var records: [UInt8] = []
        RecordCodec.encode(SnapshotInstall(id: wrong.id, resetsLog: false), into: &records)
        var reader = ByteReader(records.span.bytes)
        XCTAssertEqual(try RecordCodec.next(&reader), .snapshotInstall(SnapshotInstall(id: wrong.id, resetsLog: false)))
        // An intact file with the right name, but different contents than the installed snapshot.
        var other = try withInstalledSnapshot()
        try put(JournalHarness.file(LogIndex(60), Term(1), count: 5).bytes, as: name(60), on: &other.disk)
        do throws(JournalError) {
            _ = try recovered(from: other.disk)
            XCTFail("a different file with the same name was accepted")
        } catch { XCTAssertEqual(error.code, "corrupt") }
    }

    func testVisitorCanRejectTheSnapshot() throws {
        struct SnapshotRejectingVisitor: JournalVisitor {
            mutating func visitHardState(term: Term, votedFor: NodeID?) {}
            mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool { true }
            mutating func visitTruncation(after index: LogIndex) {}
            mutating func visitCommitIndex(_ index: LogIndex) {}
        }
        var harness = try withInstalledSnapshot()
        var visitor = SnapshotRejectingVisitor()
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &harness.disk, node: JournalHarness.node, configuration: JournalHarness.configuration(), seed: 1,
                visitor: &visitor)
            XCTFail("entries were accepted without their snapshot")
        } catch { XCTAssertEqual(error.code, "internal") }
    }

    func testTruncationBelowTheFirstSegmentIsRecovered() throws {
        var harness = try JournalHarness.initialized()
        while harness.journal.segments.count < 3 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        // A truncation leads below the first index of the current segment, and the log grows over it again.
        let first = try XCTUnwrap(harness.journal.segments.last).header.firstIndex
        let lastKept = first.previous.previous.previous
        harness.append(
            Request(
                term: Term(2), votedFor: NodeID(1), truncateAfter: lastKept,
                entries: (1...8).map { Request.item(lastKept.rawValue + $0, 2, [UInt8](repeating: 2, count: 50)) }))
        harness.flush()
        harness.takeSnapshot()
        harness.performAll()
        harness.append(1, term: 2)
        harness.flush()
        XCTAssertEqual(harness.journal.segments[0].header.firstIndex, first)
        assertEmpty(harness.violations)
        let found = try recovered(from: harness.disk.durableCopy())
        XCTAssertTrue(found.isState(of: harness.last))
        XCTAssertEqual(found.entries.count, 1)
    }

    /// Returns whether the directory contains an interrupted restore.
    private func isInterruptedRestore(_ disk: inout SimulatedDisk) -> Bool {
        do throws(JournalError) {
            _ = try JournalDirectory.identity(on: &disk)
            return false
        } catch { return error == .restoreIncomplete }
    }

    func testDirectoryCanBeInitializedFromASnapshot() throws {
        let (identity, index) = (
            DirectoryIdentity(node: JournalHarness.node, incarnation: JournalHarness.incarnation), LogIndex(1 << 50)
        )
        let content = JournalHarness.content(index, count: 3_000)
        func make(on disk: inout SimulatedDisk) throws(JournalError) {
            var left = content[...]
            try JournalDirectory.initialize(
                on: &disk, identity: identity, configuration: JournalHarness.configuration(), seed: 3,
                restoring: JournalHarness.header(index, Term(9))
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
                    XCTAssertFalse(isWhole, "a completed operation was lost")
                    // Only another restore can continue.
                    assertThrows(JournalError.restoreIncomplete) {
                        try JournalDirectory.initialize(
                            on: &image, identity: identity, configuration: JournalHarness.configuration(), seed: 4)
                    }
                    try make(on: &image)
                } else if try JournalDirectory.identity(on: &image) == nil {
                    XCTAssertFalse(isWhole, "a completed operation was lost")
                    assertEmpty(image.fileNames, "a completed operation was lost")
                    continue
                }
                let found = try recovered(from: image)
                XCTAssertEqual(found.base?.header, JournalHarness.header(index, Term(9)))
                XCTAssertTrue(found.isWhole)
                XCTAssertEqual(found.content, content)
                assertEmpty(found.entries)
            }
            guard isWhole else { continue }
            var visitor = Recovered()
            disk.script = DiskCallScript()
            var harness = try JournalHarness.initialized()
            harness.journal = try Journal.recover(
                from: &disk, node: JournalHarness.node, cluster: JournalHarness.cluster,
                configuration: JournalHarness.configuration(), seed: 5,
                visitor: &visitor)
            (harness.disk, harness.states, harness.effects) = (disk, [visitor], [])
            XCTAssertEqual(harness.journal.identity.cluster, JournalHarness.cluster)
            XCTAssertEqual(harness.journal.firstIndex, index.next)
            harness.append(3, term: 9)
            harness.flush()
            XCTAssertEqual(try recovered(from: harness.disk.durableCopy()), harness.last)
            assertEmpty(harness.violations)
            harness.takeSnapshot()
            harness.performAll()
            harness.append(1, term: 9)
            harness.flush()
            XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, index + 3)
            XCTAssertEqual(harness.snapshotFiles.count, 1)
            return
        }
        XCTFail("the call count never reached the end")
    }

    func testInspectorListsAJournalWithASnapshot() throws {
        let harness = try withInstalledSnapshot(tail: 0)
        var disk = harness.disk
        var inspector = try JournalInspector(on: &disk)
        var installs: [SnapshotInstall] = []
        while let item = inspector.next(on: &disk) {
            switch item {
            case .record(.snapshotInstall(let install)): installs.append(install)
            case .damage(let error): XCTFail("\(error)")
            default: break
            }
        }
        XCTAssertEqual(installs, [SnapshotInstall(id: JournalHarness.file(LogIndex(60), Term(1)).id, resetsLog: false)])
    }
}
