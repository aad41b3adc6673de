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
        #expect(loopback.loop.identity(of: far) == .verified(try principal("client/worker")))
        #expect(loopback.loop.remoteAddress(of: far).hasPrefix("127.0.0.1:"))
        let plain = try LoopbackConnections()
        #expect(plain.loop.identity(of: try plain.open().far) == .unencrypted)
        loopback.loop.abort(near)
    }

    /// Heartbeats wait for the end of a turn, so a turn must not perform many handshakes.
    @Test func turnHasTwoStepsAtMost() throws {
        let loopback = try LoopbackConnections(over: .tls)
        let ids = try (0..<20).map { _ in try #require(loopback.dial(loopback.endpoint)) }
        var (open, turns) = (0, 0)
        while open < 2 * ids.count, turns < 10_000 {
            try loopback.loop.wait(until: SystemClocks.monotonic + .seconds(20), into: &loopback.events)
            turns += 1
            for event in loopback.events {
                switch event {
                case .connected, .accepted: open += 1
                default: Issue.record("\(event)")
                }
            }
        }
        // The dialing side has two steps for each connection, and the accepting side as well.
        #expect(open == 2 * ids.count && turns >= 2 * ids.count, "\(turns) turns")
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
        #expect(loopback.loop.identity(of: far) == .verified(try principal("client/worker")))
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
        loopback.dialSecurity?.node = 2
        let near = try #require(loopback.dial(loopback.endpoint))
        guard case .tls(.untrusted(let reason))? = try loopback.failure(of: near) else {
            Issue.record("node 1 was taken for node 2")
            return
        }
        #expect(reason.contains("node 1"))
    }

    @Test func newCredentialsApplyToNewConnections() throws {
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

    @Test func networkWithMostHandshakesLosesItsOldest() {
        var pending = PendingHandshakes()
        let ids = (0..<5).map { ConnectionID(slot: $0, generation: 1) }
        for (id, network) in zip(ids, [1, 2, 2, 3, 3] as [UInt64]) { pending.insert(id, from: network) }
        #expect(pending.oldestOfLargestNetwork == ids[1])
        pending.remove(ids[1])
        #expect(pending.oldestOfLargestNetwork == ids[3])
        #expect(pending.count == 4)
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
        let near = try #require(loopback.dial(loopback.endpoint))
        var turns = 0
        while try loopback.isWaiting(for: near) { turns += 1 }
        // Two turns to connect and accept, and two steps for each side.
        #expect(turns < 15)
        #expect(loopback.count == 2)
    }

    @Test func begunHandshakesComeFirst() {
        var queue = HandshakeQueue()
        let ids = (0..<3).map { ConnectionID(slot: $0, generation: 1) }
        queue.append(ids[0], to: .clients, hasBegun: false)
        queue.append(ids[1], to: .clients, hasBegun: true)
        queue.append(ids[2], to: .clients, hasBegun: true)
        #expect((0..<3).map { _ in queue.next(of: .clients) } == [ids[1], ids[2], ids[0]])
    }

    @Test func lanesTakeTurns() {
        var queue = HandshakeQueue()
        let ids = (0..<4).map { ConnectionID(slot: $0, generation: 1) }
        for (id, lane) in zip(ids, [.clients, .clients, .clients, .nodes] as [HandshakeLane]) {
            queue.append(id, to: lane, hasBegun: false)
        }
        #expect([.nodes, .clients, .nodes, .clients].map { queue.next(of: $0) } == [ids[3], ids[0], ids[1], ids[2]])
        #expect(queue.isEmpty)
    }
}
