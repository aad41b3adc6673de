import LeaseModel
import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// A node accepts no identity that it has not verified.
final class IdentityTests: XCTestCase {
    private let worker = Identity("client/worker") ?? .anonymous

    private func header(_ node: SingleNode, as identity: String) -> RequestHeader {
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(1))
        return RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime,
            identity: identity)
    }

    private func acquire(_ node: SingleNode, as identity: String) -> Command {
        Command(header(node, as: identity), .acquire(Acquire(name: "jobs/a", holder: "a:1", ttl: .seconds(9))))
    }

    private func respond(_ node: inout SingleNode, to command: Command) throws -> SingleNode.Response {
        node.receiveFromClient(node.frame(command, correlation: 7))
        node.runTurn()
        return try XCTUnwrap(try node.takeResponses().first)
    }

    func testOneIdentityCannotUseAllConnections() {
        let cases: [(configured: Int?, limit: Int)] = [(nil, 702), (100, 100)]
        forEachCase(cases) { configured, limit in
            var node = try SingleNode { ($0.maxClientConnections, $0.maxConnectionsPerIdentity) = (1_000, configured) }
            var slot = 10
            /// Opens connections, and returns how many were accepted.
            func open(_ count: Int, as identity: Identity) -> Int {
                (0..<count).count { _ in
                    slot += 1
                    let connection = ConnectionID(slot: slot, generation: 1)
                    node.replica.accepted(connection, on: .client, as: identity, now: node.now)
                    return node.replica.sessions[connection] != nil
                }
            }
            let administrator = try XCTUnwrap(Identity("admin/ana"))
            let other = try XCTUnwrap(Identity("client/other"))
            XCTAssertEqual(open(limit + 1, as: worker), limit)
            XCTAssertEqual(open(1, as: other), 1)
            // Clients without an identity have no limit of their own. The node has a client, too.
            let rest = 1_000 - ReplicaLimits.reservedConnections(of: 1_000) - limit - 2
            XCTAssertEqual(open(rest, as: .anonymous), rest)
            XCTAssertEqual(open(1, as: other), 0)
            XCTAssertEqual(
                open(ReplicaLimits.reservedConnections(of: 1_000) + 1, as: administrator),
                ReplicaLimits.reservedConnections(of: 1_000))
        }
    }

    func testCommandMustNameTheIdentityOfItsConnection() {
        forEachCase(["", "client/worker"]) { own in
            var node = try SingleNode()
            node.client = ConnectionID(slot: 3, generation: 1)
            node.allowAllClients()
            node.connectClient(as: try XCTUnwrap(Identity(own)))
            let last = node.replica.raft.lastIndex
            for other in ["", "client/worker", "client/worke", "client/workers", "admin/ana"] where other != own {
                let refused = [
                    acquire(node, as: other),
                    .renew([
                        Renewal(claimID: ClaimID(1), identity: own), Renewal(claimID: ClaimID(2), identity: other),
                    ]),
                ]
                for command in refused {
                    let refusal = try respond(&node, to: command).refusal()
                    XCTAssertEqual(refusal.code, .denied)
                    assertContains(refusal.message, own.isEmpty ? "no verified identity" : own)
                }
            }
            XCTAssertEqual(node.replica.raft.lastIndex, last)
            guard case .acquired(let claim, _) = try respond(&node, to: acquire(node, as: own)).outcome().0 else {
                XCTFail("the client cannot act for itself")
                return
            }
            let renewal = try respond(&node, to: .renew([Renewal(claimID: claim, identity: own)]))
            guard case .holding? = try renewal.outcome().1.first else {
                XCTFail("the client cannot renew its own claim")
                return
            }
        }
    }

    func testWelcomeTellsTheClientItsIdentity() throws {
        var node = try SingleNode()
        let connection = ConnectionID(slot: 3, generation: 1)
        node.client = connection
        node.replica.accepted(connection, on: .client, as: worker, now: node.now)
        var hello: [UInt8] = []
        ClientHello(instance: ClientInstance(3)).encodeFrame(into: &hello)
        node.receiveFromClient(hello)
        node.runTurn()
        _ = try node.takeResponses()
        let welcome = try XCTUnwrap(node.otherFrames.last { $0.0 == .serverHello })
        XCTAssertEqual(try ServerHello(decoding: welcome.1.span.bytes).identity, "client/worker")
    }

    // MARK: Peers

    /// The code of the error with which a node refuses a peer, if it does.
    private func refusal(
        ofNode sender: UInt64, as identity: Identity, _ node: inout SingleNode
    ) throws -> ConnectionErrorCode? {
        let connection = ConnectionID(slot: 7, generation: 1)
        node.client = connection
        node.received.removeAll()
        node.otherFrames.removeAll()
        node.connectPeer(
            NodeIdentity(node: NodeID(sender), incarnation: Incarnation(5)), over: connection, as: identity)
        node.runTurn()
        _ = try node.takeResponses()
        let error = node.otherFrames.first { $0.0 == .connectionError }
        XCTAssertEqual((error == nil), node.otherFrames.contains { $0.0 == .peerHelloResponse })
        return try error.flatMap { try ConnectionErrorMessage(decoding: $0.1.span.bytes).code }
    }

    func testNodeCanOnlyGreetAsItself() throws {
        let second = try XCTUnwrap(Identity("node/2"))
        for (sender, identity, code) in [
            (2, .anonymous, nil), (2, second, nil), (3, second, .authentication), (2, worker, .authentication),
            (2, try XCTUnwrap(Identity("admin/ana")), .authentication),
        ] as [(UInt64, Identity, ConnectionErrorCode?)] {
            var node = try SingleNode()
            XCTAssertEqual(try refusal(ofNode: sender, as: identity, &node), code, "\(sender) as \(identity)")
        }
    }

    /// Asks for the removal of a member on a new connection. Returns whether it was accepted.
    private func remove(_ id: UInt64, as name: String, _ node: inout SingleNode) throws -> Bool {
        node.client = ConnectionID(slot: node.client.slot + 20, generation: 1)
        node.received.removeAll()
        node.connectClient(as: try XCTUnwrap(Identity(name)))
        var body: [UInt8] = []
        MembershipChangeRequest(remove: [NodeID(id)]).encode(into: &body)
        return try node.request(.changeMembers, body)?.header.kind == .members
    }

    private func member(_ id: UInt64, at host: String) -> Member {
        Member(
            id: NodeID(id), peerAddress: "\(host):\(id + 2)", clientAddress: "\(host):1\(id)",
            incarnation: Incarnation(id + 3))
    }

    func testNodesCannotChangeTheMembers() throws {
        var node = try SingleNode()
        node.addLearner(member(2, at: "b"))
        for name in ["node", "node/b", "node/2", "node/3"] {
            XCTAssertFalse(try remove(2, as: name, &node))
        }
        XCTAssertEqual(node.replica.member(identifiedBy: try XCTUnwrap(Identity("node/b"))), NodeID(2))
        XCTAssertTrue(try remove(2, as: "admin/ana", &node))
    }

    func testRemovalEndsTheConnectionOfANameWithAnUnknownID() throws {
        var node = try SingleNode()
        node.addLearner(member(2, at: "b"))
        let (connection, name) = (ConnectionID(slot: 7, generation: 1), try XCTUnwrap(Identity("node/b")))
        node.connectPeer(
            NodeIdentity(node: NodeID(9), incarnation: Incarnation(5)), over: connection, at: ("b:1", "b:2"), as: name)
        node.runTurn()
        XCTAssertEqual(node.replica.identity(of: connection), name)
        node.declare([])
        XCTAssertTrue(try remove(2, as: "admin/ana", &node))
        XCTAssertNil(node.replica.identity(of: connection))
    }

    func testDialExpectsTheNameInTheMembership() throws {
        var node = try SingleNode()
        node.addLearner(member(2, at: "b"))
        let link = try XCTUnwrap(node.replica.peers.index(of: NodeID(2)))
        _ = node.replica.peers.learnAddress("10.0.0.2:4", of: link, now: node.now.monotonic)
        XCTAssertEqual(node.replica.peers[NodeID(2)]?.addresses.all, ["b:4", "10.0.0.2:4"])
        XCTAssertEqual(node.replica.expectedNode(.member(NodeID(2))), ExpectedNode(id: NodeID(2), peerAddress: "b:4"))
    }

    // MARK: Forwarded requests

    func testFollowerForwardsTheIdentityThatItHasVerified() throws {
        var scene = try ForwardingTests.Scene()
        scene.follower.node.client = ConnectionID(slot: 30, generation: 1)
        scene.follower.node.connectClient(as: worker)
        scene.follower.sendHeartbeat()
        scene.sent.removeAll()
        scene.ask()
        let forwarded = try XCTUnwrap(try scene.take().forwarded.first)
        let request = try ForwardedRequest(decoding: forwarded.body.span.bytes)
        XCTAssertEqual(request.identity.copiedBytes, worker.bytes)
    }

    /// A leader with a second member, and the response to a request that a node forwards to it.
    private func respond(
        toForwarded command: String, as identity: String, credential: UInt64 = 0, from node: UInt64,
        verifiedAs peer: Identity
    ) throws -> SingleNode.Response {
        var leader = try SingleNode()
        let member = Member(
            id: NodeID(2), peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4", incarnation: Incarnation(5))
        let isAdded = leader.addLearner(member)
        XCTAssertTrue(isAdded)
        let connection = ConnectionID(slot: 7, generation: 1)
        leader.connectPeer(
            NodeIdentity(node: NodeID(node), incarnation: Incarnation(5)), over: connection, as: peer)
        leader.runTurn()
        var (body, frame): ([UInt8], [UInt8]) = ([], [])
        acquire(leader, as: command).encode(into: &body)
        _ = ForwardedRequest.encodeFrame(
            .command, body: body.span.bytes, as: Array(identity.utf8).span.bytes,
            credential: CredentialID(credential), correlation: CorrelationID(9), timeout: .seconds(5), into: &frame)
        leader.allowAllClients()
        _ = leader.replica.received(connection, frame.span.bytes, now: leader.now)
        leader.client = connection
        leader.runTurn()
        return try XCTUnwrap(try leader.takeResponses().first)
    }

    func testMemberVouchesForItsClients() {
        forEachCase(["node/2", "node/127.0.0.1", "node"]) { name in
            let second = try XCTUnwrap(Identity(name))
            let accepted = try respond(
                toForwarded: "client/worker", as: "client/worker", from: 2, verifiedAs: second)
            guard case .acquired = try accepted.outcome().0 else {
                XCTFail("a member's request was refused")
                return
            }
            let foreign = try respond(toForwarded: "client/other", as: "client/worker", from: 2, verifiedAs: second)
            XCTAssertEqual(try foreign.refusal().code, .denied)
        }
    }

    /// The follower may not have applied the revocation.
    func testLeaderRefusesRevokedCredentials() throws {
        let response = try respond(
            toForwarded: "client/worker", as: "client/worker", credential: 3, from: 2,
            verifiedAs: try XCTUnwrap(Identity("node/2")))
        XCTAssertEqual(try response.refusal().code, .unauthenticated)
    }

    func testOtherNodesVouchForNobody() throws {
        for (node, peer) in [(2, ""), (3, "node/3"), (3, "node/127.0.0.1"), (3, "node")] as [(UInt64, String)] {
            let response = try respond(
                toForwarded: "client/worker", as: "client/worker", from: node, verifiedAs: try XCTUnwrap(Identity(peer))
            )
            // The client is not at fault, and tries another node.
            XCTAssertEqual(try response.refusal().code, .notReady)
        }
    }
}
