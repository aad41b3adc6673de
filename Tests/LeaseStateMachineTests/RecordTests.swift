import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

struct RecordTests {
    private var log = TestLog()

    @discardableResult private mutating func write(
        _ name: String = "a", _ content: [UInt8]? = [1], version: UInt64? = nil,
        _ claim: RecordWrite.ClaimAction = .none,
        ttl: Nanoseconds? = nil, by client: UInt64 = 1
    ) -> Outcome? {
        let write = RecordWrite(name: name, content: content, version: version, claim: claim, ttl: ttl)
        defer { #expect(log.violations == []) }
        return log.apply(Command(log.header(client), .writeRecord(write)))
    }

    private func record(_ name: String = "a") -> StoredRecord? {
        log.machine.record(named: Array(name.utf8).span.bytes)
    }

    /// Creates a session with claim 1, and locks a key with it.
    private mutating func lockKey(lockDelay: Nanoseconds = .zero, deletes: Bool = false) {
        log.acquire("consul-session/s")
        let session = ClaimReference(id: ClaimID(1), name: "consul-session/s")
        write("consul/k", [1], .lock(session: session, lockDelay: lockDelay, deletesWithSession: deletes))
    }

    @Test mutating func withoutAHolderTheVersionDecides() {
        #expect(write() == .refused(.versionRequired))
        #expect(write(version: 0) == .recordWritten(version: 2, claim: ClaimID(0), .unknown))
        #expect(write("a", [2], version: 0) == .refused(.versionMismatch(current: 2)))
        write("a", [3], version: 2)
        #expect(record() == StoredRecord(name: "a", content: [3], version: 4, createdIndex: 2))
        write("a", nil, version: 4)
        #expect(record() == nil)
    }

    @Test mutating func formerHolderCannotWrite() {
        log.acquire("a")
        write("a", [1], .keep(ClaimID(1)))
        log.now = .seconds(10)
        #expect(write("a", [2], .keep(ClaimID(1))) == .refused(.ended(.expired)))
        log.acquire("a", 2)
        guard case .refused(.held) = write("a", [2], version: 2) else {
            Issue.record("a version must not be enough while the lease is held")
            return
        }
        #expect(record()?.content == [1])
    }

    @Test mutating func holdersOfASharedLeaseNeedTheVersion() {
        log.acquireWithOptions("a", 1, capacity: 2)
        #expect(write("a", [1], .keep(ClaimID(1))) == .refused(.versionRequired))
        write("a", [1], version: 0, .keep(ClaimID(1)))
        #expect(record()?.version == 3)
    }

    @Test mutating func failedConditionChangesNeitherClaimNorRecord() {
        write(version: 0, .acquire(holder: "h", ttl: .seconds(10)))
        #expect(write("a", [2], version: 7, .release(ClaimID(1))) == .refused(.versionMismatch(current: 1)))
        #expect(log.events == [])
        log.acquireWithOptions("a", 2)
        write("a", [2], version: 1, .release(ClaimID(1)))
        #expect(log.events == ["record written a", "released a 1", "granted a 3"])
    }

    /// The client may have missed the answer, and still rely on the longer time.
    @Test mutating func shorterTTLDoesNotMoveTheDeadlineBack() {
        log.acquire("a")
        let status = ClaimStatus.holding(token: FencingToken(1), validFor: .seconds(10))
        #expect(
            write("a", [1], .renew(ClaimID(1), ttl: .seconds(1)))
                == .recordWritten(version: 2, claim: ClaimID(1), status))
    }

    @Test mutating func repeatedWriteReportsTheRemainingTime() {
        let write = RecordWrite(name: "a", content: [], version: 0, claim: .acquire(holder: "h", ttl: .seconds(10)))
        let command = Command(log.header(), .writeRecord(write))
        log.apply(command)
        log.now = .seconds(4)
        let status = ClaimStatus.holding(token: FencingToken(1), validFor: .seconds(6))
        #expect(log.apply(command) == .recordWritten(version: 1, claim: ClaimID(1), status))
    }

    @Test mutating func ttlOfARecordCountsFromTheEndOfTheLastTenure() {
        log.acquire("a")
        write("a", [1], .keep(ClaimID(1)), ttl: .seconds(3))
        log.pulse(after: .seconds(8))
        log.release(1)
        log.pulse(after: .milliseconds(2_999))
        #expect(record() != nil && log.machine.hasExpiringRecords && log.machine.nextDue == .zero + .seconds(11))
        log.pulse(after: .milliseconds(1))
        #expect(log.events == ["record deleted a"] && !log.machine.hasExpiringRecords)
    }

    @Test mutating func limitsRefuseOnlyGrowth() {
        #expect(
            write("a", [UInt8](repeating: 0, count: Limits.recordBytes + 1), version: 0) == .refused(.recordTooLong))
        write("jobs/a", version: 0)
        log.apply(Command(log.header(), .quota(Quota(prefix: "jobs/", maxClaims: 1))))
        #expect(write("jobs/b", version: 0) == .refused(.recordQuotaExceeded(prefix: "jobs/")))
        write("jobs/a", [1, 2], version: 2)
        #expect(record("jobs/a")?.content == [1, 2])
    }

    @Test(arguments: ["k8s/default/a", "consul/a"])
    mutating func reservedNamesCannotBeAcquiredWithoutARecord(name: String) {
        #expect(log.acquire(name) == .refused(.nameReserved))
    }

    @Test mutating func leaseObjectNamesAnExpiredHolderButNotARevokedOne() {
        write("k8s/n/a", version: 0, .acquire(holder: "one", ttl: .seconds(10)))
        log.pulse(after: .seconds(10))
        #expect(record("k8s/n/a")?.holder == "one" && record("k8s/n/a")?.version == 1)
        write("k8s/n/a", version: 1, .acquire(holder: "two", ttl: .seconds(10)))
        log.forceEnd(3, .afterGrace(.zero))
        #expect(record("k8s/n/a")?.holder == "" && record("k8s/n/a")?.token == FencingToken(3))
        #expect(write("k8s/n/a", version: 4, .renew(ClaimID(3), ttl: .seconds(10))) == .refused(.ended(.revoked)))
    }

    @Test mutating func sessionExtendsAndEndsItsKeys() {
        lockKey()
        log.now = .seconds(9)
        log.renew(1)
        log.pulse(after: .seconds(9))
        #expect(record("consul/k")?.holder == "consul-session/s")
        log.pulse(after: .seconds(1))
        #expect(log.events == ["expired consul-session/s 1", "expired consul/k 2", "record written consul/k"])
    }

    @Test mutating func destroyedSessionLeavesALockDelayButNoRecord() {
        lockKey(lockDelay: .seconds(5), deletes: true)
        log.release(1)
        #expect(record("consul/k") == nil)
        #expect(log.machine.nextDue == .zero + .seconds(5))
    }

    @Test mutating func requestsWithAKeyHaveALimitOfTheirOwn() {
        var settings = Settings.initial
        settings.keyedRequests = 1
        log = TestLog(settings: settings)
        for instance in UInt64(10)...11 {
            let request = RequestID(instance: ClientInstance(instance), sequence: .keyed)
            let header = RequestHeader(request: request, lowestUnanswered: .keyed, newestSeen: .zero)
            let command = Command(header, .acquire(Acquire(name: "\(instance)", holder: "h", ttl: .seconds(10))))
            let expected = instance == 10 ? granted(1) : .refused(.overloaded)
            #expect(log.apply(command) == expected)
            #expect(log.apply(command) == expected)
        }
        #expect(log.machine.keyedRequestCount == 1)
        #expect(log.acquire("native") == granted(5))
    }
}
