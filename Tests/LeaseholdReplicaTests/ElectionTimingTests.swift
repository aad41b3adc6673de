import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import XCTest

final class ElectionTimingTests: XCTestCase {
    func testElectionTimeoutCoversTenHeartbeats() {
        let shortest = ElectionTiming.standard.heartbeat * 10
        XCTAssertEqual(ElectionTiming(electionTimeout: shortest), .standard)
        XCTAssertNil(ElectionTiming(electionTimeout: shortest - .milliseconds(1)))
    }

    func testLeaderRaisesTheMinimumTTLOnce() throws {
        var node = try SingleNode { $0.electionTimeout = .milliseconds(1_500) }
        XCTAssertEqual(node.replica.machine.settings.ttlMinimum, .milliseconds(1_500))
        let last = node.replica.raft.lastIndex
        for _ in 0..<30 {
            node.time += 10_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.raft.lastIndex, last, "the TTL is raised only once")
        let response = try XCTUnwrap(try node.request(.status, []))
        let status = try NodeStatus(decoding: response.body.span.bytes)
        XCTAssertEqual(status.timing, NodeTiming(heartbeat: .milliseconds(50), electionTimeout: .milliseconds(1_500)))
        let quick = try SingleNode()
        XCTAssertEqual(quick.replica.machine.settings.ttlMinimum, .milliseconds(500))
    }
}
