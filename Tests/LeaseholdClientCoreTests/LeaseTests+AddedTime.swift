import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Leases whose revocation gives their holder added time.
extension LeaseTests {
    /// Answers each renewal until a time with a revocation that ends at another.
    private func answerRenewals(_ harness: inout ClientHarness, until: MonotonicTime, claimEnd: MonotonicTime) -> Int {
        var count = 0
        while harness.now < until {
            harness.run(.milliseconds(100))
            for renewal in harness.takeRequests() {
                harness.answer(renewal, .renewed, statuses: [.ending(.revoked, validFor: claimEnd - renewal.sentAt)])
                count += 1
            }
        }
        return count
    }

    func testAddedTimeIsComputedOnceAndLaterAnswersDoNotPostponeIt() throws {
        var (harness, lease, _) = try holding()
        let heldUntil = try XCTUnwrap(harness.core.lease(lease)).heldUntil
        harness.run(.milliseconds(5_500))
        let renewal = try XCTUnwrap(harness.takeRequests().last)
        harness.answer(renewal, .renewed, statuses: [.ending(.revoked, validFor: .seconds(60))])
        guard case .ending(_, let until, let added?) = harness.leaseChanges.last?.state else {
            return XCTFail("\(harness.leaseChanges)")
        }
        XCTAssertEqual(until, end(renewal.sentAt, .seconds(15)))
        XCTAssertEqual(added.end, end(renewal.sentAt, .seconds(60)))
        XCTAssertEqual(added.lossAt, harness.now + (added.end - heldUntil))
        // The cluster's clock has stood still for a while.
        let count = answerRenewals(&harness, until: added.end - .seconds(1), claimEnd: added.end + .seconds(30))
        XCTAssertGreaterThanOrEqual(count, 10)
        XCTAssertEqual(
            harness.leaseChanges.last?.state, .ending(.revoked(by: "", note: ""), until: added.end, addedTime: added))
        harness.run(until: added.end)
        XCTAssertEqual(harness.losses(of: lease), [.revoked(by: "", note: "")])
    }

    func testHolderThatIsCutOffInTheAddedTimeLosesItsLeaseWithinTheTTL() throws {
        var (harness, lease, _) = try holding()
        _ = answerRenewals(&harness, until: harness.now + .seconds(40), claimEnd: harness.now + .seconds(600))
        assertEmpty(harness.losses(of: lease))
        harness.run(.seconds(15))
        XCTAssertEqual(harness.losses(of: lease), [.revoked(by: "", note: "")])
    }

    func testAddedTimeNeedsOneSecondPlusTwoPercentOfTheTTLAndAValidLease() {
        let (now, heldUntil) = (MonotonicTime.zero + .seconds(5), MonotonicTime.zero + .seconds(15))
        for (seconds, minimum) in [(15, 1_300), (180, 4_600), (3_600, 73_000)] as [(Int64, Int64)] {
            let (ttl, end) = (Nanoseconds.seconds(seconds), heldUntil + .milliseconds(minimum))
            XCTAssertNil(AddedTime(heldUntil: heldUntil, end: end - .milliseconds(1), ttl: ttl, now: now))
            XCTAssertEqual(
                AddedTime(heldUntil: heldUntil, end: end, ttl: ttl, now: now)?.lossAt, now + .milliseconds(minimum))
            XCTAssertNil(AddedTime(heldUntil: heldUntil, end: end, ttl: ttl, now: heldUntil))
        }
    }
}
