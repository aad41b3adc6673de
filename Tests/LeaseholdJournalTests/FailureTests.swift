import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

/// Failing system calls, full disks, and directories of other nodes.
struct FailureTests {
    @Test func failedPreallocationIsNotFatal() throws {
        var rig = try Rig()
        rig.append(10, bytes: 100)
        rig.disk.script.failing = (.fill, .outOfSpace)
        rig.flush()
        #expect(rig.journal.failure == nil && rig.journal.isDiskLow)
        #expect(!rig.disk.fileNames.contains("journal/spare.tmp"), "the unfinished file remains")
        rig.append(1)
        rig.flush()
        #expect(rig.journal.flushed == PersistNumber(2), "the current segment must stay usable")
        #expect(rig.journal.deadline <= rig.now + .seconds(1))
        rig.wait(.seconds(2))
        #expect(!rig.journal.isDiskLow)
        for _ in 0..<60 {
            rig.append(1, bytes: 100)
            rig.flush()
        }
        #expect(rig.journal.flushed == PersistNumber(62))
        #expect(try recovered(from: rig.disk) == rig.last)
        #expect(rig.violations.isEmpty)
    }

    @Test func batchWaitsForDiskSpace() throws {
        var rig = try Rig()
        rig.append(10, bytes: 100)
        rig.flush()
        rig.append(40, bytes: 100)
        for _ in 0..<6 {
            rig.disk.script.failing = (.fill, .outOfSpace)
            rig.flush()
            #expect(rig.journal.flushed == PersistNumber(1) && rig.journal.isDiskLow)
            rig.now = rig.journal.deadline
            rig.journal.tick(now: rig.now, into: &rig.effects)
        }
        rig.disk.script.failing = nil
        rig.performAll()
        // However long the disk was full, free space is noticed within two seconds.
        if rig.journal.flushed == PersistNumber(1) { rig.wait(.seconds(2)) }
        #expect(rig.journal.flushed == PersistNumber(2))
        #expect(try recovered(from: rig.disk) == rig.last)
        #expect(rig.violations.isEmpty)
    }

    /// Creates a journal in which this many preallocations have failed, without a waiting batch.
    private func outOfSpace(attempts: Int) throws -> (rig: Rig, waits: [Nanoseconds]) {
        var rig = try Rig(segmentBytes: 16_384)
        var waits: [Nanoseconds] = []
        rig.append(40, bytes: 100)
        rig.disk.script.failing = (.fill, .outOfSpace)
        var attempted = rig.now
        rig.flush()
        rig.wait()
        for _ in 1..<attempts {
            waits.append(rig.journal.deadline - attempted)
            rig.now = rig.journal.deadline
            attempted = rig.now
            rig.disk.script.failing = (.fill, .outOfSpace)
            rig.journal.tick(now: rig.now, into: &rig.effects)
            #expect(rig.effects.count == 3 && rig.journal.isDiskLow, "the retry has not succeeded yet")
            rig.performAll()
            #expect(rig.effects.isEmpty && rig.journal.isDiskLow)
        }
        rig.disk.script.failing = nil
        return (rig, waits)
    }

    @Test func preallocationRetriesBackOff() throws {
        var (rig, waits) = try outOfSpace(attempts: 9)
        #expect(waits == [1, 2, 4, 8, 16, 32, 32, 32].map { .seconds($0) })
        // The disk has space again. This is noticed without any write, but only after the whole segment is
        // preallocated.
        rig.now = rig.journal.deadline
        rig.journal.tick(now: rig.now, into: &rig.effects)
        var steps = 0
        while rig.journal.isDiskLow, rig.performOne() { steps += 1 }
        #expect(steps == 9, "one creation, then four writes and syncs")
        #expect(!rig.journal.isDiskLow && rig.effects.isEmpty && rig.journal.deadline == .never)
        #expect(rig.violations.isEmpty)
    }

    @Test(arguments: [.zero, .seconds(1), .seconds(3)] as [Nanoseconds])
    func waitingBatchHastensTheNextRetry(later: Nanoseconds) throws {
        var (rig, _) = try outOfSpace(attempts: 7)
        let failed = rig.now
        #expect(rig.journal.deadline == failed + .seconds(32))
        rig.now = failed + later
        rig.append(100, bytes: 100)
        rig.flush()
        if later < .seconds(2) {
            #expect(rig.journal.flushed == PersistNumber(1) && rig.journal.deadline == failed + .seconds(2))
            rig.wait(rig.journal.deadline - rig.now)
        }
        #expect(rig.journal.flushed == PersistNumber(2) && !rig.journal.isDiskLow)
        #expect(try recovered(from: rig.disk, segmentBytes: 16_384) == rig.last)
        #expect(rig.violations.isEmpty)
    }

    /// Acquires are refused while the disk is low, so they never become a waiting batch.
    @Test(arguments: [.zero, .seconds(1), .seconds(3)] as [Nanoseconds])
    func refusedRequestHastensTheNextRetry(later: Nanoseconds) throws {
        var (rig, _) = try outOfSpace(attempts: 7)
        let failed = rig.now
        rig.now = failed + later
        rig.journal.requestSpaceCheck()
        #expect(rig.journal.deadline == failed + .seconds(2))
        rig.wait(max(.zero, rig.journal.deadline - rig.now))
        #expect(!rig.journal.isDiskLow && rig.journal.deadline == .never)
        // With free space, there is nothing to check.
        rig.journal.requestSpaceCheck()
        #expect(rig.journal.deadline == .never)
        #expect(rig.violations.isEmpty)
    }

    @Test func renameIsRetriedOnAFullDisk() throws {
        var rig = try Rig()
        rig.append(10, bytes: 100)
        rig.flush()
        rig.append(40, bytes: 100)
        rig.disk.script.failing = (.rename, .outOfSpace)
        rig.flush()
        #expect(rig.journal.failure == nil && rig.journal.isDiskLow && rig.journal.flushed == PersistNumber(1))
        rig.now = rig.now + .seconds(2)
        rig.journal.tick(now: rig.now, into: &rig.effects)
        #expect(rig.journal.isDiskLow, "the retry has not succeeded yet")
        rig.performAll()
        #expect(rig.journal.flushed == PersistNumber(2) && !rig.journal.isDiskLow)
        #expect(try recovered(from: rig.disk) == rig.last)
    }

    @Test func diskIsLowWhenOnlyTheReserveIsLeft() throws {
        var rig = try Rig { ($0.budgetBytes, $0.reserveBytes) = (20_000, 5_000) }
        var wentLowAt: Int?
        for _ in 0..<200 {
            rig.append(1, bytes: 100)
            rig.flush()
            if rig.journal.isDiskLow, wentLowAt == nil { wentLowAt = rig.journal.usedBytes }
        }
        let low = try #require(wentLowAt)
        #expect((15_000...16_000).contains(low), "\(low)")
        #expect(rig.journal.flushed == PersistNumber(200), "the journal must continue")
    }

    @Test(arguments: [.write, .sync, .rename, .syncDirectory] as [DiskCall])
    func failedBatchOperationsStopTheJournal(call: DiskCall) throws {
        var rig = try Rig()
        rig.append(10, bytes: 100)
        rig.flush()
        // Large enough for a new segment, so that all calls are made.
        rig.append(40, bytes: 100)
        rig.submit()
        while rig.disk.script.recordedCalls.last != .fill, rig.performOne() {}
        while case .fill = rig.effects.first?.operation { _ = rig.performOne() }
        // Skip the syncs of the preallocated segment. Their failures are not fatal.
        while case .sync = rig.effects.first?.operation, rig.effects.count == 1 {
            _ = rig.performOne()
            while case .fill = rig.effects.first?.operation { _ = rig.performOne() }
        }
        rig.disk.script.failing = (call, .failed(code: 5))
        rig.performAll()
        guard case .poisoned(let failure) = rig.progress.last else {
            Issue.record("\(rig.progress)")
            return
        }
        #expect(rig.journal.failure == failure && failure.result == .failed(code: 5))
        #expect(rig.journal.flushed == PersistNumber(1))
    }

    @Test func directoryOfAnotherNodeIsRejected() throws {
        let rig = try DamageTests.journal(hasSyncMarker: true)
        var visitor = Recovered()
        var disk = rig.disk
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &disk, node: NodeID(4), configuration: Rig.configuration(), seed: 1, visitor: &visitor)
            Issue.record("no error was thrown")
        } catch { #expect(error.code == "wrong_identity") }

        // A segment of another incarnation next to this identity file.
        var mixed = rig.disk
        mixed.overwriteDurably("identity") {
            $0 = DirectoryIdentity(node: Rig.node, incarnation: Incarnation(77)).encode()
        }
        do throws(JournalError) {
            _ = try recovered(from: mixed)
            Issue.record("no error was thrown")
        } catch { #expect(error.code == "wrong_identity") }
    }

    @Test func clusterIDIsSetOnce() throws {
        let cluster = ClusterID(high: 1, low: 2)
        var rig = try Rig()
        rig.append(Request(term: Term(1), votedFor: NodeID(1)))
        rig.flush()
        rig.journal.setCluster(cluster)
        rig.append(1)
        rig.flush()
        let disk = rig.disk
        try rig.reopen()
        #expect(rig.journal.identity.cluster == cluster)
        for (cluster, isAccepted) in [(cluster, true), (ClusterID(high: 9, low: 9), false)] {
            var copy = disk
            var visitor = Recovered()
            do throws(JournalError) {
                _ = try Journal.recover(
                    from: &copy, node: Rig.node, cluster: cluster, configuration: Rig.configuration(), seed: 1,
                    visitor: &visitor)
                #expect(isAccepted)
            } catch {
                #expect(!isAccepted && error.code == "wrong_identity")
            }
        }
    }

    @Test func initializedDirectoryIsNotInitializedAgain() throws {
        var rig = try Rig()
        do throws(JournalError) {
            try JournalDirectory.initialize(
                on: &rig.disk, identity: DirectoryIdentity(node: Rig.node, incarnation: Rig.incarnation),
                configuration: Rig.configuration(), seed: 1)
            Issue.record("the directory was created twice")
        } catch { #expect(error == .alreadyInitialized) }
        var empty = SimulatedDisk()
        #expect(try JournalDirectory.identity(on: &empty) == nil)
        do throws(JournalError) {
            _ = try recovered(from: empty)
            Issue.record("no error was thrown")
        } catch { #expect(error == .notInitialized) }
    }

    @Test func newerFormatIsNotReportedAsDamage() throws {
        let rig = try DamageTests.journal(hasSyncMarker: true)
        let name = rig.journal.segments[0].name
        for (offset, length) in [(0, 128), (128, 96)] {
            var disk = rig.disk
            disk.overwriteDurably(name) { bytes in
                bytes[offset + 8] = 2
                bytes.overwrite(
                    uint32: CRC32C.checksum(Array(bytes[offset + 8..<offset + length])), at: offset + 4)
            }
            do throws(JournalError) {
                _ = try recovered(from: disk)
                Issue.record("no error was thrown")
            } catch {
                guard case .unsupported(name, offset, let reason) = error else {
                    Issue.record("\(error)")
                    continue
                }
                #expect(reason.contains("format 2, and this program reads formats 1 to 1: use a later version"))
                #expect(error.code == "not_supported" && error.description.contains(name))
            }
        }
    }

    @Test func newerIdentityFormatIsNotReportedAsDamage() throws {
        var rig = try Rig()
        let name = "identity"
        rig.disk.overwriteDurably(name) { bytes in
            bytes[8] = 2
            bytes.overwrite(uint32: CRC32C.checksum(Array(bytes[8...])), at: 4)
        }
        let error = #expect(throws: JournalError.self) { try JournalDirectory.identity(on: &rig.disk) }
        #expect(error?.code == "not_supported")
        #expect(error?.description.contains("identity format 2, and this program reads formats 1 to 1") == true)
    }
}
