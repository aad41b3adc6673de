import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// Known failures of lock queues that concern the state machine.
final class QueueTrapTests: XCTestCase {
    func testTrap47_leaderChangeDoesNotRestartWaitsOrLockDelays() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, ttl: .seconds(2), lockDelay: .seconds(8))
        log.acquireWithOptions("a", 2, wait: .upTo(.seconds(9)), ttl: .seconds(60))
        log.acquireWithOptions("a", 3, ttl: .seconds(60))
        // Repeated elections, each with its empty entry. Log time passes in only half of them.
        for _ in 0..<8 {
            log.pulse()
            log.pulse(after: .seconds(1))
        }
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(9))
        log.pulse(after: .seconds(1))
        XCTAssertEqual(log.events, ["cancelled a 2"])
        log.pulse(after: .seconds(1))
        XCTAssertEqual(log.events, ["granted a 3"])
        XCTAssertEqual(log.violations, [])
    }

    func testTrap48_renewalDoesNotReviveAnExpiredWaiter() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, ttl: .seconds(60))
        log.acquireWithOptions("a", 2, wait: .upTo(.seconds(5)), ttl: .seconds(60))
        log.acquireWithOptions("a", 3, ttl: .seconds(5))
        log.acquireWithOptions("a", 4, ttl: .seconds(60))
        log.now = .seconds(5)
        XCTAssertEqual(log.renew(2, 3, 4), [.ended(.cancelled), .ended(.expired), .waiting(position: 1)])
        XCTAssertEqual(log.renew(2, 3), [.ended(.cancelled), .ended(.expired)])
        XCTAssertEqual(log.machine.claimCount, 2)
        XCTAssertEqual(log.violations, [])
    }

    /// The waiter must not be granted, however the slot becomes free and however few expirations an entry records.
    func testTrap49_expiredWaitersAreNeverGranted() {
        for way in 0..<4 {
            var settings = Settings.newCluster
            settings.expirationsPerEntry = 1
            var log = TestLog(settings: settings)
            log.acquireWithOptions("a", 1, ttl: .seconds(way == 3 ? 5 : 60))
            for client in 2...6 as ClosedRange<UInt64> { log.acquireWithOptions("a", client, ttl: .seconds(5)) }
            log.acquireWithOptions("a", 7, ttl: .seconds(60))
            log.now = .seconds(5)
            switch way {
            case 0: log.release(1, 1)
            case 1: log.forceEnd(1, .now)
            case 2: log.transfer(1, to: 4, 1)
            default: log.pulse()
            }
            if way == 2 {
                XCTAssertEqual(log.output.outcome, .refused(.notWaiting))
                log.release(1, 1)
            }
            for _ in 0..<9 where log.machine.lease(named: "a").holders.isEmpty { log.pulse() }
            XCTAssertEqual(log.machine.lease(named: "a").holders.map(\.claimID), [ClaimID(7)], "way \(way)")
            XCTAssertEqual(log.violations, [])
        }
    }

    func testTrap50_burstOfExpiredWaitersDoesNotDelayOtherCommands() {
        var settings = Settings.newCluster
        settings.expirationsPerEntry = 50
        var log = TestLog(settings: settings)
        log.acquireWithOptions("a", 1, ttl: .seconds(60))
        for client in 2...201 as ClosedRange<UInt64> { log.acquireWithOptions("a", client, ttl: .seconds(5)) }
        log.now = .seconds(5)
        for part in 1...4 {
            // Commands for other leases are not delayed by the burst.
            XCTAssertEqual(log.acquire("b\(part)", 300), granted(log.index))
            XCTAssertEqual(log.events.count, 51)
            XCTAssertEqual(log.machine.lease(named: "a").waiterCount, 0)
        }
        XCTAssertEqual(log.machine.claimCount, 5)
        XCTAssertEqual(log.violations, [])
    }

    func testTrap51_queueLengthIsLimited() {
        var settings = Settings.newCluster
        settings.claimsPerLease = 4
        var log = TestLog(settings: settings)
        for client in 1...4 as ClosedRange<UInt64> { log.acquireWithOptions("a", client) }
        let fifth = Command(log.header(5), .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(10), wait: .forever)))
        XCTAssertEqual(log.apply(fifth), .refused(.overloaded))
        XCTAssertEqual(log.renew(4), [.waiting(position: 3)], "existing waiters stay in the queue")
        log.release(1, 1)
        XCTAssertEqual(log.apply(fifth), queued(8, at: 3))
        XCTAssertEqual(log.violations, [])
    }

    func testTrap57_oneFreeSlotGrantsOneWaiter() {
        var log = TestLog()
        for client in 1...50 as ClosedRange<UInt64> {
            log.acquireWithOptions("a", client, ttl: .seconds(client == 9 ? 5 : 60))
        }
        for holder in 1...40 as ClosedRange<UInt64> {
            switch holder % 4 {
            case 0: log.forceEnd(holder, .now)
            case 1 where holder == 9: log.pulse(after: .seconds(5))
            default: log.release(holder, holder)
            }
            XCTAssertEqual(log.output.events.filter { $0.kind == .granted }.map(\.claimID), [ClaimID(holder + 1)])
            XCTAssertEqual(log.output.events.count, 2)
        }
        XCTAssertEqual(log.violations, [])
    }

    func testTrap63_firstWaiterIsGrantedAtTheHoldersDeadline() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(10), "the time at which the leader appends an entry")
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.events, ["expired a 1", "granted a 2"])
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(60))
        XCTAssertEqual(log.violations, [])
    }
}
