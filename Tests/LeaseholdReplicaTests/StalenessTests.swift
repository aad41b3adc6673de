import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// The staleness of a follower after a restart or a pause.
final class StalenessTests: XCTestCase {
    func testRestartedFollowerIsAsStaleAsItsState() throws {
        var follower = try ScriptedFollower()
        follower.sendHeartbeat(feeding: 20)
        follower.runSeconds(2, leading: true)
        let replica = try follower.reopened()
        try require(replica.machine.wallTime > .zero)
        let now = follower.node.now
        let later = TimeReading(monotonic: now.monotonic, wall: now.wall + .seconds(3_600))
        XCTAssertGreaterThanOrEqual(replica.staleness(at: later), .seconds(3_600))
    }

    /// The node is paused for three seconds between the probe and the response.
    func testReportFromBeforeAPauseDoesNotCoverThePause() throws {
        var follower = try ScriptedFollower()
        let (leader, link) = (follower.leader.node, ConnectionID(slot: 9, generation: 1))
        let before = follower.node.now.monotonic
        let index = try XCTUnwrap(follower.node.replica.peers.index(of: leader))
        follower.node.replica.peers[index].completeHandshake(on: link, now: before)
        follower.node.replica.sessions.insert(Session(connection: link, role: .link(leader), openedAt: before))
        follower.node.time += 3_000_000_000
        follower.sendHeartbeat(endsTurn: false)
        XCTAssertEqual(follower.node.replica.raft.leader, leader)
        respond(1, probedAt: before, over: link, at: index, to: &follower.node)
        XCTAssertGreaterThanOrEqual(follower.node.replica.staleness(at: follower.node.now), .seconds(3))
        respond(2, probedAt: follower.node.now.monotonic, over: link, at: index, to: &follower.node)
        XCTAssertEqual(follower.node.replica.staleness(at: follower.node.now), .zero)
    }

    /// Responds to a probe as a leader that has applied as much as the node.
    private func respond(
        _ number: UInt64, probedAt time: MonotonicTime, over connection: ConnectionID, at index: Int,
        to node: inout SingleNode
    ) {
        node.replica.peers[index].recordProbe(CorrelationID(number), now: time)
        let report = PeerPing.Report(clock: time, applied: node.replica.appliedIndex)
        var frame: [UInt8] = []
        PeerPing(correlation: CorrelationID(number), report: report).encodeFrame(into: &frame)
        _ = node.replica.received(connection, frame.span.bytes, now: node.now)
    }
}
