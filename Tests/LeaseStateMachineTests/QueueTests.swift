import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Queues, leases with several slots, and lock-delays.
final class QueueTests: XCTestCase {
    func testWaitersAreGrantedInTheOrderOfTheirClaimIDs() {
        var log = TestLog()
        XCTAssertEqual(log.acquireWithOptions("a", 1), granted(1))
        XCTAssertEqual(log.acquireWithOptions("a", 2), queued(2, at: 1))
        XCTAssertEqual(log.events, ["queued a 2"])
        XCTAssertEqual(log.acquireWithOptions("a", 3), queued(3, at: 2))
        XCTAssertEqual(log.machine.lease(named: "a").waiterCount, 2)
        XCTAssertEqual(log.release(1, 1), .released(claim: ClaimID(1), .released))
        XCTAssertEqual(log.events, ["released a 1", "granted a 2"])
        XCTAssertEqual(log.renew(2, 3), [holding(4), .waiting(position: 1)])
        log.release(2, 2)
        XCTAssertEqual(log.renew(3), [holding(6)])
        XCTAssertEqual(log.violations, [])
    }

    func testGrantDoesNotExtendTheDeadline() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2, ttl: .seconds(7))
        log.now = .seconds(3)
        log.release(1, 1)
        XCTAssertEqual(log.machine.status(of: ClaimID(2)), holding(3, for: .seconds(4)))
        log.pulse(after: .seconds(4))
        XCTAssertEqual(log.events, ["expired a 2"])
        XCTAssertEqual(log.violations, [])
    }

    func testAcquireWithoutWaitingDoesNotOvertakeTheQueue() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2)
        log.now = .seconds(1)
        XCTAssertEqual(log.acquireWithOptions("a", 3, wait: .none), held("a", 1, .seconds(9), holder: "h1"))
        // The holder expires. The entry of the new acquire records this, and grants the first waiter before it
        // considers the command.
        log.renew(2)
        log.now = .seconds(10)
        XCTAssertEqual(log.acquireWithOptions("a", 4, wait: .none), held("a", 5, .seconds(1), holder: "h2"))
        XCTAssertEqual(log.events, ["expired a 1", "granted a 2"])
        XCTAssertEqual(log.violations, [])
    }

    func testWaitEndsAtItsTimeoutOrAtTheDeadline() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, ttl: .seconds(60))
        log.acquireWithOptions("a", 2, wait: .upTo(.seconds(3)), ttl: .seconds(10))
        log.acquireWithOptions("a", 3, wait: .forever, ttl: .seconds(4))
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(3))
        log.pulse(after: .seconds(3))
        XCTAssertEqual(log.events, ["cancelled a 2"])
        log.pulse(after: .seconds(1))
        XCTAssertEqual(log.events, ["expired a 3"])
        XCTAssertEqual(log.renew(2, 3), [.ended(.cancelled), .ended(.expired)])
        // The end of the wait no longer applies after the grant.
        log.acquireWithOptions("a", 4, wait: .upTo(.seconds(3)), ttl: .seconds(10))
        log.release(1, 1)
        log.pulse(after: .seconds(9))
        XCTAssertEqual(log.events, [])
        XCTAssertEqual(log.violations, [])
    }

    func testWaiterCanBeReleasedAndCancelled() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2)
        log.acquireWithOptions("a", 3)
        log.acquireWithOptions("a", 4)
        XCTAssertEqual(log.release(2, 2), .released(claim: ClaimID(2), .released))
        XCTAssertEqual(log.events, ["released a 2"], "a waiter had no slot that could become free")
        let undone = Command(log.header(3), .cancel(Cancel(target: .of(3, 1), name: "a")))
        XCTAssertEqual(log.apply(undone), .cancelled(.ended(claim: ClaimID(3))))
        XCTAssertEqual(log.renew(4), [.waiting(position: 1)])
        XCTAssertEqual(log.violations, [])
    }

    func testCapacityLimitsTheNumberOfHolders() {
        var log = TestLog()
        XCTAssertEqual(log.acquireWithOptions("s", 1, capacity: 2), granted(1))
        XCTAssertEqual(log.acquireWithOptions("s", 2, capacity: Limits.unlimited), .refused(.capacityMismatch))
        XCTAssertEqual(log.acquireWithOptions("s", 2, capacity: 2), granted(3))
        XCTAssertEqual(log.acquireWithOptions("s", 3, capacity: 2), queued(4, at: 1))
        XCTAssertEqual(
            log.acquireWithOptions("s", 4, capacity: 2, wait: .none), held("s", 1, .seconds(10), holder: "h1"))
        log.release(3, 2)
        XCTAssertEqual(log.events, ["released s 3", "granted s 4"])
        XCTAssertEqual(log.machine.lease(named: "s").holders.map(\.token), [FencingToken(1), FencingToken(6)])
        XCTAssertEqual(log.violations, [])
    }

    func testHoldersOfAnUnlimitedLeaseAreReadInPages() throws {
        try skipUnlessLongTestsRun()
        var log = TestLog()
        for member in 1...2_500 as ClosedRange<UInt64> {
            let command = Command(
                log.header(member),
                .acquire(
                    Acquire(
                        name: "s", holder: "m\(member)", ttl: .seconds(60), capacity: Limits.unlimited, wait: .forever))
            )
            log.index += 1
            try? log.machine.apply(command.bytes.span.bytes, at: log.stamp, into: &log.output)
        }
        var seen: [UInt64] = []
        while true {
            let view = log.machine.lease(named: "s", after: ClaimID(seen.last ?? 0))
            XCTAssertEqual(view.holderCount, 2_500)
            XCTAssertLessThanOrEqual(view.holders.count, Limits.holdersPerView)
            guard !view.holders.isEmpty else { break }
            seen += view.holders.map(\.claimID.rawValue)
            // A page continues even if the last claim of the previous page has ended.
            if seen.count == 1_000 { log.release(1_000, 1_000) }
            if seen.count == 1_000 { log.acquireWithOptions("s", 1_000, capacity: Limits.unlimited) }
        }
        XCTAssertEqual(seen, Array(1...2_500) + [2_502])
        XCTAssertEqual(log.violations, [])
    }

    func testPagesWithLongValuesHaveFewerHolders() throws {
        try skipUnlessLongTestsRun()
        var log = TestLog()
        let value = [UInt8](repeating: 7, count: 4_096)
        for member in 1...200 as ClosedRange<UInt64> {
            let acquire = Acquire(name: "s", holder: "m", ttl: .seconds(60), value: value, capacity: Limits.unlimited)
            log.apply(Command(log.header(member), .acquire(acquire)))
        }
        var bytes: [UInt8] = []
        var details: [UInt8] = []
        log.machine.encodeList(prefix: RawSpan(), after: RawSpan(), limit: 10, into: &bytes, details: &details)
        XCTAssertLessThan(bytes.count, Limits.viewBytes + 5_000)
        XCTAssertEqual(log.machine.lease(named: "s").holders.count, 64)
        XCTAssertEqual(log.machine.lease(named: "s").holderCount, 200)
    }

    func testEntryGrantsALeaseOnceAndTheNextEntryContinues() {
        var log = TestLog()
        for client in 1...5 as ClosedRange<UInt64> {
            log.acquireWithOptions("s", client, capacity: 2, ttl: .seconds(client < 3 ? 5 : 60))
        }
        // Both holders expire at once, and two slots become free. One entry grants the lease only once.
        log.pulse(after: .seconds(5))
        XCTAssertEqual(log.events, ["expired s 1", "granted s 3", "expired s 2"])
        XCTAssertEqual(log.machine.nextDue.map { $0 <= log.machine.logTime }, true, "the other slot is due immediately")
        log.pulse()
        XCTAssertEqual(log.events, ["granted s 4"])
        XCTAssertEqual(log.machine.lease(named: "s").holders.map(\.token), [FencingToken(6), FencingToken(7)])
        XCTAssertEqual(log.renew(5), [.waiting(position: 1)])
        XCTAssertEqual(log.violations, [])
    }

    func testAcquireIsRetryableWhenTheTokenIsTaken() {
        var log = TestLog()
        for client in 1...3 as ClosedRange<UInt64> {
            log.acquireWithOptions("s", client, capacity: 2, ttl: .seconds(client < 3 ? 5 : 60))
        }
        log.now = .seconds(5)
        let late = Command(log.header(4), .acquire(Acquire(name: "s", holder: "h", ttl: .seconds(10), capacity: 2)))
        XCTAssertEqual(log.apply(late), .refused(.overloaded))
        XCTAssertEqual(log.events, ["expired s 1", "expired s 2", "granted s 3"])
        XCTAssertEqual(log.apply(late), granted(5), "a retry of the same request")
        XCTAssertEqual(log.violations, [])
    }

    func testLockDelayKeepsTheSlotTakenAfterAnInvoluntaryEnd() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(5))
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        // The expiration is recorded late, but the lock-delay counts from the deadline.
        log.now = .seconds(12)
        XCTAssertEqual(log.renew(1, 2), [.ended(.expired), .waiting(position: 1)])
        XCTAssertEqual(log.events, ["expired a 1"])
        var former = LeaseError.CurrentHolder(name: "a", holder: "h1", token: FencingToken(1), remaining: .seconds(3))
        former.isLockDelay = true
        XCTAssertEqual(log.acquireWithOptions("a", 3, wait: .none), .refused(.held(former)))
        let view = log.machine.lease(named: "a")
        XCTAssertEqual(view.holders, [])
        XCTAssertEqual(view.holderCount, 0)
        XCTAssertEqual(view.waiterCount, 1)
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(15))
        log.pulse(after: .seconds(3))
        XCTAssertEqual(log.events, ["granted a 2"])
        XCTAssertEqual(log.violations, [])
    }

    func testLeaseIsVisibleDuringItsLockDelay() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, capacity: 3, lockDelay: .seconds(5))
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.machine.claimCount, 0)
        XCTAssertEqual(log.machine.leaseCount, 1)
        XCTAssertTrue(log.machine.hasPendingDeadlines)
        XCTAssertEqual(log.machine.list(prefix: "", limit: 9).leases.count, 1)
        XCTAssertEqual(log.acquireWithOptions("a", 2, capacity: Limits.unlimited), .refused(.capacityMismatch))
        log.pulse(after: .seconds(5))
        XCTAssertEqual(log.machine.leaseCount, 0)
        XCTAssertFalse(log.machine.hasPendingDeadlines)
        XCTAssertEqual(log.events, [])
        XCTAssertEqual(log.violations, [])
    }

    func testReleaseHasNoLockDelay() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.release(1, 1)
        XCTAssertEqual(log.acquireWithOptions("a", 2, wait: .none), granted(3))
        XCTAssertEqual(log.violations, [])
    }

    func testQueueLengthIsLimited() {
        var settings = Settings.newCluster
        settings.claimsPerLease = 3
        var log = TestLog(settings: settings)
        for client in 1...3 as ClosedRange<UInt64> { log.acquireWithOptions("a", client) }
        XCTAssertEqual(log.acquireWithOptions("a", 4), .refused(.overloaded))
        XCTAssertEqual(log.acquireWithOptions("b", 4), granted(5))
        XCTAssertEqual(log.violations, [])
    }

    func testQueuePositionIsCountedUpToItsMaximum() throws {
        try skipUnlessLongTestsRun()
        var log = TestLog()
        for client in 1...1_200 as ClosedRange<UInt64> {
            let command = Command(
                log.header(client), .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(60), wait: .forever)))
            log.index += 1
            try? log.machine.apply(command.bytes.span.bytes, at: log.stamp, into: &log.output)
        }
        XCTAssertEqual(
            log.renew(1_200, 2, 1_001, 1_000, 1_100), [1_000, 1, 1_000, 999, 1_000].map { .waiting(position: $0) })
        log.release(2, 2)
        XCTAssertEqual(log.renew(1_100, 1_001), [.waiting(position: 1_000), .waiting(position: 999)])
        XCTAssertEqual(log.violations, [])
    }

    func testQueuePositionsPerEntryAreLimited() throws {
        try skipUnlessLongTestsRun()
        var log = TestLog()
        for client in 1...1_000 as ClosedRange<UInt64> {
            let command = Command(
                log.header(client), .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(60), wait: .forever)))
            log.index += 1
            try? log.machine.apply(command.bytes.span.bytes, at: log.stamp, into: &log.output)
        }
        // The last of 999 waiters, renewed as often as one entry allows. 21 times 999 exceeds 20,000.
        log.apply(.renew((0..<16_000).map { _ in Renewal(claimID: ClaimID(1_000)) }))
        let statuses = log.output.statuses
        assertAll(statuses.prefix(21)) { $0 == .waiting(position: 999) }
        assertAll(statuses.dropFirst(21)) { $0 == .waiting(position: Limits.maxQueuePosition) }
        XCTAssertEqual(log.renew(1_000, 2), [.waiting(position: 999), .waiting(position: 1)])
        XCTAssertEqual(log.violations, [])
    }

    func testSnapshotPreservesTheQueueAndDueTimes() throws {
        var log = TestLog()
        for client in 1...6 as ClosedRange<UInt64> {
            log.acquireWithOptions(
                "s", client, capacity: 3, ttl: .seconds(client < 4 ? 5 : 60), lockDelay: .seconds(client == 1 ? 9 : 0))
        }
        log.forceEnd(2, .afterGrace(.zero))
        log.pulse(after: .seconds(5))
        // One slot has a lock-delay, one was granted, and one is free with a waiter for it.
        XCTAssertEqual(log.events, ["expired s 1", "revoked s 2", "granted s 4", "expired s 3"])
        var loaded = log
        loaded.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(loaded.machine.violations(), [])
        XCTAssertEqual(loaded.machine.digest, log.machine.digest)
        for _ in 0..<3 {
            log.pulse()
            loaded.pulse()
            XCTAssertEqual(loaded.machine.digest, log.machine.digest)
            XCTAssertEqual(loaded.events, log.events)
        }
        XCTAssertEqual(log.renew(4, 5, 6).map { if case .holding = $0 { true } else { false } }, [true, true, false])
        XCTAssertEqual(log.violations, [])
        XCTAssertEqual(loaded.violations, [])
    }

    func testRestoreEndsWaitingClaims() throws {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        log.index = try log.machine.restore(at: .zero, quarantine: .zero).rawValue
        XCTAssertEqual(log.renew(1, 2), [.ended(.restored), .ended(.restored)])
        XCTAssertEqual(
            log.acquireWithOptions("a", 3, ttl: .seconds(60)), queued(log.index, at: 1), "the slot stays taken")
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.events, ["restored a 1", "granted a \(log.index - 1)"])
        XCTAssertEqual(log.violations, [])
    }
}
