import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import Testing

struct CleanupTimerTests {
    private func time(_ milliseconds: Int64) -> MonotonicTime { .zero + .seconds(100) + .milliseconds(milliseconds) }

    @Test func waitsShareOneSecond() {
        var timer = CleanupTimer()
        #expect(timer.end(ofWaitSince: time(0)) == time(1_000))
        timer.recordTimeout(now: time(1_000))
        #expect(timer.end(ofWaitSince: time(500)) <= time(1_000))
        #expect(timer.end(ofWaitSince: time(1_000)) == time(1_100))
        #expect(timer.end(ofWaitSince: time(60_000)) == time(61_000))
    }

    @Test func renewalRestoresTheWholeLimit() {
        var timer = CleanupTimer()
        timer.recordTimeout(now: time(0))
        timer.recordRenewal()
        #expect(timer.end(ofWaitSince: time(3_000)) == time(4_000))
    }

    @Test func onlyAnAnsweredCommandExtendsTheWaits() {
        var timer = CleanupTimer()
        timer.recordTimeout(now: time(0))
        for result in [RequestResult.unknown, .notDone(.abandoned), .done(.claimChanged(nil))] {
            timer.recordResult(result, now: time(50))
        }
        #expect(timer.end(ofWaitSince: time(0)) == time(100))
        timer.recordResult(.done(.outcome(.refused(.claimUnknown))), now: time(50))
        #expect(timer.end(ofWaitSince: time(0)) == time(1_050) && timer.end(ofWaitSince: time(900)) == time(1_900))
    }
}
