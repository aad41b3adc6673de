import LeaseholdBase
import LeaseholdClientCore
import XCTest

final class TenureValidityTests: XCTestCase {
    // `#expect` does not support mutating calls.
    private func status(_ validity: inout TenureValidity, at milliseconds: UInt64) -> TenureValidity.Status {
        validity.status(now: time(milliseconds))
    }

    private func time(_ milliseconds: UInt64) -> MonotonicTime { MonotonicTime(milliseconds * 1_000_000) }

    func testTrap59_expiredTenureIsNeverRevived() {
        var validity = TenureValidity(heldUntil: time(100), now: time(0))
        let (before, isExtended) = (status(&validity, at: 99), validity.extend(until: time(200), now: time(99)))
        XCTAssertEqual(before, .held(until: time(100)))
        XCTAssertTrue(isExtended)
        let over = status(&validity, at: 200)
        let isRevived = validity.extend(until: time(900), now: time(201))
        let after = status(&validity, at: 201)
        XCTAssertEqual(over, .ended(.expiredLocally))
        XCTAssertFalse(isRevived)
        XCTAssertEqual(after, .ended(.expiredLocally))
        let (first, second) = (validity.finish(.expired), validity.finish(.restored))
        XCTAssertTrue(first)
        XCTAssertFalse(second)
        XCTAssertEqual(validity.endReason, .expired)
    }

    func testOlderConfirmationDoesNotShortenTheValidity() {
        var validity = TenureValidity(heldUntil: time(100), now: time(0))
        let isExtended = validity.extend(until: time(50), now: time(10))
        XCTAssertTrue(isExtended)
        XCTAssertEqual(validity.heldUntil, time(100))
    }

    func testTrap52_renewalLimitFollowsTheLastCheck() {
        var validity = TenureValidity(heldUntil: time(1_000), progressTimeout: .milliseconds(80), now: time(0))
        XCTAssertEqual(validity.renewalLimit, time(90))
        let early = validity.recordCheck(now: time(9))
        XCTAssertEqual(early.0, .held(until: time(1_000)))
        XCTAssertFalse(early.mustReport)
        let due = validity.recordCheck(now: time(10))
        XCTAssertTrue(due.mustReport)
        XCTAssertEqual(validity.renewalLimit, time(100))
        XCTAssertEqual(validity.refinedReason(.expired, now: time(99)), .expired)
        XCTAssertEqual(validity.refinedReason(.expired, now: time(100)), .hung)
        XCTAssertEqual(validity.refinedReason(.restored, now: time(100)), .restored)
    }

    func testCheckThatFailsIsNoProgress() {
        var validity = TenureValidity(heldUntil: time(1_000), progressTimeout: .milliseconds(80), now: time(0))
        _ = validity.resign(.released, now: time(1))
        let check = validity.recordCheck(now: time(50))
        XCTAssertEqual(check.0, .ended(.released))
        XCTAssertEqual(validity.renewalLimit, time(90))
    }

    func testReleaseAfterTheDeadlineIsALoss() {
        var (held, lost) = (
            TenureValidity(heldUntil: time(100), now: time(0)), TenureValidity(heldUntil: time(100), now: time(0))
        )
        let (inTime, late) = (held.release(now: time(99)), lost.release(now: time(100)))
        XCTAssertTrue(inTime)
        XCTAssertEqual(held.endReason, .released)
        XCTAssertTrue(held.isReleased)
        XCTAssertFalse(late)
        XCTAssertNil(lost.endReason)
        lost.isDropped = true
        XCTAssertEqual(lost.refinedReason(.shutDown, now: time(100)), .dropped)
        XCTAssertEqual(lost.refinedReason(.restored, now: time(100)), .restored)
    }

    func testReleaseIsNoLoss() {
        var validity = TenureValidity(heldUntil: time(100), now: time(0))
        let isFinished = validity.finish(.released, isReleased: true)
        let givenBack = validity.finishWork(now: time(5_000))
        XCTAssertTrue(isFinished)
        XCTAssertNil(givenBack)
        var lost = TenureValidity(heldUntil: time(100), now: time(0))
        let (inTime, late) = (lost.finishWork(now: time(99)), lost.finishWork(now: time(100)))
        XCTAssertNil(inTime)
        XCTAssertEqual(late, .expiredLocally)
    }
}
