import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

/// Failing system calls, full disks, and directories of other nodes.
final class FailureTests: XCTestCase {
    func testFailedPreallocationIsNotFatal() throws {
        var harness = try JournalHarness()
        harness.append(10, bytes: 100)
        harness.disk.script.failing = (.fill, .outOfSpace)
        harness.flush()
        XCTAssertNil(harness.journal.failure)
        XCTAssertTrue(harness.journal.isDiskLow)
        assertNotContains(harness.disk.fileNames, "journal/spare.tmp", "the unfinished file remains")
        harness.append(1)
        harness.flush()
        XCTAssertEqual(harness.journal.flushed, PersistNumber(2), "the current segment must stay usable")
        XCTAssertLessThanOrEqual(harness.journal.deadline, harness.now + .seconds(1))
        harness.wait(.seconds(2))
        XCTAssertFalse(harness.journal.isDiskLow)
        for _ in 0..<60 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        XCTAssertEqual(harness.journal.flushed, PersistNumber(62))
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
        assertEmpty(harness.violations)
    }

    /// A leader whose batch waits for a segment gives up its leadership, so a tenant could cause elections.
    func testPreallocationKeepsUpWithLargeBatches() throws {
        var harness = try JournalHarness(segmentBytes: 256 << 10)
        for _ in 0..<40 {
            harness.append(1, bytes: 16 << 10)
            harness.flush()
        }
        assertContains(harness.journal.marks, .segmentRolledOver)
        assertNotContains(harness.journal.marks, .batchAwaitedSegment)
        assertEmpty(harness.violations)
    }

    func testBatchWaitsForDiskSpace() throws {
        var harness = try JournalHarness()
        harness.append(10, bytes: 100)
        harness.flush()
        harness.append(40, bytes: 100)
        for _ in 0..<6 {
            harness.disk.script.failing = (.fill, .outOfSpace)
            harness.flush()
            XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
            XCTAssertTrue(harness.journal.isDiskLow)
            harness.now = harness.journal.deadline
            harness.journal.tick(now: harness.now, into: &harness.effects)
        }
        harness.disk.script.failing = nil
        harness.performAll()
        // However long the disk was full, free space is noticed within two seconds.
        if harness.journal.flushed == PersistNumber(1) { harness.wait(.seconds(2)) }
        XCTAssertEqual(harness.journal.flushed, PersistNumber(2))
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
        assertEmpty(harness.violations)
    }

    /// Creates a journal in which this many preallocations have failed, without a waiting batch.
    private func outOfSpace(attempts: Int) throws -> (harness: JournalHarness, waits: [Nanoseconds]) {
        var harness = try JournalHarness(segmentBytes: 16_384)
        var waits: [Nanoseconds] = []
        harness.append(18, bytes: 100)
        harness.disk.script.failing = (.fill, .outOfSpace)
        var attempted = harness.now
        harness.flush()
        harness.wait()
        for _ in 1..<attempts {
            waits.append(harness.journal.deadline - attempted)
            harness.now = harness.journal.deadline
            attempted = harness.now
            harness.disk.script.failing = (.fill, .outOfSpace)
            harness.journal.tick(now: harness.now, into: &harness.effects)
            XCTAssertEqual(harness.effects.count, 3, "the retry has not succeeded yet")
            XCTAssertTrue(harness.journal.isDiskLow, "the retry has not succeeded yet")
            harness.performAll()
            assertEmpty(harness.effects)
            XCTAssertTrue(harness.journal.isDiskLow)
        }
        harness.disk.script.failing = nil
        return (harness, waits)
    }

    func testPreallocationRetriesBackOff() throws {
        var (harness, waits) = try outOfSpace(attempts: 9)
        XCTAssertEqual(waits, [1, 2, 4, 8, 16, 32, 32, 32].map { .seconds($0) })
        // The disk has space again. This is noticed without any write, but only after the whole segment is
        // preallocated.
        harness.now = harness.journal.deadline
        harness.journal.tick(now: harness.now, into: &harness.effects)
        var steps = 0
        while harness.journal.isDiskLow, harness.performOne() { steps += 1 }
        XCTAssertEqual(steps, 9, "one creation, then four writes and syncs")
        XCTAssertFalse(harness.journal.isDiskLow)
        assertEmpty(harness.effects)
        XCTAssertEqual(harness.journal.deadline, .never)
        assertEmpty(harness.violations)
    }

    func testWaitingBatchHastensTheNextRetry() {
        let cases: [Nanoseconds] = [.zero, .seconds(1), .seconds(3)]
        forEachCase(cases) { later in
            var (harness, _) = try outOfSpace(attempts: 7)
            let failed = harness.now
            XCTAssertEqual(harness.journal.deadline, failed + .seconds(32))
            harness.now = failed + later
            harness.append(100, bytes: 100)
            harness.flush()
            if later < .seconds(2) {
                XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
                XCTAssertEqual(harness.journal.deadline, failed + .seconds(2))
                harness.wait(harness.journal.deadline - harness.now)
            }
            XCTAssertEqual(harness.journal.flushed, PersistNumber(2))
            XCTAssertFalse(harness.journal.isDiskLow)
            XCTAssertEqual(try recovered(from: harness.disk, segmentBytes: 16_384), harness.last)
            assertEmpty(harness.violations)
        }
    }

    /// Acquires are refused while the disk is low, so they never become a waiting batch.
    func testRefusedRequestHastensTheNextRetry() {
        let cases: [Nanoseconds] = [.zero, .seconds(1), .seconds(3)]
        forEachCase(cases) { later in
            var (harness, _) = try outOfSpace(attempts: 7)
            let failed = harness.now
            harness.now = failed + later
            harness.journal.requestSpaceCheck()
            XCTAssertEqual(harness.journal.deadline, failed + .seconds(2))
            harness.wait(max(.zero, harness.journal.deadline - harness.now))
            XCTAssertFalse(harness.journal.isDiskLow)
            XCTAssertEqual(harness.journal.deadline, .never)
            // With free space, there is nothing to check.
            harness.journal.requestSpaceCheck()
            XCTAssertEqual(harness.journal.deadline, .never)
            assertEmpty(harness.violations)
        }
    }

    func testRenameIsRetriedOnAFullDisk() throws {
        var harness = try JournalHarness()
        harness.append(10, bytes: 100)
        harness.flush()
        harness.append(40, bytes: 100)
        harness.disk.script.failing = (.rename, .outOfSpace)
        harness.flush()
        XCTAssertNil(harness.journal.failure)
        XCTAssertTrue(harness.journal.isDiskLow)
        XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
        harness.now = harness.now + .seconds(2)
        harness.journal.tick(now: harness.now, into: &harness.effects)
        XCTAssertTrue(harness.journal.isDiskLow, "the retry has not succeeded yet")
        harness.performAll()
        XCTAssertEqual(harness.journal.flushed, PersistNumber(2))
        XCTAssertFalse(harness.journal.isDiskLow)
        XCTAssertEqual(try recovered(from: harness.disk), harness.last)
    }

    func testDiskIsLowWhenOnlyTheReserveIsLeft() throws {
        var harness = try JournalHarness { ($0.budgetBytes, $0.reserveBytes) = (20_000, 5_000) }
        var wentLowAt: Int?
        for _ in 0..<200 {
            harness.append(1, bytes: 100)
            harness.flush()
            if harness.journal.isDiskLow, wentLowAt == nil { wentLowAt = harness.journal.usedBytes }
        }
        let low = try XCTUnwrap(wentLowAt)
        assertContains((15_000...16_000), low, "\(low)")
        XCTAssertEqual(harness.journal.flushed, PersistNumber(200), "the journal must continue")
    }

    func testFailedBatchOperationsStopTheJournal() {
        let cases: [DiskCall] = [.write, .sync, .rename, .syncDirectory]
        forEachCase(cases) { call in
            var harness = try JournalHarness()
            harness.append(10, bytes: 100)
            harness.flush()
            // Large enough for a new segment, so that all calls are made.
            harness.append(40, bytes: 100)
            harness.submit()
            while harness.disk.script.recordedCalls.last != .fill, harness.performOne() {}
            while case .fill = harness.effects.first?.operation { _ = harness.performOne() }
            // Skip the syncs of the preallocated segment. Their failures are not fatal.
            while case .sync = harness.effects.first?.operation, harness.effects.count == 1 {
                _ = harness.performOne()
                while case .fill = harness.effects.first?.operation { _ = harness.performOne() }
            }
            harness.disk.script.failing = (call, .failed(code: 5))
            harness.performAll()
            guard case .poisoned(let failure) = harness.progress.last else {
                XCTFail("\(harness.progress)")
                return
            }
            XCTAssertEqual(harness.journal.failure, failure)
            XCTAssertEqual(failure.result, .failed(code: 5))
            XCTAssertEqual(harness.journal.flushed, PersistNumber(1))
        }
    }

    func testDirectoryOfAnotherNodeIsRejected() throws {
        let harness = try DamageTests.journal(hasSyncMarker: true)
        var visitor = Recovered()
        var disk = harness.disk
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &disk, node: NodeID(4), configuration: JournalHarness.configuration(), seed: 1, visitor: &visitor)
            XCTFail("no error was thrown")
        } catch { XCTAssertEqual(error.code, "wrong_cluster") }

        // A segment of another incarnation next to this identity file.
        var mixed = harness.disk
        mixed.overwriteDurably("identity") {
            $0 = DirectoryIdentity(node: JournalHarness.node, incarnation: Incarnation(77)).encode()
        }
        do throws(JournalError) {
            _ = try recovered(from: mixed)
            XCTFail("no error was thrown")
        } catch { XCTAssertEqual(error.code, "wrong_cluster") }
    }

    func testClusterIDIsSetOnce() throws {
        let cluster = ClusterID(high: 1, low: 2)
        var harness = try JournalHarness()
        harness.append(Request(term: Term(1), votedFor: NodeID(1)))
        harness.flush()
        harness.journal.setCluster(cluster)
        harness.append(1)
        harness.flush()
        let disk = harness.disk
        try harness.reopen()
        XCTAssertEqual(harness.journal.identity.cluster, cluster)
        for (cluster, isAccepted) in [(cluster, true), (ClusterID(high: 9, low: 9), false)] {
            var copy = disk
            var visitor = Recovered()
            do throws(JournalError) {
                _ = try Journal.recover(
                    from: &copy, node: JournalHarness.node, cluster: cluster,
                    configuration: JournalHarness.configuration(), seed: 1,
                    visitor: &visitor)
                XCTAssertTrue(isAccepted)
            } catch {
                XCTAssertFalse(isAccepted)
                XCTAssertEqual(error.code, "wrong_cluster")
            }
        }
    }

    func testInitializedDirectoryIsNotInitializedAgain() throws {
        var harness = try JournalHarness()
        do throws(JournalError) {
            try JournalDirectory.initialize(
                on: &harness.disk,
                identity: DirectoryIdentity(node: JournalHarness.node, incarnation: JournalHarness.incarnation),
                configuration: JournalHarness.configuration(), seed: 1)
            XCTFail("the directory was created twice")
        } catch { XCTAssertEqual(error, .alreadyInitialized) }
        var empty = SimulatedDisk()
        XCTAssertNil(try JournalDirectory.identity(on: &empty))
        do throws(JournalError) {
            _ = try recovered(from: empty)
            XCTFail("no error was thrown")
        } catch { XCTAssertEqual(error, .notInitialized) }
    }

    func testNewerFormatIsNotReportedAsDamage() throws {
        let harness = try DamageTests.journal(hasSyncMarker: true)
        let name = harness.journal.segments[0].name
        for (offset, length) in [(0, 128), (224, 96)] {
            var disk = harness.disk
            disk.overwriteDurably(name) { bytes in
                bytes[offset + 8] = 4
                bytes.overwrite(
                    uint32: CRC32C.checksum(Array(bytes[offset + 8..<offset + length])), at: offset + 4)
            }
            do throws(JournalError) {
                _ = try recovered(from: disk)
                XCTFail("no error was thrown")
            } catch {
                guard case .unsupported(name, offset, let reason) = error else {
                    XCTFail("\(error)")
                    continue
                }
                assertContains(reason, "format 4, and this program reads formats 3 to 3: use a later version")
                XCTAssertEqual(error.code, "not_supported")
                assertContains(error.description, name)
            }
        }
    }

    func testOtherIdentityFormatIsNotReportedAsDamage() {
        let cases: [(format: Int, advice: String)] = [
            (2, "it was written before the first release"), (4, "use a later version of it"),
        ]
        forEachCase(cases) { format, advice in
            var harness = try JournalHarness()
            let name = "identity"
            harness.disk.overwriteDurably(name) { bytes in
                bytes[8] = UInt8(format)
                bytes.overwrite(uint32: CRC32C.checksum(Array(bytes[8...])), at: 4)
            }
            let error = assertThrows(JournalError.self) { try JournalDirectory.identity(on: &harness.disk) }
            XCTAssertEqual(error?.code, "not_supported")
            let reason = "identity format \(format), and this program reads formats 3 to 3: \(advice)"
            XCTAssertEqual(error?.description.contains(reason), true)
        }
    }
}
