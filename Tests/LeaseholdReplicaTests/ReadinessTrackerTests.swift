import LeaseholdBase
import XCTest

@testable import LeaseholdReplica

final class ReadinessTrackerTests: XCTestCase {
    private func time(_ milliseconds: Int64) -> MonotonicTime { .zero + .milliseconds(milliseconds) }

    func testNodeThatIsBehindIsReachableButNotReady() {
        var tracker = ReadinessTracker()
        tracker.recordRoundTrip(begunAt: time(1_000), leaderApplied: LogIndex(90), ownApplied: LogIndex(5))
        tracker.recordRoundTrip(begunAt: time(9_000), leaderApplied: LogIndex(200), ownApplied: LogIndex(5))
        XCTAssertEqual(tracker.reachableUntil, time(11_000))
        XCTAssertEqual(tracker.readyUntil(applied: LogIndex(89)), .zero)
        XCTAssertEqual(tracker.readyUntil(applied: LogIndex(90)), time(3_000))
        tracker.recordRoundTrip(begunAt: time(9_500), leaderApplied: LogIndex(200), ownApplied: LogIndex(200))
        XCTAssertEqual(tracker.readyUntil(applied: LogIndex(200)), time(11_500))
    }

    func testFollowerThatAlwaysLagsALittleStaysReady() {
        var tracker = ReadinessTracker()
        for probe in 0..<10 as Range<UInt64> {
            let (now, applied) = (time(Int64(probe) * 500), LogIndex(probe * 100))
            tracker.recordRoundTrip(begunAt: now, leaderApplied: applied + 10, ownApplied: applied)
            if probe > 0 { XCTAssertEqual(tracker.readyUntil(applied: applied), now + .milliseconds(1_500)) }
        }
    }
}
