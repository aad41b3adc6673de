import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import XCTest

/// How a node identifies clients by their credentials.
final class CredentialTests: XCTestCase {
    private let administrator = ConnectionID(slot: 3, generation: 1)

    /// A node with an administrator.
    private func node() throws -> SingleNode {
        var node = try SingleNode()
        node.client = administrator
        node.connectClient(as: try XCTUnwrap(Identity("admin/ana")))
        return node
    }

    private func hash(_ secret: UInt8) throws -> CredentialHash {
        let bytes = [UInt8](repeating: secret, count: CredentialHash.byteCount)
        let hash = CredentialHash(bytes.span.bytes)
        return try XCTUnwrap(hash)
    }

    private func change(_ change: CredentialChange, sequence: UInt64, _ node: inout SingleNode) throws -> Outcome {
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime,
            identity: "admin/ana")
        node.client = administrator
        node.receiveFromClient(node.frame(Command(header, .changeCredentials(change)), correlation: 7))
        node.runTurn()
        return try XCTUnwrap(try node.takeResponses().first).outcome().0
    }

    /// What a client learns from the handshake.
    private enum Answer: Equatable {
        case identified(String)
        case refused(ConnectionErrorCode?)
        case nothing
    }

    /// Reads what was sent to the client.
    private func answer(_ node: inout SingleNode) throws -> Answer {
        node.otherFrames.removeAll()
        _ = try node.takeResponses()
        for (kind, body) in node.otherFrames {
            if kind == .serverHello { return .identified(try ServerHello(decoding: body.span.bytes).identity) }
            if kind == .connectionError {
                return .refused(try ConnectionErrorMessage(decoding: body.span.bytes).code)
            }
        }
        return .nothing
    }

    /// Connects a client with credentials.
    private func connect(
        _ slot: Int, _ method: AuthenticationMethod, _ proof: [UInt8] = [], as identity: Identity? = .anonymous,
        hash: CredentialHash? = nil, _ node: inout SingleNode
    ) throws -> Answer {
        node.client = ConnectionID(slot: slot, generation: 1)
        node.received.removeAll()
        if let identity {
            node.replica.accepted(node.client, on: .client, as: identity, now: node.now)
        } else {
            node.replica.acceptedClient(node.client, withoutIdentity: "no certificate", now: node.now)
        }
        var hello: [UInt8] = []
        ClientHello(instance: ClientInstance(UInt64(slot)), authentication: method, proofBytes: proof)
            .encodeFrame(into: &hello)
        node.receiveFromClient(hello)
        if let hash { node.replica.credentialHashed(node.client, hash) }
        node.runTurn()
        return try answer(&node)
    }

    func testCredentialIdentifiesItsClientUntilItIsRevoked() throws {
        var node = try node()
        guard
            case .credential(.created(let id)) = try change(
                .create(try hash(1), identity: "client/worker", note: ""), sequence: 1, &node)
        else {
            XCTFail("no credential was created")
            return
        }
        XCTAssertEqual(try connect(5, .credential, hash: hash(1), &node), .identified("client/worker"))
        XCTAssertEqual(try connect(6, .credential, hash: hash(2), &node), .refused(.authentication))
        // The credential takes precedence over the certificate, and replaces a missing one.
        let other = try XCTUnwrap(Identity("client/other"))
        XCTAssertEqual(try connect(7, .credential, as: other, hash: hash(1), &node), .identified("client/worker"))
        XCTAssertEqual(try connect(8, .credential, as: nil, hash: hash(1), &node), .identified("client/worker"))
        XCTAssertEqual(try connect(9, .none, as: nil, &node), .refused(.authentication))
        let before = node.replica.clientConnectionCount
        guard case .credential(.revoked) = try change(.revoke(id), sequence: 2, &node) else {
            XCTFail("the credential was not revoked")
            return
        }
        XCTAssertEqual(node.replica.clientConnectionCount, before - 3)
        XCTAssertEqual(try connect(10, .credential, hash: hash(1), &node), .refused(.authentication))
    }

    /// The node cannot tell whether the credential is wrong or new.
    func testWithoutLeaderUnknownCredentialsAreNotCalledWrong() throws {
        var node = try node()
        let configuration = node.replica.configuration
        node.replica = try Replica.open(configuration, disk: &node.disk, seed: 8, now: node.now)
        XCTAssertFalse(node.replica.isLeader)
        XCTAssertEqual(try connect(5, .credential, hash: hash(1), &node), .refused(.notReady))
    }

    func testLaggingNodeCatchesUpBeforeItRefusesACredential() throws {
        var scene = try ForwardingTests.Scene()
        scene.sent.removeAll()
        scene.follower.node.client = ConnectionID(slot: 30, generation: 1)
        let client = scene.follower.node.client
        scene.follower.node.replica.accepted(client, on: .client, as: .anonymous, now: scene.follower.node.now)
        scene.give(client) {
            ClientHello(instance: ClientInstance(3), proof: .credential([1])).encodeFrame(into: &$0)
        }
        scene.follower.node.replica.credentialHashed(client, try hash(1))
        scene.turn()
        let next = scene.follower.node.replica.appliedIndex.next
        try scene.answerReadIndex(next)
        XCTAssertEqual(try answer(&scene.follower.node), .nothing)
        scene.follower.send(.empty, isCommitted: true)
        XCTAssertEqual(scene.follower.node.replica.appliedIndex, next)
        XCTAssertEqual(try answer(&scene.follower.node), .refused(.authentication))
    }

    func testOnlyMembersActForOthers() throws {
        var node = try node()
        let name = Array("client/browser".utf8)
        let member = try XCTUnwrap(Identity("node/1"))
        XCTAssertEqual(try connect(5, .member, name, as: member, &node), .identified("client/browser"))
        XCTAssertEqual(try connect(6, .member, [], as: member, &node), .refused(.malformed))
        // A lagging node may not know a new member yet.
        XCTAssertEqual(try connect(19, .member, name, as: Identity("node/9"), &node), .refused(.notReady))
        for (slot, other) in ["client/worker", "admin/ana", ""].enumerated() {
            let identity = try XCTUnwrap(Identity(other))
            XCTAssertEqual(
                try connect(7 + slot, .member, name, as: identity, &node), .refused(.authentication), "\(other)")
        }
        XCTAssertEqual(try connect(20, .member, name, as: nil, &node), .refused(.authentication))
    }

    func testEachCredentialEndsItsConnectionsWhenItExpires() throws {
        var node = try node()
        for number in [1, 2] as [UInt8] {
            let ttl = Nanoseconds.seconds(10 * Int64(number))
            _ = try change(
                .create(try hash(number), identity: "client/a", note: "", ttl: ttl), sequence: UInt64(number), &node)
            XCTAssertEqual(
                try connect(4 + Int(number), .credential, hash: hash(number), &node), .identified("client/a"))
        }
        let before = node.replica.clientConnectionCount
        for (seconds, ended) in [(9, 0), (2, 1), (8, 1), (2, 2)] as [(UInt64, Int)] {
            node.time += seconds * 1_000_000_000
            node.runTurn()
            XCTAssertEqual(node.replica.clientConnectionCount, before - ended)
        }
        XCTAssertEqual(try connect(8, .credential, hash: hash(2), &node), .refused(.authentication))
    }
}
