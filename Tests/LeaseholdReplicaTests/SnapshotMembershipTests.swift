import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

/// The membership after a restart or the installation of a snapshot.
final class SnapshotMembershipTests: XCTestCase {
    /// A joint membership in which both nodes are needed for a quorum.
    private func joint(_ follower: ScriptedFollower) throws -> Membership {
        let now = follower.node.replica.raft.membership
        return try XCTUnwrap(
            Membership(
                clusterID: now.clusterID, members: now.members, voters: [NodeID(1), NodeID(2)], outgoing: [NodeID(1)]))
    }

    func testTrap35_replicaRestartsInAJointMembership() throws {
        var follower = try ScriptedFollower()
        let joint = try joint(follower)
        follower.send(joint, isCommitted: true)
        follower.runSeconds(1, leading: true)
        XCTAssertEqual(follower.node.replica.raft.membership, joint)
        let taken = try follower.createsSnapshots()
        XCTAssertTrue(taken)
        // The next entry installs the snapshot, so that the log can be compacted.
        follower.send(.empty, isCommitted: true)
        follower.runSeconds(1, leading: true)
        let snapshot = try XCTUnwrap(follower.node.replica.journal.snapshot)
        XCTAssertGreaterThanOrEqual(snapshot.id.lastIndex, follower.node.replica.raft.log.compactedPosition.index)
        let after = try follower.reopened()
        XCTAssertEqual(after.raft.membership, joint)
        XCTAssertTrue(after.raft.membership.isJoint)
        // It was once the only voter, but no longer has a majority alone.
        var alone = try SingleNode(on: follower.node.disk)
        for _ in 0..<300 {
            alone.time += 10_000_000
            alone.runTurn()
        }
        XCTAssertFalse(alone.replica.isLeader)
        XCTAssertEqual(alone.replica.raft.membership, joint)
    }

    func testTrap30_installedSnapshotDiscardsUncommittedMemberships() throws {
        var follower = try ScriptedFollower()
        let before = follower.node.replica.raft.membership
        let joint = try joint(follower)
        // It is in force from its append, but never committed.
        follower.send(joint, isCommitted: false)
        XCTAssertEqual(follower.node.replica.raft.membership, joint)
        follower.sendSnapshot()
        assertContains(follower.node.replica.marks, .snapshotInstalled)
        XCTAssertEqual(follower.node.replica.raft.membership, before)
        XCTAssertEqual(follower.node.replica.violations(), [])
        let after = try follower.reopened()
        XCTAssertEqual(after.raft.membership, before)
        XCTAssertEqual(after.appliedIndex, follower.snapshot.index)
    }

    /// The directory is empty, so it does not know that the ID was used before.
    func testTrap36_emptyDirectoryGrantsNoVote() {
        forEachCase([Incarnation(5), .unknown]) { (meant: Incarnation) in
            var node = try SingleNode(initializes: false)
            XCTAssertFalse(node.replica.isInitialized)
            let peer = ConnectionID(slot: 7, generation: 1)
            node.replica.accepted(peer, on: .peer, as: .anonymous, now: node.now)
            node.client = peer
            let candidate = NodeIdentity(node: NodeID(2), incarnation: Incarnation(77))
            let wiped = NodeIdentity(node: NodeID(1), incarnation: meant)
            var frames: [UInt8] = []
            PeerHello(
                cluster: ClusterID(high: 1, low: 2), sender: candidate, receiver: wiped,
                peerAddress: "127.0.0.1:2", clientAddress: "127.0.0.1:12",
                levels: CommandLevels(supported: 2, active: 1)
            ).encodeFrame(isResponse: false, into: &frames)
            for envelope in [
                wiped, NodeIdentity(node: NodeID(1), incarnation: node.replica.journal.identity.incarnation),
            ] {
                for body in [
                    RaftMessage.Body.requestPreVote(lastIndex: LogIndex(50), lastTerm: Term(3)),
                    .requestVote(lastIndex: LogIndex(50), lastTerm: Term(3), transfer: true),
                ] {
                    RaftMessageCodec.encodeFrame(
                        RaftMessage(term: Term(4), body: body), PeerEnvelope(sender: candidate, receiver: envelope),
                        into: &frames)
                }
            }
            node.receiveFromClient(frames)
            node.runTurn()
            _ = try node.takeResponses()
            assertNone(node.otherFrames) { $0.0 == .peerHelloResponse }
            assertNone(node.otherFrames) { $0.0 == .raftMessage }
            XCTAssertEqual(node.replica.raft.term, .zero)
            let after = try SingleNode(initializes: false, on: node.disk)
            XCTAssertEqual(after.replica.raft.term, .zero)
            XCTAssertFalse(after.replica.isLeader)
        }
    }
}
