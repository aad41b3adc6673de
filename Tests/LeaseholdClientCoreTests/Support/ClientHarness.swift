import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import XCTest

enum SentFrame {
    case hello(ClientHello)
    case ping(CorrelationID)
    case request(SentRequest)
}

/// A request that the client sent.
struct SentRequest {
    var connection: ConnectionID
    var sentAt: MonotonicTime
    var correlation: CorrelationID
    var remaining: Nanoseconds
    var operation: RequestOperation
    var body: [UInt8]
    /// Whether a follower may forward it to the leader.
    var isForwardable = false

    var header: RequestHeader? { decoded?.header }
    var command: Command.Operation? { decoded?.operation }
    private var decoded: Command? { operation == .command ? try? Command(decoding: body.span.bytes) : nil }
}

/// A client core with a clock. The test plays the nodes.
struct ClientHarness {
    var core: ClientCore
    var now: MonotonicTime
    var dials: [(id: DialID, address: String)] = []
    var abandoned: [DialID] = []
    var closed: [ConnectionID] = []
    var frames: [(connection: ConnectionID, frame: SentFrame)] = []
    var requests: [SentRequest] = []
    var results: [(request: RequestHandle, result: RequestResult)] = []
    var leaseChanges: [(lease: LeaseHandle, state: LeaseState)] = []
    var renewed: [[RenewedClaim]] = []
    /// The moves to other clusters.
    var clusterChanges: [(from: ClusterID, to: ClusterID)] = []
    /// The updates of watches, with all events of the turn.
    var watchUpdates: [(watch: WatchHandle, update: WatchUpdate, events: [WatchedEvent])] = []
    /// The acknowledged bytes of watched events.
    var acknowledgedBytes: [UInt64] = []
    var connections: UInt64 = 0
    /// The node that ``runAnsweringPings(_:)`` reports as the leader.
    var leader: UInt64 = 1
    /// The order of completions and lease changes; true for a change.
    var order: [Bool] = []

    static let cluster = ClusterID(high: 1, low: 2)
    static let addresses = ["n1:7401", "n2:7402", "n3:7403"]

    init(
        endpoints: [String] = ClientHarness.addresses, seed: UInt64 = 1,
        _ adjust: (inout ClientConfiguration) -> Void = { _ in }
    ) {
        var configuration = ClientConfiguration(endpoints: endpoints)
        configuration.prefersLeader = true
        adjust(&configuration)
        now = MonotonicTime(1_000_000_000_000)
        core = ClientCore(configuration: configuration, instance: ClientInstance(0xC1), seed: seed, now: now)
    }

    /// Ends a turn and records its effects.
    mutating func turn() {
        core.endTurn(now: now)
        if let broken = core.brokenInvariant { XCTFail("\(broken)") }
        var next = 0
        while next < core.effects.count {
            record(core.effects[next])
            next += 1
        }
        core.clearEffects()
    }

    private mutating func record(_ effect: ClientEffect) {
        switch effect {
        case .dial(let id, let address): dials.append((id, address))
        case .cancelDial(let id): abandoned.append(id)
        case .close(let connection): closed.append(connection)
        case .send(let connection, let range): record(Array(core.outgoing[range]), connection)
        case .completed(let request, let result):
            if case .done(.renewed(let range)) = result { renewed.append(Array(core.renewedClaims[range])) }
            results.append((request, result))
            order.append(false)
        case .watchUpdated(let watch, let update): watchUpdates.append((watch, update, core.watchedEvents))
        case .clusterChanged(let old, let new): clusterChanges.append((old, new))
        case .leaseChanged(let lease, let state):
            leaseChanges.append((lease, state))
            order.append(true)
        }
    }

    private mutating func record(_ bytes: [UInt8], _ connection: ConnectionID) {
        var rest = bytes
        while !rest.isEmpty {
            guard case .frame(let header, let range, let consumed) = FrameParser.next(in: rest.span.bytes) else {
                XCTFail("the client sent bytes that are no frame")
                return
            }
            let body = Array(rest[range])
            rest.removeFirst(consumed)
            do {
                switch header.kind {
                case .clientHello: frames.append((connection, .hello(try ClientHello(decoding: body.span.bytes))))
                case .ping:
                    frames.append((connection, .ping(try Ping(decoding: body.span.bytes).correlation)))
                case .request, .forwardableRequest:
                    let view = try ClientRequestView(decoding: body.span.bytes)
                    let request = SentRequest(
                        connection: connection, sentAt: now, correlation: view.correlation, remaining: view.timeout,
                        operation: view.operation ?? .status, body: view.body.withUnsafeBytes { Array($0) },
                        isForwardable: header.kind == .forwardableRequest)
                    frames.append((connection, .request(request)))
                    requests.append(request)
                case .pushAcknowledgement:
                    acknowledgedBytes.append(try PushAcknowledgement(decoding: body.span.bytes).bytes)
                default: XCTFail("the client sent a frame of kind \(header.kind)")
                }
            } catch {
                XCTFail("the client sent a frame that cannot be read: \(error)")
            }
        }
    }

    /// Advances the time to this moment, with a turn at each deadline of the client.
    mutating func run(until end: MonotonicTime) {
        while core.deadline < end {
            let before = now
            now = max(now, core.deadline)
            turn()
            if now == before, core.deadline <= now {
                XCTFail("the deadline did not advance")
                return
            }
        }
        now = end
        turn()
    }

    mutating func run(_ time: Nanoseconds) { run(until: now + time) }

    /// Runs for a time in which the leader answers only pings.
    mutating func runAnsweringPings(_ time: Nanoseconds) {
        let end = now + time
        while now < end {
            run(until: min(end, now + .milliseconds(20)))
            for ping in takePings() { pong(ping, leader: leader) }
        }
    }

    /// Completes the newest dial of an address.
    mutating func accept(_ address: String) -> ConnectionID? {
        guard let dial = dials.last(where: { $0.address == address }) else { return nil }
        connections += 1
        let connection = ConnectionID(connections)
        core.connected(dial.id, connection, now: now)
        turn()
        return connection
    }

    mutating func receive(_ connection: ConnectionID, _ bytes: [UInt8]) {
        let consumed = core.received(connection, bytes.span.bytes, now: now)
        XCTAssertEqual(consumed, bytes.count)
        turn()
    }

    mutating func welcome(
        _ connection: ConnectionID, node: UInt64, leader: UInt64?, term: UInt64 = 1,
        cluster: ClusterID = ClientHarness.cluster, predecessor: ClusterID = .uninitialized,
        validityRule: ValidityRule = ValidityRule(), logTime: LogTime = LogTime(5_000), identity: String = "",
        connectedMembers: [String] = []
    ) {
        var bytes: [UInt8] = []
        var hello = ServerHello(
            cluster: cluster, node: NodeID(node), validityRule: validityRule, logTime: logTime,
            leader: ClientHarness.hint(leader, term), identity: identity)
        (hello.predecessor, hello.connectedMembers) = (predecessor, connectedMembers)
        hello.encodeFrame(into: &bytes)
        receive(connection, bytes)
    }

    static func hint(_ leader: UInt64?, _ term: UInt64 = 1) -> LeaderHint {
        guard let leader else { return LeaderHint(node: nil, clientAddress: "", term: Term(term)) }
        let address = leader <= 3 ? addresses[Int(leader) - 1] : "n\(leader):740\(leader)"
        return LeaderHint(node: NodeID(leader), clientAddress: address, term: Term(term))
    }

    /// Connects the node that was dialed last, and makes it the leader.
    mutating func lead() -> ConnectionID {
        turn()
        guard let address = dials.last?.address, let connection = accept(address) else {
            XCTFail("nothing was dialed")
            return ConnectionID(0)
        }
        leader = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        welcome(connection, node: leader, leader: leader)
        return connection
    }

    /// Returns the requests since the last call.
    mutating func takeRequests() -> [SentRequest] {
        defer { requests.removeAll() }
        return requests
    }

    mutating func takePings() -> [(ConnectionID, CorrelationID)] {
        let pings = frames.compactMap { frame -> (ConnectionID, CorrelationID)? in
            if case .ping(let correlation) = frame.frame { return (frame.connection, correlation) }
            return nil
        }
        frames.removeAll()
        return pings
    }

    func makeHeader(_ request: SentRequest, _ kind: ResponseKind) -> ResponseHeader {
        ResponseHeader(
            correlation: request.correlation, logTime: LogTime(9_000), kind: kind)
    }

    func frame(answering request: SentRequest, with outcome: Outcome, statuses: [ClaimStatus]) -> [UInt8] {
        var body: [UInt8] = []
        outcome.encode(statuses: statuses.span, into: &body)
        var bytes: [UInt8] = []
        makeHeader(request, .outcome).encodeFrame(body: body.span.bytes, into: &bytes)
        return bytes
    }

    mutating func answer(_ request: SentRequest, _ outcome: Outcome, statuses: [ClaimStatus] = []) {
        receive(request.connection, frame(answering: request, with: outcome, statuses: statuses))
    }

    /// Confirms a renewal, with one token for each claim.
    mutating func extend(_ request: SentRequest, tokens: [UInt64], for time: Nanoseconds) {
        answer(request, .renewed, statuses: tokens.map { .holding(token: FencingToken($0), validFor: time) })
    }

    mutating func notLeader(_ request: SentRequest, _ leader: UInt64?, term: UInt64 = 1) {
        var bytes: [UInt8] = []
        ClientHarness.hint(leader, term).encodeFrame(makeHeader(request, .notLeader), into: &bytes)
        receive(request.connection, bytes)
    }

    /// Reports that a follower has lost the leader after it forwarded the request.
    mutating func answerAttemptUnknown(_ request: SentRequest, _ leader: UInt64?, term: UInt64 = 1) {
        var bytes: [UInt8] = []
        ClientHarness.hint(leader, term).encodeAttemptOutcomeUnknownFrame(
            makeHeader(request, .attemptOutcomeUnknown), into: &bytes)
        receive(request.connection, bytes)
    }

    mutating func refuse(_ request: SentRequest, _ refusal: Refusal) {
        var bytes: [UInt8] = []
        refusal.encodeFrame(makeHeader(request, .refused), into: &bytes)
        receive(request.connection, bytes)
    }

    mutating func pong(_ ping: (ConnectionID, CorrelationID), leader: UInt64?, term: UInt64 = 1) {
        var bytes: [UInt8] = []
        Pong(correlation: ping.1, logTime: LogTime(9_000), leader: ClientHarness.hint(leader, term)).encodeFrame(
            into: &bytes)
        receive(ping.0, bytes)
    }

    mutating func acquire(
        _ name: String = "jobs/a", ttl: Nanoseconds = .seconds(15), keep: Bool = true, wait: Wait = .none,
        timeout: Nanoseconds? = nil
    ) throws -> RequestHandle {
        let handle = try core.acquire(
            Acquire(name: name, holder: "host:1", ttl: ttl, wait: wait), isManaged: keep, timeout: timeout, now: now)
        turn()
        return handle
    }

    /// Acquires a managed lease. Its token equals its claim ID.
    mutating func holding(
        _ claim: UInt64 = 10, _ name: String = "jobs/a", ttl: Nanoseconds = .seconds(15)
    ) throws -> LeaseHandle? {
        _ = try acquire(name, ttl: ttl)
        guard let request = takeRequests().last else { return nil }
        answer(request, .acquired(claim: ClaimID(claim), .holding(token: FencingToken(claim), validFor: ttl)))
        guard case .done(.acquired(let acquired)) = results.last?.result else { return nil }
        return acquired.lease
    }

    /// The reported losses of a lease.
    func losses(of lease: LeaseHandle) -> [LossReason] {
        leaseChanges.compactMap { change in
            if change.lease == lease, case .lost(let reason) = change.state { return reason }
            return nil
        }
    }
}

extension RequestResult {
    /// The code of a request that no node has served.
    var unreachableCode: ErrorCode? { if case .notDone(.unreachable(let refusal)) = self { refusal.code } else { nil } }
}
