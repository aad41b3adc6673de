import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class StopWaitTests: XCTestCase {
    private func verdict(
        _ scene: DeclaredScene, after time: Nanoseconds = .zero, lastRunningSequence: UInt64 = 9,
        damage: (inout VoterHealth) -> Void = { _ in }
    ) -> StopWait.Verdict {
        let voters = scene.membership.voters
        var health = VoterHealth(term: Term(1), nodes: voters.map { VoterHealth.Node($0, links: voters) })
        damage(&health)
        var wait = StopWait(
            lastRunningSequence: lastRunningSequence, limit: .seconds(120), now: DeclaredScene.now - time)
        return wait.check(
            own: scene.own, membership: scene.membership, leader: scene.own.hasLeader ? scene.own.identity.node : nil,
            health: health, scene.discovery, timeout: .seconds(3), now: DeclaredScene.now)
    }

    func testExitNeedsAMajorityThatHasAnsweredSinceTheRequest() {
        let scene = DeclaredScene(list: "abc", voters: "abc")
        XCTAssertEqual(verdict(scene), .safe)
        XCTAssertEqual(verdict(scene, lastRunningSequence: 10), .keepServing)
        var ahead = scene
        ahead["c"]?.newestMembershipIndex = LogIndex(9)
        XCTAssertEqual(verdict(ahead), .keepServing)
        XCTAssertEqual(verdict(ahead, after: .seconds(120)), .expired)
    }

    func testExitNeedsVotersThatStoreEntriesAndReachEachOther() {
        let scene = DeclaredScene(list: "abc", voters: "abc")
        XCTAssertEqual(verdict(scene) { $0.nodes[2].defect = .behind }, .keepServing)
        XCTAssertEqual(verdict(scene) { $0.nodes[2].links = [scene.own.identity.node] }, .keepServing)
    }

    func testOfTwoStoppingVotersTheHigherIDExitsFirst() {
        let cases: [(voters: String, expected: StopWait.Verdict)] = [
            ("abc", StopWait.Verdict.keepServing), ("bac", .safe),
        ]
        forEachCase(cases) { voters, expected in
            var scene = DeclaredScene(list: "abc", voters: voters)
            scene["b"]?.stopStage = .waiting
            XCTAssertEqual(verdict(scene), expected)
        }
    }

    func testNodeWithoutAMajorityExitsAfterTheTimeOfAnElection() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        (scene.own.hasLeader, scene.others) = (false, [])
        XCTAssertEqual(verdict(scene, after: .seconds(2)), .keepServing)
        XCTAssertEqual(verdict(scene, after: .seconds(3)), .noMajority)
    }
}
