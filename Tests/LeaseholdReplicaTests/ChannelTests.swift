import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// Many identities on one connection.
final class ChannelTests: XCTestCase {
    /// What a channel has received.
    private enum Message: Equatable {
        case identified(String)
        case refused(ConnectionErrorCode?)
        case response(ResponseKind)
        case closed
        case other(FrameKind)
    }

    /// A node, an administrator, and the connection of a gateway. The secrets 1 and 2 identify `client/1` and `client/2`.
    private struct Scene {
        static let administrator = ConnectionID(slot: 3, generation: 1)
        var node: SingleNode
        var credentials: [CredentialID] = []
        private var sequence: UInt64 = 0

        init(gateway: String = "admin/gateway") throws {
            node = try SingleNode(journalBytesMax: 16 << 20)
            node.allowAllClients()
            try connect(Self.administrator.slot, as: "admin/ana")
            for secret in [1, 2] as [UInt8] {
                let change = CredentialChange.create(try Self.hash([secret]), identity: "client/\(secret)", note: "")
                administer(.changeCredentials(change))
                if case .credential(.created(let id))? = try node.takeResponses().first?.outcome().0 {
                    credentials.append(id)
                }
            }
            try connect(4, as: gateway)
        }

        static func hash(_ secret: [UInt8]) throws -> CredentialHash {
            let bytes = [UInt8](repeating: secret[0], count: CredentialHash.byteCount)
            let hash = CredentialHash(bytes.span.bytes)
            return try XCTUnwrap(hash)
        }

        mutating func connect(_ slot: Int, as identity: String) throws {
            node.client = ConnectionID(slot: slot, generation: 1)
            node.connectClient(as: try XCTUnwrap(Identity(identity)))
        }

        mutating func administer(_ operation: Command.Operation) {
            sequence += 1
            let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
            let header = RequestHeader(
                request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime,
                identity: "admin/ana")
            let frame = node.frame(Command(header, operation), correlation: 7)
            _ = node.replica.received(Self.administrator, frame.span.bytes, now: node.now)
            node.runTurn()
        }

        /// Stores leases until a page of them has more than 512 KiB.
        mutating func fillPage() {
            let value = [UInt8](repeating: 7, count: Limits.valueBytes)
            for number in 1...140 {
                administer(.acquire(Acquire(name: "jobs/\(number)", holder: "h", ttl: .seconds(600), value: value)))
            }
        }

        mutating func send(_ action: ChannelHeader.Action, _ number: UInt64, _ frames: [UInt8] = []) {
            var bytes: [UInt8] = []
            ChannelHeader(action, number: number, byteCount: frames.count).encodeFrame(into: &bytes)
            node.receiveFromClient(bytes + frames)
        }

        mutating func open(_ number: UInt64, _ proof: IdentityProof?) {
            var hello: [UInt8] = []
            ClientHello(instance: ClientInstance(100 + number), proof: proof).encodeFrame(into: &hello)
            send(.open, number, hello)
        }

        /// Opens channels for which the gateway, a member, vouches.
        mutating func openAsMember(_ numbers: ClosedRange<UInt64>) {
            for number in numbers { open(number, Identity("client/1").map { .verifiedByMember($0) }) }
        }

        /// Opens the channels 1 and 2 with the credentials of these numbers.
        mutating func openBoth() throws {
            for number in [1, 2] as [UInt8] { open(UInt64(number), .credential([number])) }
            XCTAssertEqual(try turn(), [1: [.identified("client/1")], 2: [.identified("client/2")]])
        }

        mutating func request(_ operation: RequestOperation, _ body: [UInt8] = [], on number: UInt64) {
            var frame: [UInt8] = []
            _ = ClientRequestHeader(correlation: CorrelationID(5), timeout: .seconds(5), operation: operation)
                .encodeFrame(body: body.span.bytes, into: &frame)
            send(.data, number, frame)
        }

        mutating func list(isStale: Bool = false, on number: UInt64) {
            var body: [UInt8] = []
            ListRequest.encode(prefix: "jobs/", after: "", limit: 0, stale: isStale, into: &body)
            request(.list, body, on: number)
        }

        /// Runs two turns. Returns what has arrived by channel, and under zero what belongs to none.
        mutating func turn() throws -> [UInt64: [Message]] {
            for case .hashCredential(let id, let range) in node.replica.effects {
                XCTAssertEqual(node.replica.transport(of: id), node.client)
                node.replica.credentialHashed(id, try Self.hash(Array(node.replica.outgoing[range])))
            }
            for _ in 0..<2 { node.runTurn() }
            let bytes = exchange(&node.received, with: [])
            var (rest, number, messages) = (bytes.span.bytes, UInt64(0), [UInt64: [Message]]())
            while case .frame(let header, let range, let length) = FrameParser.next(in: rest) {
                let body = rest.extracting(range)
                if header.kind == .channel {
                    let header = try ChannelHeader(decoding: body)
                    if header.action == .data {
                        number = header.number
                    } else {
                        messages[header.number, default: []].append(.closed)
                    }
                } else {
                    messages[exchange(&number, with: 0), default: []].append(try Self.message(header.kind, body))
                }
                rest = rest.extracting(length..<rest.byteCount)
            }
            return messages
        }

        private static func message(_ kind: FrameKind, _ body: RawSpan) throws -> Message {
            switch kind {
            case .serverHello: return .identified(try ServerHello(decoding: body).identity)
            case .connectionError: return .refused(try ConnectionErrorMessage(decoding: body).code)
            case .response: return .response(try ClientResponseView(decoding: body).header.kind)
            default: return .other(kind)
            }
        }

        /// Checks that the channel 1 has ended with these messages, and that the channel 2 is still served.
        mutating func expectOnlyFirstEnded(with messages: [Message]) throws {
            for number in [1, 2] as [UInt64] { request(.status, on: number) }
            XCTAssertEqual(try turn(), [1: messages + [.closed], 2: [.response(.status)]])
            XCTAssertEqual(node.replica.channelCount, 1)
        }
    }

    func testChannelNeverGetsTheIdentityOfItsCarrier() {
        forEachCase(["admin/gateway", "node/1", ""]) { gateway in
            var scene = try Scene(gateway: gateway)
            scene.open(1, nil)
            XCTAssertEqual(try scene.turn(), [1: [.refused(.authentication), .closed]])
        }
    }

    func testOnlyAMemberAssertsAnIdentity() {
        let cases: [String] = ["admin/gateway", "client/gateway", "", "node/1"]
        forEachCase(cases) { gateway in
            var scene = try Scene(gateway: gateway)
            scene.open(1, .verifiedByMember(try XCTUnwrap(Identity("admin/bob"))))
            let expected: [Message] =
                gateway == "node/1" ? [.identified("admin/bob")] : [.refused(.authentication), .closed]
            XCTAssertEqual(try scene.turn(), [1: expected])
        }
    }

    func testAssertedIdentityOfANodeOpensNoChannels() throws {
        var scene = try Scene(gateway: "node/1")
        let member = try XCTUnwrap(Identity("node/1"))
        scene.node.client = ConnectionID(slot: 8, generation: 1)
        scene.node.replica.accepted(scene.node.client, on: .client, as: member, now: scene.node.now)
        var hello: [UInt8] = []
        ClientHello(instance: ClientInstance(3), proof: .verifiedByMember(member)).encodeFrame(into: &hello)
        scene.node.receiveFromClient(hello)
        scene.open(1, .verifiedByMember(member))
        XCTAssertEqual(try scene.turn(), [0: [.identified("node/1"), .refused(.kind)]])
    }

    func testChannelHasOnlyTheRightsOfItsCredential() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.request(.rights, on: 1)
        scene.open(3, .credential([9]))
        XCTAssertEqual(try scene.turn(), [1: [.response(.invalidRequest)], 3: [.refused(.authentication), .closed]])
    }

    func testNumberOfAChannelMeansNothingOnAnotherConnection() throws {
        var scene = try Scene()
        try scene.openBoth()
        try scene.connect(5, as: "admin/gateway")
        scene.request(.status, on: 1)
        scene.send(.close, 2)
        assertEmpty(try scene.turn())
        XCTAssertEqual(scene.node.replica.channelCount, 2)
    }

    func testBlockEndsOnlyItsChannel() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.administer(.changeRights(.block("client/1")))
        try scene.expectOnlyFirstEnded(with: [.refused(.authentication)])
    }

    /// A node without a leader may have missed the unblock.
    func testBlockIsFinalOnlyAtACurrentNode() {
        forEachCase([true, false]) { hasLeader in
            var scene = try Scene()
            scene.administer(.changeRights(.block("client/1")))
            if !hasLeader {
                // The next entry records on disk that the block is committed.
                scene.administer(.changeRights(.block("client/other")))
                let (configuration, now) = (scene.node.replica.configuration, scene.node.now)
                scene.node.replica = try Replica.open(configuration, disk: &scene.node.disk, seed: 8, now: now)
                try scene.connect(4, as: "admin/gateway")
                XCTAssertEqual(Identity("client/1").map(scene.node.replica.isBlocked), true)
            }
            scene.open(1, .credential([1]))
            XCTAssertEqual(try scene.turn()[1], [.refused(hasLeader ? .authentication : .notReady), .closed])
        }
    }

    func testRevocationEndsOnlyItsChannel() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.administer(.changeCredentials(.revoke(scene.credentials[0])))
        try scene.expectOnlyFirstEnded(with: [.refused(.authentication)])
    }

    func testWatchThatLosesItsRightEndsOnlyItsChannel() throws {
        var scene = try Scene()
        try scene.openBoth()
        var body: [UInt8] = []
        WatchRequest.encode(.prefix("jobs/"), after: nil, into: &body)
        for number in [1, 2] as [UInt64] { scene.request(.watch, body, on: number) }
        XCTAssertEqual(try scene.turn(), [1: [.response(.watchStarted)], 2: [.response(.watchStarted)]])
        let rule = RightsRule(identity: "client/2", right: .read, prefix: "jobs/")
        scene.administer(.changeRights(.setRules([rule], replacing: 0)))
        try scene.expectOnlyFirstEnded(with: [])
        XCTAssertEqual(scene.node.replica.watchCount, 1)
    }

    func testInvalidBytesEndOnlyTheirChannel() throws {
        var (ping, nested): ([UInt8], [UInt8]) = ([], [])
        Ping(correlation: CorrelationID(1)).encodeFrame(into: &ping)
        ChannelHeader(.close, number: 2).encodeFrame(into: &nested)
        let cases: [(ChannelHeader.Action, [UInt8], ConnectionErrorCode)] = [
            (.data, ping.dropLast() + [9], .checksum), (.data, ping.dropLast(), .frameLength),
            (.data, [], .frameLength),
            (.data, nested, .kind), (.open, ping, .handshakeExpected),
        ]
        for (action, bytes, code) in cases {
            var scene = try Scene()
            try scene.openBoth()
            scene.send(action, 1, bytes)
            try scene.expectOnlyFirstEnded(with: [.refused(code)])
        }
    }

    /// A gateway would take the refusal of a channel for that of its caller.
    func testBlockOfTheGatewayEndsItsChannelsWithoutRefusingThem() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.administer(.changeRights(.block("admin/gateway")))
        XCTAssertEqual(try scene.turn(), [0: [.refused(.authentication)]])
        XCTAssertEqual(scene.node.replica.channelCount, 0)
    }

    func testOpeningIsLimitedInEachTurnAndTakesNoConnections() throws {
        var scene = try Scene(gateway: "node/1")
        let (connections, share) = (scene.node.replica.clientConnectionCount, ReplicaLimits.channelHandshakes * 3 / 4)
        scene.openAsMember(1...UInt64(share) + 1)
        XCTAssertEqual(try scene.turn()[UInt64(share) + 1], [.refused(.tooManyConnections), .closed])
        XCTAssertEqual(scene.node.replica.channelCount, share)
        XCTAssertEqual(scene.node.replica.clientConnectionCount, connections)
        scene.open(5_000, .credential([1]))
        XCTAssertEqual(try scene.turn(), [5_000: [.identified("client/1")]])
        scene.node.replica.closed(scene.node.client, now: scene.node.now)
        XCTAssertEqual(scene.node.replica.channelCount, 0)
    }

    func testCredentialHasFewChannelsOnEachConnection() throws {
        var scene = try Scene()
        let extra = UInt64(ReplicaLimits.channelsPerCredential) + 1
        for slot in [5, 6] {
            try scene.connect(slot, as: "admin/gateway")
            for number in 1...extra { scene.open(number, .credential([1])) }
            let refused = try scene.turn().filter { $0.value != [.identified("client/1")] }
            XCTAssertEqual(refused, [extra: [.refused(.tooManyConnections), .closed]])
        }
        scene.send(.close, 1)
        scene.open(extra, .credential([1]))
        XCTAssertEqual(try scene.turn(), [extra: [.identified("client/1")]])
        scene.node.replica.closed(scene.node.client, now: scene.node.now)
        XCTAssertEqual(scene.node.replica.channelCount, ReplicaLimits.channelsPerCredential)
    }

    func testIdleChannelsDoNotLockOthersOut() throws {
        var scene = try Scene()
        scene.node.replica.output.channels = ChannelTable(capacity: 16)
        var admitted: [Int] = []
        for slot in 5...7 {
            try scene.connect(slot, as: "client/gateway-\(slot)")
            for number in 1...8 as ClosedRange<UInt8> { scene.open(UInt64(number), .credential([1 + number % 2])) }
            admitted.append(try scene.turn().count { $0.value.count == 1 })
        }
        XCTAssertEqual(admitted[0], 8)
        XCTAssertGreaterThanOrEqual(admitted[2], 3)
        XCTAssertLessThanOrEqual(scene.node.replica.channelCount, 16)
    }

    func testRecheckOfChannelsCountsAsWorkOfTheTurn() throws {
        var scene = try Scene(gateway: "node/1")
        scene.openAsMember(1...100)
        let before = scene.node.replica.turn.applyWork
        scene.node.replica.enforceProofs()
        scene.node.replica.enforceRights()
        XCTAssertGreaterThanOrEqual(scene.node.replica.turn.applyWork - before, 200 * ReplicaLimits.recheckWork)
    }

    enum Exit: CaseIterable { case closeCarrier, closeChannel, violateProtocol }

    func testLeavingDuringTheCheckOfACredentialIsLogged() {
        forEachCase(Exit.allCases) { exit in
            var scene = try Scene()
            scene.open(1, .credential([9]))
            for case .hashCredential(let id, _) in scene.node.replica.effects {
                scene.node.replica.credentialHashed(id, try Scene.hash([9]))
            }
            let carrier = scene.node.client
            switch exit {
            case .closeCarrier: scene.node.replica.closed(carrier, now: scene.node.now)
            case .closeChannel: scene.send(.close, 1)
            case .violateProtocol:
                var ping: [UInt8] = []
                Ping(correlation: CorrelationID(1)).encodeFrame(into: &ping)
                scene.send(.data, 1, ping)
            }
            XCTAssertEqual(
                scene.node.replica.effects.count { if case .logRefusal(carrier, _) = $0 { true } else { false } }, 1)
        }
    }

    func testFutureIndexDoesNotMakeANodeLookUnhealthy() throws {
        var node = try Scene().node
        let applied = node.replica.appliedIndex
        XCTAssertNil(node.replica.refusal(ofLocalReadAt: applied, now: node.now))
        XCTAssertEqual(node.replica.refusal(ofLocalReadAt: applied.next, now: node.now)?.scope, .request)
        node.replica.stop(now: node.now)
        XCTAssertEqual(node.replica.refusal(ofLocalReadAt: applied.next, now: node.now)?.scope, .node)
    }

    func testPausedReadsResumeOnlyWithWhatTheyWaitFor() throws {
        var scene = try Scene()
        scene.fillPage()
        try scene.openBoth()
        for _ in 0..<3 { scene.list(on: 1) }
        _ = try scene.turn()
        scene.node.replica.setBackpressure(on: scene.node.client, true)
        scene.list(on: 2)
        assertEmpty(try scene.turn())
        XCTAssertEqual(scene.node.replica.reads.pausedCount, 3)
        scene.node.replica.setBackpressure(on: scene.node.client, false)
        XCTAssertEqual(scene.node.replica.reads.pausedCount, 2)
        XCTAssertEqual(try scene.turn(), [2: [.response(.page)]])
        scene.send(.close, 1)
        assertEmpty(try scene.turn())
        XCTAssertEqual(scene.node.replica.reads.count, 0)
    }

    func testChannelThatIsBehindWaitsAndOthersDoNot() throws {
        var scene = try Scene()
        scene.fillPage()
        try scene.openBoth()
        for number in [1, 1, 2] as [UInt64] { scene.list(on: number) }
        XCTAssertEqual(try scene.turn(), [1: [.response(.page)], 2: [.response(.page)]])
        scene.list(isStale: true, on: 1)
        XCTAssertEqual(try scene.turn(), [1: [.response(.refused)]])
        for _ in 0..<8 { scene.send(.acknowledge, 1) }
        XCTAssertEqual(try scene.turn(), [1: [.response(.page)]])
    }

    func testBurstClosesTheChannelsThatCauseIt() throws {
        var scene = try Scene(gateway: "node/1")
        scene.fillPage()
        try scene.openBoth()
        scene.openAsMember(10...29)
        _ = try scene.turn()
        scene.node.replica.setBackpressure(on: scene.node.client, true)
        var answers: [[Message]] = []
        for number in 10..<30 as Range<UInt64> {
            scene.list(isStale: true, on: number)
            answers.append(try scene.turn()[number] ?? [])
        }
        XCTAssertEqual(answers.first, [.response(.page)])
        XCTAssertEqual(answers.last, [.closed])
        scene.request(.status, on: 2)
        XCTAssertEqual(try scene.turn(), [2: [.response(.status)]])
    }
}
