import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import Simulator
import XCTest

@testable import LeaseholdReplica

/// The leader hint in responses.
final class LeaderHintTests: XCTestCase {
    private func leader(of world: World) throws -> Replica {
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let leaders = world.nodes.compactMap(\.replica).filter(\.isLeader)
        return try XCTUnwrap(leaders.first)
    }

    /// The leader hint in the response to a ping.
    private func hint(of replica: inout Replica, now: TimeReading) throws -> LeaderHint {
        var ping: [UInt8] = []
        Ping(correlation: CorrelationID(7)).encodeFrame(into: &ping)
        let response = replica.firstFrame(.pong, afterSending: ping, now: now)
        let pong = try XCTUnwrap(response)
        return try Pong(decoding: pong.span.bytes).leader
    }

    func testLeaderNamesItself() throws {
        var replica = try leader(of: World(Plan(seed: 31)))
        let now = TimeReading(monotonic: replica.deadline, wall: WallTime(0))
        let hint = try hint(of: &replica, now: now)
        XCTAssertEqual(hint.node, replica.identity.node)
        XCTAssertEqual(hint.term, replica.raft.term)
    }

    /// A hint with the old leader and the new term would send clients back to the old leader.
    func testDeposedLeaderNamesNobody() throws {
        let world = World(Plan(seed: 31))
        var replica = try leader(of: world)
        let now = TimeReading(monotonic: replica.deadline, wall: WallTime(0))
        var peer: (connection: ConnectionID, identity: NodeIdentity)?
        for connection in replica.sessions.peerConnections {
            if case .peer(let identity)? = replica.sessions[connection]?.role { peer = (connection, identity) }
        }
        let (connection, sender) = try XCTUnwrap(peer)
        let term = Term(replica.raft.term.rawValue + 1)
        let message = RaftMessage(
            term: term,
            body: .requestVote(lastIndex: replica.raft.lastIndex, lastTerm: replica.raft.log.lastTerm, transfer: true))
        var bytes: [UInt8] = []
        let route = world.nodes.first { $0.id == sender.node }?.replica?.peers.route(to: replica.identity.node)
        RaftMessageCodec.encodeFrame(message, try XCTUnwrap(route).envelope, into: &bytes)
        _ = replica.received(connection, bytes.span.bytes, now: now)
        XCTAssertEqual(replica.raft.term, term)
        XCTAssertNil(try hint(of: &replica, now: now).node)
    }
}
