import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Forced ends by administrators, and transfers.
struct AdministrationTests {
    private let note = EndNote(by: "ops", note: "why")

    @Test func revokedClaimEndsAfterItsGracePeriodAndCannotBeRenewed() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        log.now = .seconds(4)
        let ending = ClaimStatus.ending(.revoked, validFor: .seconds(15), note: note)
        #expect(log.forceEnd(1, .afterGrace(.seconds(15))) == .endForced(claim: ClaimID(1), ending))
        #expect(log.renew(1) == [ending])
        // The first forced end decides.
        #expect(log.forceEnd(1, .afterGrace(.zero)) == .endForced(claim: ClaimID(1), ending))
        log.pulse(after: .seconds(15))
        #expect(log.events == ["revoked a 1", "granted a 2"])
        #expect(log.output.events.first?.note == note)
        #expect(log.renew(1) == [.ended(.revoked, note: note)])
        #expect(log.forceEnd(1, .afterGrace(.zero)) == .refused(.ended(.revoked)))
        #expect(log.violations == [])
    }

    @Test func shortGracePeriodDoesNotShortenTheDeadline() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        let answer = log.forceEnd(1, .afterGrace(.seconds(1)))
        #expect(answer == .endForced(claim: ClaimID(1), .ending(.revoked, validFor: .seconds(10), note: note)))
    }

    @Test func revokedClaimEndsAtItsDeadlineBeforeItsLockDelay() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(5))
        log.acquireWithOptions("a", 2, ttl: .seconds(60))
        log.now = .seconds(4)
        let answer = log.forceEnd(1, .afterGrace(.zero), name: "a")
        #expect(answer == .endForced(claim: ClaimID(1), .ending(.revoked, validFor: .seconds(6), note: note)))
        log.pulse(after: .seconds(6))
        #expect(log.events == ["revoked a 1"])
        log.pulse(after: .seconds(5))
        #expect(log.events == ["granted a 2"])
        #expect(log.violations == [])
    }

    @Test func earlyReleaseOfARevokedClaimFreesTheSlot() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.acquireWithOptions("a", 2)
        log.forceEnd(1, .afterGrace(.zero))
        #expect(log.release(1, 1) == .released(claim: ClaimID(1), .released))
        #expect(log.events == ["released a 1", "granted a 2"])
        #expect(log.violations == [])
    }

    @Test func revokedNowFreesTheSlotImmediatelyDespiteALockDelay() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.acquireWithOptions("a", 2)
        log.forceEnd(1, .afterGrace(.seconds(100)))
        #expect(log.forceEnd(1, .now) == .endForced(claim: ClaimID(1), .ended(.revoked, note: note)))
        #expect(log.events == ["revoked a 1", "granted a 2"])
        #expect(log.violations == [])
    }

    @Test func forcedEndOfAWaiterIsImmediate() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("a", 2)
        #expect(
            log.forceEnd(2, .afterGrace(.seconds(9)))
                == .endForced(claim: ClaimID(2), .ended(.revoked, note: note)))
        #expect(log.machine.lease(named: "a").waiterCount == 0)
        #expect(log.forceEnd(9, .afterGrace(.zero)) == .refused(.claimUnknown))
        #expect(log.forceEnd(1, .afterGrace(.zero), name: "b") == .refused(.claimUnknown))
        #expect(log.violations == [])
    }

    @Test func transferGrantsTheLeaseToAWaitingClaim() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, lockDelay: .seconds(50))
        log.acquireWithOptions("a", 2)
        log.acquireWithOptions("a", 3, ttl: .seconds(20))
        #expect(log.transfer(1, to: 3, 1) == .transferred(to: ClaimID(3), token: FencingToken(4)))
        #expect(log.events == ["transferred a 1", "granted a 3"])
        #expect(
            log.renew(1, 2, 3) == [
                .ended(.transferred, note: EndNote(successor: ClaimID(3))), .waiting(position: 1),
                holding(4, for: .seconds(20)),
            ])
        log.release(3, 3)
        #expect(log.events == ["released a 3", "granted a 2"])
        #expect(log.violations == [])
    }

    @Test func failedTransferLeavesTheHolderUnchanged() {
        var log = TestLog()
        log.acquireWithOptions("a", 1)
        log.acquireWithOptions("b", 2)
        log.acquireWithOptions("b", 3, ttl: .seconds(5))
        for successor in [1, 2, 3, 77] as [UInt64] {
            #expect(log.transfer(1, to: successor, 1) == .refused(.notWaiting))
        }
        #expect(log.renew(1) == [holding(1)])
        log.now = .seconds(5)
        #expect(log.transfer(2, to: 3, 2) == .refused(.notWaiting), "an expired waiter")
        #expect(log.transfer(77, to: 3, 2) == .refused(.claimUnknown))
        #expect(log.renew(2) == [holding(2)])
        #expect(log.violations == [])
    }

    @Test func leaseGrantedByAnEntryCannotBeTransferredByTheSameEntry() {
        var log = TestLog()
        log.acquireWithOptions("s", 1, capacity: 2)
        log.acquireWithOptions("s", 2, capacity: 2, ttl: .seconds(5))
        log.acquireWithOptions("s", 3, capacity: 2)
        log.acquireWithOptions("s", 4, capacity: 2)
        log.now = .seconds(5)
        #expect(log.transfer(1, to: 4, 1) == .refused(.overloaded))
        #expect(log.events == ["expired s 2", "granted s 3"])
        #expect(log.transfer(1, to: 4, 1) == .transferred(to: ClaimID(4), token: FencingToken(6)))
        #expect(log.violations == [])
    }
}
