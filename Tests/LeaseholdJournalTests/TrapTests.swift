import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

struct TrapTests {
    @Test func trap06_termVoteAndEntriesShareOneBatch() throws {
        var rig = try Rig()
        rig.append(Request(term: Term(1), votedFor: NodeID(1), entries: [Request.item(1, 1, [1])]))
        rig.flush()
        rig.append(
            Request(
                term: Term(2), votedFor: NodeID(2), truncateAfter: .zero,
                entries: [Request.item(1, 2, [2]), Request.item(2, 2, [3])]))
        rig.submit()
        let writes = rig.effects.filter { if case .write = $0.operation { true } else { false } }
        #expect(writes.count == 1)
        _ = rig.performOne()
        var (old, new) = (0, 0)
        for image in rig.disk.crashImages(.fine) {
            let found = try recovered(from: image)
            if found == rig.states[1] { old += 1 } else if found == rig.states[2] { new += 1 }
            try #require(found == rig.states[1] || found == rig.states[2])
        }
        #expect(old > 10 && new > 0)
    }

    @Test func trap37_segmentHeadersRepeatTermVoteAndSnapshot() throws {
        var rig = try Rig()
        rig.append(Request(term: Term(4), votedFor: NodeID(2)))
        for _ in 0..<80 {
            rig.append(1, bytes: 100, term: 4)
            rig.flush()
        }
        let headers = rig.journal.segments.dropFirst().map { $0.header }
        #expect(headers.count >= 2 && headers.allSatisfy { $0.term == Term(4) && $0.votedFor == NodeID(2) })
        // An unreadable install record is an error. Unknown kinds that may be skipped are skipped.
        for (kind, expected) in [(4, .truncated), (200, nil), (100, .unsupported)] as [(UInt32, ByteDecodingError?)] {
            var bytes: [UInt8] = []
            bytes.append(uint32: kind)
            bytes.append(uint32: 3)
            bytes += [1, 2, 3]
            var reader = ByteReader(bytes.span.bytes)
            var failure: ByteDecodingError?
            do throws(ByteDecodingError) { _ = try RecordCodec.next(&reader) } catch { failure = error }
            #expect(failure == expected)
        }
    }

    @Test func trap40_truncationIsDurableAndExact() throws {
        for kept in 0...5 as ClosedRange<UInt64> {
            for follows in [false, true] {
                var rig = try Rig()
                rig.append(5)
                rig.flush()
                var request = Request(term: Term(2), truncateAfter: LogIndex(kept))
                if follows { request.entries = [Request.item(kept + 1, 2, [8])] }
                rig.append(request)
                rig.flush()
                let found = try recovered(from: rig.disk.durableCopy())
                #expect(found == rig.last)
                #expect(found.entries.count == Int(kept) + (follows ? 1 : 0))
                #expect(rig.journal.lastIndex == LogIndex(UInt64(found.entries.count)))
            }
        }
        // The truncation also covers entries that are pending or in flight.
        var rig = try Rig()
        rig.append(5)
        rig.submit()
        rig.append(3)
        rig.append(Request(truncateAfter: LogIndex(6)))
        rig.append(Request(truncateAfter: LogIndex(2), entries: [Request.item(3, 2, [1])]))
        rig.performAll()
        rig.flush()
        #expect(try recovered(from: rig.disk.durableCopy()) == rig.last)
        #expect(rig.last.entries.count == 3)
    }

    @Test func trap41_damageInTheMiddleIsNeverTruncated() throws {
        let rig = try DamageTests.journal(hasSyncMarker: true)
        for segment in rig.journal.segments {
            // All batches except the last one with records and its sync marker.
            for batch in DamageTests.batches(rig.disk, segment.name).dropLast() {
                for position in [batch.lowerBound, batch.lowerBound + 90, batch.upperBound - 20] {
                    var disk = rig.disk
                    disk.overwriteDurably(segment.name) { $0[position] ^= 0x10 }
                    let before = disk.contents(segment.name)
                    var visitor = Recovered()
                    do throws(JournalError) {
                        _ = try Journal.recover(
                            from: &disk, node: Rig.node, configuration: Rig.configuration(), seed: 1, visitor: &visitor)
                        Issue.record("a damaged batch at \(position) was accepted")
                    } catch {
                        guard case .corrupt(segment.name, batch.lowerBound, _) = error else {
                            Issue.record("\(error)")
                            continue
                        }
                        #expect(error.code == "journal_corrupt")
                    }
                    #expect(disk.contents(segment.name) == before)
                }
            }
        }
    }

    @Test func trap42_failedSyncIsNeverRetried() throws {
        var rig = try Rig()
        rig.append(1)
        rig.flush()
        rig.append(1)
        rig.disk.script.failing = (.sync, .failed(code: 5))
        rig.flush()
        guard case .poisoned = rig.progress.last else {
            Issue.record("\(rig.progress)")
            return
        }
        let syncs = rig.disk.script.recordedCalls.filter { $0 == .sync }.count
        rig.append(1)
        rig.flush()
        rig.wait(.seconds(100))
        rig.stop()
        #expect(rig.effects.isEmpty && rig.journal.deadline == .never)
        #expect(rig.disk.script.recordedCalls.filter { $0 == .sync }.count == syncs)
        #expect(rig.journal.flushed == PersistNumber(1))
    }

    @Test func trap42_preallocatedSegmentWithAFailedSyncIsNotUsed() throws {
        var rig = try Rig()
        rig.append(10, bytes: 100)
        rig.submit()
        // The sync of the batch, then that of the first preallocation step.
        while rig.journal.flushed == .zero { _ = rig.performOne() }
        rig.disk.script.failing = (.sync, .failed(code: 5))
        let file = rig.disk.nextFileNumber
        rig.performAll()
        #expect(rig.journal.failure == nil)
        for _ in 0..<100 {
            rig.append(1, bytes: 100)
            rig.flush()
            rig.wait(.milliseconds(300))
        }
        #expect(rig.journal.segments.count > 2)
        #expect(
            !rig.disk.fileNames.contains { rig.disk.fileNumber($0) == file },
            "the file whose sync failed is still in use")
        #expect(try recovered(from: rig.disk.durableCopy()) == rig.last)
    }

    @Test func trap42_recoveryRewritesTheLastSegment() throws {
        var rig = try Rig()
        rig.append(1)
        rig.flush()
        rig.append(1)
        rig.submit()
        _ = rig.performOne()
        // The process is killed between the write and the sync. The next one finds the batch in the cache.
        var disk = rig.disk
        let inode = disk.fileNumber(rig.journal.segments[0].name)
        // Another sync of the old file would not write anything.
        disk.discardPendingWrites(of: rig.journal.segments[0].name)
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &disk, node: Rig.node, configuration: Rig.configuration(), seed: 3, visitor: &visitor)
        #expect(visitor == rig.last && visitor.entries.count == 2)
        #expect(disk.fileNumber(rig.journal.segments[0].name) != inode)
        #expect(try recovered(from: disk.durableCopy()) == visitor)
    }

    @Test func trap42_recoveryRewritesTheCleanShutdownMarker() throws {
        var rig = try Rig()
        rig.append(2)
        rig.flush()
        rig.journal.stop(now: rig.now, into: &rig.effects)
        _ = rig.performOne()
        // The sync of the shutdown marker failed, its page was marked as clean, and the process ended.
        let name = rig.journal.segments[0].name
        let inode = try #require(rig.disk.fileNumber(name))
        rig.disk.discardPendingWrites(of: name)
        let expected = rig.last
        try rig.reopen()
        #expect(rig.disk.fileNumber(name) == inode && rig.last == expected)
        rig.append(1)
        rig.flush()
        #expect(try recovered(from: rig.disk.durableCopy()) == rig.last)
    }

    @Test func trap42_recoverySyncsDirectoryEntries() throws {
        var rig = try Rig()
        rig.append(2)
        rig.stop()
        try rig.reopen()
        rig.append(1)
        rig.submit()
        _ = rig.performOne()
        _ = rig.performOne()
        // The batch after the shutdown marker is torn. Recovery truncates it, and is killed before it has synced the
        // directory.
        let name = rig.journal.segments[0].name
        rig.disk.overwriteDurably(name) { $0[rig.journal.segments[0].end + 100] ^= 1 }
        var visitor = Recovered()
        rig.disk.script.failing = (.syncDirectory, .failed(code: 5))
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &rig.disk, node: Rig.node, configuration: Rig.configuration(), seed: 3, visitor: &visitor)
            Issue.record("the directory was not synced")
        } catch { #expect(error.code == "io_error") }
        // The journal ends cleanly but is not durable.
        try rig.reopen()
        rig.append(1)
        rig.flush()
        #expect(try recovered(from: rig.disk.durableCopy()) == rig.last)
    }

    @Test func trap43_failedJournalStaysFailedWhenSpaceReturns() throws {
        var rig = try Rig()
        rig.append(1)
        rig.flush()
        rig.append(1)
        rig.disk.script.failing = (.write, .outOfSpace)
        rig.flush()
        guard case .poisoned(let failure) = rig.progress.last else {
            Issue.record("\(rig.progress)")
            return
        }
        #expect(failure.result == .outOfSpace)
        rig.append(1)
        rig.flush()
        rig.wait(.seconds(100))
        #expect(rig.effects.isEmpty && rig.journal.flushed == PersistNumber(1))
    }

    @Test func trap44_batchLengthNeedsAValidHeaderChecksum() throws {
        let rig = try DamageTests.journal(hasSyncMarker: true)
        let segment = rig.journal.segments[0]
        let batches = DamageTests.batches(rig.disk, segment.name)
        // A length that would hide all following batches. They are found anyway.
        for length in [0, 8, UInt32(segment.size - batches[1].lowerBound - 96), .max - 7] as [UInt32] {
            var disk = rig.disk
            disk.overwriteDurably(segment.name) { $0.overwrite(uint32: length, at: batches[1].lowerBound + 88) }
            do throws(JournalError) {
                _ = try recovered(from: disk)
                Issue.record("a length of \(length) was accepted")
            } catch {
                guard case .corrupt(segment.name, batches[1].lowerBound, _) = error else {
                    Issue.record("\(error)")
                    continue
                }
            }
        }
    }
}
