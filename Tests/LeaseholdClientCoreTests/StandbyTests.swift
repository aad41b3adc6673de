import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import Testing

struct StandbyTests {
    @Test(arguments: ErrorClass.allCases) func classOfAnUnknownCodeDecides(errorClass: ErrorClass) {
        var standby = Standby(.forever, queuesAgain: true, seed: 1, now: .zero)
        let first = standby.retry(after: .unrecognized, errorClass, now: .zero)
        #expect((first == nil) == [.final, .access].contains(errorClass))
        standby.recordAcceptance()
        let later = standby.retry(after: .unrecognized, errorClass, now: .zero)
        #expect((later == nil) == (errorClass == .final))
    }

    @Test func lastAcquireIsSentAtTheDeadlineAndALastingCauseIsReportedOnce() {
        let deadline = MonotonicTime.zero + .seconds(60)
        var standby = Standby(.upTo(deadline - .zero), queuesAgain: false, seed: 1, now: .zero)
        var (now, reports) = (MonotonicTime.zero, 0)
        while let retry = standby.retry(after: .quotaExceeded, .busy, now: now) {
            #expect(retry.time <= now + .seconds(2))
            now = retry.time
            if retry.isReported { reports += 1 }
        }
        #expect(now == deadline && reports == 1)
        let wait = standby.beginAcquire(now: now)
        #expect(wait == Wait.none)
    }

    @Test func refusalAfterTheDeadlineIsFollowedByOneAcquireWithoutAWait() {
        var standby = Standby(.upTo(.seconds(1)), queuesAgain: false, seed: 1, now: .zero)
        let late = MonotonicTime.zero + .seconds(2)
        let times = [.zero, late].map { sentAt in
            _ = standby.beginAcquire(now: sentAt)
            return standby.retry(after: .quotaExceeded, .busy, now: late)?.time
        }
        #expect(times == [late, nil])
    }

    @Test(arguments: [false, true]) func endedClaimQueuesAgainOnlyOnRequest(queuesAgain: Bool) {
        var standby = Standby(.forever, queuesAgain: queuesAgain, seed: 1, now: .zero)
        let retries = [ErrorCode.lost, .held, .claimUnknown].map {
            standby.retry(after: $0, $0.errorClass, now: .zero) != nil
        }
        #expect(retries == [queuesAgain, true, queuesAgain])
    }

    @Test func shortWaitShortensTheTimeoutToASecond() {
        let waits: [Wait] = [.none, .upTo(.milliseconds(200)), .upTo(.seconds(4)), .upTo(.seconds(60)), .forever]
        let timeouts = waits.map {
            Standby($0, queuesAgain: true, seed: 1, now: .zero).timeout(limit: .seconds(10), now: .zero)
        }
        #expect(timeouts == [10, 1, 4, 10, 10].map { Nanoseconds.seconds($0) })
    }
}
