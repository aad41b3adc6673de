import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import Testing

@testable import LeaseholdReplica

struct StopWaitTests {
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

    @Test func exitNeedsAMajorityThatHasAnsweredSinceTheRequest() {
        let scene = DeclaredScene(list: "abc", voters: "abc")
        #expect(verdict(scene) == .safe)
        #expect(verdict(scene, lastRunningSequence: 10) == .keepServing)
        var ahead = scene
        ahead["c"]?.newestMembershipIndex = LogIndex(9)
        #expect(verdict(ahead) == .keepServing && verdict(ahead, after: .seconds(120)) == .expired)
    }

    @Test func exitNeedsVotersThatStoreEntriesAndReachEachOther() {
        let scene = DeclaredScene(list: "abc", voters: "abc")
        #expect(verdict(scene) { $0.nodes[2].defect = .behind } == .keepServing)
        #expect(verdict(scene) { $0.nodes[2].links = [scene.own.identity.node] } == .keepServing)
    }

    @Test(arguments: [("abc", StopWait.Verdict.keepServing), ("bac", .safe)])
    func ofTwoStoppingVotersTheHigherIDExitsFirst(voters: String, expected: StopWait.Verdict) {
        var scene = DeclaredScene(list: "abc", voters: voters)
        scene["b"]?.stopStage = .waiting
        #expect(verdict(scene) == expected)
    }

    @Test func nodeWithoutAMajorityExitsAfterTheTimeOfAnElection() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        (scene.own.hasLeader, scene.others) = (false, [])
        #expect(verdict(scene, after: .seconds(2)) == .keepServing)
        #expect(verdict(scene, after: .seconds(3)) == .noMajority)
    }
}
