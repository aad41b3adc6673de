import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class StateComparisonTests: XCTestCase {
    private static func checkpoint(_ digest: UInt64, at index: UInt64 = 7) -> StateCheckpoint {
        StateCheckpoint(index: LogIndex(index), wallTime: WallTime(index), digest: digest)
    }

    /// Compares the digest 1 of node `a` with those of the other voters. Zero is a voter that does not answer.
    private func compare(
        _ digests: [UInt64], learners: Int = 0, _ change: (inout NodeReport) -> Void = { _ in }
    ) -> StateComparison {
        let names = String("abcde".prefix(digests.count + 1))
        let scene = DeclaredScene(
            list: names, voters: String(names.dropLast(learners)), learners: String(names.suffix(learners)))
        var reports = zip(scene.others, digests).filter { $1 != 0 }.map { report, digest in
            var report = report
            report.condition = NodeCondition(node: report.identity.node, role: .follower)
            report.condition?.version = "1"
            report.checkpoints = [Self.checkpoint(digest)]
            return report
        }
        change(&reports[0])
        return StateComparison(
            [Self.checkpoint(1)], of: NodeID(1), version: "1", reports: reports, membership: scene.membership)
    }

    func testOnlyAMajorityOfAllVotersOutvotesANode() {
        let cases: [(digests: [UInt64], isOutvoted: Bool)] = [
            ([1, 1], false), ([2, 2], true), ([2, 1], false), ([2, 0], false), ([2, 3], false), ([2], false),
            ([2, 2, 0, 0], false), ([2, 2, 2, 1], true),
        ]
        forEachCase(cases) { digests, isOutvoted in
            let comparison = compare(digests)
            XCTAssertEqual((comparison.outvotedAt != nil), isOutvoted)
            XCTAssertEqual(comparison.differing.count, digests.count { $0 > 1 })
        }
    }

    func testStateIsDisputedUnlessAMajorityConfirmsIt() {
        XCTAssertEqual(
            [[2, 0], [2, 3], [2, 1], [1, 0]].map { compare($0).isDisputed }, [true, true, false, false])
    }

    func testLearnersDoNotOutvote() {
        XCTAssertNil(compare([1, 2, 2, 2], learners: 2).outvotedAt)
    }

    func testAnotherVersionIsOnlyReported() {
        let comparison = compare([2, 2]) { $0.condition?.version = "2" }
        XCTAssertNil(comparison.outvotedAt)
        XCTAssertEqual(comparison.differing, [NodeID(2), NodeID(3)])
    }

    func testOnlyMembersAtTheSameEntryCount() {
        let changes: [(inout NodeReport) -> Void] = [
            { $0.checkpoints = [Self.checkpoint(2, at: 8)] }, { $0.identity.incarnation = Incarnation(9) },
            { $0.peerAddress = "z" }, { $0.fault = .stateDiverged }, { $0.cluster = ClusterID(high: 9, low: 9) },
        ]
        for change in changes {
            let comparison = compare([2, 2], change)
            XCTAssertNil(comparison.outvotedAt)
            XCTAssertEqual(comparison.differing, [NodeID(3)])
        }
    }

    func testViolatedInvariantIsLoggedOnceAndStaysAProblem() {
        var (integrity, output) = (StateIntegrity(), TurnOutput())
        for violations in [[], ["first"], ["second"], []] { integrity.recordViolations(violations, &output) }
        XCTAssertEqual(integrity.defect, "an invariant is violated: first")
    }
}
