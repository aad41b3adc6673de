import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// Forced ends by administrators, and transfers.
final class AdministrationTests: XCTestCase {
    private let note = EndNote(by: "ops", note: "why")

    func testRevokedClaimEndsAfterItsGracePeriodAndCannotBeRenewed() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        log.now = .seconds(4)
        let ending = ClaimStatus.ending(.revoked, validFor: .seconds(15), note: note)
        XCTAssertEqual(log.forceEnd(1, .afterGrace(.seconds(15))), .endForced(claim: ClaimID(1), ending))
        XCTAssertEqual(log.renew(1), [ending])
        // The first forced end decides.
        XCTAssertEqual(log.forceEnd(1, .afterGrace(.zero)), .endForced(claim: ClaimID(1), ending, isRepeated: true))
        log.pulse(after: .seconds(15))
        XCTAssertEqual(log.events, ["revoked a 1", "granted a 2"])
        XCTAssertEqual(log.output.events.first?.note, note)
        XCTAssertEqual(log.renew(1), [.ended(.revoked, note: note)])
        XCTAssertEqual(log.forceEnd(1, .afterGrace(.zero)), .refused(.ended(.revoked)))
        XCTAssertEqual(log.violations, [])
    }

    func testShortGracePeriodDoesNotShortenTheDeadline() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        let answer = log.forceEnd(1, .afterGrace(.seconds(1)))
        XCTAssertEqual(answer, .endForced(claim: ClaimID(1), .ending(.revoked, validFor: .seconds(10), note: note)))
    }

    func testRevokedClaimEndsAtItsDeadlineBeforeItsLockDelay() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(5))
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        log.now = .seconds(4)
        let answer = log.forceEnd(1, .afterGrace(.zero), name: "a")
        XCTAssertEqual(answer, .endForced(claim: ClaimID(1), .ending(.revoked, validFor: .seconds(6), note: note)))
        log.pulse(after: .seconds(6))
        XCTAssertEqual(log.events, ["revoked a 1"])
        log.pulse(after: .seconds(5))
        XCTAssertEqual(log.events, ["granted a 2"])
        XCTAssertEqual(log.violations, [])
    }

    func testEarlyReleaseOfARevokedClaimFreesTheSlot() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.acquireWithOptions("a", 2)
        log.forceEnd(1, .afterGrace(.zero))
        XCTAssertEqual(log.release(1, 1), .released(claim: ClaimID(1), .released))
        XCTAssertEqual(log.events, ["released a 1", "granted a 2"])
        XCTAssertEqual(log.violations, [])
    }

    func testRevokedNowFreesTheSlotImmediatelyDespiteALockDelay() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.acquireWithOptions("a", 2)
        log.forceEnd(1, .afterGrace(.seconds(100)))
        XCTAssertEqual(log.forceEnd(1, .now), .endForced(claim: ClaimID(1), .ended(.revoked, note: note)))
        XCTAssertEqual(log.events, ["revoked a 1", "granted a 2"])
        XCTAssertEqual(log.violations, [])
    }

    func testOnlyAnImmediateRevocationEndsARunningLockDelay() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.acquireWithOptions("a", 2, ttl: .seconds(100))
        log.pulse(after: .seconds(20))
        XCTAssertEqual(log.forceEnd(1, .afterGrace(.zero)), .refused(.ended(.expired)))
        XCTAssertEqual(log.forceEnd(1, .now, name: "b"), .refused(.claimUnknown))
        XCTAssertEqual(log.machine.lease(named: "a").lockDelays.map(\.remaining), [.seconds(40)])
        XCTAssertEqual(log.forceEnd(1, .now), .endForced(claim: ClaimID(1), .ended(.revoked, note: note)))
        XCTAssertEqual(log.events, ["granted a 2"])
        XCTAssertEqual(log.forceEnd(1, .now), .refused(.ended(.expired)))
        XCTAssertEqual(log.violations, [])
    }

    func testRevocationEndsALockDelayThatBeginsInTheSameEntry() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.now = .seconds(20)
        log.forceEnd(1, .now)
        XCTAssertEqual(log.events, ["expired a 1"])
        XCTAssertEqual(log.machine.list(prefix: "", limit: 10).leases, [])
        XCTAssertEqual(log.violations, [])
    }

    func testViewShowsTheOldestLockDelaysWhateverTheOrderOfTheirEnds() {
        var log = TestLog()
        for client in UInt64(1)...150 {
            log.acquireWithOptions(
                "a", client, capacity: 200, ttl: .seconds(200 - Int64(client)), lockDelay: .seconds(500))
        }
        log.pulse(after: .seconds(200))
        XCTAssertEqual(log.machine.lease(named: "a").lockDelays.map(\.claimID.rawValue), Array(1...100))
    }

    func testForcedEndOfAWaiterIsImmediate() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2)
        XCTAssertEqual(
            log.forceEnd(2, .afterGrace(.seconds(9))), .endForced(claim: ClaimID(2), .ended(.revoked, note: note)))
        XCTAssertEqual(log.machine.lease(named: "a").waiterCount, 0)
        XCTAssertEqual(log.forceEnd(9, .afterGrace(.zero)), .refused(.claimUnknown))
        XCTAssertEqual(log.forceEnd(1, .afterGrace(.zero), name: "b"), .refused(.claimUnknown))
        XCTAssertEqual(log.violations, [])
    }

    func testTransferGrantsTheLeaseToAWaitingClaim() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.acquireWithOptions("a", 2)
        log.acquireWithOptions("a", 3, ttl: .seconds(20))
        XCTAssertEqual(log.transfer(1, to: 3, 1), .transferred(to: ClaimID(3), token: FencingToken(4)))
        XCTAssertEqual(log.events, ["transferred a 1", "granted a 3"])
        XCTAssertEqual(
            log.renew(1, 2, 3),
            [
                .ended(.transferred, note: EndNote(successor: ClaimID(3))), .waiting(position: 1),
                holding(4, for: .seconds(20)),
            ])
        log.release(3, 3)
        XCTAssertEqual(log.events, ["released a 3", "granted a 2"])
        XCTAssertEqual(log.violations, [])
    }

    func testFailedTransferLeavesTheHolderUnchanged() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("b", 2)
        log.acquireWithOptions("b", 3, ttl: .seconds(5))
        for successor in [1, 2, 3, 77] as [UInt64] {
            XCTAssertEqual(log.transfer(1, to: successor, 1), .refused(.notWaiting))
        }
        XCTAssertEqual(log.renew(1), [holding(1)])
        log.now = .seconds(5)
        XCTAssertEqual(log.transfer(2, to: 3, 2), .refused(.notWaiting), "an expired waiter")
        XCTAssertEqual(log.transfer(77, to: 3, 2), .refused(.claimUnknown))
        XCTAssertEqual(log.renew(2), [holding(2)])
        XCTAssertEqual(log.violations, [])
    }

    func testLeaseGrantedByAnEntryCannotBeTransferredByTheSameEntry() {
        var log = TestLog()
        log.acquireWithOptions("s", 1, capacity: 2)
        log.acquireWithOptions("s", 2, capacity: 2, ttl: .seconds(5))
        log.acquireWithOptions("s", 3, capacity: 2)
        log.acquireWithOptions("s", 4, capacity: 2)
        log.now = .seconds(5)
        XCTAssertEqual(log.transfer(1, to: 4, 1), .refused(.overloaded))
        XCTAssertEqual(log.events, ["expired s 2", "granted s 3"])
        XCTAssertEqual(log.transfer(1, to: 4, 1), .transferred(to: ClaimID(4), token: FencingToken(6)))
        XCTAssertEqual(log.violations, [])
    }
}
