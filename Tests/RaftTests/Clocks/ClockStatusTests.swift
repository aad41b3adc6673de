import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class ClockStatusTests: XCTestCase {
    typealias Verdict = ClockComparison.Verdict

    /// The status of node 1, given the verdicts of its comparisons with the other nodes.
    private func status(_ verdicts: [Verdict], in membership: Membership? = nil) -> ClockStatus {
        let ids = (1...UInt64(verdicts.count + 1)).map { $0 }
        let members = membership ?? RaftTests.membership(ids)
        return members.clockStatus(of: NodeID(1)) { verdicts[Int($0.rawValue) - 2] }
    }

    static let table: [([Verdict], ClockStatus)] = [
        // With two nodes, nobody can know.
        ([.ahead], .unknown), ([.behind], .unknown), ([.agrees], .normal),
        // With three nodes, both others must differ in the same direction.
        ([.ahead, .ahead], .slow), ([.behind, .behind], .fast), ([.ahead, .behind], .unknown),
        ([.ahead, .unknown], .unknown), ([.behind, .agrees], .normal), ([.agrees, .agrees], .normal),
        ([.unknown, .unknown], .unknown),
        // With four nodes, half of them may be wrong. With five nodes, it takes three.
        ([.ahead, .ahead, .agrees], .unknown), ([.ahead, .ahead, .ahead], .slow),
        ([.behind, .behind, .agrees, .unknown], .unknown), ([.behind, .behind, .behind, .agrees], .fast),
        ([.behind, .behind, .agrees, .agrees], .normal), ([.behind, .behind, .ahead, .ahead], .unknown),
    ]

    func testQuorumOfOtherClocksMakesANodeTheOutlier() {
        forEachCase(Self.table) { verdicts, expected in
            XCTAssertEqual(status(verdicts), expected)
        }
    }

    func testJointMembershipNeedsBothMajorities() {
        let joint = membership([1, 2, 3], outgoing: [1, 4, 5])
        XCTAssertEqual(status([.ahead, .ahead, .agrees, .agrees], in: joint), .unknown)
        XCTAssertEqual(status([.ahead, .ahead, .ahead, .ahead], in: joint), .slow)
    }

    func testLearnersDoNotCount() {
        let members = membership([1, 2, 3], learners: [4, 5])
        XCTAssertEqual(status([.ahead, .agrees, .ahead, .ahead], in: members), .normal)
    }

    /// Whatever the clock rates are, at least one node may lead.
    func testAtLeastOneVoterIsNoOutlier() {
        var random = RandomSource(seed: 12)
        for _ in 0..<2_000 {
            let count = random.integer(in: 1...7)
            let rates = (0..<count).map { _ in random.integer(in: 0...8) }
            let members = membership((1...UInt64(count)).map { $0 })
            let odd = members.voters.filter { id in
                let own = rates[Int(id.rawValue) - 1]
                return members.clockStatus(of: id) { other in
                    let theirs = rates[Int(other.rawValue) - 1]
                    return theirs > own + 1 ? .ahead : theirs + 1 < own ? .behind : .agrees
                }.isOutlier
            }
            XCTAssertLessThan(odd.count, count)
        }
    }
}
