import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import XCTest

@testable import LeaseholdReplica

final class EnrollmentTests: XCTestCase {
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

    func testRolledBackNodeAppliesOnlyToAMajorityAndADivergedOneNever() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        (scene.own.fault, scene.own.hasLeader) = (.diverged, false)
        XCTAssertTrue(waits(decide(scene), for: "backup restore"))
        scene.own.fault = .rolledBack
        XCTAssertEqual(decide(scene), .requestJoin(cluster: DeclaredScene.cluster))
        for name in ["b", "c"] { scene[name]?.hasLeader = false }
        XCTAssertTrue(waits(decide(scene), for: "restore a backup"))
    }

    func testOnlyMembersCanReportARollback() throws {
        var scene = DeclaredScene(list: "abcd", voters: "abc")
        var report = try XCTUnwrap(scene["b"])
        XCTAssertTrue(enrollment(scene).isCurrentMember(report))
        report.peerAddress = "d"
        XCTAssertFalse(enrollment(scene).isCurrentMember(report))
        let later = DeclaredScene(list: "abcd", voters: "abcd")
        report = try XCTUnwrap(later["d"])
        scene["d"] = report
        XCTAssertFalse(enrollment(scene).isCurrentMember(report), "a node cannot vouch for itself")
        scene.others = later.others
        XCTAssertTrue(enrollment(scene).isCurrentMember(report))
    }

    /// Restores the cluster on one machine.
    private func restore(on name: String, _ scene: inout DeclaredScene) {
        let member = Member(id: NodeID(1), peerAddress: name, clientAddress: name, incarnation: Incarnation(7))
        scene[name]?.cluster = Self.restored
        scene[name]?.hasLeader = true
        scene[name]?.membership = Membership(
            clusterID: Self.restored, members: [member], voters: [member.id], predecessor: DeclaredScene.cluster)
    }

    func testBootstrapNeedsEveryNodeEmptyWithTheSameList() {
        let scene = DeclaredScene(list: "abc")
        XCTAssertEqual(decide(scene), .awaitInitialization)
        var (silent, different, seen) = (scene, scene, scene)
        silent["c"] = nil
        different["c"]?.declared = ["a", "c", "d"]
        seen["c"]?.seenCluster = DeclaredScene.cluster
        XCTAssertTrue(waits(decide(silent), for: "c does not answer"))
        XCTAssertTrue(waits(decide(different), for: "c has another list"))
        XCTAssertTrue(waits(decide(seen), for: "which c has seen"))
        XCTAssertTrue(waits(decide(DeclaredScene(list: "bcd")), for: "not in this node's list"))
    }

    func testUndeclaredNodeWithDataOnlyPreventsABootstrap() {
        var scene = DeclaredScene(list: "abc")
        scene["d"] = DeclaredScene(list: "def", voters: "def")["d"]
        XCTAssertTrue(waits(decide(scene), for: "d declares this node"))
        // It may be a removed node that forges a cluster for this one.
        let victim = Member(
            id: NodeID(1), peerAddress: "a", clientAddress: "a", incarnation: scene.own.identity.incarnation)
        let forged = Membership(clusterID: DeclaredScene.cluster, members: [victim], voters: [victim.id]) ?? .none
        scene["d"]?.firstEntry = BootstrapEntry(forged).payload
        XCTAssertTrue(waits(decide(scene), for: "d declares this node"))
    }

    func testEmptyNodeWaitsWithoutAMajority() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        for name in ["a", "b"] { scene[name] = DeclaredScene.empty(name, in: scene.list) }
        scene["c"]?.hasLeader = false
        XCTAssertTrue(waits(decide(scene), for: "backup-and-restore.md"))
    }

    func testEmptyNodeStartsOverOnceItsAdditionIsCommitted() {
        var scene = DeclaredScene(list: "abc", voters: "abc", learners: "a")
        scene["a"] = DeclaredScene.empty("a", in: scene.list)
        XCTAssertEqual(
            decide(scene), .requestJoin(cluster: DeclaredScene.cluster), "the learner is that of an earlier process")
        scene.own.progress.process = Incarnation(103)
        let identity = NodeIdentity(node: NodeID(4), incarnation: Incarnation(103))
        let next = NextDirectory(identity: identity, cluster: DeclaredScene.cluster, keepsCurrent: false)
        XCTAssertEqual(decide(scene), .startOver(next))
    }

    func testRemovalNeedsACommittedMembershipAndNoLeader() {
        var scene = DeclaredScene(list: "abcd", voters: "bcda")
        let lagging = DeclaredScene(list: "bcd", voters: "bcd").membership
        scene["b"]?.membership = lagging
        scene.own.hasLeader = false
        XCTAssertEqual(
            decide(scene, leaderless: .seconds(5)), .stay, "that membership is older than this node's addition")
        scene["b"]?.membership = Membership(
            clusterID: lagging.clusterID, members: lagging.members, voters: lagging.voters, highestID: NodeID(4))
        XCTAssertEqual(decide(scene, leaderless: .seconds(5)), .requestJoin(cluster: DeclaredScene.cluster))
        XCTAssertEqual(decide(scene, leaderless: .seconds(1)), .stay)
    }

    func testMemberFollowsARestoreOnlyAfterThirtySecondsWithoutALeader() {
        var scene = DeclaredScene(list: "abc", voters: "abc")
        restore(on: "b", &scene)
        scene.own.hasLeader = false
        XCTAssertEqual(decide(scene, leaderless: .seconds(30)), .stay, "c has a leader")
        scene["c"] = nil
        XCTAssertEqual(decide(scene, leaderless: .seconds(29)), .stay)
        XCTAssertEqual(decide(scene, leaderless: .seconds(30)), .requestJoin(cluster: Self.restored))
        scene["b"]?.restore.hasMetRival = true
        XCTAssertEqual(decide(scene, leaderless: .seconds(30)), .stay, "the restore may be a mistake")
        scene["b"]?.restore.hasMetRival = false
        scene["b"]?.membership?.predecessor = nil
        XCTAssertEqual(decide(scene, leaderless: .seconds(30)), .stay, "an unrelated cluster")
    }

    func testEmptyNodePrefersTheWorkingClusterToItsRestoredCopy() {
        var scene = DeclaredScene(list: "abcde", voters: "abcde")
        scene["a"] = DeclaredScene.empty("a", in: scene.list)
        restore(on: "b", &scene)
        XCTAssertEqual(decide(scene), .requestJoin(cluster: DeclaredScene.cluster))
        scene["b"]?.membership?.predecessor = nil
        XCTAssertTrue(waits(decide(scene), for: "belong to clusters"))
    }
}
