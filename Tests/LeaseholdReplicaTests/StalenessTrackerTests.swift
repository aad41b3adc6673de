import LeaseholdBase
import XCTest

@testable import LeaseholdReplica

/// How a node measures the age of its state.
final class StalenessTrackerTests: XCTestCase {
    /// A follower over time. All times are in seconds.
    private struct Follower {
        var tracker = StalenessTracker(startedAt: MonotonicTime(0))
        var applied = LogIndex.zero

        /// Simulates heartbeats four times a second, and progress reports twice a second.
        mutating func follow(
            _ seconds: Range<UInt64>, leader: (UInt64) -> UInt64, own: (UInt64) -> UInt64
        ) {
            for quarter in seconds.lowerBound * 4..<seconds.upperBound * 4 {
                let now = MonotonicTime(quarter * 250_000_000)
                applied = LogIndex(own(quarter / 4))
                tracker.recordLeaderContact(at: now)
                guard quarter % 2 == 0 else { continue }
                tracker.recordProgress(leaderApplied: LogIndex(leader(quarter / 4)), ownApplied: applied, at: now)
            }
        }

        func age(at second: UInt64) -> Nanoseconds {
            MonotonicTime(second * 1_000_000_000) - tracker.currentAsOf(applied: applied)
        }
    }

    func testCurrentFollowerIsNotStale() {
        var follower = Follower()
        follower.follow(0..<60, leader: { $0 * 100 }, own: { $0 * 100 })
        XCTAssertLessThanOrEqual(follower.age(at: 60), .milliseconds(250))
    }

    func testLaggingFollowerReportsItsLag() {
        var follower = Follower()
        follower.follow(0..<60, leader: { $0 * 100 }, own: { $0 < 10 ? 0 : ($0 - 10) * 100 })
        XCTAssertGreaterThanOrEqual(follower.age(at: 60), .seconds(10))
        XCTAssertLessThanOrEqual(follower.age(at: 60), .seconds(21))
    }

    func testReconnectedFollowerIsStaleUntilItCatchesUp() {
        var follower = Follower()
        follower.follow(0..<10, leader: { $0 * 100 }, own: { $0 * 100 })
        // Disconnected for a minute. Then it receives a snapshot for ten seconds.
        XCTAssertGreaterThanOrEqual(follower.age(at: 70), .seconds(60))
        follower.follow(70..<80, leader: { $0 * 100 }, own: { _ in 900 })
        XCTAssertGreaterThanOrEqual(follower.age(at: 80), .seconds(70), "its state is from before the disconnect")
        follower.follow(80..<82, leader: { $0 * 100 }, own: { $0 * 100 })
        XCTAssertLessThanOrEqual(follower.age(at: 82), .milliseconds(250))
    }

    func testRestartedNodeIsAsStaleAsItsLastEntry() {
        let (written, hour) = (WallTime(1_700_000_000_000_000_000), Nanoseconds.seconds(3_600))
        func time(_ milliseconds: UInt64) -> MonotonicTime { MonotonicTime(milliseconds * 1_000_000) }
        func age(_ tracker: StalenessTracker, _ applied: UInt64, at milliseconds: UInt64, wall: WallTime)
            -> Nanoseconds
        {
            tracker.staleness(
                applied: LogIndex(applied), writtenAt: written,
                now: TimeReading(monotonic: time(milliseconds), wall: wall))
        }
        // The host has just started, too.
        var tracker = StalenessTracker(startedAt: time(5))
        XCTAssertEqual(age(tracker, 7, at: 6, wall: written + hour), hour)
        XCTAssertEqual(age(tracker, 7, at: 6, wall: written - hour), .milliseconds(1), "the wall clock was set back")
        tracker.recordLeaderContact(at: time(6))
        tracker.recordProgress(leaderApplied: LogIndex(9), ownApplied: LogIndex(7), at: time(6))
        XCTAssertEqual(age(tracker, 7, at: 8, wall: written + hour), hour, "the leader has applied more")
        XCTAssertEqual(age(tracker, 9, at: 8, wall: written + hour), .milliseconds(2))
        tracker.recordProgress(leaderApplied: LogIndex(9), ownApplied: LogIndex(9), at: time(8))
        XCTAssertEqual(age(tracker, 9, at: 9, wall: written + hour), .milliseconds(3))
    }
}
