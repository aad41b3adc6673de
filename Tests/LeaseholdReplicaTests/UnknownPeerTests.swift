import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

/// Nodes that connect and are not members.
struct UnknownPeerTests {
    private static let connection = ConnectionID(slot: 7, generation: 1)

    /// A node with a link to a connected unknown peer.
    private func nodeWithUnknownPeer() throws -> SingleNode {
        var node = try SingleNode()
        node.connectPeer(NodeIdentity(node: NodeID(9), incarnation: Incarnation(77)), over: Self.connection)
        node.runTurn()
        #expect(node.replica.linkCount == 1)
        return node
    }

    @Test func unknownPeerIsForgottenAfterAFrameTimeout() throws {
        var node = try nodeWithUnknownPeer()
        _ = node.replica.received(Self.connection, [1, 2, 3].span.bytes, now: node.now)
        for _ in 0..<14 {
            node.time += 1_000_000_000
            node.runTurn()
        }
        #expect(node.replica.linkCount == 0)
    }

    @Test func refusedUnknownPeerIsForgotten() throws {
        var node = try nodeWithUnknownPeer()
        var greeting: [UInt8] = []
        ClientHello(instance: ClientInstance(9)).encodeFrame(into: &greeting)
        _ = node.replica.received(Self.connection, greeting.span.bytes, now: node.now)
        node.runTurn()
        #expect(node.replica.linkCount == 0)
    }

    /// The number of log lines and refused connections after handshakes that show these batches.
    private func refusalCounts(of batches: [UInt64], closing: Bool) throws -> (lines: Int, refused: UInt64) {
        var node = try SingleNode()
        node.replica.clearEffects()
        var lines = 0
        for (number, batch) in batches.enumerated() {
            let connection = ConnectionID(slot: 7 + number, generation: 1)
            node.connectPeer(
                NodeIdentity(node: NodeID(9), incarnation: Incarnation(77)), over: connection,
                newestSyncedBatch: batch)
            for effect in node.replica.effects {
                if case .log(let line) = effect, line.event == "peer_refused" { lines += 1 }
            }
            node.replica.clearEffects()
            if closing { node.replica.closed(connection, now: node.now) }
        }
        return (lines, node.replica.counters.connectionsRefused)
    }

    @Test func overtakenHandshakeIsNotLogged() throws {
        let overtaken = try refusalCounts(of: [20, 10], closing: false)
        #expect(overtaken.lines == 0 && overtaken.refused == 1)
        let rolledBack = try refusalCounts(of: [20, 10], closing: true)
        #expect(rolledBack.lines == 1 && rolledBack.refused == 1)
    }

    /// After a slow start, this node reaches another one before it reads the handshake that the other had sent earlier.
    @Test func overtakenHandshakeOfAReachedNodeIsNotLogged() throws {
        var node = try SingleNode()
        let other = NodeIdentity(node: NodeID(2), incarnation: Incarnation(77))
        let member = Member(
            id: other.node, peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4", incarnation: other.incarnation)
        var body: [UInt8] = []
        MembershipChangeRequest(.addLearner(member)).encode(into: &body)
        #expect(try node.request(.changeMembers, body)?.header.kind == .members)
        node.replica.dialed(.member(other.node), Self.connection, now: node.now)
        let hello = PeerHello(
            cluster: node.replica.raft.membership.clusterID, sender: other,
            receiver: NodeIdentity(node: NodeID(1), incarnation: node.replica.journal.identity.incarnation),
            newestSyncedBatch: 20, peerAddress: member.peerAddress, clientAddress: member.clientAddress)
        var response: [UInt8] = []
        hello.encodeFrame(isResponse: true, into: &response)
        _ = node.replica.received(Self.connection, response.span.bytes, now: node.now)
        node.connectPeer(other, over: ConnectionID(slot: 8, generation: 1), newestSyncedBatch: 10)
        node.runTurn()
        #expect(node.replica.counters.connectionsRefused == 1)
        #expect(!node.logged.contains { $0.event == "peer_refused" })
    }
}
