import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import Testing

@testable import LeaseholdReplica

struct EnrollmentTests {
    private static let restored = ClusterID(high: 2, low: 2)

    private func decide(_ scene: DeclaredScene, leaderless: Nanoseconds = .zero) -> Enrollment.Decision {
        enrollment(scene, leaderless: leaderless).decision
    }

    private func enrollment(_ scene: DeclaredScene, leaderless: Nanoseconds = .zero) -> Enrollment {
        let declaration = Declaration(own: DeclaredNode(peerAddress: "a", clientAddress: "client-a"), list: scene.list)
        return Enrollment(
            declaration: declaration, own: scene.own, uptime: .seconds(60), leaderless: leaderless,
            discovery: scene.discovery, now: DeclaredScene.now)
    }

    private func waits(_ decision: Enrollment.Decision, for text: String) -> Bool {
        if case .wait(let reason) = decision { reason.contains(text) } else { false }
    }

    @Test func rolledBackNodeAppliesOnlyToAMajorityAndADivergedOneNever() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        (scene.own.fault, scene.own.hasLeader) = (.diverged, false)
        #expect(waits(decide(scene), for: "backup restore"))
        scene.own.fault = .rolledBack
        #expect(decide(scene) == .requestJoin(cluster: DeclaredScene.cluster))
        for name in ["b", "c"] { scene[name]?.hasLeader = false }
        #expect(waits(decide(scene), for: "restore a backup"))
    }

    @Test func onlyMembersCanReportARollback() throws {
        var scene = DeclaredScene(list: "abcd", voters: "abc")
        var report = try #require(scene["b"])
        #expect(enrollment(scene).isCurrentMember(report))
        report.peerAddress = "d"
        #expect(!enrollment(scene).isCurrentMember(report))
        let later = DeclaredScene(list: "abcd", voters: "abcd")
        report = try #require(later["d"])
        scene["d"] = report
        #expect(!enrollment(scene).isCurrentMember(report), "a node cannot vouch for itself")
        scene.others = later.others
        #expect(enrollment(scene).isCurrentMember(report))
    }

    /// Restores the cluster on one machine.
    private func restore(on name: String, _ scene: inout DeclaredScene) {
        let member = Member(id: NodeID(1), peerAddress: name, clientAddress: name, incarnation: Incarnation(7))
        scene[name]?.cluster = Self.restored
        scene[name]?.hasLeader = true
        scene[name]?.membership = Membership(
            clusterID: Self.restored, members: [member], voters: [member.id], predecessor: DeclaredScene.cluster)
    }

    @Test func bootstrapNeedsEveryNodeEmptyWithTheSameList() {
        let scene = DeclaredScene(list: "abc")
        #expect(decide(scene) == .awaitInitialization)
        var (silent, different, seen) = (scene, scene, scene)
        silent["c"] = nil
        different["c"]?.declared = ["a", "c", "d"]
        seen["c"]?.seenCluster = DeclaredScene.cluster
        #expect(waits(decide(silent), for: "c does not answer"))
        #expect(waits(decide(different), for: "c has another list"))
        #expect(waits(decide(seen), for: "which c has seen"))
        #expect(waits(decide(DeclaredScene(list: "bcd")), for: "not in this node's list"))
    }

    @Test func undeclaredNodeWithDataOnlyPreventsABootstrap() {
        var scene = DeclaredScene(list: "abc")
        scene["d"] = DeclaredScene(list: "def", voters: "def")["d"]
        #expect(waits(decide(scene), for: "d declares this node"))
        // It may be a removed node that forges a cluster for this one.
        let victim = Member(
            id: NodeID(1), peerAddress: "a", clientAddress: "a", incarnation: scene.own.identity.incarnation)
        let forged = Membership(clusterID: DeclaredScene.cluster, members: [victim], voters: [victim.id]) ?? .none
        scene["d"]?.firstEntry = BootstrapEntry(forged).payload
        #expect(waits(decide(scene), for: "d declares this node"))
    }

    @Test func emptyNodeWaitsWithoutAMajority() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        for name in ["a", "b"] { scene[name] = DeclaredScene.empty(name, in: scene.list) }
        scene["c"]?.hasLeader = false
        #expect(waits(decide(scene), for: "backup-and-restore.md"))
    }

    @Test func emptyNodeStartsOverOnceItsAdditionIsCommitted() {
        var scene = DeclaredScene(list: "abc", voters: "abc", learners: "a")
        scene["a"] = DeclaredScene.empty("a", in: scene.list)
        #expect(
            decide(scene) == .requestJoin(cluster: DeclaredScene.cluster), "the learner is that of an earlier process")
        scene.own.progress.process = Incarnation(103)
        let identity = NodeIdentity(node: NodeID(4), incarnation: Incarnation(103))
        let next = NextDirectory(identity: identity, cluster: DeclaredScene.cluster, keepsCurrent: false)
        #expect(decide(scene) == .startOver(next))
    }

    @Test func removalNeedsACommittedMembershipAndNoLeader() {
        var scene = DeclaredScene(list: "abcd", voters: "bcda")
        let lagging = DeclaredScene(list: "bcd", voters: "bcd").membership
        scene["b"]?.membership = lagging
        scene.own.hasLeader = false
        #expect(decide(scene, leaderless: .seconds(5)) == .stay, "that membership is older than this node's addition")
        scene["b"]?.membership = Membership(
            clusterID: lagging.clusterID, members: lagging.members, voters: lagging.voters, highestID: NodeID(4))
        #expect(decide(scene, leaderless: .seconds(5)) == .requestJoin(cluster: DeclaredScene.cluster))
        #expect(decide(scene, leaderless: .seconds(1)) == .stay)
    }

    @Test func memberFollowsARestoreOnlyAfterThirtySecondsWithoutALeader() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        restore(on: "b", &scene)
        scene.own.hasLeader = false
        #expect(decide(scene, leaderless: .seconds(30)) == .stay, "c has a leader")
        scene["c"] = nil
        #expect(decide(scene, leaderless: .seconds(29)) == .stay)
        #expect(decide(scene, leaderless: .seconds(30)) == .requestJoin(cluster: Self.restored))
        scene["b"]?.restore.hasMetRival = true
        #expect(decide(scene, leaderless: .seconds(30)) == .stay, "the restore may be a mistake")
        scene["b"]?.restore.hasMetRival = false
        scene["b"]?.membership?.predecessor = nil
        #expect(decide(scene, leaderless: .seconds(30)) == .stay, "an unrelated cluster")
    }

    @Test func emptyNodePrefersTheWorkingClusterToItsRestoredCopy() {
        var scene = DeclaredScene(list: "abcde", voters: "abcde")
        scene["a"] = DeclaredScene.empty("a", in: scene.list)
        restore(on: "b", &scene)
        #expect(decide(scene) == .requestJoin(cluster: DeclaredScene.cluster))
        scene["b"]?.membership?.predecessor = nil
        #expect(waits(decide(scene), for: "belong to clusters"))
    }
}
