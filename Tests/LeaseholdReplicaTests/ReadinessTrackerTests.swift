import LeaseholdBase
import Testing

@testable import LeaseholdReplica

struct ReadinessTrackerTests {
    private func time(_ milliseconds: Int64) -> MonotonicTime { .zero + .milliseconds(milliseconds) }

    @Test func nodeThatIsBehindIsReachableButNotReady() {
        var tracker = ReadinessTracker()
        tracker.recordRoundTrip(begunAt: time(1_000), leaderApplied: LogIndex(90), ownApplied: LogIndex(5))
        tracker.recordRoundTrip(begunAt: time(9_000), leaderApplied: LogIndex(200), ownApplied: LogIndex(5))
        #expect(tracker.reachableUntil == time(11_000))
        #expect(tracker.readyUntil(applied: LogIndex(89)) == .zero)
        #expect(tracker.readyUntil(applied: LogIndex(90)) == time(3_000))
        tracker.recordRoundTrip(begunAt: time(9_500), leaderApplied: LogIndex(200), ownApplied: LogIndex(200))
        #expect(tracker.readyUntil(applied: LogIndex(200)) == time(11_500))
    }

    @Test func followerThatAlwaysLagsALittleStaysReady() {
        var tracker = ReadinessTracker()
        for probe in 0..<10 as Range<UInt64> {
            let (now, applied) = (time(Int64(probe) * 500), LogIndex(probe * 100))
            tracker.recordRoundTrip(begunAt: now, leaderApplied: applied + 10, ownApplied: applied)
            if probe > 0 { #expect(tracker.readyUntil(applied: applied) == now + .milliseconds(1_500)) }
        }
    }
}
