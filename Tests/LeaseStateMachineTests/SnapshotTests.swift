import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

final class SnapshotTests: XCTestCase {
    func testSnapshotRoundTrips() throws {
        let log = TestLog.varied
        for chunkBytes in [1, 50, 64 << 10] {
            let bytes = log.machine.snapshotBytes(chunkBytes: chunkBytes)
            let loaded = try StateMachine(snapshot: bytes)
            XCTAssertEqual(loaded.digest, log.machine.digest)
            assertEmpty(loaded.violations())
            XCTAssertEqual(loaded.appliedIndex, log.machine.appliedIndex)
            XCTAssertEqual(loaded.logTime, log.machine.logTime)
            XCTAssertEqual(loaded.nextDue, log.machine.nextDue)
            XCTAssertEqual(loaded.settings, log.machine.settings)
            XCTAssertEqual(loaded.snapshotBytes(chunkBytes: chunkBytes), bytes)
        }
        let empty = StateMachine()
        XCTAssertEqual(try StateMachine(snapshot: empty.snapshotBytes()).digest, empty.digest)
    }

    func testSnapshotPreservesTheOrderOfRemoval() throws {
        // Several instances and ended claims have the same log time. The order of their removal is not a function of
        // their contents.
        for order in [[1, 2, 3], [3, 1, 2]] as [[UInt64]] {
            var settings = Settings.newCluster
            settings.expirationsPerEntry = 1
            settings.retention = .seconds(2)
            var log = TestLog(settings: settings)
            for client in order { log.acquire("n\(client)", client, ttl: .milliseconds(500)) }
            log.pulse(after: .seconds(1))
            log.pulse()
            log.pulse()
            var loaded = log
            loaded.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
            for _ in 0..<4 {
                log.pulse(after: .seconds(2))
                loaded.pulse(after: .seconds(2))
                XCTAssertEqual(loaded.machine.digest, log.machine.digest)
                XCTAssertEqual(loaded.machine.snapshotBytes(), log.machine.snapshotBytes())
            }
            XCTAssertEqual(log.machine.instanceCount, 0)
            XCTAssertEqual(log.machine.endedClaimCount, 0)
        }
    }

    func testTruncatedSnapshotsThrowAndPiecesMayHaveAnySize() throws {
        let log = TestLog.varied
        let bytes = log.machine.snapshotBytes(chunkBytes: 100)
        for count in stride(from: 0, to: bytes.count, by: 7) {
            assertThrows(SnapshotError.self) { try StateMachine(snapshot: Array(bytes[..<count])) }
        }
        assertThrows(SnapshotError.self) { try StateMachine(snapshot: bytes + [0]) }
        for size in [1, 7, 19, 20, 21, 130] {
            var loader = SnapshotLoader(hashSeed: 1)
            for start in stride(from: 0, to: bytes.count, by: size) {
                try loader.load(bytes.span.bytes.extracting(start..<min(bytes.count, start + size)))
            }
            XCTAssertEqual(loader.position?.index, log.machine.appliedIndex)
            XCTAssertEqual(try loader.finish().digest, log.machine.digest)
        }
    }

    func testDamageIsReportedWithItsSectionAndOffset() throws {
        let bytes = TestLog.varied.machine.snapshotBytes()
        // The chunks of the position, the settings and the leases begin at known offsets.
        let chunks = SnapshotBytes(bytes).chunks
        let leases = 20 + chunks[0].payload.count + 20 + chunks[1].payload.count
        for index in [leases, leases + 19, leases + 20, leases + 90] {
            var damaged = bytes
            damaged[index] ^= 4
            do throws(SnapshotError) {
                _ = try StateMachine(snapshot: damaged)
                XCTFail("damage at \(index) was not detected")
            } catch {
                guard case .corrupt(_, leases, _) = error else {
                    XCTFail("\(error)")
                    continue
                }
                XCTAssertEqual(error.code, "corrupt")
            }
        }
    }

    /// Changes one record of a kind, and returns the error from loading the snapshot.
    private func error(
        changing kind: UInt8, at position: Int = 0, _ change: (inout [UInt8]) -> Void
    ) -> SnapshotError? {
        var parts = SnapshotBytes(TestLog.varied.machine.snapshotBytes())
        var left = position
        for index in parts.chunks.indices {
            var records = SnapshotBytes.records(parts.chunks[index].payload)
            for number in records.indices where records[number][2] == kind {
                if left == 0 { change(&records[number]) }
                left -= 1
            }
            parts.chunks[index].payload = records.flatMap { $0 }
        }
        do throws(SnapshotError) {
            _ = try StateMachine(snapshot: parts.bytes)
            return nil
        } catch { return error }
    }

    func testInvalidRecordsAreRefused() throws {
        try skipUnlessLongTestsRun()
        XCTAssertNil(error(changing: 3) { _ in })
        func reason(_ kind: UInt8, at position: Int = 0, _ change: (inout [UInt8]) -> Void) -> String? {
            guard case .corrupt(_, _, let reason) = error(changing: kind, at: position, change) else { return nil }
            return reason
        }
        let never: UInt64 = .max
        XCTAssertEqual(reason(1) { $0.overwrite(uint64: never, at: 19) }, "retention floor is in the future")
        XCTAssertEqual(reason(1) { $0.overwrite(uint64: 7, at: 67) }, "loaded state does not match the position item")
        XCTAssertNil(
            reason(2) { $0.overwrite(uint64: Settings.knownLevel + 1, at: 5) },
            "a newer level is not reported as corrupt")
        XCTAssertEqual(reason(2, at: 1) { $0.overwrite(uint64: 0, at: 5) }, "setting out of range")
        XCTAssertEqual(reason(3) { $0[5] = 7 }, "invalid lease name")
        XCTAssertEqual(reason(3, at: 1) { $0[5] = 1 + 0x20 }, "leases are out of order")
        XCTAssertEqual(reason(3) { $0[4] = 200 }, "item is truncated")
        XCTAssertEqual(reason(4) { $0 = SnapshotBytes.record(200, []) }, "lease without claims")
        XCTAssertEqual(reason(4) { $0 += $0 }, "lease has more holders than slots")
        XCTAssertEqual(reason(4) { $0.overwrite(uint64: 0, at: 3) }, "invalid claim ID")
        XCTAssertEqual(reason(4) { $0.overwrite(uint64: never, at: 3) }, "invalid claim ID")
        XCTAssertEqual(reason(4) { $0.overwrite(uint64: never, at: 19) }, "invalid deadline of a claim")
        XCTAssertEqual(reason(4) { $0.overwrite(uint64: 5, at: 27) }, "invalid deadline of a claim")
        // The first claim is the run of a job.
        XCTAssertEqual(reason(4, at: 1) { $0[72] = 7 }, "claim exceeds a limit")
        XCTAssertEqual(reason(5, at: 1) { $0.overwrite(uint64: 0, at: 3) }, "invalid client instance")
        XCTAssertEqual(reason(5, at: 1) { $0.overwrite(uint64: 0, at: 19) }, "instances are out of order")
        XCTAssertEqual(reason(6) { $0.overwrite(uint64: 0, at: 3) }, "requests are out of order")
        XCTAssertEqual(reason(7) { $0.overwrite(uint64: never, at: 11) }, "ended claims are out of order")
        XCTAssertEqual(reason(7) { $0.overwrite(uint64: never, at: 3) }, "invalid claim ID of an ended claim")
        XCTAssertEqual(reason(9) { $0.overwrite(uint64: never, at: 3) }, "invalid claim or time of a tenure")
        XCTAssertEqual(reason(9) { $0.overwrite(uint64: never, at: 27) }, "invalid claim or time of a tenure")
        XCTAssertNotNil(reason(9) { $0[68] = 0 })
        XCTAssertEqual(reason(10) { $0[11] = 7 }, "invalid quota")
        XCTAssertEqual(reason(10) { $0 += $0 }, "invalid quota")
        let lease = SnapshotBytes.record(3, [0, 1, 65])
        XCTAssertEqual(reason(7) { $0 = lease }, "item is in the wrong section")
    }

    func testHistoryOfAnEmptyStateIsRefused() {
        let tenure = [UInt8](repeating: 0, count: 48) + [1, 1, 1, 0, 0, 65, 65]
        let success = [UInt8](repeating: 0, count: 48) + [1, 1, 65, 65]
        for record in [SnapshotBytes.record(9, tenure), SnapshotBytes.record(11, success)] {
            var parts = SnapshotBytes(StateMachine().snapshotBytes())
            let chunk = SnapshotBytes.Chunk(format: 7, section: 6, flags: 0, payload: record)
            parts.chunks.insert(chunk, at: parts.chunks.count - 1)
            assertThrows(SnapshotError.self) { try StateMachine(snapshot: parts.bytes) }
        }
    }

    func testUnknownRecordsAndSectionsAreSkippedOrRefused() throws {
        try skipUnlessLongTestsRun()
        for kind in 1...10 as ClosedRange<UInt8> {
            let more = error(changing: kind) { record in
                record += [9, 9]
                record[0] += 2
            }
            XCTAssertNil(more, "additional fields in an item of kind \(kind)")
            let optional = error(changing: kind) { $0 += SnapshotBytes.record(200, [1]) }
            XCTAssertNil(optional, "an optional item after one of kind \(kind)")
            guard case .unsupported = error(changing: kind, { $0 += SnapshotBytes.record(100, [1]) }) else {
                XCTFail("an unknown required item was skipped")
                continue
            }
        }
        var parts = SnapshotBytes(TestLog.varied.machine.snapshotBytes())
        let chunk = SnapshotBytes.Chunk(format: 7, section: 77, flags: 1, payload: [1, 2, 3])
        parts.chunks.insert(chunk, at: 3)
        XCTAssertNoThrow(try StateMachine(snapshot: parts.bytes))
        parts.chunks[3].flags = 0
        var (offset, reason) = (offset(of: 3, parts), "unknown section")
        assertThrows(SnapshotError.unsupported(section: "section 77", offset: offset, reason: reason)) {
            try StateMachine(snapshot: parts.bytes)
        }
        parts.chunks.remove(at: 3)
        offset = self.offset(of: 2, parts)
        for (format, advice) in [(6, "it was written before the first release"), (8, "use a later version of it")] {
            parts.chunks[2].format = UInt8(format)
            reason = "format \(format), and this program reads formats 7 to 7: \(advice)"
            assertThrows(SnapshotError.unsupported(section: "settings", offset: offset, reason: reason)) {
                try StateMachine(snapshot: parts.bytes)
            }
        }
        parts.chunks[2].format = 7
        parts.chunks.swapAt(2, 3)
        assertThrows(SnapshotError.self) { try StateMachine(snapshot: parts.bytes) }
    }

    private func offset(of index: Int, _ parts: SnapshotBytes) -> Int {
        parts.chunks[..<index].reduce(0) { $0 + 20 + $1.payload.count }
    }

    func testRestoreEndsTheClaimsOfTheOldCluster() throws {
        var log = TestLog()
        log.acquire("a", 1, ttl: .seconds(10))
        log.acquire("b", 2, ttl: .seconds(10))
        let header = log.header(3)
        let acquire = Acquire(name: "c", holder: "h", ttl: .seconds(10))
        log.apply(Command(header, .acquire(acquire)))
        var restored = log
        restored.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        restored.index = try restored.machine.restore(at: WallTime(0), quarantine: .zero).rawValue
        assertEmpty(restored.machine.violations())
        XCTAssertNotEqual(restored.machine.digest, log.machine.digest)
        XCTAssertEqual(restored.renew(1), [.ended(.restored)])
        XCTAssertEqual(
            restored.apply(Command(header, .acquire(acquire))), .acquired(claim: ClaimID(3), .ended(.restored)))
        XCTAssertEqual(restored.acquire("a", 4), held("a", 1, .seconds(10)), "the slot stays taken")
        let update = Update(claim: ClaimReference(id: ClaimID(2)), value: [1])
        XCTAssertEqual(restored.apply(Command(restored.header(2), .update(update))), .refused(.ended(.restored)))
        XCTAssertEqual(
            restored.release(2, 2), .released(claim: ClaimID(2), .released),
            "releasing a claim that holds nothing is allowed")
        let token = FencingToken(restored.index + 1)
        XCTAssertEqual(restored.acquire("b", 4), granted(token.rawValue))
        restored.pulse(after: .seconds(10))
        XCTAssertEqual(restored.events, ["restored a 1", "restored c 3", "expired b \(token)"])
        XCTAssertEqual(restored.renew(1, 2), [.ended(.restored), .ended(.released)])
        assertEmpty(restored.violations)
    }

    func testNothingIsGrantedDuringTheQuarantine() throws {
        var settings = Settings.newCluster
        settings.ttlMaximum = .seconds(20)
        var log = TestLog(settings: settings)
        log.acquire("a", 1, ttl: .seconds(20))
        log.apply(Command(log.header(1), .settings([SettingChange(.ttlMaximum, 5_000_000_000)])))
        log.index = try log.machine.restore(at: WallTime(0), quarantine: .seconds(86_400)).rawValue
        // The setting may have been raised after the backup, and a lease granted with the longer TTL.
        XCTAssertEqual(log.machine.quarantineUntil, .zero + Limits.ttl.upperBound)
        XCTAssertTrue(log.machine.hasPendingDeadlines)
        let refused = Outcome.refused(.quarantined(remaining: .seconds(86_400)))
        XCTAssertEqual(log.acquire("x", 2, ttl: .seconds(1)), refused)
        log.pulse(after: .seconds(86_399))
        // The quarantine is part of snapshots. Each attempt of the same request is answered with the remaining time.
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        let header = log.header(3)
        let acquire = Acquire(name: "x", holder: "h", ttl: .seconds(1))
        XCTAssertEqual(log.apply(Command(header, .acquire(acquire))), .refused(.quarantined(remaining: .seconds(1))))
        log.now = log.now + .seconds(1)
        guard case .acquired(_, .holding) = log.apply(Command(header, .acquire(acquire))) else {
            XCTFail("the quarantine did not end")
            return
        }
        assertEmpty(log.violations)
    }

    /// Leases and instances that are newer than the snapshot have to be skipped, and there may be many.
    func testSkippingNewerLeasesIsSpreadOverTurns() throws {
        try skipUnlessLongTestsRun()
        var log = TestLog()
        log.acquire("z/1", 1)
        log.acquire("z/2", 2)
        let expected = log.machine.snapshotBytes()
        log.machine.beginSnapshot()
        var bytes: [UInt8] = []
        var command: [UInt8] = []
        for number in 0..<10_000 as Range<UInt64> {
            command.removeAll(keepingCapacity: true)
            let header = RequestHeader(
                request: RequestID(instance: ClientInstance(100 + number), sequence: RequestSequence(1)),
                lowestUnanswered: RequestSequence(1), newestSeen: .zero)
            Command(header, .acquire(Acquire(name: "a/\(number)", holder: "h", ttl: .seconds(10)))).encode(
                into: &command)
            log.index += 1
            try log.machine.apply(command.span.bytes, at: log.stamp, into: &log.output)
        }
        var turns = 1
        while !log.machine.writeSnapshot(atMost: 64 << 10, into: &bytes) { turns += 1 }
        XCTAssertEqual(bytes, expected, "\(turns) turns")
        XCTAssertEqual(turns, 3, "\(turns) turns")
        XCTAssertEqual(log.machine.claimCount, 10_002)
        XCTAssertEqual(log.machine.violations(), [])
    }
}
