import LeaseModel
import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import Testing

@testable import LeaseholdReplica

struct ObjectionsTests {
    private var scene = DeclaredScene(list: "abc", voters: "abc")
    private var objections = Objections()
    private var rights = ClusterRights()

    private var context: AutomationContext {
        AutomationContext(
            time: TimeReading(monotonic: DeclaredScene.now, wall: .zero), identity: scene.own.identity,
            progress: scene.own.progress, committed: .zero, cluster: DeclaredScene.cluster, levels: .first,
            isInitialized: true, isRunning: true, isReady: true, leader: nil, leaderless: .zero,
            membership: scene.membership, membershipIndex: .zero, committedMembership: scene.membership, firstEntry: [],
            isPaused: false, isLevelChanging: false, isMembershipChanging: false,
            condition: NodeCondition(node: NodeID(1), role: .follower), checkpoints: [], rights: rights, restore: nil)
    }

    /// Returns whether node `a` is suspended after a report that calls it rolled back.
    private mutating func isSuspended(by report: NodeReport?, against process: Incarnation? = nil) throws -> Bool {
        var report = try #require(report)
        report.rolledBackProcess = process ?? scene.own.process
        objections.record(report, process: scene.own.process, isDeclared: true, context)
        objections.update(reports: scene.others, context)
        return objections.current != nil
    }

    /// A node with an ID that the scene's membership does not know.
    private var stranger: NodeReport? { DeclaredScene(list: "abcd", voters: "abcd")["d"] }

    @Test(arguments: [(true, true, 0), (true, false, 450), (false, true, 3_000)])
    mutating func startWaitsUntilEachNameHasAnsweredOrFailed(isHeard: Bool, declaresPeers: Bool, milliseconds: Int64) {
        let (start, end) = (DeclaredScene.now, DeclaredScene.now + .milliseconds(milliseconds))
        let due = objections.checkStart(isHeard: isHeard, declaresPeers: declaresPeers, now: start)
        #expect(objections.abstains == (end > start) && due == (end > start ? end : .never))
        _ = objections.checkStart(isHeard: isHeard, declaresPeers: declaresPeers, now: end)
        #expect(!objections.abstains)
    }

    @Test mutating func oneMemberSuspendsTheProcessThatItNames() throws {
        let results = [try isSuspended(by: scene["b"], against: Incarnation(7)), try isSuspended(by: scene["b"])]
        #expect(
            results == [false, true] && objections.current?.problem.cause.hasPrefix("node 2 at b has seen") == true)
    }

    @Test mutating func senderNeedNotBeInTheOldMembership() throws {
        scene = DeclaredScene(list: "a", voters: "a")
        let result = try isSuspended(by: stranger)
        #expect(result)
    }

    @Test(arguments: [true, false]) mutating func removedNodeStopsNothing(knowsRemoval: Bool) throws {
        let members = scene.membership.members.filter { $0.peerAddress != "c" }
        let later = try #require(
            Membership(
                clusterID: DeclaredScene.cluster, members: members, voters: members.map(\.id), highestID: NodeID(3)))
        if knowsRemoval { scene.membership = later } else { scene["b"]?.membership = later }
        let result = try isSuspended(by: scene["c"])
        #expect(!result)
    }

    @Test mutating func removedNodeCannotObjectUnderAnotherID() throws {
        var impostor = stranger
        let asNewMember = try isSuspended(by: impostor)
        impostor?.identity = try #require(scene["b"]?.identity)
        let asMember = try isSuspended(by: impostor)
        #expect(!asNewMember && !asMember)
    }

    @Test mutating func removedNodeWithAnotherIDStopsNoBareMajority() throws {
        let members = scene.membership.members
        scene.membership = try #require(
            Membership(
                clusterID: DeclaredScene.cluster, members: members, voters: members.map(\.id), highestID: NodeID(4)))
        scene["c"] = nil
        objections.skipStartWait()
        var impostor = stranger
        impostor?.identity.node = NodeID(99)
        let result = try isSuspended(by: impostor)
        #expect(!result)
    }

    @Test mutating func successorSuspendsAStartingNodeWhileItGrantsAndTheOldClusterHasNoLeader() throws {
        var successor = try #require(scene["b"])
        successor.cluster = ClusterID(high: 9, low: 9)
        successor.membership?.predecessor = DeclaredScene.cluster
        var inQuarantine = successor
        inQuarantine.restore.isInQuarantine = true
        scene["b"] = nil
        scene["c"]?.hasLeader = false
        let reports = [successor, inQuarantine, successor, DeclaredScene.empty("b", in: scene.list), successor]
        var results: [Bool] = []
        for report in reports { results.append(try isSuspended(by: report, against: .unknown)) }
        scene["c"]?.hasLeader = true
        results.append(try isSuspended(by: successor, against: .unknown))
        #expect(results == [true, false, true, false, true, false])
    }

    @Test mutating func incompleteReportOfTheSuccessorEndsNoSuspension() throws {
        var successor = try #require(scene["b"])
        successor.cluster = ClusterID(high: 9, low: 9)
        successor.membership?.predecessor = DeclaredScene.cluster
        var (first, starting) = (successor, successor)
        (first.membership, starting.restore.isUnused) = (nil, true)
        scene["b"] = nil
        scene["c"]?.hasLeader = false
        var results: [Bool] = []
        for report in [successor, first, starting] { results.append(try isSuspended(by: report, against: .unknown)) }
        #expect(results == [true, true, true])
    }

    @Test mutating func blockEndsASuspension() throws {
        scene = DeclaredScene(list: "a", voters: "a")
        var sender = stranger
        sender?.peerAddress = "b:1"
        let before = try isSuspended(by: sender)
        let identity = try #require(Identity(nodeAt: "b:1"))
        _ = rights.setBlocked(identity.bytes.span.bytes, true)
        objections.update(reports: scene.others, context)
        #expect(before && objections.current == nil)
    }

    @Test mutating func rolledBackProcessCannotObject() throws {
        objections.recordVerdict(on: try #require(scene["b"]?.process), isRolledBack: true)
        let result = try isSuspended(by: scene["b"])
        #expect(!result)
    }

    @Test mutating func nodeOfAnotherClusterCannotObject() throws {
        scene["b"]?.cluster = ClusterID(high: 9, low: 9)
        let result = try isSuspended(by: scene["b"])
        #expect(!result)
    }
}
