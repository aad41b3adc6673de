import LeaseholdBase
import LeaseholdPeerWire
import XCTest

@testable import LeaseholdReplica
@testable import Raft

final class MemberTimersTests: XCTestCase {
    private let member = NodeID(2)

    private func time(_ second: Int64) -> MonotonicTime { DeclaredScene.now + .seconds(second) }

    private func lead(
        _ timers: inout MemberTimers, term: UInt64, _ seconds: ClosedRange<Int64>, answers: Bool = false,
        lags: Bool = false
    ) {
        for second in seconds {
            let peer = PeerProgress(
                id: member, matchIndex: LogIndex(answers ? 1 : 0), lastContactAt: answers ? time(second) : nil,
                isCaughtUp: answers && !lags, isReceivingSnapshot: false)
            timers.sample([peer], sending: OutgoingSnapshots(), in: Term(term), now: time(second))
        }
    }

    func testNextLeaderContinuesTheSilence() {
        var (first, second) = (MemberTimers(), MemberTimers())
        lead(&first, term: 1, 0...20)
        second.copy(first.timers, now: time(20))
        lead(&second, term: 2, 20...25)
        XCTAssertEqual(second[member].silent, .seconds(25))
        XCTAssertEqual(second.unanswered(member), .seconds(5))
        lead(&second, term: 3, 26...26, answers: true)
        XCTAssertEqual(second[member].silent, .zero)
    }

    func testLearnerStaysCaughtUpUntilItLags() {
        var timers = MemberTimers()
        lead(&timers, term: 1, 0...5, answers: true)
        lead(&timers, term: 2, 5...5)
        lead(&timers, term: 2, 6...7, answers: true)
        XCTAssertEqual(timers[member].caughtUp, .seconds(7))
        lead(&timers, term: 2, 8...8, answers: true, lags: true)
        XCTAssertEqual(timers[member].caughtUp, .zero)
    }

    /// The member may have returned meanwhile.
    func testTimeWithoutObservationCountsBackwards() {
        var timers = MemberTimers()
        lead(&timers, term: 1, 0...100)
        timers.rewind(until: time(110))
        XCTAssertEqual(timers[member].silent, .seconds(20))
        lead(&timers, term: 1, 170...170)
        XCTAssertEqual(timers[member].silent, .seconds(1), "the leader was paused")
    }
}
