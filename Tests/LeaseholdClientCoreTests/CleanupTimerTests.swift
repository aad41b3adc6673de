import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import XCTest

final class CleanupTimerTests: XCTestCase {
    private func time(_ milliseconds: Int64) -> MonotonicTime { .zero + .seconds(100) + .milliseconds(milliseconds) }

    func testWaitsShareOneSecond() {
        var timer = CleanupTimer()
        XCTAssertEqual(timer.end(ofWaitSince: time(0)), time(1_000))
        timer.recordTimeout(now: time(1_000))
        XCTAssertLessThanOrEqual(timer.end(ofWaitSince: time(500)), time(1_000))
        XCTAssertEqual(timer.end(ofWaitSince: time(1_000)), time(1_100))
        XCTAssertEqual(timer.end(ofWaitSince: time(60_000)), time(61_000))
    }

    func testRenewalRestoresTheWholeLimit() {
        var timer = CleanupTimer()
        timer.recordTimeout(now: time(0))
        timer.recordRenewal()
        XCTAssertEqual(timer.end(ofWaitSince: time(3_000)), time(4_000))
    }

    func testOnlyAnAnsweredCommandRestoresTheWholeLimit() {
        var timer = CleanupTimer()
        timer.recordTimeout(now: time(0))
        for result in [RequestResult.unknown, .notDone(.abandoned), .done(.claimChanged(nil))] {
            timer.recordResult(result)
        }
        XCTAssertEqual(timer.end(ofWaitSince: time(0)), time(100))
        timer.recordResult(.done(.outcome(.refused(.claimUnknown))))
        XCTAssertEqual(timer.end(ofWaitSince: time(0)), time(1_000))
    }

    func testOnlyAFurtherEndedClaimExtendsTheWaits() {
        var timer = CleanupTimer()
        timer.recordEndedClaims(1, now: time(50))
        timer.recordEndedClaims(1, now: time(80))
        XCTAssertEqual(timer.end(ofWaitSince: time(0)), time(1_050))
        XCTAssertEqual(timer.end(ofWaitSince: time(900)), time(1_900))
    }
}
