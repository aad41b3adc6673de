import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft
import XCTest

/// Nodes that connect and are not members.
final class UnknownPeerTests: XCTestCase {
    private static let connection = ConnectionID(slot: 7, generation: 1)

    /// A node with a link to a connected unknown peer.
    private func nodeWithUnknownPeer() throws -> SingleNode {
        var node = try SingleNode()
        node.connectPeer(NodeIdentity(node: NodeID(9), incarnation: Incarnation(77)), over: Self.connection)
        node.runTurn()
        XCTAssertEqual(node.replica.linkCount, 1)
        return node
    }

    func testUnknownPeerIsForgottenAfterAFrameTimeout() throws {
        var node = try nodeWithUnknownPeer()
        _ = node.replica.received(Self.connection, [1, 2, 3].span.bytes, now: node.now)
        for _ in 0..<14 {
            node.time += 1_000_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.linkCount, 0)
    }

    func testRefusedUnknownPeerIsForgotten() throws {
        var node = try nodeWithUnknownPeer()
        var greeting: [UInt8] = []
        ClientHello(instance: ClientInstance(9)).encodeFrame(into: &greeting)
        _ = node.replica.received(Self.connection, greeting.span.bytes, now: node.now)
        node.runTurn()
        XCTAssertEqual(node.replica.linkCount, 0)
    }
}
