import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdWire
import XCTest

@testable import LeaseholdReplica
@testable import Raft

final class MembershipPlannerTests: XCTestCase {
    /// The changes that the leader `a` may make after it has watched the members for some seconds.
    private func changes(_ scene: DeclaredScene, after seconds: Int64, silent: [UInt64] = [], diverged: [String] = [])
        -> [MembershipChange]
    {
        steps(scene, after: seconds, silent: silent, diverged: diverged)
            .compactMap { if case .change(let change, _) = $0 { change } else { nil } }
    }

    private func steps(_ scene: DeclaredScene, after seconds: Int64, silent: [UInt64], diverged: [String] = [])
        -> [MembershipPlanner.Step]
    {
        var timers = MemberTimers()
        for second in 0...seconds {
            let now = DeclaredScene.now - .seconds(seconds - second)
            let peers = scene.membership.members.dropFirst().map { member in
                let isLive = !silent.contains(member.id.rawValue)
                return PeerProgress(
                    id: member.id, matchIndex: .zero, lastContactAt: isLive ? now : nil, isCaughtUp: isLive,
                    isReceivingSnapshot: false)
            }
            timers.sample(peers, sending: OutgoingSnapshots(), in: Term(1), now: now)
        }
        let planner = MembershipPlanner(
            list: scene.list, own: scene.own, membership: scene.membership, timers: timers, discovery: scene.discovery,
            maxSilence: .seconds(3), now: DeclaredScene.now, diverged: diverged)
        return planner.steps
    }

    func testExchangeOfANameNeedsNoOperatorWhileTheLearnerAnswers() {
        func isBlocked(list: String, silent: [UInt64] = []) -> Bool {
            steps(DeclaredScene(list: list, voters: "abc", learners: "d"), after: 5, silent: silent)
                .contains { if case .blocked = $0 { true } else { false } }
        }
        XCTAssertFalse(isBlocked(list: "abd"))
        XCTAssertTrue(isBlocked(list: "abd", silent: [4]))
        XCTAssertTrue(isBlocked(list: "ad"))
    }

    func testListWithoutAnAnsweringMemberNamesTheWayOut() {
        func first(list: String, silent: [UInt64]) -> MembershipPlanner.Step? {
            steps(DeclaredScene(list: list, voters: "abc"), after: 5, silent: silent).first
        }
        let advice = MembershipPlanner.Step.blocked(
            "no declared node with the cluster's data answers; unless one is merely down, "
                + "put client-a, client-b back into the list of every node until the new nodes vote")
        XCTAssertEqual(first(list: "cde", silent: [3]), advice)
        XCTAssertNotEqual(first(list: "bde", silent: [3]), advice)
        XCTAssertNotEqual(first(list: "ade", silent: [3]), advice)
        var joining = DeclaredScene(list: "cde", voters: "abc")
        joining["d"]?.joinRequest = DeclaredScene.cluster
        XCTAssertFalse(steps(joining, after: 5, silent: [3]).contains(advice))
    }

    func testSilenceAloneRemovesNobody() {
        var scene = DeclaredScene(list: "abcde", voters: "abcde")
        scene["e"] = nil
        XCTAssertEqual(changes(scene, after: 600, silent: [5]), [])
    }

    func testOnlyJoinRequestsOfDeclaredNodesAreAccepted() throws {
        var scene = DeclaredScene(list: "abcd", voters: "abc")
        XCTAssertEqual(changes(scene, after: 0), [])
        scene["e"] = DeclaredScene.empty("e", in: scene.list)
        for name in ["d", "e"] { scene[name]?.joinRequest = DeclaredScene.cluster }
        let process = try XCTUnwrap(scene["d"]).process
        let member = Member(id: NodeID(4), peerAddress: "d", clientAddress: "client-d", incarnation: process)
        XCTAssertEqual(changes(scene, after: 0), [.addLearner(member)])
        XCTAssertEqual(changes(scene, after: 0, diverged: ["d"]), [], "it would set the only copy of an entry aside")
        scene.own.levels = CommandLevels(supported: 2, active: 2)
        XCTAssertEqual(changes(scene, after: 0), [], "its program is too old")
    }

    func testLearnerIsPromotedAfterTenSeconds() {
        let scene = DeclaredScene(list: "abcd", voters: "abc", learners: "d")
        XCTAssertEqual(changes(scene, after: 9), [])
        XCTAssertEqual(changes(scene, after: 10), [.promote(NodeID(4))])
    }

    func testSuccessorReplacesOnlyASilentVoter() {
        let scene = DeclaredScene(list: "abc", voters: "abc", learners: "c")
        XCTAssertEqual(changes(scene, after: 600), [])
        XCTAssertEqual(changes(scene, after: 29, silent: [3]), [])
        XCTAssertEqual(changes(scene, after: 30, silent: [3]), [.replace(NodeID(3), with: NodeID(4))])
    }

    func testNewIncarnationReplacesASilentLearner() {
        var scene = DeclaredScene(list: "abcd", voters: "abc", learners: "d")
        scene["d"] = DeclaredScene.empty("d", in: scene.list)
        XCTAssertEqual(changes(scene, after: 29, silent: [4]), [])
        XCTAssertEqual(changes(scene, after: 30, silent: [4]), [.remove(NodeID(4))])
    }

    func testLearnerWithTheLeadersNameIsRemoved() {
        var scene = DeclaredScene(list: "abc", voters: "abc", learners: "a")
        scene.own.identity = NodeIdentity(node: NodeID(1), incarnation: Incarnation(100))
        XCTAssertEqual(changes(scene, after: 30, silent: [4]), [.remove(NodeID(4))])
    }

    func testRemovalNeedsEqualListsAndARunningMajority() {
        let scene = DeclaredScene(list: "abc", voters: "abcde")
        let removal = [MembershipChange.reconfigure(promote: [], remove: [NodeID(4), NodeID(5)])]
        XCTAssertEqual(changes(scene, after: 5), removal)
        var (different, down) = (scene, scene)
        different["c"]?.declared = ["a", "b", "c", "d"]
        XCTAssertEqual(changes(different, after: 5), [])
        down["c"] = nil
        XCTAssertEqual(changes(down, after: 5), [], "it takes part in consensus, and its list is unknown")
        XCTAssertEqual(changes(down, after: 5, silent: [3]), removal)
        down["b"]?.stopStage = .waiting
        XCTAssertEqual(changes(down, after: 5, silent: [3]), [])
        XCTAssertEqual(changes(DeclaredScene(list: "ab", voters: "abc"), after: 5), [], "three voters must remain")
    }

    /// The step for a learner that answers, and is never caught up. Its progress is a function of the second.
    private func step(
        after seconds: Int, matchIndex: (Int) -> Int = { _ in 0 }, snapshotKiB: (Int) -> Int? = { _ in nil }
    ) -> MembershipPlanner.Step? {
        let scene = DeclaredScene(list: "abcd", voters: "abc", learners: "d")
        let learner = NodeID(4)
        let snapshot = SnapshotID(lastIndex: LogIndex(900), lastTerm: Term(1), byteCount: 1 << 20, checksum: 0)
        var timers = MemberTimers()
        for second in 0...seconds {
            let now = DeclaredScene.now - .seconds(Int64(seconds - second))
            var snapshots = OutgoingSnapshots()
            if let received = snapshotKiB(second) {
                snapshots[learner] = OutgoingSnapshot(to: learner, snapshot, now: now)
                _ = snapshots[learner]?.recordProgress(received << 10, now: now, bytesPerSecond: 1, pause: .zero)
            }
            let peer = PeerProgress(
                id: learner, matchIndex: LogIndex(UInt64(matchIndex(second))), lastContactAt: now, isCaughtUp: false,
                isReceivingSnapshot: !snapshots.isEmpty)
            timers.sample([peer], sending: snapshots, in: Term(1), now: now)
        }
        var own = scene.own
        own.committed = LogPosition(index: LogIndex(1_000), term: Term(1))
        let planner = MembershipPlanner(
            list: scene.list, own: own, membership: scene.membership, timers: timers, discovery: scene.discovery,
            maxSilence: .seconds(3), now: DeclaredScene.now)
        return planner.steps.first
    }

    func testLagOfALearnerIsReportedAfterAMinute() {
        let votes = "votes once it has been caught up for 10s"
        XCTAssertEqual(step(after: 59), .later("node 4 at d \(votes)"))
        XCTAssertEqual(step(after: 60, matchIndex: { $0 }), .later("node 4 at d is 940 entries behind, and \(votes)"))
        XCTAssertEqual(
            step(after: 200, snapshotKiB: { $0 }),
            .later("node 4 at d has received 200 of 1024 KiB of a snapshot, and \(votes)"))
    }

    func testLearnerWithoutProgressIsAProblem() {
        let stalls = "and makes no progress; check its disk, its link and its log"
        XCTAssertEqual(step(after: 60), .blocked("node 4 at d has confirmed no entry, \(stalls)"))
        XCTAssertEqual(
            step(after: 70, matchIndex: { min($0, 10) }), .blocked("node 4 at d is 990 entries behind, \(stalls)"))
        XCTAssertEqual(
            step(after: 75, snapshotKiB: { $0 % 30 == 0 ? 0 : 5 }),
            .blocked("node 4 at d has received 5 of 1024 KiB of a snapshot, \(stalls)"))
    }
}
