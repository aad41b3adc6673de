import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import Testing

@testable import LeaseholdReplica

/// Members that have moved to other addresses.
struct MovedNodeTests {
    private let second = Member(
        id: NodeID(2), peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4", incarnation: Incarnation(77))

    private func change(_ change: MembershipChange, of node: inout SingleNode) throws -> [Member] {
        var body: [UInt8] = []
        MembershipChangeRequest(change).encode(into: &body)
        let response = try #require(try node.request(.changeMembers, body))
        #expect(response.header.kind == .members)
        return try MemberList(decoding: response.body.span.bytes).members.map(\.member)
    }

    private func status(_ node: inout SingleNode) throws -> NodeStatus {
        let response = try #require(try node.request(.status, []))
        return try NodeStatus(decoding: response.body.span.bytes)
    }

    /// The handshake that the node sends to the second one.
    private func hello(of node: inout SingleNode) throws -> PeerHello {
        let connection = ConnectionID(slot: 8, generation: 1)
        node.replica.clearEffects()
        node.replica.dialed(.member(NodeID(2)), connection, now: node.now)
        for effect in node.replica.effects {
            guard case .send(connection, let range) = effect else { continue }
            let sent = Array(node.replica.outgoing[range])
            guard case .frame(_, let body, _) = FrameParser.next(in: sent.span.bytes) else { continue }
            return try PeerHello(decoding: sent.span.bytes.extracting(body))
        }
        throw ByteDecodingError.invalid
    }

    @Test(arguments: [true, false]) func nodeAdvertisesItsConfiguredAddresses(joins: Bool) throws {
        var node = try SingleNode()
        _ = try change(.addLearner(second), of: &node)
        var configuration = node.replica.configuration
        configuration.joinsExistingCluster = joins
        let new = ListedNode(id: NodeID(1), peerAddress: "127.0.0.1:5", clientAddress: "127.0.0.1:6")
        let there = ListedNode(id: NodeID(2), peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4")
        configuration.listed = joins ? [new] : [new, there]
        node.replica = try Replica.open(configuration, disk: &node.disk, seed: 8, now: node.now)
        for _ in 0..<400 where !(node.replica.isLeader && node.replica.raft.hasCommittedInTerm) {
            node.time += 10_000_000
            node.runTurn()
        }
        node.connectClient()
        let status = try status(&node)
        #expect(status.peerAddress == "127.0.0.1:5" && status.clientAddress == "127.0.0.1:6")
        #expect(status.members.first?.clientAddress == "127.0.0.1:2", "the membership is unchanged")
        let hello = try hello(of: &node)
        #expect(hello.peerAddress == "127.0.0.1:5" && hello.clientAddress == "127.0.0.1:6")
        let move = MembershipChange.setAddresses(NodeID(1), peer: status.peerAddress, client: status.clientAddress)
        let members = try change(move, of: &node)
        #expect(members.first?.peerAddress == "127.0.0.1:5" && members.first?.clientAddress == "127.0.0.1:6")
    }

    @Test func leaderHintUsesTheConfirmedAddress() {
        let connection = ConnectionID(slot: 1, generation: 1)
        var (link, random) = (
            PeerLink(
                id: NodeID(2), address: "127.0.0.1:3", incarnation: Incarnation(77), driftPartsPerMillion: 10_000),
            RandomSource(seed: 1)
        )
        link.addresses.advertised = ("127.0.0.1:5", "127.0.0.1:6")
        for dialed in ["127.0.0.1:3", "127.0.0.1:5"] {
            _ = link.beginDial(now: MonotonicTime(0))
            _ = link.recordDial(connection, at: dialed, now: MonotonicTime(0))
            link.completeHandshake(on: connection, now: MonotonicTime(0))
            #expect(link.confirmedAddresses?.client == (dialed == "127.0.0.1:5" ? "127.0.0.1:6" : nil))
            link.recordOpenConnectionLoss(now: MonotonicTime(1), random: &random)
            #expect(link.confirmedAddresses == nil)
        }
    }

    /// The addresses that the node dials while every dial fails.
    private func dials(of node: inout SingleNode) -> Set<String> {
        // A dial may be in progress.
        node.replica.dialFailed(.member(NodeID(2)), now: node.now)
        node.dials = []
        var failed = 0
        for _ in 0..<100 {
            node.time += 10_000_000
            node.runTurn()
            guard node.dials.count > failed else { continue }
            failed = node.dials.count
            node.replica.dialFailed(.member(NodeID(2)), now: node.now)
        }
        return Set(node.dials.map(\.address))
    }

    @Test func movedMemberIsDialedBeforeTheMembershipChanges() throws {
        var node = try SingleNode()
        _ = try change(.addLearner(second), of: &node)
        #expect(dials(of: &node) == ["127.0.0.1:3"])
        node.connectPeer(
            NodeIdentity(node: NodeID(2), incarnation: Incarnation(77)),
            over: ConnectionID(slot: 7, generation: 1), at: ("127.0.0.1:5", "127.0.0.1:6"))
        #expect(node.replica.counters.connectionsRefused == 0)
        #expect(dials(of: &node) == ["127.0.0.1:3", "127.0.0.1:5"])
        #expect(node.replica.raft.membership.member(NodeID(2)) == second)
        _ = try change(.setAddresses(NodeID(2), peer: "127.0.0.1:5", client: "127.0.0.1:6"), of: &node)
        #expect(dials(of: &node) == ["127.0.0.1:5"])
    }
}
