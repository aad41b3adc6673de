import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Testing

@testable import LeaseholdReplica

/// Many identities on one connection.
struct ChannelTests {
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
            return try #require(hash)
        }

        mutating func connect(_ slot: Int, as identity: String) throws {
            node.client = ConnectionID(slot: slot, generation: 1)
            node.connectClient(as: try #require(Identity(identity)))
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
            #expect(try turn() == [1: [.identified("client/1")], 2: [.identified("client/2")]])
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
                #expect(node.replica.transport(of: id) == node.client)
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
            #expect(try turn() == [1: messages + [.closed], 2: [.response(.status)]])
            #expect(node.replica.channelCount == 1)
        }
    }

    @Test(arguments: ["admin/gateway", "node/1", ""]) func channelNeverGetsTheIdentityOfItsCarrier(gateway: String)
        throws
    {
        var scene = try Scene(gateway: gateway)
        scene.open(1, nil)
        #expect(try scene.turn() == [1: [.refused(.authentication), .closed]])
    }

    @Test(arguments: ["admin/gateway", "client/gateway", "", "node/1"]) func onlyAMemberAssertsAnIdentity(
        gateway: String
    ) throws {
        var scene = try Scene(gateway: gateway)
        scene.open(1, .verifiedByMember(try #require(Identity("admin/bob"))))
        let expected: [Message] =
            gateway == "node/1" ? [.identified("admin/bob")] : [.refused(.authentication), .closed]
        #expect(try scene.turn() == [1: expected])
    }

    @Test func assertedIdentityOfANodeOpensNoChannels() throws {
        var scene = try Scene(gateway: "node/1")
        let member = try #require(Identity("node/1"))
        scene.node.client = ConnectionID(slot: 8, generation: 1)
        scene.node.replica.accepted(scene.node.client, on: .client, as: member, now: scene.node.now)
        var hello: [UInt8] = []
        ClientHello(instance: ClientInstance(3), proof: .verifiedByMember(member)).encodeFrame(into: &hello)
        scene.node.receiveFromClient(hello)
        scene.open(1, .verifiedByMember(member))
        #expect(try scene.turn() == [0: [.identified("node/1"), .refused(.kind)]])
    }

    @Test func channelHasOnlyTheRightsOfItsCredential() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.request(.rights, on: 1)
        scene.open(3, .credential([9]))
        #expect(try scene.turn() == [1: [.response(.invalidRequest)], 3: [.refused(.authentication), .closed]])
    }

    @Test func numberOfAChannelMeansNothingOnAnotherConnection() throws {
        var scene = try Scene()
        try scene.openBoth()
        try scene.connect(5, as: "admin/gateway")
        scene.request(.status, on: 1)
        scene.send(.close, 2)
        #expect(try scene.turn().isEmpty && scene.node.replica.channelCount == 2)
    }

    @Test func blockEndsOnlyItsChannel() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.administer(.changeRights(.block("client/1")))
        try scene.expectOnlyFirstEnded(with: [.refused(.authentication)])
    }

    /// A node without a leader may have missed the unblock.
    @Test(arguments: [true, false]) func blockIsFinalOnlyAtACurrentNode(hasLeader: Bool) throws {
        var scene = try Scene()
        scene.administer(.changeRights(.block("client/1")))
        if !hasLeader {
            // The next entry records on disk that the block is committed.
            scene.administer(.changeRights(.block("client/other")))
            let (configuration, now) = (scene.node.replica.configuration, scene.node.now)
            scene.node.replica = try Replica.open(configuration, disk: &scene.node.disk, seed: 8, now: now)
            try scene.connect(4, as: "admin/gateway")
            #expect(Identity("client/1").map(scene.node.replica.isBlocked) == true)
        }
        scene.open(1, .credential([1]))
        #expect(try scene.turn()[1] == [.refused(hasLeader ? .authentication : .notReady), .closed])
    }

    @Test func revocationEndsOnlyItsChannel() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.administer(.changeCredentials(.revoke(scene.credentials[0])))
        try scene.expectOnlyFirstEnded(with: [.refused(.authentication)])
    }

    @Test func watchThatLosesItsRightEndsOnlyItsChannel() throws {
        var scene = try Scene()
        try scene.openBoth()
        var body: [UInt8] = []
        WatchRequest.encode(.prefix("jobs/"), after: nil, into: &body)
        for number in [1, 2] as [UInt64] { scene.request(.watch, body, on: number) }
        #expect(try scene.turn() == [1: [.response(.watchStarted)], 2: [.response(.watchStarted)]])
        let rule = RightsRule(identity: "client/2", right: .read, prefix: "jobs/")
        scene.administer(.changeRights(.setRules([rule], replacing: 0)))
        try scene.expectOnlyFirstEnded(with: [])
        #expect(scene.node.replica.watchCount == 1)
    }

    @Test func invalidBytesEndOnlyTheirChannel() throws {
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
    @Test func blockOfTheGatewayEndsItsChannelsWithoutRefusingThem() throws {
        var scene = try Scene()
        try scene.openBoth()
        scene.administer(.changeRights(.block("admin/gateway")))
        #expect(try scene.turn() == [0: [.refused(.authentication)]] && scene.node.replica.channelCount == 0)
    }

    @Test func openingIsLimitedInEachTurnAndTakesNoConnections() throws {
        var scene = try Scene(gateway: "node/1")
        let (connections, share) = (scene.node.replica.clientConnectionCount, ReplicaLimits.channelHandshakes * 3 / 4)
        scene.openAsMember(1...UInt64(share) + 1)
        #expect(try scene.turn()[UInt64(share) + 1] == [.refused(.tooManyConnections), .closed])
        #expect(scene.node.replica.channelCount == share && scene.node.replica.clientConnectionCount == connections)
        scene.open(5_000, .credential([1]))
        #expect(try scene.turn() == [5_000: [.identified("client/1")]])
        scene.node.replica.closed(scene.node.client, now: scene.node.now)
        #expect(scene.node.replica.channelCount == 0)
    }

    @Test func credentialHasFewChannelsOnEachConnection() throws {
        var scene = try Scene()
        let extra = UInt64(ReplicaLimits.channelsPerCredential) + 1
        for slot in [5, 6] {
            try scene.connect(slot, as: "admin/gateway")
            for number in 1...extra { scene.open(number, .credential([1])) }
            let refused = try scene.turn().filter { $0.value != [.identified("client/1")] }
            #expect(refused == [extra: [.refused(.tooManyConnections), .closed]])
        }
        scene.send(.close, 1)
        scene.open(extra, .credential([1]))
        #expect(try scene.turn() == [extra: [.identified("client/1")]])
        scene.node.replica.closed(scene.node.client, now: scene.node.now)
        #expect(scene.node.replica.channelCount == ReplicaLimits.channelsPerCredential)
    }

    @Test func idleChannelsDoNotLockOthersOut() throws {
        var scene = try Scene()
        scene.node.replica.output.channels = ChannelTable(capacity: 16)
        var admitted: [Int] = []
        for slot in 5...7 {
            try scene.connect(slot, as: "client/gateway-\(slot)")
            for number in 1...8 as ClosedRange<UInt8> { scene.open(UInt64(number), .credential([1 + number % 2])) }
            admitted.append(try scene.turn().count { $0.value.count == 1 })
        }
        #expect(admitted[0] == 8 && admitted[2] >= 3 && scene.node.replica.channelCount <= 16)
    }

    @Test func recheckOfChannelsCountsAsWorkOfTheTurn() throws {
        var scene = try Scene(gateway: "node/1")
        scene.openAsMember(1...100)
        let before = scene.node.replica.turn.applyWork
        scene.node.replica.enforceProofs()
        scene.node.replica.enforceRights()
        #expect(scene.node.replica.turn.applyWork - before >= 200 * ReplicaLimits.recheckWork)
    }

    enum Exit: CaseIterable { case closeCarrier, closeChannel, violateProtocol }

    @Test(arguments: Exit.allCases) func leavingDuringTheCheckOfACredentialIsLogged(exit: Exit) throws {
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
        #expect(scene.node.replica.effects.count { if case .logRefusal(carrier, _) = $0 { true } else { false } } == 1)
    }

    @Test func futureIndexDoesNotMakeANodeLookUnhealthy() throws {
        var node = try Scene().node
        let applied = node.replica.appliedIndex
        #expect(node.replica.refusal(ofLocalReadAt: applied, now: node.now) == nil)
        #expect(node.replica.refusal(ofLocalReadAt: applied.next, now: node.now)?.scope == .request)
        node.replica.stop(now: node.now)
        #expect(node.replica.refusal(ofLocalReadAt: applied.next, now: node.now)?.scope == .node)
    }

    @Test func pausedReadsResumeOnlyWithWhatTheyWaitFor() throws {
        var scene = try Scene()
        scene.fillPage()
        try scene.openBoth()
        for _ in 0..<3 { scene.list(on: 1) }
        _ = try scene.turn()
        scene.node.replica.setBackpressure(on: scene.node.client, true)
        scene.list(on: 2)
        #expect(try scene.turn().isEmpty && scene.node.replica.reads.pausedCount == 3)
        scene.node.replica.setBackpressure(on: scene.node.client, false)
        #expect(scene.node.replica.reads.pausedCount == 2)
        #expect(try scene.turn() == [2: [.response(.page)]])
        scene.send(.close, 1)
        #expect(try scene.turn().isEmpty && scene.node.replica.reads.count == 0)
    }

    @Test func channelThatIsBehindWaitsAndOthersDoNot() throws {
        var scene = try Scene()
        scene.fillPage()
        try scene.openBoth()
        for number in [1, 1, 2] as [UInt64] { scene.list(on: number) }
        #expect(try scene.turn() == [1: [.response(.page)], 2: [.response(.page)]])
        scene.list(isStale: true, on: 1)
        #expect(try scene.turn() == [1: [.response(.refused)]])
        for _ in 0..<8 { scene.send(.acknowledge, 1) }
        #expect(try scene.turn() == [1: [.response(.page)]])
    }

    @Test func burstClosesTheChannelsThatCauseIt() throws {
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
        #expect(answers.first == [.response(.page)] && answers.last == [.closed])
        scene.request(.status, on: 2)
        #expect(try scene.turn() == [2: [.response(.status)]])
    }
}
