import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// What limits refuse, and what they never refuse.
final class LimitTests: XCTestCase {

    private func update(_ log: inout TestLog, _ claim: UInt64, _ client: UInt64, to bytes: Int) -> Outcome? {
        let value = [UInt8](repeating: 7, count: bytes)
        return log.apply(
            Command(log.header(client), .update(Update(claim: ClaimReference(id: ClaimID(claim)), value: value))))
    }

    func testCancelSucceedsWithoutRoomToStoreItsOutcome() {
        var log = TestLog()
        log.acquire("a", 1, value: Array(repeating: 1, count: 4_000))
        log.acquire("b", 2)
        let limit = UInt64(log.machine.stateBytes + StateWeight.instance)
        log.apply(Command(log.header(9), .settings([SettingChange(.stateBytes, limit)])))
        let undone = Command(log.header(4), .cancel(Cancel(target: .of(2, 1), name: "b")))
        XCTAssertEqual(log.apply(undone), .cancelled(.ended(claim: ClaimID(2))))
        XCTAssertEqual(log.machine.requestCount, 3)
        XCTAssertEqual(log.apply(undone), .cancelled(.ended(claim: ClaimID(2))))
        XCTAssertEqual(log.machine.claimCount, 1)
        XCTAssertEqual(log.violations, [])
    }

    func testLongOutcomeSurvivesTheRemovalOfAnother() {
        var log = TestLog()
        let label = String(repeating: "h", count: 100)
        for name in ["a", "b"] { log.acquire(name, 1, holder: label) }
        log.acquire("a", 2)
        let retried = Command(log.header(3), .acquire(Acquire(name: "b", holder: "h", ttl: .seconds(10))))
        log.apply(retried)
        log.acquire("a", 2)
        XCTAssertEqual(log.apply(retried), held("b", 2, .seconds(10), holder: label))
        XCTAssertEqual(log.violations, [])
    }

    func testReturningMemberReplacesAClaimDespiteTheLimit() {
        var settings = Settings.newCluster
        settings.claimsPerLease = 2
        var log = TestLog(settings: settings)
        func joins(_ client: UInt64, ttl: Nanoseconds = .seconds(600)) -> Bool {
            let member = Acquire(
                name: "s", holder: "m\(client)", ttl: ttl, capacity: Limits.unlimited, lockDelay: .seconds(60))
            if case .acquired = log.apply(Command(log.header(client), .acquire(member))) { return true }
            return false
        }
        XCTAssertTrue(joins(1, ttl: .seconds(1)))
        XCTAssertTrue(joins(2))
        XCTAssertFalse(joins(3))
        log.pulse(after: .seconds(1))
        XCTAssertTrue(joins(3), "as the replacement of the missing member")
        XCTAssertFalse(joins(4))
        XCTAssertEqual(log.machine.claimCount, 2)
        XCTAssertEqual(log.violations, [])
    }

    /// An entry may record only some of the due expirations. The other expired claims still count.
    func testQuotaIsOnlyReportedAfterAllExpirationsAreRecorded() {
        var settings = Settings.newCluster
        settings.expirationsPerEntry = 1
        var log = TestLog(settings: settings)
        log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: 1))))
        log.pulse()
        log.acquire("a", 1, ttl: .seconds(1))
        log.acquire("jobs/a", 2, ttl: .seconds(1))
        log.now = log.now + .seconds(1)
        XCTAssertEqual(log.acquire("jobs/b", 3), .refused(.overloaded))
        XCTAssertEqual(log.acquire("jobs/b", 3), granted(6))
        XCTAssertEqual(log.acquire("jobs/c", 3), .refused(.quotaExceeded(prefix: "jobs/", limit: 1)))
        XCTAssertEqual(log.violations, [])
    }

    func testCancelOfARequestFarAheadIsRefused() {
        var log = TestLog()
        log.acquire("a", 1)
        func cancel(_ sequence: UInt64) -> Outcome? {
            log.apply(Command(log.header(2), .cancel(Cancel(target: .of(1, sequence), name: "a"))))
        }
        XCTAssertEqual(cancel(Limits.sequenceWindow), .cancelled(.remembered))
        XCTAssertEqual(cancel(Limits.sequenceWindow + 1), .refused(.malformed))
        XCTAssertEqual(log.violations, [])
    }

    func testExpiredClaimsDoNotCountTowardsLimits() {
        for limit in 0..<2 {
            var settings = Settings.newCluster
            if limit == 0 { settings.stateBytes = 1_024 }
            var log = TestLog(settings: settings)
            if limit == 1 { log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: 1)))) }
            log.acquire("jobs/a", 1, ttl: .seconds(1), value: Array(repeating: 1, count: 100))
            let first = log.index
            XCTAssertNotEqual(log.acquire("jobs/b", 1, value: [1]), granted(log.index), "limit \(limit)")
            log.now = .seconds(1)
            XCTAssertEqual(log.acquire("jobs/b", 1, value: [1]), granted(log.index), "limit \(limit)")
            XCTAssertEqual(log.events, ["expired jobs/a \(first)", "granted jobs/b \(log.index)"])
            XCTAssertEqual(log.violations, [])
        }
    }

    func testEarlyExpirationsCountTowardsTheLimitPerEntry() {
        var settings = Settings.newCluster
        settings.stateBytes = 1_500
        settings.expirationsPerEntry = 1
        var log = TestLog(settings: settings)
        for name in ["a", "b", "c"] { log.acquire(name, ttl: .seconds(1), value: [1]) }
        log.now = .seconds(1)
        XCTAssertEqual(log.acquire("d"), granted(4))
        XCTAssertEqual(log.events, ["expired a 1", "granted d 4"])
        // A growing value triggers the same early expirations.
        log.pulse()
        XCTAssertEqual(log.events, ["expired b 2"])
        XCTAssertEqual(update(&log, 4, 1, to: 600), .updated(claim: ClaimID(4)))
        XCTAssertEqual(log.events, ["expired c 3", "updated d 4"])
        XCTAssertEqual(log.violations, [])
    }
}
