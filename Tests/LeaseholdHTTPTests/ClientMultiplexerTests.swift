import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdHTTP

final class ClientMultiplexerTests: XCTestCase {
    /// A multiplexer whose clients each have a read to send. The test plays the only node.
    private struct Scene {
        typealias Frame = (channel: UInt64?, kind: FrameKind, body: [UInt8])

        var clients = ClientMultiplexer(endpoints: ["node:1"], watchedBytesPerTurn: 1)
        var now = MonotonicTime(1_000_000_000)
        var connection = ConnectionID(slot: 0, generation: 1)
        var leader = LeaderHint(node: NodeID(1), clientAddress: "node:1", term: Term(1))
        var dialCount = 0
        var closeCount = 0
        /// The channel of each client, by the secret in its hello, which is its index.
        var channels: [Int: UInt64] = [:]
        var acknowledgements = 0
        /// What the node has received and not answered.
        var frames: [Frame] = []

        init(identities: Int) throws {
            for index in 0...identities {
                let configuration = GatewaySettings(
                    endpoints: ["node:1"], policy: HTTPOriginPolicy(isEncrypted: true, knownHosts: []), version: "")
                var core = configuration.makeClient(instance: UInt64(index + 1), seed: 1, now: now)
                if index > 0 { _ = try core.get(name: "a", now: now) }
                clients.start(core, at: index, as: index == 0 ? nil : .credential([UInt8(index)]))
            }
            try turn()
        }

        /// Runs a turn. Dials of the first lane succeed at once, and those of further lanes hang.
        mutating func turn(after delay: Nanoseconds = .zero, hasPolled: Bool = true) throws {
            now = now + delay
            clients.beginTurn(now: now)
            clients.run(now: now, hasPolled: hasPolled)
            acceptDial(ofLane: 0)
            for effect in clients.effects {
                if case .close = effect { closeCount += 1 }
                if case .send(connection, let range) = effect { try read(Array(clients.outgoing[range])) }
            }
            clients.clearEffects()
        }

        /// Completes the dial of a lane, if there is one. The test then plays the node on that connection.
        mutating func acceptDial(ofLane lane: Int) {
            guard case .dialing(let tag, _) = clients.carriers.first(where: { $0.lane == lane })?.state else { return }
            dialCount += 1
            connection = ConnectionID(slot: dialCount, generation: 1)
            clients.dialEnded(tag: tag, with: connection, now: now)
        }

        private mutating func read(_ bytes: [UInt8]) throws {
            var (rest, channel) = (bytes, UInt64?.none)
            while case .frame(let header, let range, let length) = FrameParser.next(in: rest.span.bytes) {
                let body = Array(rest[range])
                rest.removeFirst(length)
                guard header.kind != .channel else {
                    let header = try ChannelHeader(decoding: body.span.bytes)
                    if header.byteCount > 0 { channel = header.number }
                    if header.action == .acknowledge { acknowledgements += 1 }
                    continue
                }
                if header.kind == .clientHello, let channel {
                    channels[Int(try ClientHello(decoding: body.span.bytes).proofBytes[0])] = channel
                }
                frames.append((channel.take(), header.kind, body))
            }
        }

        mutating func send(on channel: UInt64?, _ encode: (inout [UInt8]) -> Void) {
            var (header, frame): ([UInt8], [UInt8]) = ([], [])
            encode(&frame)
            if let channel { ChannelHeader(.data, number: channel, byteCount: frame.count).encodeFrame(into: &header) }
            let bytes = header + frame
            let partial = clients.received(connection, bytes.span.bytes.extracting(0..<bytes.count - 1), now: now)
            let whole = clients.received(connection, bytes.span.bytes, now: now)
            XCTAssertEqual(partial, 0)
            XCTAssertEqual(whole, bytes.count)
        }

        /// Answers hellos and pings, and runs a turn.
        mutating func answer(after delay: Nanoseconds = .zero) throws {
            let hello = ServerHello(cluster: .uninitialized, node: NodeID(1), logTime: .zero, leader: leader)
            for frame in exchange(&frames, with: []) {
                if frame.kind == .clientHello { send(on: frame.channel, hello.encodeFrame) }
                guard frame.kind == .ping else { continue }
                let correlation = try Ping(decoding: frame.body.span.bytes).correlation
                send(on: frame.channel, Pong(correlation: correlation, logTime: .zero, leader: leader).encodeFrame)
            }
            try turn(after: delay)
        }

        func count(_ kind: FrameKind) -> Int { frames.count { $0.kind == kind } }
    }

    func testIdentitiesShareOneConnectionAndOpenTheirChannelsInBatches() throws {
        var scene = try Scene(identities: 100)
        try scene.answer()
        XCTAssertEqual(scene.count(.clientHello), 64)
        XCTAssertEqual(scene.count(.ping), 1)
        try scene.answer()
        XCTAssertEqual(scene.count(.clientHello), 36)
        XCTAssertEqual(scene.count(.request), 64)
        XCTAssertEqual(scene.dialCount, 1)
        XCTAssertEqual(Set(scene.channels.values).count, 100)
        assertAll(scene.frames) { ($0.channel == nil) == ($0.kind == .ping) }
    }

    func testTurnRunsOnlyTheClientThatIsConcerned() throws {
        var scene = try Scene(identities: 20)
        for _ in 0..<3 { try scene.answer() }
        scene.send(on: scene.channels[7], ConnectionErrorMessage(code: .authentication, message: "no").encodeFrame)
        try scene.turn()
        XCTAssertEqual(scene.clients.usedClients, [7])
        XCTAssertEqual(scene.closeCount, 0)
        XCTAssertEqual(scene.clients.cores.indices.filter { scene.clients.cores[$0].identityRefusal != nil }, [7])
    }

    func testIdentitiesShareOneBudgetForEventsInRoundRobinOrder() throws {
        var scene = try Scene(identities: 3)
        for _ in 0..<3 { try scene.answer() }
        for client in 1...3 {
            _ = try scene.clients.cores[client].watch(.prefix("a"), now: scene.now)
            scene.clients.scheduleTurn(of: client)
        }
        try scene.turn()
        for frame in scene.frames where frame.kind == .request {
            let request = try ClientRequestView(decoding: frame.body.span.bytes)
            guard request.operation == .watch else { continue }
            let header = ResponseHeader(
                correlation: request.correlation, logTime: .zero, kind: .watchStarted)
            scene.send(on: frame.channel) {
                WatchStartedResponse(topic: 4, position: .end(of: LogIndex(10))).encodeFrame(header, into: &$0)
            }
        }
        for client in 1...3 {
            for index in [LogIndex(11), LogIndex(12)] {
                scene.send(on: scene.channels[client]) { $0 += Self.frameWithOneEvent(at: index) }
            }
        }
        for client in [1, 2, 3, 1, 2, 3] {
            XCTAssertEqual(scene.clients.deadline, .zero)
            try scene.turn()
            let served = scene.clients.events.filter {
                if case .watchUpdated(_, .events) = $0.effect { true } else { false }
            }
            XCTAssertEqual(served.map(\.client), [client])
        }
        XCTAssertGreaterThan(scene.clients.deadline, scene.now)
    }

    private static func frameWithOneEvent(at index: LogIndex) -> [UInt8] {
        var bytes: [UInt8] = []
        let start = WatchedEvents.beginFrame(topic: 4, after: .end(of: index.previous), in: &bytes)
        let name = Array("a".utf8)
        WatchedEvent.encode(
            .granted, claim: ClaimID(1), token: FencingToken(1), name: name.span.bytes, holder: name.span.bytes,
            value: RawSpan(),
            note: nil, at: EventPosition(index: index, ordinal: 0), wallTime: .zero, into: &bytes)
        WatchedEvents.finishFrame(at: start, through: .end(of: index), in: &bytes)
        return bytes
    }

    func testRefusalOfTheGatewayIsNoRefusalOfItsCallers() throws {
        var scene = try Scene(identities: 3)
        for _ in 0..<3 { try scene.answer() }
        scene.send(on: nil, ConnectionErrorMessage(code: .authentication, message: "blocked").encodeFrame)
        try scene.turn()
        XCTAssertEqual(scene.closeCount, 1)
        assertAll(scene.clients.cores) { $0.identityRefusal == nil }
    }

    func testOnePingAndOneNoticeServeAllClients() throws {
        var scene = try Scene(identities: 20)
        let elected = exchange(&scene.leader, with: .none)
        for _ in 0..<8 {
            try scene.answer(after: .milliseconds(50))
            XCTAssertLessThanOrEqual(scene.count(.ping), 1)
        }
        scene.send(on: nil, LeaderNotice(leader: elected).encodeFrame)
        try scene.turn()
        XCTAssertEqual(scene.count(.request), 20)
        XCTAssertEqual(scene.closeCount, 0)
    }

    func testUselessConnectionIsReplacedOnce() {
        forEachCase([true, false]) { isSilent in
            var scene = try Scene(identities: 20)
            scene.leader = .none
            try scene.answer()
            for _ in 0..<36 {
                if isSilent {
                    try scene.turn(after: .milliseconds(50))
                } else {
                    try scene.answer(after: .milliseconds(50))
                }
            }
            XCTAssertEqual(scene.closeCount, 1)
            // The hanging dials of the other lanes may come first.
            for _ in 0..<40 where scene.dialCount == 1 { try scene.turn(after: .milliseconds(50)) }
            XCTAssertEqual(scene.dialCount, 2)
        }
    }

    /// Otherwise that lane could never reach another node behind a load balancer.
    func testFurtherConnectionToTheSameNodeIsClosed() throws {
        var scene = try Scene(identities: 1)
        scene.leader = .none
        for _ in 0..<3 { try scene.answer() }
        let first = scene.connection
        scene.frames = []
        scene.acceptDial(ofLane: 1)
        XCTAssertEqual(scene.dialCount, 2)
        for _ in 0..<4 { try scene.answer() }
        XCTAssertEqual(scene.clients.carriers.compactMap(\.connection), [first])
    }

    func testClientThatHasShutDownGetsNoChannel() throws {
        var scene = try Scene(identities: 65)
        try scene.answer()
        let waiting = try XCTUnwrap((1...65).first { scene.channels[$0] == nil })
        scene.clients.cores[waiting].shutDown(now: scene.now)
        scene.clients.scheduleTurn(of: waiting)
        try scene.turn()
        try scene.answer()
        assertNotContains(scene.clients.usedClients, waiting)
    }

    func testStalledGatewayPollsBeforeItDropsAConnection() throws {
        var scene = try Scene(identities: 1)
        try scene.answer()
        try scene.turn(after: .seconds(2), hasPolled: false)
        try scene.answer()
        XCTAssertEqual(scene.closeCount, 0)
    }

    func testRequestsOfAnIdentityCannotEndTheSharedConnection() {
        forEachCase([Refusal.Scope.node, .request]) { (scope: Refusal.Scope) in
            var scene = try Scene(identities: 1)
            for _ in 0..<3 { try scene.answer() }
            let header = ResponseHeader(correlation: CorrelationID(0), logTime: .zero, kind: .refused)
            for _ in 0..<2 {
                scene.send(on: scene.channels[1]) { Refusal(.notReady, scope: scope).encodeFrame(header, into: &$0) }
                scene.now = scene.now + .seconds(2)
            }
            XCTAssertEqual(scene.clients.effects.contains(.close(scene.connection)), (scope == .node))
        }
    }

    func testLeaderNoticeEndsThePeriodWithoutALeader() throws {
        var scene = try Scene(identities: 1)
        let elected = exchange(&scene.leader, with: .none)
        for _ in 0..<2 { try scene.answer() }
        scene.send(on: nil, LeaderNotice(leader: elected).encodeFrame)
        scene.now = scene.now + .seconds(1)
        scene.send(on: nil, Pong(correlation: CorrelationID(1), logTime: .zero, leader: .none).encodeFrame)
        try scene.turn()
        XCTAssertEqual(scene.closeCount, 0)
    }

    func testNodeThatFailsAllChannelsIsReplaced() {
        forEachCase(
            [ConnectionErrorCode.notReady, .wrongCluster, .authentication, .tooManyConnections], [true, false]
        ) { (code: ConnectionErrorCode, servesAnother: Bool) in
            var scene = try Scene(identities: 3)
            for _ in 0..<3 { try scene.answer() }
            scene.send(on: scene.channels[1], ConnectionErrorMessage(code: code, message: "no").encodeFrame)
            if servesAnother {
                scene.send(on: scene.channels[3]) { bytes in
                    let header = ResponseHeader(correlation: CorrelationID(0), logTime: .zero, kind: .unknown)
                    FrameWriter.finish(at: header.begin(in: &bytes), in: &bytes)
                }
            }
            scene.now = scene.now + .seconds(2)
            scene.send(on: scene.channels[2], ConnectionErrorMessage(code: code, message: "no").encodeFrame)
            let isReplaced = scene.clients.effects.contains(.close(scene.connection))
            XCTAssertEqual(isReplaced, (!servesAnother && (code == .notReady || code == .wrongCluster)))
        }
    }

    func testProcessedBytesAreAcknowledged() throws {
        var scene = try Scene(identities: 1)
        for _ in 0..<3 { try scene.answer() }
        scene.send(on: scene.channels[1]) { bytes in
            let start = ResponseHeader(correlation: CorrelationID(0), logTime: .zero, kind: .unknown).begin(in: &bytes)
            bytes += [UInt8](repeating: 0, count: 2 * ChannelHeader.acknowledgedBytes)
            FrameWriter.finish(at: start, in: &bytes)
        }
        try scene.turn()
        XCTAssertEqual(scene.acknowledgements, 2)
    }

    func testOnlyAFailedDialDoublesTheTimeout() {
        var carrier = SharedConnection(address: "node:1", lane: 0, expectedNode: nil, mayChangeNodes: true)
        carrier.open(ConnectionID(slot: 0, generation: 1), to: NodeID(1))
        for seconds: Int64 in [1, 2, 2] {
            _ = carrier.markDisconnected(now: .zero)
            carrier.beginDial(tag: 1, now: .zero)
            XCTAssertEqual(carrier.deadline, MonotonicTime.zero + .seconds(seconds))
        }
    }
}
