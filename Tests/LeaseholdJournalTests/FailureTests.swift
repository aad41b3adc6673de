import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import Testing

/// Failing system calls, full disks, and directories of other nodes.
struct FailureTests {
    @Test func failedPreallocationIsNotFatal() throws {
        var harness = try JournalHarness()
        harness.append(10, bytes: 100)
        harness.disk.script.failing = (.fill, .outOfSpace)
        harness.flush()
        #expect(harness.journal.failure == nil && harness.journal.isDiskLow)
        #expect(!harness.disk.fileNames.contains("journal/spare.tmp"), "the unfinished file remains")
        harness.append(1)
        harness.flush()
        #expect(harness.journal.flushed == PersistNumber(2), "the current segment must stay usable")
        #expect(harness.journal.deadline <= harness.now + .seconds(1))
        harness.wait(.seconds(2))
        #expect(!harness.journal.isDiskLow)
        for _ in 0..<60 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        #expect(harness.journal.flushed == PersistNumber(62))
        #expect(try recovered(from: harness.disk) == harness.last)
        #expect(harness.violations.isEmpty)
    }

    /// A leader whose batch waits for a segment gives up its leadership, so a tenant could cause elections.
    @Test func preallocationKeepsUpWithLargeBatches() throws {
        var harness = try JournalHarness(segmentBytes: 256 << 10)
        for _ in 0..<40 {
            harness.append(1, bytes: 16 << 10)
            harness.flush()
        }
        #expect(harness.journal.marks.contains(.segmentRolledOver))
        #expect(!harness.journal.marks.contains(.batchAwaitedSegment) && harness.violations.isEmpty)
    }

    @Test func batchWaitsForDiskSpace() throws {
        var harness = try JournalHarness()
        harness.append(10, bytes: 100)
        harness.flush()
        harness.append(40, bytes: 100)
        for _ in 0..<6 {
            harness.disk.script.failing = (.fill, .outOfSpace)
            harness.flush()
            #expect(harness.journal.flushed == PersistNumber(1) && harness.journal.isDiskLow)
            harness.now = harness.journal.deadline
            harness.journal.tick(now: harness.now, into: &harness.effects)
        }
        harness.disk.script.failing = nil
        harness.performAll()
        // However long the disk was full, free space is noticed within two seconds.
        if harness.journal.flushed == PersistNumber(1) { harness.wait(.seconds(2)) }
        #expect(harness.journal.flushed == PersistNumber(2))
        #expect(try recovered(from: harness.disk) == harness.last)
        #expect(harness.violations.isEmpty)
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
            #expect(harness.effects.count == 3 && harness.journal.isDiskLow, "the retry has not succeeded yet")
            harness.performAll()
            #expect(harness.effects.isEmpty && harness.journal.isDiskLow)
        }
        harness.disk.script.failing = nil
        return (harness, waits)
    }

    @Test func preallocationRetriesBackOff() throws {
        var (harness, waits) = try outOfSpace(attempts: 9)
        #expect(waits == [1, 2, 4, 8, 16, 32, 32, 32].map { .seconds($0) })
        // The disk has space again. This is noticed without any write, but only after the whole segment is
        // preallocated.
        harness.now = harness.journal.deadline
        harness.journal.tick(now: harness.now, into: &harness.effects)
        var steps = 0
        while harness.journal.isDiskLow, harness.performOne() { steps += 1 }
        #expect(steps == 9, "one creation, then four writes and syncs")
        #expect(!harness.journal.isDiskLow && harness.effects.isEmpty && harness.journal.deadline == .never)
        #expect(harness.violations.isEmpty)
    }

    @Test(arguments: [.zero, .seconds(1), .seconds(3)] as [Nanoseconds])
    func waitingBatchHastensTheNextRetry(later: Nanoseconds) throws {
        var (harness, _) = try outOfSpace(attempts: 7)
        let failed = harness.now
        #expect(harness.journal.deadline == failed + .seconds(32))
        harness.now = failed + later
        harness.append(100, bytes: 100)
        harness.flush()
        if later < .seconds(2) {
            #expect(harness.journal.flushed == PersistNumber(1) && harness.journal.deadline == failed + .seconds(2))
            harness.wait(harness.journal.deadline - harness.now)
        }
        #expect(harness.journal.flushed == PersistNumber(2) && !harness.journal.isDiskLow)
        #expect(try recovered(from: harness.disk, segmentBytes: 16_384) == harness.last)
        #expect(harness.violations.isEmpty)
    }

    /// Acquires are refused while the disk is low, so they never become a waiting batch.
    @Test(arguments: [.zero, .seconds(1), .seconds(3)] as [Nanoseconds])
    func refusedRequestHastensTheNextRetry(later: Nanoseconds) throws {
        var (harness, _) = try outOfSpace(attempts: 7)
        let failed = harness.now
        harness.now = failed + later
        harness.journal.requestSpaceCheck()
        #expect(harness.journal.deadline == failed + .seconds(2))
        harness.wait(max(.zero, harness.journal.deadline - harness.now))
        #expect(!harness.journal.isDiskLow && harness.journal.deadline == .never)
        // With free space, there is nothing to check.
        harness.journal.requestSpaceCheck()
        #expect(harness.journal.deadline == .never)
        #expect(harness.violations.isEmpty)
    }

    @Test func renameIsRetriedOnAFullDisk() throws {
        var harness = try JournalHarness()
        harness.append(10, bytes: 100)
        harness.flush()
        harness.append(40, bytes: 100)
        harness.disk.script.failing = (.rename, .outOfSpace)
        harness.flush()
        #expect(
            harness.journal.failure == nil && harness.journal.isDiskLow && harness.journal.flushed == PersistNumber(1))
        harness.now = harness.now + .seconds(2)
        harness.journal.tick(now: harness.now, into: &harness.effects)
        #expect(harness.journal.isDiskLow, "the retry has not succeeded yet")
        harness.performAll()
        #expect(harness.journal.flushed == PersistNumber(2) && !harness.journal.isDiskLow)
        #expect(try recovered(from: harness.disk) == harness.last)
    }

    @Test func diskIsLowWhenOnlyTheReserveIsLeft() throws {
        var harness = try JournalHarness { ($0.budgetBytes, $0.reserveBytes) = (20_000, 5_000) }
        var wentLowAt: Int?
        for _ in 0..<200 {
            harness.append(1, bytes: 100)
            harness.flush()
            if harness.journal.isDiskLow, wentLowAt == nil { wentLowAt = harness.journal.usedBytes }
        }
        let low = try #require(wentLowAt)
        #expect((15_000...16_000).contains(low), "\(low)")
        #expect(harness.journal.flushed == PersistNumber(200), "the journal must continue")
    }

    @Test(arguments: [.write, .sync, .rename, .syncDirectory] as [DiskCall])
    func failedBatchOperationsStopTheJournal(call: DiskCall) throws {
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
            Issue.record("\(harness.progress)")
            return
        }
        #expect(harness.journal.failure == failure && failure.result == .failed(code: 5))
        #expect(harness.journal.flushed == PersistNumber(1))
    }

    @Test func directoryOfAnotherNodeIsRejected() throws {
        let harness = try DamageTests.journal(hasSyncMarker: true)
        var visitor = Recovered()
        var disk = harness.disk
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &disk, node: NodeID(4), configuration: JournalHarness.configuration(), seed: 1, visitor: &visitor)
            Issue.record("no error was thrown")
        } catch { #expect(error.code == "wrong_cluster") }

        // A segment of another incarnation next to this identity file.
        var mixed = harness.disk
        mixed.overwriteDurably("identity") {
            $0 = DirectoryIdentity(node: JournalHarness.node, incarnation: Incarnation(77)).encode()
        }
        do throws(JournalError) {
            _ = try recovered(from: mixed)
            Issue.record("no error was thrown")
        } catch { #expect(error.code == "wrong_cluster") }
    }

    @Test func clusterIDIsSetOnce() throws {
        let cluster = ClusterID(high: 1, low: 2)
        var harness = try JournalHarness()
        harness.append(Request(term: Term(1), votedFor: NodeID(1)))
        harness.flush()
        harness.journal.setCluster(cluster)
        harness.append(1)
        harness.flush()
        let disk = harness.disk
        try harness.reopen()
        #expect(harness.journal.identity.cluster == cluster)
        for (cluster, isAccepted) in [(cluster, true), (ClusterID(high: 9, low: 9), false)] {
            var copy = disk
            var visitor = Recovered()
            do throws(JournalError) {
                _ = try Journal.recover(
                    from: &copy, node: JournalHarness.node, cluster: cluster,
                    configuration: JournalHarness.configuration(), seed: 1,
                    visitor: &visitor)
                #expect(isAccepted)
            } catch {
                #expect(!isAccepted && error.code == "wrong_cluster")
            }
        }
    }

    @Test func initializedDirectoryIsNotInitializedAgain() throws {
        var harness = try JournalHarness()
        do throws(JournalError) {
            try JournalDirectory.initialize(
                on: &harness.disk,
                identity: DirectoryIdentity(node: JournalHarness.node, incarnation: JournalHarness.incarnation),
                configuration: JournalHarness.configuration(), seed: 1)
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
        let harness = try DamageTests.journal(hasSyncMarker: true)
        let name = harness.journal.segments[0].name
        for (offset, length) in [(0, 128), (128, 96)] {
            var disk = harness.disk
            disk.overwriteDurably(name) { bytes in
                bytes[offset + 8] = 3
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
                #expect(reason.contains("format 3, and this program reads formats 2 to 2: use a later version"))
                #expect(error.code == "not_supported" && error.description.contains(name))
            }
        }
    }

    @Test(arguments: [(1, "it was written before the first release"), (3, "use a later version of it")])
    func otherIdentityFormatIsNotReportedAsDamage(format: Int, advice: String) throws {
        var harness = try JournalHarness()
        let name = "identity"
        harness.disk.overwriteDurably(name) { bytes in
            bytes[8] = UInt8(format)
            bytes.overwrite(uint32: CRC32C.checksum(Array(bytes[8...])), at: 4)
        }
        let error = #expect(throws: JournalError.self) { try JournalDirectory.identity(on: &harness.disk) }
        #expect(error?.code == "not_supported")
        let reason = "identity format \(format), and this program reads formats 2 to 2: \(advice)"
        #expect(error?.description.contains(reason) == true)
    }
}
