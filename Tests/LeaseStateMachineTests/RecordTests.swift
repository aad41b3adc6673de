import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

final class RecordTests: XCTestCase {
    private var log: TestLog!

    override func setUp() {
        log = TestLog()
    }

    @discardableResult private func write(
        _ name: String = "a", _ content: [UInt8]? = [1], version: UInt64? = nil,
        _ claim: RecordWrite.ClaimAction = .none,
        ttl: Nanoseconds? = nil, by client: UInt64 = 1
    ) -> Outcome? {
        let write = RecordWrite(name: name, content: content, version: version, claim: claim, ttl: ttl)
        defer { XCTAssertEqual(log.violations, []) }
        return log.apply(Command(log.header(client), .writeRecord(write)))
    }

    private func record(_ name: String = "a") -> StoredRecord? {
        log.machine.record(named: Array(name.utf8).span.bytes)
    }

    /// Creates a session with claim 1, and locks a key with it.
    private func lockKey(lockDelay: Nanoseconds = .zero, deletes: Bool = false) {
        log.acquire("consul-session/s")
        let session = ClaimReference(id: ClaimID(1), name: "consul-session/s")
        write("consul/k", [1], .lock(session: session, lockDelay: lockDelay, deletesWithSession: deletes))
    }

    func testWithoutAHolderTheVersionDecides() {
        XCTAssertEqual(write(), .refused(.versionRequired))
        XCTAssertEqual(write(version: 0), .recordWritten(version: 2, claim: ClaimID(0), .unknown))
        XCTAssertEqual(write("a", [2], version: 0), .refused(.versionMismatch(current: 2)))
        write("a", [3], version: 2)
        XCTAssertEqual(record(), StoredRecord(name: "a", content: [3], version: 4, createdIndex: 2))
        write("a", nil, version: 4)
        XCTAssertNil(record())
    }

    func testFormerHolderCannotWrite() {
        log.acquire("a")
        write("a", [1], .keep(ClaimID(1)))
        log.now = .seconds(10)
        XCTAssertEqual(write("a", [2], .keep(ClaimID(1))), .refused(.ended(.expired)))
        log.acquire("a", 2)
        guard case .refused(.held) = write("a", [2], version: 2) else {
            XCTFail("a version must not be enough while the lease is held")
            return
        }
        XCTAssertEqual(record()?.content, [1])
    }

    func testHoldersOfASharedLeaseNeedTheVersion() {
        log.acquireWithOptions("a", 1, capacity: 2)
        XCTAssertEqual(write("a", [1], .keep(ClaimID(1))), .refused(.versionRequired))
        write("a", [1], version: 0, .keep(ClaimID(1)))
        XCTAssertEqual(record()?.version, 3)
    }

    func testFailedConditionChangesNeitherClaimNorRecord() {
        write(version: 0, .acquire(holder: "h", ttl: .seconds(10)))
        XCTAssertEqual(write("a", [2], version: 7, .release(ClaimID(1))), .refused(.versionMismatch(current: 1)))
        XCTAssertEqual(log.events, [])
        log.acquireWithOptions("a", 2)
        write("a", [2], version: 1, .release(ClaimID(1)))
        XCTAssertEqual(log.events, ["record written a", "released a 1", "granted a 3"])
    }

    /// The client may have missed the answer, and still rely on the longer time.
    func testShorterTTLDoesNotMoveTheDeadlineBack() {
        log.acquire("a")
        let status = ClaimStatus.holding(token: FencingToken(1), validFor: .seconds(10))
        XCTAssertEqual(
            write("a", [1], .renew(ClaimID(1), ttl: .seconds(1))), .recordWritten(version: 2, claim: ClaimID(1), status)
        )
    }

    func testRepeatedWriteReportsTheRemainingTime() {
        let write = RecordWrite(name: "a", content: [], version: 0, claim: .acquire(holder: "h", ttl: .seconds(10)))
        let command = Command(log.header(), .writeRecord(write))
        log.apply(command)
        log.now = .seconds(4)
        let status = ClaimStatus.holding(token: FencingToken(1), validFor: .seconds(6))
        XCTAssertEqual(log.apply(command), .recordWritten(version: 1, claim: ClaimID(1), status))
    }

    func testTtlOfARecordCountsFromTheEndOfTheLastTenure() {
        log.acquire("a")
        write("a", [1], .keep(ClaimID(1)), ttl: .seconds(3))
        log.pulse(after: .seconds(8))
        log.release(1)
        log.pulse(after: .milliseconds(2_999))
        XCTAssertNotNil(record())
        XCTAssertTrue(log.machine.hasExpiringRecords)
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(11))
        log.pulse(after: .milliseconds(1))
        XCTAssertEqual(log.events, ["record deleted a"])
        XCTAssertFalse(log.machine.hasExpiringRecords)
    }

    func testLimitsRefuseOnlyGrowth() {
        XCTAssertEqual(
            write("a", [UInt8](repeating: 0, count: Limits.recordBytes + 1), version: 0), .refused(.recordTooLong))
        write("jobs/a", version: 0)
        log.apply(Command(log.header(), .quota(Quota(prefix: "jobs/", maxClaims: 1))))
        XCTAssertEqual(write("jobs/b", version: 0), .refused(.recordQuotaExceeded(prefix: "jobs/")))
        write("jobs/a", [1, 2], version: 2)
        XCTAssertEqual(record("jobs/a")?.content, [1, 2])
    }

    func testReservedNamesCannotBeAcquiredWithoutARecord() {
        forEachCase(["k8s/default/a", "consul/a"]) { name in
            XCTAssertEqual(log.acquire(name), .refused(.nameReserved))
        }
    }

    func testLeaseObjectNamesAnExpiredHolderButNotARevokedOne() {
        write("k8s/n/a", version: 0, .acquire(holder: "one", ttl: .seconds(10)))
        log.pulse(after: .seconds(10))
        XCTAssertEqual(record("k8s/n/a")?.holder, "one")
        XCTAssertEqual(record("k8s/n/a")?.version, 1)
        write("k8s/n/a", version: 1, .acquire(holder: "two", ttl: .seconds(10)))
        log.forceEnd(3, .afterGrace(.zero))
        XCTAssertEqual(record("k8s/n/a")?.holder, "")
        XCTAssertEqual(record("k8s/n/a")?.token, FencingToken(3))
        XCTAssertEqual(write("k8s/n/a", version: 4, .renew(ClaimID(3), ttl: .seconds(10))), .refused(.ended(.revoked)))
    }

    func testSessionExtendsAndEndsItsKeys() {
        lockKey()
        log.now = .seconds(9)
        log.renew(1)
        log.pulse(after: .seconds(9))
        XCTAssertEqual(record("consul/k")?.holder, "consul-session/s")
        log.pulse(after: .seconds(1))
        XCTAssertEqual(log.events, ["expired consul-session/s 1", "expired consul/k 2", "record written consul/k"])
    }

    func testDestroyedSessionLeavesALockDelayButNoRecord() {
        lockKey(lockDelay: .seconds(5), deletes: true)
        log.release(1)
        XCTAssertNil(record("consul/k"))
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(5))
    }

    func testRequestsWithAKeyHaveALimitOfTheirOwn() {
        var settings = Settings.newCluster
        settings.keyedRequests = 1
        log = TestLog(settings: settings)
        for instance in UInt64(10)...11 {
            let request = RequestID(instance: ClientInstance(instance), sequence: .keyed)
            let header = RequestHeader(request: request, lowestUnanswered: .keyed, newestSeen: .zero)
            let command = Command(header, .acquire(Acquire(name: "\(instance)", holder: "h", ttl: .seconds(10))))
            let expected = instance == 10 ? granted(1) : .refused(.overloaded)
            XCTAssertEqual(log.apply(command), expected)
            XCTAssertEqual(log.apply(command), expected)
        }
        XCTAssertEqual(log.machine.keyedRequestCount, 1)
        XCTAssertEqual(log.acquire("native"), granted(5))
    }
}
