import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class SnapshotTrapTests: XCTestCase {
    private func longLog() throws -> JournalHarness {
        var harness = try JournalHarness.initialized()
        for _ in 0..<100 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        return harness
    }

    func testTrap37_logIsRemovedOnlyAfterTheSnapshotInstallIsDurable() throws {
        var harness = try longLog()
        let segments = harness.journal.segments.map { $0.name }
        harness.takeSnapshot()
        var order: [String] = []
        harness.append(1)
        while !harness.effects.isEmpty || harness.journal.flushed != harness.journal.accepted {
            if harness.effects.isEmpty { harness.submit() }
            let effect = harness.effects[0]
            switch effect.operation {
            case .rename(_, _, let to) where to.hasSuffix(".snap"): order.append("renamed")
            case .syncDirectory: order.append("directory")
            case .remove(let name) where segments.contains(name):
                if order.last != "directory" || !order.contains("removed") { order.append("removed") }
                // Recovery from the durable data does not need any of it.
                var disk = harness.disk.durableCopy()
                disk.hide(name)
                let found = try recovered(from: disk)
                XCTAssertTrue(found.isState(of: harness.last))
                XCTAssertEqual(found.base?.id.lastIndex, LogIndex(100))
            default: break
            }
            let flushed = harness.journal.flushed
            _ = harness.performOne()
            if harness.journal.flushed != flushed, harness.journal.snapshot != nil { order.append("installed") }
        }
        XCTAssertEqual(order.prefix(4), ["renamed", "directory", "installed", "removed"], "\(order)")
        assertEmpty(harness.violations)
    }

    func testTrap37_voteSurvivesRemovalOfItsSegment() throws {
        var harness = try JournalHarness.initialized()
        harness.append(Request(term: Term(5), votedFor: NodeID(2)))
        harness.flush()
        let voted = try XCTUnwrap(harness.journal.segments.first)
        for _ in 0..<100 {
            harness.append(1, bytes: 100, term: 5)
            harness.flush()
        }
        harness.takeSnapshot()
        harness.performAll()
        harness.append(1, term: 5)
        harness.flush()
        assertNone(harness.journal.segments) { $0.header.segmentID == voted.header.segmentID }
        for image in harness.disk.crashImages(.fine) {
            let found = try recovered(from: image)
            XCTAssertEqual(found.term, Term(5))
            XCTAssertEqual(found.votedFor, NodeID(2))
        }
        try harness.reopen()
        XCTAssertEqual(harness.last.term, Term(5))
        XCTAssertEqual(harness.last.votedFor, NodeID(2))
    }

    func testTrap38_noNewSnapshotBeforeThePreviousIsInstalled() throws {
        var harness = try longLog()
        harness.takeSnapshot(at: LogIndex(50))
        var begun = 0
        while harness.performOne() { if harness.takeSnapshot(at: LogIndex(60)) { begun += 1 } }
        XCTAssertEqual(begun, 0, "a second snapshot was started too early")
        XCTAssertEqual(harness.snapshotFiles.count, 1, "a second snapshot was started too early")
        harness.append(1)
        harness.submit()
        while harness.performOne() { if harness.takeSnapshot(at: LogIndex(60)) { begun += 1 } }
        XCTAssertEqual(begun, 1)
        harness.append(1)
        harness.flush()
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(60))
        assertEmpty(harness.violations)
        XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
    }

    func testTrap38_snapshotInstallIsOrderedWithTheEntries() throws {
        // Records that are pending or in flight precede the install record, and are void.
        var harness = try longLog()
        harness.receive(LogIndex(150), Term(3))
        harness.performAll()
        harness.append(5)
        harness.submit()
        harness.append(5)
        harness.append(Request(term: Term(3), votedFor: NodeID(1)))
        harness.install(LogIndex(150), Term(3), resetsLog: true, entries: [Request.item(151, 3, [1])])
        harness.append(2, term: 3)
        let old = harness.journal.readEntries(for: NodeID(1), from: LogIndex(103), maxBytes: 9, into: &harness.effects)
        let new = harness.journal.readEntries(for: NodeID(1), from: LogIndex(151), maxBytes: 9, into: &harness.effects)
        XCTAssertFalse(old, "only durable entries of the current log can be read")
        XCTAssertFalse(new, "only durable entries of the current log can be read")
        harness.performAll()
        harness.flush()
        XCTAssertEqual(harness.journal.lastIndex, LogIndex(153))
        assertEmpty(harness.violations)
        let found = try recovered(from: harness.disk.durableCopy())
        XCTAssertTrue(found.isState(of: harness.last))
        XCTAssertEqual(found.entries.map { $0.header.index.rawValue }, [151, 152, 153])
    }

    func testTrap39_snapshotFileHoldsStateAndIndex() throws {
        var harness = try longLog()
        harness.takeAndInstallSnapshot()
        // The install record identifies the exact contents: another state with the same name is not accepted.
        let name = harness.snapshotFiles[0]
        harness.disk.overwriteDurably(name) { $0 = JournalHarness.file(LogIndex(100), Term(1), count: 9).bytes }
        do throws(JournalError) {
            _ = try recovered(from: harness.disk)
            XCTFail("a wrong snapshot of entry 100 was accepted")
        } catch { XCTAssertEqual(error.code, "corrupt") }
    }

    func testTrap41_everyFlippedSnapshotByteIsDetected() throws {
        var harness = try longLog()
        harness.takeAndInstallSnapshot()
        let name = harness.snapshotFiles[0]
        let count = harness.disk.contents(name).count
        for position in stride(from: 0, to: count, by: 7) {
            var disk = harness.disk
            disk.overwriteDurably(name) { $0[position] ^= 0x40 }
            do throws(JournalError) {
                _ = try recovered(from: disk)
                // The checksum also covers the padding of each part.
                XCTFail("a flipped bit at \(position) was not detected")
            } catch {
                XCTAssertTrue(error.code == "corrupt" || error.code == "not_supported", "\(position): \(error)")
            }
        }
    }

    func testTrap42_snapshotWithAFailedSyncIsNotUsed() throws {
        for call in [DiskCall.write, .sync, .rename] {
            var harness = try longLog()
            harness.takeSnapshot(count: 600)
            // Only effects of the snapshot are left.
            harness.disk.script.failing = (call, .failed(code: 5))
            harness.performAll()
            guard case .snapshotFailed = harness.progress.last else {
                XCTFail("\(call): \(harness.progress.suffix(1))")
                continue
            }
            XCTAssertNil(harness.journal.failure)
            assertEmpty(harness.snapshotFiles)
            XCTAssertFalse(harness.journal.isWritingSnapshot)
            harness.takeAndInstallSnapshot()
            XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(100))
            assertEmpty(harness.violations)
            XCTAssertTrue(try recovered(from: harness.disk.durableCopy()).isState(of: harness.last))
        }
        // The failed sync of the directory may also have affected other names.
        var harness = try longLog()
        harness.takeSnapshot()
        harness.disk.script.failing = (.syncDirectory, .failed(code: 5))
        harness.performAll()
        guard case .poisoned = harness.progress.last else {
            XCTFail("\(harness.progress.suffix(1))")
            return
        }
    }

    func testTrap43_fullDiskAbortsOnlyTheSnapshot() throws {
        var harness = try longLog()
        harness.takeSnapshot(count: 600)
        harness.disk.script.failing = (.write, .outOfSpace)
        harness.performAll()
        guard case .snapshotFailed(let failure) = harness.progress.last else {
            XCTFail("\(harness.progress.suffix(1))")
            return
        }
        XCTAssertEqual(failure.result, .outOfSpace)
        XCTAssertNil(harness.journal.failure)
        harness.append(1)
        harness.flush()
        XCTAssertEqual(harness.journal.flushed, harness.journal.accepted)
        harness.takeAndInstallSnapshot()
        XCTAssertEqual(harness.journal.snapshot?.id.lastIndex, LogIndex(101))
        assertEmpty(harness.violations)
    }

    func testTrap44_snapshotLengthsNeedAValidChecksum() throws {
        let (bytes, _) = JournalHarness.file(LogIndex(9), Term(1))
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
                XCTAssertEqual(failure?.code, "corrupt", "\(what) of \(length)")
            }
        }
    }
}
