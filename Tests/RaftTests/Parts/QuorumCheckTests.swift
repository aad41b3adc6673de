import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// How far a leader's confirmation lags behind while many rounds are in flight.
final class QuorumCheckTests: XCTestCase {
    /// The longest time since the send time of the newest confirmed round, in milliseconds. The heartbeat interval is
    /// 50 ms.
    private func longestLag(roundTrip: UInt64) -> Int64 {
        var leadership = LeaderState(
            id: NodeID(1), membership: membership([1, 2, 3]), log: RaftLog(memoryLimit: 1 << 20),
            heartbeat: .milliseconds(50), at: MonotonicTime(0))
        var inFlight: [(round: UInt64, sentAt: UInt64)] = []
        var longest: Int64 = 0
        for time in stride(from: UInt64(0), to: 10_000, by: 10) {
            let now = MonotonicTime(time * 1_000_000)
            leadership.isHeartbeatDue = time % 50 == 0
            let isRound = leadership.startRoundIfDue(
                at: now, heartbeatInterval: .milliseconds(50), electionTimeout: .milliseconds(500))
            if isRound { inFlight.append((leadership.round, time)) }
            while let first = inFlight.first, first.sentAt + roundTrip <= time {
                _ = leadership.recordConfirmedRound(first.round)
                inFlight.removeFirst()
            }
            longest = max(longest, (now - leadership.confirmedAt).milliseconds)
        }
        return longest
    }

    func testConfirmationLagsByOneRoundTrip() {
        forEachCase([1, 100, 220, 300, 400] as [UInt64]) { roundTrip in
            XCTAssertLessThanOrEqual(longestLag(roundTrip: roundTrip), Int64(roundTrip) + 100)
        }
    }
}
