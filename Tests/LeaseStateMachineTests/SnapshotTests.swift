import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

struct SnapshotTests {
    @Test func snapshotRoundTrips() throws {
        let log = TestLog.varied
        for chunkBytes in [1, 50, 64 << 10] {
            let bytes = log.machine.snapshotBytes(chunkBytes: chunkBytes)
            let loaded = try StateMachine(snapshot: bytes)
            #expect(loaded.digest == log.machine.digest && loaded.violations().isEmpty)
            #expect(loaded.appliedIndex == log.machine.appliedIndex && loaded.logTime == log.machine.logTime)
            #expect(loaded.nextDue == log.machine.nextDue && loaded.settings == log.machine.settings)
            #expect(loaded.snapshotBytes(chunkBytes: chunkBytes) == bytes)
        }
        let empty = StateMachine()
        #expect(try StateMachine(snapshot: empty.snapshotBytes()).digest == empty.digest)
    }

    @Test func snapshotPreservesTheOrderOfRemoval() throws {
        // Several instances and ended claims have the same log time. The order of their removal is not a function of
        // their contents.
        for order in [[1, 2, 3], [3, 1, 2]] as [[UInt64]] {
            var settings = Settings.initial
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
                #expect(loaded.machine.digest == log.machine.digest)
                #expect(loaded.machine.snapshotBytes() == log.machine.snapshotBytes())
            }
            #expect(log.machine.instanceCount == 0 && log.machine.endedClaimCount == 0)
        }
    }

    @Test func truncatedSnapshotsThrowAndPiecesMayHaveAnySize() throws {
        let log = TestLog.varied
        let bytes = log.machine.snapshotBytes(chunkBytes: 100)
        for count in stride(from: 0, to: bytes.count, by: 7) {
            #expect(throws: SnapshotError.self) { try StateMachine(snapshot: Array(bytes[..<count])) }
        }
        #expect(throws: SnapshotError.self) { try StateMachine(snapshot: bytes + [0]) }
        for size in [1, 7, 19, 20, 21, 130] {
            var loader = SnapshotLoader(hashSeed: 1)
            for start in stride(from: 0, to: bytes.count, by: size) {
                try loader.load(bytes.span.bytes.extracting(start..<min(bytes.count, start + size)))
            }
            #expect(loader.position?.index == log.machine.appliedIndex)
            #expect(try loader.finish().digest == log.machine.digest)
        }
    }

    @Test func damageIsReportedWithItsSectionAndOffset() throws {
        let bytes = TestLog.varied.machine.snapshotBytes()
        // The chunks of the position, the settings and the leases begin at known offsets.
        let chunks = SnapshotBytes(bytes).chunks
        let leases = 20 + chunks[0].payload.count + 20 + chunks[1].payload.count
        for index in [leases, leases + 19, leases + 20, leases + 90] {
            var damaged = bytes
            damaged[index] ^= 4
            do throws(SnapshotError) {
                _ = try StateMachine(snapshot: damaged)
                Issue.record("damage at \(index) was not detected")
            } catch {
                guard case .corrupt(_, leases, _) = error else {
                    Issue.record("\(error)")
                    continue
                }
                #expect(error.code == "corrupt")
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

    @Test func invalidRecordsAreRefused() {
        #expect(error(changing: 3) { _ in } == nil)
        func reason(_ kind: UInt8, at position: Int = 0, _ change: (inout [UInt8]) -> Void) -> String? {
            guard case .corrupt(_, _, let reason) = error(changing: kind, at: position, change) else { return nil }
            return reason
        }
        let never: UInt64 = .max
        #expect(reason(1) { $0.overwrite(uint64: never, at: 19) } == "retention floor is in the future")
        #expect(reason(1) { $0.overwrite(uint64: 7, at: 67) } == "loaded state does not match the position item")
        #expect(
            reason(2) { $0.overwrite(uint64: Settings.knownLevel + 1, at: 5) } == nil,
            "a newer level is not reported as corrupt")
        #expect(reason(2, at: 1) { $0.overwrite(uint64: 0, at: 5) } == "setting out of range")
        #expect(reason(3) { $0[5] = 7 } == "invalid lease name")
        #expect(reason(3, at: 1) { $0[5] = 1 + 0x20 } == "leases are out of order")
        #expect(reason(3) { $0[4] = 200 } == "item is truncated")
        #expect(reason(4) { $0 = SnapshotBytes.record(200, []) } == "lease without claims")
        #expect(reason(4) { $0 += $0 } == "lease has more holders than slots")
        #expect(reason(4) { $0.overwrite(uint64: 0, at: 3) } == "invalid claim ID")
        #expect(reason(4) { $0.overwrite(uint64: never, at: 3) } == "invalid claim ID")
        #expect(reason(4) { $0.overwrite(uint64: never, at: 19) } == "invalid deadline of a claim")
        #expect(reason(4) { $0.overwrite(uint64: 5, at: 27) } == "invalid deadline of a claim")
        #expect(reason(4) { $0[72] = 7 } == "claim exceeds a limit")
        #expect(reason(5, at: 1) { $0.overwrite(uint64: 0, at: 3) } == "invalid client instance")
        #expect(reason(5, at: 1) { $0.overwrite(uint64: 0, at: 19) } == "instances are out of order")
        #expect(reason(6) { $0.overwrite(uint64: 0, at: 3) } == "requests are out of order")
        #expect(reason(7) { $0.overwrite(uint64: never, at: 11) } == "ended claims are out of order")
        #expect(reason(7) { $0.overwrite(uint64: never, at: 3) } == "invalid claim ID of an ended claim")
        #expect(reason(9) { $0.overwrite(uint64: never, at: 3) } == "invalid claim or time of a tenure")
        #expect(reason(9) { $0.overwrite(uint64: never, at: 27) } == "invalid claim or time of a tenure")
        #expect(reason(9) { $0[68] = 0 } != nil)
        #expect(reason(10) { $0[11] = 7 } == "invalid quota")
        #expect(reason(10) { $0 += $0 } == "invalid quota")
        let lease = SnapshotBytes.record(3, [0, 1, 65])
        #expect(reason(7) { $0 = lease } == "item is in the wrong section")
    }

    @Test func historyOfAnEmptyStateIsRefused() {
        let tenure = [UInt8](repeating: 0, count: 48) + [1, 1, 1, 0, 0, 65, 65]
        let success = [UInt8](repeating: 0, count: 48) + [1, 1, 65, 65]
        for record in [SnapshotBytes.record(9, tenure), SnapshotBytes.record(11, success)] {
            var parts = SnapshotBytes(StateMachine().snapshotBytes())
            let chunk = SnapshotBytes.Chunk(format: 7, section: 6, flags: 0, payload: record)
            parts.chunks.insert(chunk, at: parts.chunks.count - 1)
            #expect(throws: SnapshotError.self) { try StateMachine(snapshot: parts.bytes) }
        }
    }

    @Test func unknownRecordsAndSectionsAreSkippedOrRefused() {
        for kind in 1...10 as ClosedRange<UInt8> {
            let more = error(changing: kind) { record in
                record += [9, 9]
                record[0] += 2
            }
            #expect(more == nil, "additional fields in an item of kind \(kind)")
            let optional = error(changing: kind) { $0 += SnapshotBytes.record(200, [1]) }
            #expect(optional == nil, "an optional item after one of kind \(kind)")
            guard case .unsupported = error(changing: kind, { $0 += SnapshotBytes.record(100, [1]) }) else {
                Issue.record("an unknown required item was skipped")
                continue
            }
        }
        var parts = SnapshotBytes(TestLog.varied.machine.snapshotBytes())
        let chunk = SnapshotBytes.Chunk(format: 7, section: 77, flags: 1, payload: [1, 2, 3])
        parts.chunks.insert(chunk, at: 3)
        #expect(throws: Never.self) { try StateMachine(snapshot: parts.bytes) }
        parts.chunks[3].flags = 0
        var (offset, reason) = (offset(of: 3, parts), "unknown section")
        #expect(throws: SnapshotError.unsupported(section: "section 77", offset: offset, reason: reason)) {
            try StateMachine(snapshot: parts.bytes)
        }
        parts.chunks.remove(at: 3)
        offset = self.offset(of: 2, parts)
        for (format, advice) in [(6, "it was written before the first release"), (8, "use a later version of it")] {
            parts.chunks[2].format = UInt8(format)
            reason = "format \(format), and this program reads formats 7 to 7: \(advice)"
            #expect(throws: SnapshotError.unsupported(section: "settings", offset: offset, reason: reason)) {
                try StateMachine(snapshot: parts.bytes)
            }
        }
        parts.chunks[2].format = 7
        parts.chunks.swapAt(2, 3)
        #expect(throws: SnapshotError.self) { try StateMachine(snapshot: parts.bytes) }
    }

    private func offset(of index: Int, _ parts: SnapshotBytes) -> Int {
        parts.chunks[..<index].reduce(0) { $0 + 20 + $1.payload.count }
    }

    @Test func restoreEndsTheClaimsOfTheOldCluster() throws {
        var log = TestLog()
        log.acquire("a", 1, ttl: .seconds(10))
        log.acquire("b", 2, ttl: .seconds(10))
        let header = log.header(3)
        let acquire = Acquire(name: "c", holder: "h", ttl: .seconds(10))
        log.apply(Command(header, .acquire(acquire)))
        var restored = log
        restored.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        restored.index = try restored.machine.restore(at: WallTime(0), quarantine: .zero).rawValue
        #expect(restored.machine.violations().isEmpty && restored.machine.digest != log.machine.digest)
        #expect(restored.renew(1) == [.ended(.restored)])
        #expect(restored.apply(Command(header, .acquire(acquire))) == .acquired(claim: ClaimID(3), .ended(.restored)))
        #expect(restored.acquire("a", 4) == held("a", 1, .seconds(10)), "the slot stays taken")
        let update = Update(claim: ClaimReference(id: ClaimID(2)), value: [1])
        #expect(restored.apply(Command(restored.header(2), .update(update))) == .refused(.ended(.restored)))
        #expect(
            restored.release(2, 2) == .released(claim: ClaimID(2), .released),
            "releasing a claim that holds nothing is allowed")
        let token = FencingToken(restored.index + 1)
        #expect(restored.acquire("b", 4) == granted(token.rawValue))
        restored.pulse(after: .seconds(10))
        #expect(restored.events == ["restored a 1", "restored c 3", "expired b \(token)"])
        #expect(restored.renew(1, 2) == [.ended(.restored), .ended(.released)])
        #expect(restored.violations.isEmpty)
    }

    @Test func nothingIsGrantedDuringTheQuarantine() throws {
        var settings = Settings.initial
        settings.ttlMaximum = .seconds(20)
        var log = TestLog(settings: settings)
        log.acquire("a", 1, ttl: .seconds(20))
        log.apply(Command(log.header(1), .settings([SettingChange(.ttlMaximum, 5_000_000_000)])))
        log.index = try log.machine.restore(at: WallTime(0), quarantine: .seconds(86_400)).rawValue
        // The setting may have been raised after the backup, and a lease granted with the longer TTL.
        #expect(log.machine.quarantineUntil == .zero + Limits.ttl.upperBound && log.machine.hasPendingDeadlines)
        let refused = Outcome.refused(.quarantined(remaining: .seconds(86_400)))
        #expect(log.acquire("x", 2, ttl: .seconds(1)) == refused)
        log.pulse(after: .seconds(86_399))
        // The quarantine is part of snapshots. Each attempt of the same request is answered with the remaining time.
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        let header = log.header(3)
        let acquire = Acquire(name: "x", holder: "h", ttl: .seconds(1))
        #expect(log.apply(Command(header, .acquire(acquire))) == .refused(.quarantined(remaining: .seconds(1))))
        log.now = log.now + .seconds(1)
        guard case .acquired(_, .holding) = log.apply(Command(header, .acquire(acquire))) else {
            Issue.record("the quarantine did not end")
            return
        }
        #expect(log.violations.isEmpty)
    }

    /// Leases and instances that are newer than the snapshot have to be skipped, and there may be many.
    @Test func skippingNewerLeasesIsSpreadOverTurns() throws {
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
        #expect(bytes == expected && turns == 3, "\(turns) turns")
        #expect(log.machine.claimCount == 10_002 && log.machine.violations() == [])
    }
}
