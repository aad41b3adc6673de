import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

/// The rules for connections whose handshake is not complete.
final class SecureLoopTests: XCTestCase {
    private func accepted(_ loopback: LoopbackConnections) throws -> ConnectionID {
        try XCTUnwrap(try loopback.next { if case .accepted(let id, 5) = $0 { id } else { nil } })
    }

    private func unexpected(_ loopback: LoopbackConnections) throws -> UnexpectedProtocol? {
        try loopback.next { if case .unexpectedProtocol(_, 5, let found) = $0 { found } else { nil } }
    }

    func testAcceptedClientsAreIdentified() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let (near, far) = try loopback.open()
        XCTAssertEqual(loopback.loop.identity(of: far), .verified(try identity("client/worker")))
        assertHasPrefix(loopback.loop.remoteAddress(of: far), "127.0.0.1:")
        let plain = try LoopbackConnections()
        XCTAssertEqual(plain.loop.identity(of: try plain.open().far), .unencrypted)
        loopback.loop.abort(near)
    }

    /// Heartbeats wait for the end of a turn, so a loop that listens performs no step itself.
    func testStepsOfBothSidesRunOnTheHandshakeThread() throws {
        let loopback = try LoopbackConnections(over: .tls)
        _ = try loopback.open()
        XCTAssertGreaterThanOrEqual(loopback.handshakeThread.stepCount, 4)
    }

    func testClientWithoutIdentityCountsAsAHandshakeUntilItIsIdentified() throws {
        let authority = try TestAuthority()
        let loopback = try LoopbackConnections(over: .tls, maxHandshakes: 2)
        loopback.loop.replaceContext(try TLSContext(authority.node(1), .accepting, .client), ofListener: 5)
        loopback.dialSecurity = DialSecurity(context: try TLSContext(authority.anonymous, .dialing, .client))
        let known = try loopback.open().far
        loopback.loop.identify(known, as: try identity("client/worker"))
        let strangers = try (0..<3).map { _ in try loopback.open().far }
        XCTAssertEqual(([known] + strangers).map(loopback.isOpen), [true, false, true, true])
    }

    func testSilentConnectionEndsWithoutAnEvent() throws {
        let loopback = try LoopbackConnections(over: .tls)
        loopback.loop.handshakeTimeout = .zero
        loopback.dialSecurity = nil
        let near = try XCTUnwrap(loopback.dial(loopback.endpoint))
        XCTAssertNotNil(try loopback.closeReason(of: near))
        try loopback.turn()
        XCTAssertEqual(loopback.count, 0)
    }

    func testHelloMayArriveByteByByte() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let security = try XCTUnwrap(loopback.dialSecurity)
        let client = try XCTUnwrap(TLSSession(security.context))
        XCTAssertEqual(client.continueHandshake(), .needsInput)
        loopback.dialSecurity = nil
        let near = try loopback.connect()
        for byte in client.takeOutput() {
            _ = loopback.send([byte], to: near)
            try loopback.turn()
        }
        XCTAssertTrue(try loopback.receivesData(at: near))
        XCTAssertEqual(loopback.input(of: near).first, 0x16)
    }

    func testOtherProtocolsAreRecognized() throws {
        let secure = try LoopbackConnections(over: .tls)
        let security = secure.dialSecurity
        secure.dialSecurity = nil
        for (bytes, expected) in [([60, 0, 0, 0, 1], .plaintext), (Array("GET / HTTP/1.1".utf8), .http)]
            as [([UInt8], UnexpectedProtocol)]
        {
            let near = try secure.connect()
            _ = secure.send(bytes, to: near)
            XCTAssertEqual(try unexpected(secure), expected)
        }
        let plain = try LoopbackConnections()
        plain.dialSecurity = security
        let near = try XCTUnwrap(plain.dial(plain.endpoint))
        let far = try accepted(plain)
        XCTAssertEqual(try unexpected(plain), .tls)
        // The alert `insufficient_security`.
        _ = plain.send([0x15, 3, 3, 0, 2, 2, 71], to: far)
        XCTAssertEqual(try plain.failure(of: near), .tls(.notEnabled))
    }

    func testPlaintextIsAcceptedDuringAMigration() throws {
        let loopback = try LoopbackConnections(over: .tls, acceptsPlaintext: true)
        let (_, far) = try loopback.open()
        XCTAssertEqual(loopback.loop.identity(of: far), .verified(try identity("client/worker")))
        loopback.dialSecurity = nil
        let near = try loopback.connect()
        _ = loopback.send([60, 0, 0, 0, 1], to: near)
        let plain = try accepted(loopback)
        XCTAssertEqual(loopback.loop.identity(of: plain), .unencrypted)
        XCTAssertEqual(try loopback.receive(5, at: plain), [60, 0, 0, 0, 1])
        _ = loopback.send([7], to: plain)
        XCTAssertEqual(try loopback.receive(1, at: near), [7])
    }

    func testWrongNodeIsNotConnected() throws {
        let loopback = try LoopbackConnections(over: .tls)
        loopback.dialSecurity?.node = ExpectedNode(id: NodeID(2))
        let near = try XCTUnwrap(loopback.dial(loopback.endpoint))
        guard case .tls(.untrusted(let reason))? = try loopback.failure(of: near) else {
            XCTFail("node 1 was taken for node 2")
            return
        }
        assertContains(reason, "node/1")
    }

    func testNewCertificatesApplyToNewConnections() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let (near, far) = try loopback.open()
        let authority = try TestAuthority(name: "next CA")
        loopback.loop.replaceContext(try TLSContext(authority.node(1), .accepting, .client), ofListener: 5)
        let refused = try XCTUnwrap(loopback.dial(loopback.endpoint))
        guard case .tls(.untrusted)? = try loopback.failure(of: refused) else {
            XCTFail("the old certificate is still in use")
            return
        }
        _ = loopback.send([1, 2], to: near)
        XCTAssertEqual(try loopback.receive(2, at: far), [1, 2])
    }

    func testFullSlotsMakeRoomForNewHandshakes() throws {
        let loopback = try LoopbackConnections(over: .tls, maxHandshakes: 2)
        let security = loopback.dialSecurity
        loopback.dialSecurity = nil
        let silent = try (0..<3).map { _ in try XCTUnwrap(loopback.dial(loopback.endpoint)) }
        XCTAssertNotNil(try loopback.closeReason(of: silent[0]))
        loopback.dialSecurity = security
        _ = try loopback.open()
        XCTAssertEqual(loopback.loop.rejectedConnections, 2)
    }

    /// Otherwise, a node that is slower than its clients are patient would serve none of them.
    func testAbandonedHandshakesTakeNoTurns() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let security = try XCTUnwrap(loopback.dialSecurity)
        loopback.dialSecurity = nil
        let abandoned = try (0..<20).map { _ in try loopback.connect() }
        for id in abandoned {
            let client = try XCTUnwrap(TLSSession(security.context))
            _ = client.continueHandshake()
            _ = loopback.send(client.takeOutput(), to: id)
        }
        loopback.loop.flush()
        for id in abandoned { loopback.loop.abort(id) }
        loopback.dialSecurity = security
        _ = try loopback.open()
        // The new connection needs two steps for each side.
        XCTAssertLessThan(loopback.handshakeThread.stepCount, 10)
    }
}
