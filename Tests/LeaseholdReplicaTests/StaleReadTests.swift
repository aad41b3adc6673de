import DiskSimulator
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

@testable import Simulator

/// The staleness in responses to stale reads.
struct StaleReadTests {
    /// The staleness that a node reports at a time, before it processes anything else.
    private func reportedStaleness(of replica: inout Replica, at time: UInt64) throws -> Nanoseconds? {
        let now = TimeReading(monotonic: MonotonicTime(time), wall: WallTime(time))
        var request: [UInt8] = []
        var body: [UInt8] = []
        GetRequest.encode(name: "a", stale: true, into: &body)
        let header = ClientRequestHeader(correlation: CorrelationID(1), timeout: .seconds(1), operation: .get)
        _ = header.encodeFrame(body: body.span.bytes, into: &request)
        guard let response = replica.firstFrame(.response, afterSending: request, now: now) else { return nil }
        return try LeaseResponse(decoding: ClientResponseView(decoding: response.span.bytes).body).metadata.staleness
    }

    private func confirmed(_ replica: Replica) -> UInt64? {
        replica.raft.leadershipConfirmedAt(now: TimeReading(monotonic: .zero, wall: WallTime(0)))?.rawValue
    }

    @Test func pausedLeaderReportsItsStaleness() throws {
        let world = World(Plan(seed: 21))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let leader = try #require(world.nodes.first { $0.replica?.isLeader == true })
        var replica = try #require(leader.replica)
        let confirmed = try #require(self.confirmed(replica))
        // A quorum has confirmed the leader within the last heartbeats.
        #expect(try #require(try reportedStaleness(of: &replica, at: confirmed + 60_000_000)) == .milliseconds(60))
        // Paused for four seconds. It is asked before and after it notices that it no longer leads.
        var paused = try #require(leader.replica)
        let afterPause = confirmed + 4_000_000_000
        #expect(try #require(try reportedStaleness(of: &paused, at: afterPause)) == .seconds(4))
        paused.endTurn(now: TimeReading(monotonic: MonotonicTime(afterPause), wall: WallTime(afterPause)))
        #expect(!paused.isLeader)
        #expect(try #require(try reportedStaleness(of: &paused, at: afterPause + 1_000_000)) == .milliseconds(4_001))
    }

    @Test func campaigningDoesNotCountAsLeaderContact() throws {
        let world = World(Plan(seed: 22))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let follower = try #require(world.nodes.first { $0.replica?.isLeader == false })
        world.cut([Int(follower.id.rawValue) - 1], Array(0..<3))
        world.run(for: .seconds(8))
        var replica = try #require(follower.replica)
        let staleness = try #require(try reportedStaleness(of: &replica, at: replica.deadline.rawValue))
        #expect(staleness >= .seconds(7), "a node reports \(staleness) after 8 s without a leader")
    }

    @Test func followerWithAStalledDiskReportsItsStaleness() throws {
        let world = World(Plan(seed: 23))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let follower = try #require(world.nodes.first { $0.replica?.isLeader == false })
        let others = world.nodes.filter { $0 !== follower }
        follower.disk.faults.stalledUntil = world.now + 100_000_000_000
        world.start(world.addClient())
        // It applies entries from memory, until the leader sends no more.
        world.run(for: .seconds(80)) { others.contains { $0.replica?.raft.maxMessagesInFlight == 256 } }
        world.run(for: .seconds(10))
        var replica = try #require(follower.replica)
        let now = follower.reading(at: world.now).monotonic.rawValue
        let applied = replica.appliedIndex
        #expect(others.allSatisfy { ($0.replica?.appliedIndex ?? .zero) > applied })
        let staleness = try #require(try reportedStaleness(of: &replica, at: now))
        #expect(
            staleness >= .seconds(5) && staleness <= .seconds(11),
            "a node reports \(staleness) after 10 s without entries")
    }

    @Test func singleNodeIsNeverStale() throws {
        var node = try SingleNode()
        #expect(try #require(try reportedStaleness(of: &node.replica, at: node.time + 60_000_000_000)) == .zero)
    }
}
