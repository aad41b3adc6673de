import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// What limits refuse, and what they never refuse.
struct LimitTests {

    private func update(_ log: inout TestLog, _ claim: UInt64, _ client: UInt64, to bytes: Int) -> Outcome? {
        let value = [UInt8](repeating: 7, count: bytes)
        return log.apply(
            Command(log.header(client), .update(Update(claim: ClaimReference(id: ClaimID(claim)), value: value))))
    }

    @Test func cancelSucceedsWithoutRoomToStoreItsOutcome() {
        var log = TestLog()
        log.acquire("a", 1, value: Array(repeating: 1, count: 4_000))
        log.acquire("b", 2)
        let limit = UInt64(log.machine.stateBytes + StateWeight.instance)
        log.apply(Command(log.header(9), .settings([SettingChange(.stateBytes, limit)])))
        let undone = Command(log.header(4), .cancel(Cancel(target: .of(2, 1), name: "b")))
        #expect(log.apply(undone) == .cancelled(.ended(claim: ClaimID(2))) && log.machine.requestCount == 3)
        #expect(log.apply(undone) == .cancelled(.ended(claim: ClaimID(2))))
        #expect(log.machine.claimCount == 1 && log.violations == [])
    }

    @Test func longOutcomeSurvivesTheRemovalOfAnother() {
        var log = TestLog()
        let label = String(repeating: "h", count: 100)
        for name in ["a", "b"] { log.acquire(name, 1, holder: label) }
        log.acquire("a", 2)
        let retried = Command(log.header(3), .acquire(Acquire(name: "b", holder: "h", ttl: .seconds(10))))
        log.apply(retried)
        log.acquire("a", 2)
        #expect(log.apply(retried) == held("b", 2, .seconds(10), holder: label) && log.violations == [])
    }

    @Test func returningMemberReplacesAClaimDespiteTheLimit() {
        var settings = Settings.initial
        settings.claimsPerLease = 2
        var log = TestLog(settings: settings)
        func joins(_ client: UInt64, ttl: Nanoseconds = .seconds(600)) -> Bool {
            let member = Acquire(
                name: "s", holder: "m\(client)", ttl: ttl, capacity: Limits.unlimited, lockDelay: .seconds(60))
            if case .acquired = log.apply(Command(log.header(client), .acquire(member))) { return true }
            return false
        }
        #expect(joins(1, ttl: .seconds(1)) && joins(2) && !joins(3))
        log.pulse(after: .seconds(1))
        #expect(joins(3), "as the replacement of the missing member")
        #expect(!joins(4))
        #expect(log.machine.claimCount == 2 && log.violations == [])
    }

    /// An entry may record only some of the due expirations. The other expired claims still count.
    @Test func quotaIsOnlyReportedAfterAllExpirationsAreRecorded() {
        var settings = Settings.initial
        settings.expirationsPerEntry = 1
        var log = TestLog(settings: settings)
        log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: 1))))
        log.pulse()
        log.acquire("a", 1, ttl: .seconds(1))
        log.acquire("jobs/a", 2, ttl: .seconds(1))
        log.now = log.now + .seconds(1)
        #expect(log.acquire("jobs/b", 3) == .refused(.overloaded))
        #expect(log.acquire("jobs/b", 3) == granted(6))
        #expect(log.acquire("jobs/c", 3) == .refused(.quotaExceeded(prefix: "jobs/", limit: 1)))
        #expect(log.violations == [])
    }

    @Test func cancelOfARequestFarAheadIsRefused() {
        var log = TestLog()
        log.acquire("a", 1)
        func cancel(_ sequence: UInt64) -> Outcome? {
            log.apply(Command(log.header(2), .cancel(Cancel(target: .of(1, sequence), name: "a"))))
        }
        #expect(cancel(Limits.sequenceWindow) == .cancelled(.remembered))
        #expect(cancel(Limits.sequenceWindow + 1) == .refused(.malformed))
        #expect(log.violations == [])
    }

    @Test func expiredClaimsDoNotCountTowardsLimits() {
        for limit in 0..<2 {
            var settings = Settings.initial
            if limit == 0 { settings.stateBytes = 1_024 }
            var log = TestLog(settings: settings)
            if limit == 1 { log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: 1)))) }
            log.acquire("jobs/a", 1, ttl: .seconds(1), value: Array(repeating: 1, count: 100))
            let first = log.index
            #expect(log.acquire("jobs/b", 1, value: [1]) != granted(log.index), "limit \(limit)")
            log.now = .seconds(1)
            #expect(log.acquire("jobs/b", 1, value: [1]) == granted(log.index), "limit \(limit)")
            #expect(log.events == ["expired jobs/a \(first)", "granted jobs/b \(log.index)"])
            #expect(log.violations == [])
        }
    }

    @Test func earlyExpirationsCountTowardsTheLimitPerEntry() {
        var settings = Settings.initial
        settings.stateBytes = 1_500
        settings.expirationsPerEntry = 1
        var log = TestLog(settings: settings)
        for name in ["a", "b", "c"] { log.acquire(name, ttl: .seconds(1), value: [1]) }
        log.now = .seconds(1)
        #expect(log.acquire("d") == granted(4))
        #expect(log.events == ["expired a 1", "granted d 4"])
        // A growing value triggers the same early expirations.
        log.pulse()
        #expect(log.events == ["expired b 2"])
        #expect(update(&log, 4, 1, to: 600) == .updated(claim: ClaimID(4)))
        #expect(log.events == ["expired c 3", "updated d 4"])
        #expect(log.violations == [])
    }
}
