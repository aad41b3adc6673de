import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import Testing

@testable import LeaseholdReplica

struct StopWaitTests {
    private func verdict(
        _ scene: DeclaredScene, after time: Nanoseconds = .zero, lastRunningSequence: UInt64 = 9
    ) -> StopWait.Verdict {
        var wait = StopWait(
            lastRunningSequence: lastRunningSequence, limit: .seconds(120), now: DeclaredScene.now - time)
        return wait.check(
            own: scene.own, membership: scene.membership, leader: scene.own.hasLeader ? scene.own.identity.node : nil,
            scene.discovery, timeout: .seconds(3), now: DeclaredScene.now)
    }

    @Test func exitNeedsAMajorityThatHasAnsweredSinceTheRequest() {
        let scene = DeclaredScene(list: "abc", voters: "abc")
        #expect(verdict(scene) == .safe)
        #expect(verdict(scene, lastRunningSequence: 10) == .keepServing)
        var (catchingUp, ahead) = (scene, scene)
        catchingUp["c"]?.isReady = false
        ahead["c"]?.newestMembershipIndex = LogIndex(9)
        #expect(verdict(catchingUp) == .keepServing && verdict(ahead) == .keepServing)
        #expect(verdict(catchingUp, after: .seconds(120)) == .expired)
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
