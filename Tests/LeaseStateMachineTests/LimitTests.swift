import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// What limits refuse, and what they never refuse.
struct LimitTests {
    private let note = EndNote(by: "ops", note: "why")

    private func update(_ log: inout TestLog, _ claim: UInt64, _ client: UInt64, to bytes: Int) -> Outcome? {
        let value = [UInt8](repeating: 7, count: bytes)
        return log.apply(
            Command(log.header(client), .update(Update(claim: ClaimReference(id: ClaimID(claim)), value: value))))
    }

    @Test func releaseSucceedsWithoutRoomToStoreItsOutcome() {
        var settings = Settings.initial
        settings.retention = .seconds(2)
        settings.instances = 1
        var log = TestLog(settings: settings)
        log.acquire("a", 1)
        log.pulse(after: .seconds(3))
        #expect(log.renew(1) == [holding(1)] && log.machine.instanceCount == 0)
        #expect(log.acquire("b", 2) == granted(4))
        #expect(log.acquire("c", 1) == .refused(.overloaded))
        let release = Command(log.header(1), .release(ClaimReference(id: ClaimID(1), name: "a")))
        for events in [["released a 1"], []] {
            #expect(log.apply(release) == .released(claim: ClaimID(1), .released))
            #expect(log.events == events, "the second attempt has no effect")
        }
        #expect(log.machine.instanceCount == 1 && log.violations == [])
    }

    @Test func forcedEndAndCancelSucceedWithoutRoomToStoreTheirOutcomes() {
        var settings = Settings.initial
        settings.requests = 2
        var log = TestLog(settings: settings)
        log.acquire("a", 1)
        log.acquire("b", 2)
        #expect(update(&log, 1, 3, to: 1) == .refused(.overloaded), "only commands that end no claim are refused")
        #expect(log.forceEnd(1, .revokedNow) == .endForced(claim: ClaimID(1), .ended(.revoked, note: note)))
        #expect(log.forceEnd(1, .revokedNow) == .refused(.ended(.revoked)))
        let undone = Command(log.header(4), .cancel(Cancel(target: .of(2, 1), name: "b")))
        for _ in 0..<2 { #expect(log.apply(undone) == .cancelled(.ended(claim: ClaimID(2)))) }
        // A cancel that arrives before its acquire has no effect unless it is stored.
        let early = Command(log.header(4), .cancel(Cancel(target: .of(2, 9), name: "b")))
        #expect(log.apply(early) == .refused(.overloaded))
        #expect(log.machine.claimCount == 0 && log.machine.requestCount == 2 && log.violations == [])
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

    @Test func totalSizeOfValuesIsLimited() throws {
        var settings = Settings.initial
        settings.valueBytes = 10
        var log = TestLog(settings: settings)
        #expect(log.acquire("a", 1, value: [1, 2, 3, 4, 5, 6]) == granted(1))
        #expect(log.acquire("b", 2, value: [1, 2, 3, 4, 5]) == .refused(.overloaded))
        #expect(log.acquire("b", 2) == granted(3))
        #expect(update(&log, 1, 1, to: 11) == .refused(.overloaded))
        #expect(update(&log, 1, 1, to: 10) == .updated(claim: ClaimID(1)))
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        #expect(update(&log, 3, 2, to: 1) == .refused(.overloaded))
        // The limit is now below the current size. Values that do not grow are still accepted.
        #expect(log.apply(Command(log.header(9), .settings([SettingChange(.valueBytes, 4)]))) == .settingsChanged)
        for bytes in [10, 9] { #expect(update(&log, 1, 1, to: bytes) == .updated(claim: ClaimID(1))) }
        #expect(update(&log, 1, 1, to: 10) == .refused(.overloaded))
        log.release(1, 1)
        #expect(update(&log, 3, 2, to: 4) == .updated(claim: ClaimID(3)))
        #expect(log.violations == [])
    }

    @Test func expiredClaimsDoNotCountTowardsLimits() {
        for limit in 0..<4 {
            var settings = Settings.initial
            if limit == 0 { settings.claims = 1 }
            if limit == 1 { settings.claimsPerPrincipal = 1 }
            if limit == 2 { settings.valueBytes = 1 }
            var log = TestLog(settings: settings)
            if limit == 3 { log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: 1)))) }
            log.acquire("jobs/a", 1, ttl: .seconds(1), value: [1])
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
        settings.claims = 3
        settings.expirationsPerEntry = 1
        var log = TestLog(settings: settings)
        for name in ["a", "b", "c"] { log.acquire(name, ttl: .seconds(1), value: [1]) }
        log.now = .seconds(1)
        #expect(log.acquire("d") == granted(4))
        #expect(log.events == ["expired a 1", "granted d 4"])
        // A growing value triggers the same early expirations.
        log.apply(Command(log.header(9), .settings([SettingChange(.valueBytes, 2)])))
        #expect(log.events == ["expired b 2"])
        #expect(update(&log, 4, 1, to: 2) == .updated(claim: ClaimID(4)))
        #expect(log.events == ["expired c 3", "updated d 4"])
        #expect(log.violations == [])
    }

    /// Otherwise one client could take the space from all others.
    @Test func principalUsesAQuarterOfTheStoredRequests() throws {
        for limitsInstances in [true, false] {
            var settings = Settings.initial
            if limitsInstances { settings.instances = 8 } else { settings.requests = 8 }
            var log = TestLog(settings: settings)
            func acquire(_ name: String, _ client: UInt64, _ principal: String) -> Outcome? {
                var header = log.header(client)
                header.principal = principal
                return log.apply(Command(header, .acquire(Acquire(name: name, holder: "h", ttl: .seconds(10)))))
            }
            #expect(acquire("a", 1, "client/a") == granted(1) && acquire("b", 2, "client/a") == granted(2))
            #expect(acquire("c", 3, "client/a") == .refused(.overloaded))
            #expect(acquire("c", 3, "client/b") == granted(4))
            // Clients without an identity share all of the space, and releases need none.
            for client in 4...6 as ClosedRange<UInt64> {
                #expect(acquire("d\(client)", client, "") == granted(log.index))
            }
            var header = log.header(9)
            header.principal = "client/a"
            let release = Command(header, .release(ClaimReference(id: ClaimID(1))))
            #expect(log.apply(release) == .released(claim: ClaimID(1), .released))
            log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
            #expect(acquire("c", 10, "client/a") == .refused(.overloaded) && log.violations == [])
        }
    }
}
