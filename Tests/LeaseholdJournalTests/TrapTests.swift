import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class TrapTests: XCTestCase {
    func testTrap06_termVoteAndEntriesShareOneBatch() throws {
        var harness = try JournalHarness()
        harness.append(Request(term: Term(1), votedFor: NodeID(1), entries: [Request.item(1, 1, [1])]))
        harness.flush()
        harness.append(
            Request(
                term: Term(2), votedFor: NodeID(2), truncateAfter: .zero,
                entries: [Request.item(1, 2, [2]), Request.item(2, 2, [3])]))
        harness.submit()
        let writes = harness.effects.filter { if case .write = $0.operation { true } else { false } }
        XCTAssertEqual(writes.count, 1)
        _ = harness.performOne()
        var (old, new) = (0, 0)
        for image in harness.disk.crashImages(.fine) {
            let found = try recovered(from: image)
            if found == harness.states[1] { old += 1 } else if found == harness.states[2] { new += 1 }
            try require(found == harness.states[1] || found == harness.states[2])
        }
        XCTAssertGreaterThan(old, 10)
        XCTAssertGreaterThan(new, 0)
    }

    func testTrap37_segmentHeadersRepeatTermVoteAndSnapshot() throws {
        var harness = try JournalHarness()
        harness.append(Request(term: Term(4), votedFor: NodeID(2)))
        for _ in 0..<80 {
            harness.append(1, bytes: 100, term: 4)
            harness.flush()
        }
        let headers = harness.journal.segments.dropFirst().map { $0.header }
        XCTAssertGreaterThanOrEqual(headers.count, 2)
        assertAll(headers) { $0.term == Term(4) && $0.votedFor == NodeID(2) }
        // An unreadable install record is an error. Unknown kinds that may be skipped are skipped.
        for (kind, expected) in [(4, .truncated), (200, nil), (100, .unsupported)] as [(UInt32, ByteDecodingError?)] {
            var bytes: [UInt8] = []
            bytes.append(uint32: kind)
            bytes.append(uint32: 3)
            bytes += [1, 2, 3]
            var reader = ByteReader(bytes.span.bytes)
            var failure: ByteDecodingError?
            do throws(ByteDecodingError) { _ = try RecordCodec.next(&reader) } catch { failure = error }
            XCTAssertEqual(failure, expected)
        }
    }

    func testTrap40_truncationIsDurableAndExact() throws {
        for kept in 0...5 as ClosedRange<UInt64> {
            for follows in [false, true] {
                var harness = try JournalHarness()
                harness.append(5)
                harness.flush()
                var request = Request(term: Term(2), truncateAfter: LogIndex(kept))
                if follows { request.entries = [Request.item(kept + 1, 2, [8])] }
                harness.append(request)
                harness.flush()
                let found = try recovered(from: harness.disk.durableCopy())
                XCTAssertEqual(found, harness.last)
                XCTAssertEqual(found.entries.count, Int(kept) + (follows ? 1 : 0))
                XCTAssertEqual(harness.journal.lastIndex, LogIndex(UInt64(found.entries.count)))
            }
        }
        // The truncation also covers entries that are pending or in flight.
        var harness = try JournalHarness()
        harness.append(5)
        harness.submit()
        harness.append(3)
        harness.append(Request(truncateAfter: LogIndex(6)))
        harness.append(Request(truncateAfter: LogIndex(2), entries: [Request.item(3, 2, [1])]))
        harness.performAll()
        harness.flush()
        XCTAssertEqual(try recovered(from: harness.disk.durableCopy()), harness.last)
        XCTAssertEqual(harness.last.entries.count, 3)
    }

    func testTrap41_damageInTheMiddleIsNeverTruncated() throws {
        let harness = try DamageTests.journal(hasSyncMarker: true)
        for segment in harness.journal.segments {
            for batch in DamageTests.batches(harness.disk, segment.name) {
                for position in [batch.lowerBound, batch.lowerBound + 90, batch.upperBound - 20] {
                    var disk = harness.disk
                    disk.overwriteDurably(segment.name) { $0[position] ^= 0x10 }
                    let before = disk.contents(segment.name)
                    var visitor = Recovered()
                    do throws(JournalError) {
                        _ = try Journal.recover(
                            from: &disk, node: JournalHarness.node, configuration: JournalHarness.configuration(),
                            seed: 1, visitor: &visitor)
                        XCTFail("a damaged batch at \(position) was accepted")
                    } catch {
                        guard case .corrupt(segment.name, batch.lowerBound, _) = error else {
                            XCTFail("\(error)")
                            continue
                        }
                        XCTAssertEqual(error.code, "corrupt")
                    }
                    XCTAssertEqual(disk.contents(segment.name), before)
                }
            }
        }
    }

    func testTrap42_failedSyncIsNeverRetried() throws {
        var harness = try JournalHarness()
        harness.append(1)
        harness.flush()
        harness.append(1)
        harness.disk.script.failing = (.sync, .failed(code: 5))
        harness.flush()
        guard case .poisoned = harness.progress.last else {
            XCTFail("\(harness.progress)")
            return
        }
        let syncs = harness.disk.script.recordedCalls.filter { $0 == .sync }.count
        harness.append(1)
        harness.flush()
        harness.wait(.seconds(100))
        harness.stop()
        assertEmpty(harness.effects)
        XCTAssertEqual(harness.journal.deadline, .never)
        XCTAssertEqual(harness.disk.script.recordedCalls.filter { $0 == .sync }.count, syncs)
        XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
    }

    func testTrap42_preallocatedSegmentWithAFailedSyncIsNotUsed() throws {
        var harness = try JournalHarness()
        harness.append(10, bytes: 100)
        harness.submit()
        // The sync of the batch, then that of the first preallocation step.
        while harness.journal.flushed == .zero { _ = harness.performOne() }
        harness.disk.script.failing = (.sync, .failed(code: 5))
        let file = harness.disk.nextFileNumber
        harness.performAll()
        XCTAssertNil(harness.journal.failure)
        for _ in 0..<100 {
            harness.append(1, bytes: 100)
            harness.flush()
            harness.wait(.milliseconds(300))
        }
        XCTAssertGreaterThan(harness.journal.segments.count, 2)
        assertNone(harness.disk.fileNames, "the file whose sync failed is still in use") {
            harness.disk.fileNumber($0) == file
        }
        XCTAssertEqual(try recovered(from: harness.disk.durableCopy()), harness.last)
    }

    func testTrap42_recoveryRewritesTheLastSegment() throws {
        var harness = try JournalHarness()
        harness.append(1)
        harness.flush()
        harness.append(1)
        harness.submit()
        _ = harness.performOne()
        // The process is killed between the write and the sync. The next one finds the batch in the cache.
        var disk = harness.disk
        let inode = disk.fileNumber(harness.journal.segments[0].name)
        // Another sync of the old file would not write anything.
        disk.discardPendingWrites(of: harness.journal.segments[0].name)
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &disk, node: JournalHarness.node, configuration: JournalHarness.configuration(), seed: 3,
            visitor: &visitor)
        XCTAssertEqual(visitor, harness.last)
        XCTAssertEqual(visitor.entries.count, 2)
        XCTAssertNotEqual(disk.fileNumber(harness.journal.segments[0].name), inode)
        XCTAssertEqual(try recovered(from: disk.durableCopy()), visitor)
    }

    func testTrap42_recoveryRewritesTheCleanShutdownMarker() throws {
        var harness = try JournalHarness()
        harness.append(2)
        harness.flush()
        harness.journal.stop(now: harness.now, into: &harness.effects)
        _ = harness.performOne()
        // The sync of the shutdown marker failed, its page was marked as clean, and the process ended.
        let name = harness.journal.segments[0].name
        let inode = try XCTUnwrap(harness.disk.fileNumber(name))
        harness.disk.discardPendingWrites(of: name)
        let expected = harness.last
        try harness.reopen()
        XCTAssertEqual(harness.disk.fileNumber(name), inode)
        XCTAssertEqual(harness.disk.durableCopy().contents(name), harness.disk.contents(name))
        XCTAssertEqual(harness.last, expected)
        harness.append(1)
        harness.flush()
        XCTAssertEqual(try recovered(from: harness.disk.durableCopy()), harness.last)
    }

    func testTrap42_recoverySyncsDirectoryEntries() throws {
        var harness = try JournalHarness()
        harness.append(2)
        harness.stop()
        try harness.reopen()
        harness.append(1)
        harness.submit()
        _ = harness.performOne()
        _ = harness.performOne()
        // The batch after the shutdown marker is torn. Recovery truncates it, and is killed before it has synced the
        // directory.
        let name = harness.journal.segments[0].name
        harness.disk.overwriteDurably(name) { $0[harness.journal.segments[0].end + 100] ^= 1 }
        var visitor = Recovered()
        harness.disk.script.failing = (.syncDirectory, .failed(code: 5))
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &harness.disk, node: JournalHarness.node, configuration: JournalHarness.configuration(), seed: 3,
                visitor: &visitor)
            XCTFail("the directory was not synced")
        } catch { XCTAssertEqual(error.code, "io_error") }
        // The journal ends cleanly but is not durable.
        try harness.reopen()
        harness.append(1)
        harness.flush()
        XCTAssertEqual(try recovered(from: harness.disk.durableCopy()), harness.last)
    }

    func testTrap43_failedJournalStaysFailedWhenSpaceReturns() throws {
        var harness = try JournalHarness()
        harness.append(1)
        harness.flush()
        harness.append(1)
        harness.disk.script.failing = (.write, .outOfSpace)
        harness.flush()
        guard case .poisoned(let failure) = harness.progress.last else {
            XCTFail("\(harness.progress)")
            return
        }
        XCTAssertEqual(failure.result, .outOfSpace)
        harness.append(1)
        harness.flush()
        harness.wait(.seconds(100))
        assertEmpty(harness.effects)
        XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
    }

    func testTrap44_batchLengthNeedsAValidHeaderChecksum() throws {
        let harness = try DamageTests.journal(hasSyncMarker: true)
        let segment = harness.journal.segments[0]
        let batches = DamageTests.batches(harness.disk, segment.name)
        // A length that would hide all following batches. They are found anyway.
        for length in [0, 8, UInt32(segment.size - batches[1].lowerBound - 96), .max - 7] as [UInt32] {
            var disk = harness.disk
            disk.overwriteDurably(segment.name) { $0.overwrite(uint32: length, at: batches[1].lowerBound + 88) }
            do throws(JournalError) {
                _ = try recovered(from: disk)
                XCTFail("a length of \(length) was accepted")
            } catch {
                guard case .corrupt(segment.name, batches[1].lowerBound, _) = error else {
                    XCTFail("\(error)")
                    continue
                }
            }
        }
    }
}
