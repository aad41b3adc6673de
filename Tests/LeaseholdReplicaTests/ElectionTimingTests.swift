import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

struct ElectionTimingTests {
    @Test func electionTimeoutCoversTenHeartbeats() {
        let shortest = ElectionTiming.standard.heartbeat * 10
        #expect(ElectionTiming(electionTimeout: shortest) == .standard)
        #expect(ElectionTiming(electionTimeout: shortest - .milliseconds(1)) == nil)
    }

    @Test func leaderRaisesTheMinimumTTLOnce() throws {
        var node = try SingleNode { $0.electionTimeout = .milliseconds(1_500) }
        #expect(node.replica.machine.settings.ttlMinimum == .milliseconds(1_500))
        let last = node.replica.raft.lastIndex
        for _ in 0..<30 {
            node.time += 10_000_000
            node.runTurn()
        }
        #expect(node.replica.raft.lastIndex == last, "the TTL is raised only once")
        let response = try #require(try node.request(.status, []))
        let status = try NodeStatus(decoding: response.body.span.bytes)
        #expect(status.timing == NodeTiming(heartbeat: .milliseconds(50), electionTimeout: .milliseconds(1_500)))
        let quick = try SingleNode()
        #expect(quick.replica.machine.settings.ttlMinimum == .milliseconds(500))
    }
}
