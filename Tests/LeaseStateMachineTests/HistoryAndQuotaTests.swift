import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Past tenures, the validity of tokens, and quotas.
final class HistoryAndQuotaTests: XCTestCase {
    private func history(_ log: TestLog, _ name: String) -> [TenureView] {
        let bytes = Array(name.utf8)
        return log.machine.history(ofLeaseNamed: bytes.span.bytes)
    }

    private func status(_ log: TestLog, _ token: UInt64, _ name: String) -> TokenValidity {
        let bytes = Array(name.utf8)
        return log.machine.validity(of: FencingToken(token), ofLeaseNamed: bytes.span.bytes)
    }

    func testHistoryContainsTheLastTenuresWithTheirActualEnds() throws {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        // The expiration is recorded late, but the first tenure ended at its deadline.
        log.pulse(after: .seconds(12))
        log.forceEnd(2, .now)
        let past = history(log, "a")
        XCTAssertEqual(past.map(\.claimID), [ClaimID(2), ClaimID(1)])
        XCTAssertEqual(past.map(\.token), [FencingToken(3), FencingToken(1)])
        XCTAssertEqual(past.map(\.reason), [.revoked, .expired])
        XCTAssertEqual(past.map(\.holder), ["h2", "h1"])
        let (deadline, pulse) = (LogTime(10_000_000_000), LogTime(12_000_000_000))
        XCTAssertEqual(past[1].logTimes, LogTime.zero..<deadline)
        XCTAssertEqual(past[0].logTimes, pulse..<pulse)
        XCTAssertEqual(past[0].note, EndNote(by: "ops", note: "why"))
        XCTAssertNil(past[1].note)
        // The lease is gone, but its history remains, also in a snapshot.
        XCTAssertEqual(log.machine.leaseCount, 0)
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(history(log, "a"), past)
        XCTAssertEqual(history(log, "b"), [])
        var bytes: [UInt8] = []
        var details: [UInt8] = []
        log.machine.encodeHistory(ofLeaseNamed: Array("a".utf8).span.bytes, into: &bytes, details: &details)
        var reader = ByteReader(bytes.span.bytes)
        XCTAssertEqual(try reader.uint32(), 2)
        let first = try TenureView(decoding: &reader)
        let second = try TenureView(decoding: &reader)
        XCTAssertEqual([first, second], past)
        XCTAssertEqual(reader.remaining, 0)
    }

    func testHistoryNamesVerifiedIdentities() throws {
        var log = TestLog()
        var (worker, admin) = (log.header(1), log.header(2))
        (worker.identity, admin.identity) = ("client/worker", "admin/ana")
        log.apply(Command(worker, .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(10)))))
        log.apply(
            Command(
                admin,
                .forceEnd(ForcedEnd(claim: ClaimReference(id: ClaimID(1)), mode: .now, by: "Ana", note: "why"))))
        let tenure = try XCTUnwrap(history(log, "a").first)
        XCTAssertEqual(tenure.identity, "client/worker")
        XCTAssertEqual(tenure.note, EndNote(by: "admin/ana", note: "Ana: why"))
        let copy = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(copy.history(ofLeaseNamed: Array("a".utf8).span.bytes), [tenure])
        XCTAssertEqual(copy.digest, log.machine.digest)
        XCTAssertEqual(log.violations, [])
    }

    func testHistoryIsLimitedAndDropsTheOldestTenures() {
        var settings = Settings.newCluster
        (settings.tenuresPerLease, settings.tenures) = (3, 5)
        var log = TestLog(settings: settings)
        for name in ["a", "a", "a", "a", "b", "b", "c"] {
            log.acquire(name)
            log.release(log.index)
        }
        XCTAssertEqual(history(log, "a").map(\.claimID), [ClaimID(7), ClaimID(5)])
        XCTAssertEqual(history(log, "b").count, 2)
        XCTAssertEqual(history(log, "c").count, 1)
        XCTAssertEqual(log.machine.tenureCount, 5)
        log.apply(Command(log.header(), .settings([SettingChange(.tenures, 0)])))
        for _ in 0..<3 {
            log.acquire("d")
            log.release(log.index)
        }
        XCTAssertEqual(log.machine.tenureCount, 0)
        XCTAssertEqual(log.violations, [])
    }

    func testTokenIsValidWhileItsClaimHolds() {
        var log = TestLog()
        XCTAssertEqual(status(log, 1, "a"), .notCurrent(newest: nil))
        log.acquireWithOptions("a", 1, capacity: 2)
        log.acquireWithOptions("a", 2, capacity: 2, ttl: .seconds(60))
        log.acquireWithOptions("a", 3, capacity: 2, ttl: .seconds(60))
        XCTAssertEqual(status(log, 1, "a"), .current(validFor: .seconds(10), capacity: 2))
        XCTAssertEqual(status(log, 3, "a"), .notCurrent(newest: FencingToken(2)), "a waiter has no token")
        log.pulse(after: .seconds(10))
        XCTAssertEqual(status(log, 1, "a"), .notCurrent(newest: FencingToken(4)))
        XCTAssertEqual(status(log, 4, "a"), .current(validFor: .seconds(50), capacity: 2))
        XCTAssertEqual(status(log, 4, "b"), .notCurrent(newest: nil))
    }

    func testTrap51_claimsUnderAPrefixAreLimitedByItsQuota() throws {
        var settings = Settings.newCluster
        settings.expirationsPerEntry = 2
        var log = TestLog(settings: settings)
        for number in 1...5 { log.acquire("jobs/\(number)") }
        XCTAssertEqual(log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: 7)))), .quotaChanged)
        // A new quota counts the existing claims of two leases per entry. A snapshot includes the progress.
        XCTAssertEqual(log.acquire("jobs/0"), granted(7))
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(log.machine.quotas, [QuotaUsage(quota: Quota(prefix: "jobs/", maxClaims: 7), claimCount: nil)])
        XCTAssertEqual(log.acquire("jobs/9"), granted(8))
        log.pulse()
        XCTAssertEqual(log.machine.quotas.map(\.claimCount), [7])
        let error = Outcome.refused(.quotaExceeded(prefix: "jobs/", limit: 7))
        let next = Command(log.header(2), .acquire(Acquire(name: "jobs/10", holder: "h", ttl: .seconds(10))))
        XCTAssertEqual(log.apply(next), error)
        XCTAssertEqual(log.acquire("job"), granted(11), "a different prefix")
        XCTAssertEqual(log.renew(1), [holding(1)], "only acquires are refused")
        log.release(1)
        XCTAssertEqual(log.apply(next), granted(14), "a retry of the same request")
        XCTAssertEqual(log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: nil)))), .quotaChanged)
        XCTAssertEqual(log.acquire("jobs/11"), granted(16))
        XCTAssertEqual(log.machine.quotas, [])
        XCTAssertEqual(log.violations, [])
    }

    func testOnlyAGraceBeyondTheDeadlineHidesTheLastRenewal() {
        forEachCase([0, 10, 11] as [Int64]) { grace in
            var log = TestLog()
            log.wallOffset = .seconds(100)
            log.acquire("a")
            log.forceEnd(1, .afterGrace(.seconds(grace)))
            log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
            log.pulse(after: .seconds(11))
            let name = Array("a".utf8)
            let renewals = log.machine.history(ofLeaseNamed: name.span.bytes).map(\.renewedAt)
            let expected: WallTime? = grace > 10 ? nil : WallTime(100_000_000_000)
            XCTAssertEqual(renewals, [expected])
        }
    }

    func testTenureHasItsLastRenewalAndTheTimeWithoutALeader() throws {
        var log = TestLog()
        log.wallOffset = .seconds(100)
        log.acquire("a")
        // One outage of 2 s comes before the renewal, and one of 20 s after it.
        (log.now, log.wallOffset) = (.seconds(3), .seconds(102))
        log.renew(1)
        log.wallOffset = .seconds(122)
        log.pulse()
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        log.pulse(after: .seconds(10))
        log.acquire("a")
        log.pulse(after: .seconds(10))
        let name = Array("a".utf8)
        let tenures = try StateMachine(snapshot: log.machine.snapshotBytes()).history(ofLeaseNamed: name.span.bytes)
        XCTAssertEqual(tenures.map(\.renewedAt), [WallTime(135_000_000_000), WallTime(105_000_000_000)])
        XCTAssertEqual(tenures.map(\.timeWithoutLeader.milliseconds), [0, 22_000])
        XCTAssertEqual(tenures.map(\.duration.milliseconds), [10_000, 35_000])
    }

    func testNumberOfQuotasIsLimited() {
        var log = TestLog()
        for number in 1...64 {
            XCTAssertEqual(
                log.apply(Command(log.header(), .quota(Quota(prefix: "\(number)/", maxClaims: 1)))), .quotaChanged)
        }
        XCTAssertEqual(
            log.apply(Command(log.header(), .quota(Quota(prefix: "x", maxClaims: 1)))), .refused(.overloaded))
        XCTAssertEqual(log.apply(Command(log.header(), .quota(Quota(prefix: "7/", maxClaims: 2)))), .quotaChanged)
        XCTAssertEqual(log.machine.quotas.count, 64)
        XCTAssertEqual(log.violations, [])
    }
}
