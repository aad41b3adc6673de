import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

final class StandbyTests: XCTestCase {
    func testClassOfAnUnknownCodeDecides() {
        forEachCase(ErrorClass.allCases) { errorClass in
            var standby = Standby(.forever, queuesAgain: true, seed: 1, now: .zero)
            let first = standby.retry(after: .unrecognized, errorClass, now: .zero)
            XCTAssertEqual((first == nil), [.final, .access].contains(errorClass))
            standby.recordAcceptance()
            let later = standby.retry(after: .unrecognized, errorClass, now: .zero)
            XCTAssertEqual((later == nil), (errorClass == .final))
        }
    }

    func testLastAcquireIsSentAtTheDeadlineAndALastingCauseIsReportedOnce() {
        let deadline = MonotonicTime.zero + .seconds(60)
        var standby = Standby(.upTo(deadline - .zero), queuesAgain: false, seed: 1, now: .zero)
        var (now, reports) = (MonotonicTime.zero, 0)
        while let retry = standby.retry(after: .quotaExceeded, .busy, now: now) {
            XCTAssertLessThanOrEqual(retry.time, now + .seconds(2))
            now = retry.time
            if retry.isReported { reports += 1 }
        }
        XCTAssertEqual(now, deadline)
        XCTAssertEqual(reports, 1)
        let wait = standby.beginAcquire(now: now)
        XCTAssertEqual(wait, Wait.none)
    }

    func testRefusalAfterTheDeadlineIsFollowedByOneAcquireWithoutAWait() {
        var standby = Standby(.upTo(.seconds(1)), queuesAgain: false, seed: 1, now: .zero)
        let late = MonotonicTime.zero + .seconds(2)
        let times = [.zero, late].map { sentAt in
            _ = standby.beginAcquire(now: sentAt)
            return standby.retry(after: .quotaExceeded, .busy, now: late)?.time
        }
        XCTAssertEqual(times, [late, nil])
    }

    func testEndedClaimQueuesAgainOnlyOnRequest() {
        forEachCase([false, true]) { queuesAgain in
            var standby = Standby(.forever, queuesAgain: queuesAgain, seed: 1, now: .zero)
            let retries = [ErrorCode.lost, .held, .claimUnknown].map {
                standby.retry(after: $0, $0.errorClass, now: .zero) != nil
            }
            XCTAssertEqual(retries, [queuesAgain, true, queuesAgain])
        }
    }

    func testShortWaitShortensTheTimeoutToASecond() {
        let waits: [Wait] = [.none, .upTo(.milliseconds(200)), .upTo(.seconds(4)), .upTo(.seconds(60)), .forever]
        let timeouts = waits.map {
            Standby($0, queuesAgain: true, seed: 1, now: .zero).timeout(limit: .seconds(10), now: .zero)
        }
        XCTAssertEqual(timeouts, [10, 1, 4, 10, 10].map { Nanoseconds.seconds($0) })
    }
}
