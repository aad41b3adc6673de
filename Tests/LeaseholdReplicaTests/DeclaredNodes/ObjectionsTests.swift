import LeaseModel
import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class ObjectionsTests: XCTestCase {
    private var scene: DeclaredScene!
    private var objections: Objections!
    private var rights: ClusterRights!

    override func setUp() {
        scene = DeclaredScene(list: "abc", voters: "abc")
        objections = Objections()
        rights = ClusterRights()
    }

    private var context: AutomationContext {
        AutomationContext(
            time: TimeReading(monotonic: DeclaredScene.now, wall: .zero), identity: scene.own.identity,
            progress: scene.own.progress, committed: .zero, cluster: DeclaredScene.cluster, levels: .first,
            isInitialized: true, isRunning: true, isReady: true, leader: nil, leaderless: .zero,
            membership: scene.membership, membershipIndex: .zero, committedMembership: scene.membership, firstEntry: [],
            isPaused: false, isLevelChanging: false, isMembershipChanging: false,
            condition: NodeCondition(node: NodeID(1), role: .follower), checkpoints: [], rights: rights,
            snapshots: OutgoingSnapshots(), restore: nil)
    }

    /// Returns whether node `a` is suspended after a report that calls it rolled back.
    private func isSuspended(by report: NodeReport?, against process: Incarnation? = nil) throws -> Bool {
        var report = try XCTUnwrap(report)
        report.rolledBackProcess = process ?? scene.own.process
        objections.record(report, process: scene.own.process, isDeclared: true, context)
        objections.update(reports: scene.others, context)
        return objections.current != nil
    }

    /// A node with an ID that the scene's membership does not know.
    private var stranger: NodeReport? { DeclaredScene(list: "abcd", voters: "abcd")["d"] }

    func testStartWaitsUntilEachNameHasAnsweredOrFailed() {
        let cases: [(isHeard: Bool, declaresPeers: Bool, milliseconds: Int64)] = [
            (true, true, 0), (true, false, 450), (false, true, 3_000),
        ]
        forEachCase(cases) { isHeard, declaresPeers, milliseconds in
            let (start, end) = (DeclaredScene.now, DeclaredScene.now + .milliseconds(milliseconds))
            let due = objections.checkStart(isHeard: isHeard, declaresPeers: declaresPeers, now: start)
            XCTAssertEqual(objections.abstains, (end > start))
            XCTAssertEqual(due, (end > start ? end : .never))
            _ = objections.checkStart(isHeard: isHeard, declaresPeers: declaresPeers, now: end)
            XCTAssertFalse(objections.abstains)
        }
    }

    func testOneMemberSuspendsTheProcessThatItNames() throws {
        let results = [try isSuspended(by: scene["b"], against: Incarnation(7)), try isSuspended(by: scene["b"])]
        XCTAssertEqual(results, [false, true])
        XCTAssertEqual(objections.current?.problem.cause.hasPrefix("node 2 at b has seen"), true)
    }

    func testSenderNeedNotBeInTheOldMembership() throws {
        scene = DeclaredScene(list: "a", voters: "a")
        let result = try isSuspended(by: stranger)
        XCTAssertTrue(result)
    }

    func testRemovedNodeStopsNothing() {
        forEachCase([true, false]) { knowsRemoval in
            let members = scene.membership.members.filter { $0.peerAddress != "c" }
            let later = try XCTUnwrap(
                Membership(
                    clusterID: DeclaredScene.cluster, members: members, voters: members.map(\.id), highestID: NodeID(3))
            )
            if knowsRemoval { scene.membership = later } else { scene["b"]?.membership = later }
            let result = try isSuspended(by: scene["c"])
            XCTAssertFalse(result)
        }
    }

    func testRemovedNodeCannotObjectUnderAnotherID() throws {
        var impostor = stranger
        let asNewMember = try isSuspended(by: impostor)
        impostor?.identity = try XCTUnwrap(scene["b"]?.identity)
        let asMember = try isSuspended(by: impostor)
        XCTAssertFalse(asNewMember)
        XCTAssertFalse(asMember)
    }

    func testRemovedNodeWithAnotherIDStopsNoBareMajority() throws {
        let members = scene.membership.members
        scene.membership = try XCTUnwrap(
            Membership(
                clusterID: DeclaredScene.cluster, members: members, voters: members.map(\.id), highestID: NodeID(4)))
        scene["c"] = nil
        objections.skipStartWait()
        var impostor = stranger
        impostor?.identity.node = NodeID(99)
        let result = try isSuspended(by: impostor)
        XCTAssertFalse(result)
    }

    /// Returns the report of a restored cluster after its quarantine. The old cluster has no leader.
    private func restoreOnSecondNode() throws -> NodeReport {
        var successor = try XCTUnwrap(scene["b"])
        successor.cluster = ClusterID(high: 9, low: 9)
        successor.membership?.predecessor = DeclaredScene.cluster
        successor.checkpoints = [StateCheckpoint(index: LogIndex(1), wallTime: .zero, digest: 0)]
        scene["b"] = nil
        scene["c"]?.hasLeader = false
        return successor
    }

    func testUnusedSuccessorSuspendsAStartingNodeUnlessAPeerKnowsItAsAMistake() throws {
        var successor = try restoreOnSecondNode()
        successor.restore.isUnused = true
        XCTAssertTrue(try isSuspended(by: successor, against: .unknown))
        scene["c"]?.mistakenRestore = successor.cluster
        XCTAssertFalse(try isSuspended(by: scene["c"], against: .unknown))
        scene["c"] = nil
        XCTAssertFalse(try isSuspended(by: successor, against: .unknown))
        successor.restore.isUnused = false
        XCTAssertTrue(try isSuspended(by: successor, against: .unknown))
    }

    func testSuccessorWithoutAStateSuspendsNobody() throws {
        var successor = try restoreOnSecondNode()
        successor.checkpoints = []
        XCTAssertFalse(try isSuspended(by: successor, against: .unknown))
    }

    func testSuccessorSuspendsAStartingNodeWhileItGrantsAndTheOldClusterHasNoLeader() throws {
        let successor = try restoreOnSecondNode()
        var inQuarantine = successor
        inQuarantine.restore.isInQuarantine = true
        let reports = [successor, inQuarantine, successor, DeclaredScene.empty("b", in: scene.list), successor]
        var results: [Bool] = []
        for report in reports { results.append(try isSuspended(by: report, against: .unknown)) }
        scene["c"]?.hasLeader = true
        results.append(try isSuspended(by: successor, against: .unknown))
        XCTAssertEqual(results, [true, false, true, false, true, false])
    }

    func testIncompleteReportOfTheSuccessorEndsNoSuspension() throws {
        let successor = try restoreOnSecondNode()
        var (first, starting) = (successor, successor)
        first.membership = nil
        starting.checkpoints = []
        var results: [Bool] = []
        for report in [successor, first, starting] { results.append(try isSuspended(by: report, against: .unknown)) }
        XCTAssertEqual(results, [true, true, true])
    }

    func testBlockEndsASuspension() throws {
        scene = DeclaredScene(list: "a", voters: "a")
        var sender = stranger
        sender?.peerAddress = "b:1"
        let before = try isSuspended(by: sender)
        let identity = try XCTUnwrap(Identity(nodeAt: "b:1"))
        _ = rights.setBlocked(identity.bytes.span.bytes, true)
        objections.update(reports: scene.others, context)
        XCTAssertTrue(before)
        XCTAssertNil(objections.current)
    }

    func testRolledBackProcessCannotObject() throws {
        objections.recordVerdict(on: try XCTUnwrap(scene["b"]?.process), isRolledBack: true)
        let result = try isSuspended(by: scene["b"])
        XCTAssertFalse(result)
    }

    func testNodeOfAnotherClusterCannotObject() throws {
        scene["b"]?.cluster = ClusterID(high: 9, low: 9)
        let result = try isSuspended(by: scene["b"])
        XCTAssertFalse(result)
    }
}
