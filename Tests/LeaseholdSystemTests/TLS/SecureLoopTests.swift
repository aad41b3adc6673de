import LeaseholdBase
import Testing

@testable import LeaseholdSystem

/// The rules for connections whose handshake is not complete.
struct SecureLoopTests {
    private func accepted(_ loopback: LoopbackConnections) throws -> ConnectionID {
        try #require(try loopback.next { if case .accepted(let id, 5) = $0 { id } else { nil } })
    }

    private func unexpected(_ loopback: LoopbackConnections) throws -> UnexpectedProtocol? {
        try loopback.next { if case .unexpectedProtocol(_, 5, let found) = $0 { found } else { nil } }
    }

    @Test func acceptedClientsAreIdentified() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let (near, far) = try loopback.open()
        #expect(loopback.loop.identity(of: far) == .verified(try identity("client/worker")))
        #expect(loopback.loop.remoteAddress(of: far).hasPrefix("127.0.0.1:"))
        let plain = try LoopbackConnections()
        #expect(plain.loop.identity(of: try plain.open().far) == .unencrypted)
        loopback.loop.abort(near)
    }

    /// Heartbeats wait for the end of a turn, so a loop that listens performs no step itself.
    @Test func stepsOfBothSidesRunOnTheHandshakeThread() throws {
        let loopback = try LoopbackConnections(over: .tls)
        _ = try loopback.open()
        #expect(loopback.handshakeThread.stepCount >= 4)
    }

    @Test func clientWithoutIdentityCountsAsAHandshakeUntilItIsIdentified() throws {
        let authority = try TestAuthority()
        let loopback = try LoopbackConnections(over: .tls, maxHandshakes: 2)
        loopback.loop.replaceContext(try TLSContext(authority.node(1), .accepting, .client), ofListener: 5)
        loopback.dialSecurity = DialSecurity(context: try TLSContext(authority.anonymous, .dialing, .client))
        let known = try loopback.open().far
        loopback.loop.identify(known, as: try identity("client/worker"))
        let strangers = try (0..<3).map { _ in try loopback.open().far }
        #expect(([known] + strangers).map(loopback.isOpen) == [true, false, true, true])
    }

    @Test func silentConnectionEndsWithoutAnEvent() throws {
        let loopback = try LoopbackConnections(over: .tls)
        loopback.loop.handshakeTimeout = .zero
        loopback.dialSecurity = nil
        let near = try #require(loopback.dial(loopback.endpoint))
        #expect(try loopback.closeReason(of: near) != nil)
        try loopback.turn()
        #expect(loopback.count == 0)
    }

    @Test func helloMayArriveByteByByte() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let security = try #require(loopback.dialSecurity)
        let client = try #require(TLSSession(security.context))
        #expect(client.continueHandshake() == .needsInput)
        loopback.dialSecurity = nil
        let near = try loopback.connect()
        for byte in client.takeOutput() {
            _ = loopback.send([byte], to: near)
            try loopback.turn()
        }
        #expect(try loopback.receivesData(at: near))
        #expect(loopback.input(of: near).first == 0x16)
    }

    @Test func otherProtocolsAreRecognized() throws {
        let secure = try LoopbackConnections(over: .tls)
        let security = secure.dialSecurity
        secure.dialSecurity = nil
        for (bytes, expected) in [([60, 0, 0, 0, 1], .plaintext), (Array("GET / HTTP/1.1".utf8), .http)]
            as [([UInt8], UnexpectedProtocol)]
        {
            let near = try secure.connect()
            _ = secure.send(bytes, to: near)
            #expect(try unexpected(secure) == expected)
        }
        let plain = try LoopbackConnections()
        plain.dialSecurity = security
        let near = try #require(plain.dial(plain.endpoint))
        let far = try accepted(plain)
        #expect(try unexpected(plain) == .tls)
        // The alert `insufficient_security`.
        _ = plain.send([0x15, 3, 3, 0, 2, 2, 71], to: far)
        #expect(try plain.failure(of: near) == .tls(.notSpoken))
    }

    @Test func plaintextIsAcceptedDuringAMigration() throws {
        let loopback = try LoopbackConnections(over: .tls, acceptsPlaintext: true)
        let (_, far) = try loopback.open()
        #expect(loopback.loop.identity(of: far) == .verified(try identity("client/worker")))
        loopback.dialSecurity = nil
        let near = try loopback.connect()
        _ = loopback.send([60, 0, 0, 0, 1], to: near)
        let plain = try accepted(loopback)
        #expect(loopback.loop.identity(of: plain) == .unencrypted)
        #expect(try loopback.receive(5, at: plain) == [60, 0, 0, 0, 1])
        _ = loopback.send([7], to: plain)
        #expect(try loopback.receive(1, at: near) == [7])
    }

    @Test func wrongNodeIsNotConnected() throws {
        let loopback = try LoopbackConnections(over: .tls)
        loopback.dialSecurity?.node = ExpectedNode(id: NodeID(2))
        let near = try #require(loopback.dial(loopback.endpoint))
        guard case .tls(.untrusted(let reason))? = try loopback.failure(of: near) else {
            Issue.record("node 1 was taken for node 2")
            return
        }
        #expect(reason.contains("node/1"))
    }

    @Test func newCertificatesApplyToNewConnections() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let (near, far) = try loopback.open()
        let authority = try TestAuthority(name: "next CA")
        loopback.loop.replaceContext(try TLSContext(authority.node(1), .accepting, .client), ofListener: 5)
        let refused = try #require(loopback.dial(loopback.endpoint))
        guard case .tls(.untrusted)? = try loopback.failure(of: refused) else {
            Issue.record("the old certificate is still in use")
            return
        }
        _ = loopback.send([1, 2], to: near)
        #expect(try loopback.receive(2, at: far) == [1, 2])
    }

    @Test func fullSlotsMakeRoomForNewHandshakes() throws {
        let loopback = try LoopbackConnections(over: .tls, maxHandshakes: 2)
        let security = loopback.dialSecurity
        loopback.dialSecurity = nil
        let silent = try (0..<3).map { _ in try #require(loopback.dial(loopback.endpoint)) }
        #expect(try loopback.closeReason(of: silent[0]) != nil)
        loopback.dialSecurity = security
        _ = try loopback.open()
        #expect(loopback.loop.rejectedConnections == 2)
    }

    /// Otherwise, a node that is slower than its clients are patient would serve none of them.
    @Test func abandonedHandshakesTakeNoTurns() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let security = try #require(loopback.dialSecurity)
        loopback.dialSecurity = nil
        let abandoned = try (0..<20).map { _ in try loopback.connect() }
        for id in abandoned {
            let client = try #require(TLSSession(security.context))
            _ = client.continueHandshake()
            _ = loopback.send(client.takeOutput(), to: id)
        }
        loopback.loop.flush()
        for id in abandoned { loopback.loop.abort(id) }
        loopback.dialSecurity = security
        _ = try loopback.open()
        // The new connection needs two steps for each side.
        #expect(loopback.handshakeThread.stepCount < 10)
    }
}
