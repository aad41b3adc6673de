import LeaseholdBase
import LeaseholdClientCore
import Testing

struct TenureValidityTests {
    // `#expect` does not support mutating calls.
    private func status(_ validity: inout TenureValidity, at milliseconds: UInt64) -> TenureValidity.Status {
        validity.status(now: time(milliseconds))
    }

    private func time(_ milliseconds: UInt64) -> MonotonicTime { MonotonicTime(milliseconds * 1_000_000) }

    @Test func trap59_expiredTenureIsNeverRevived() {
        var validity = TenureValidity(heldUntil: time(100), now: time(0))
        let (before, isExtended) = (status(&validity, at: 99), validity.extend(until: time(200), now: time(99)))
        #expect(before == .held(until: time(100)) && isExtended)
        let over = status(&validity, at: 200)
        let isRevived = validity.extend(until: time(900), now: time(201))
        let after = status(&validity, at: 201)
        #expect(over == .ended(.expiredLocally) && !isRevived && after == .ended(.expiredLocally))
        let (first, second) = (validity.finish(.expired), validity.finish(.restored))
        #expect(first && !second && validity.endReason == .expired)
    }

    @Test func olderConfirmationDoesNotShortenTheValidity() {
        var validity = TenureValidity(heldUntil: time(100), now: time(0))
        let isExtended = validity.extend(until: time(50), now: time(10))
        #expect(isExtended && validity.heldUntil == time(100))
    }

    @Test func trap52_renewalLimitFollowsTheLastCheck() {
        var validity = TenureValidity(heldUntil: time(1_000), progressTimeout: .milliseconds(80), now: time(0))
        #expect(validity.renewalLimit == time(90))
        let early = validity.recordCheck(now: time(9))
        #expect(early.0 == .held(until: time(1_000)) && !early.mustReport)
        let due = validity.recordCheck(now: time(10))
        #expect(due.mustReport && validity.renewalLimit == time(100))
        #expect(validity.refinedReason(.expired, now: time(99)) == .expired)
        #expect(validity.refinedReason(.expired, now: time(100)) == .hung)
        #expect(validity.refinedReason(.restored, now: time(100)) == .restored)
    }

    @Test func releaseAfterTheDeadlineIsALoss() {
        var (held, lost) = (
            TenureValidity(heldUntil: time(100), now: time(0)), TenureValidity(heldUntil: time(100), now: time(0))
        )
        let (inTime, late) = (held.release(now: time(99)), lost.release(now: time(100)))
        #expect(inTime && held.endReason == .released && held.isReleased)
        #expect(!late && lost.endReason == nil)
        lost.isDropped = true
        #expect(lost.refinedReason(.expired, now: time(100)) == .dropped)
        #expect(lost.refinedReason(.restored, now: time(100)) == .restored)
    }

    @Test func releaseIsNoLoss() {
        var validity = TenureValidity(heldUntil: time(100), now: time(0))
        let isFinished = validity.finish(.released, isReleased: true)
        let givenBack = validity.finishWork(now: time(5_000))
        #expect(isFinished && givenBack == nil)
        var lost = TenureValidity(heldUntil: time(100), now: time(0))
        let (inTime, late) = (lost.finishWork(now: time(99)), lost.finishWork(now: time(100)))
        #expect(inTime == nil && late == .expiredLocally)
    }
}
