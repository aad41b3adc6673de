import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// A client in memory that has requests of every kind. Its only node is the fuzzer.
struct ClientInMemory {
    private(set) var core: ClientCore
    private var now = MonotonicTime(1_000_000_000_000)
    private var dials: [DialID] = []
    private(set) var connection: ConnectionID?
    private var generation: UInt32 = 0
    private var unconsumed: [UInt8] = []
    /// The requests that have not been answered.
    private(set) var requests: [CorrelationID] = []

    static let prepared: ClientInMemory = {
        var client = ClientInMemory()
        client.acceptDial()
        client.greet()
        do {
            let (now, managed) = (client.now, Acquire(name: "jobs/a", holder: "h", ttl: .seconds(15)))
            _ = try client.core.acquire(managed, isManaged: true, now: now)
            client.endTurn()
            client.answer(
                0, .outcome,
                bytes {
                    let status = ClaimStatus.holding(token: FencingToken(7), validFor: .seconds(15))
                    Outcome.acquired(claim: ClaimID(7), status).encode(into: &$0)
                })
            var waiting = managed
            (waiting.name, waiting.wait) = ("jobs/b", .forever)
            _ = try client.core.acquire(waiting, isManaged: true, now: now)
            _ = try client.core.get(name: "jobs/a", now: now)
            _ = try client.core.list(prefix: "jobs/", now: now)
            _ = try client.core.check(FencingToken(7), of: "jobs/a", now: now)
            _ = try client.core.getHistory(of: "jobs/a", now: now)
            _ = try client.core.getQueue(of: "jobs/a", now: now)
            _ = try client.core.getSettings(now: now)
            _ = try client.core.getRights(now: now)
            _ = try client.core.getStatus(now: now)
            _ = try client.core.getMembers(now: now)
            _ = try client.core.transferLeadership(to: nil, now: now)
            _ = try client.core.watch(.prefix("jobs/"), now: now)
        } catch { fatalError("a request was refused: \(error)") }
        client.endTurn()
        require(client.core.reservedLeaseCount > 1 && client.requests.count > 10, "the client has a lease and requests")
        return client
    }()

    init() {
        var configuration = ClientConfiguration(endpoints: ["n1:7401"])
        configuration.connectsEagerly = true
        core = ClientCore(configuration: configuration, instance: ClientInstance(0xC1), seed: 1, now: now)
        endTurn()
    }

    mutating func wait(milliseconds: Int) {
        now = now + .milliseconds(Int64(milliseconds))
        endTurn()
    }

    mutating func acceptDial() {
        guard let dial = dials.popLast() else { return }
        generation += 1
        let new = ConnectionID(slot: 0, generation: generation)
        (connection, unconsumed) = (new, [])
        core.connected(dial, new, now: now)
        endTurn()
    }

    mutating func close() {
        guard let connection else { return }
        self.connection = nil
        core.closed(connection, now: now)
        endTurn()
    }

    mutating func greet() {
        let leader = LeaderHint(node: NodeID(1), clientAddress: "n1:7401", term: Term(1))
        let hello = ServerHello(
            cluster: ClusterID(high: 1, low: 2), node: NodeID(1), logTime: LogTime(5_000), leader: leader)
        receive(bytes { hello.encodeFrame(into: &$0) })
    }

    mutating func receive(_ bytes: [UInt8]) {
        guard let connection else { return }
        let arrived = unconsumed + bytes
        let consumed = core.received(connection, arrived.span.bytes, now: now)
        require((0...arrived.count).contains(consumed), "a client consumes no more than what has arrived")
        // The client may have closed the connection.
        unconsumed = Array(arrived[consumed...])
        endTurn()
    }

    mutating func receive(_ kind: FrameKind, _ body: [UInt8]) {
        receive(
            bytes {
                let start = FrameWriter.begin(kind, in: &$0)
                $0 += body
                FrameWriter.finish(at: start, in: &$0)
            })
    }

    /// Answers one of the requests.
    mutating func answer(_ index: Int, _ kind: ResponseKind, _ body: [UInt8]) {
        guard !requests.isEmpty else { return }
        let correlation = requests.remove(at: index % requests.count)
        let header = ResponseHeader(correlation: correlation, logTime: LogTime(9_000), kind: kind)
        receive(bytes { header.encodeFrame(body: body.span.bytes, into: &$0) })
    }

    private mutating func endTurn() {
        core.endTurn(now: now)
        for effect in core.effects {
            switch effect {
            case .dial(let endpoint, _): dials.append(endpoint)
            case .close(connection): connection = nil
            case .send(_, let range): recordRequests(Array(core.outgoing[range]))
            default: break
            }
        }
        core.clearEffects()
        let violation = isTimed ? nil : core.brokenInvariant
        require(violation == nil, violation ?? "")
        require(core.deadline > now, "a client does not keep a processor busy")
    }

    private mutating func recordRequests(_ sent: [UInt8]) {
        var rest = sent[...]
        while case .frame(let header, let body, let consumed) = FrameParser.next(in: Array(rest).span.bytes) {
            let frame = Array(Array(rest)[body])
            if header.kind == .request || header.kind == .forwardableRequest,
                let request = try? ClientRequestView(decoding: frame.span.bytes)
            {
                requests.append(request.correlation)
            }
            rest = rest.dropFirst(consumed)
        }
        require(rest.isEmpty, "a client sends complete frames")
    }
}

extension FuzzTarget {
    /// What a hostile node can send to a client. A step consists of its kind and what the kind needs.
    static let clientLibrary = FuzzTarget(
        name: "client-library",
        seeds: {
            // The same answer to every request, then time for renewals and retries.
            let rounds = MessageKind.responses.flatMap(\.samples).flatMap { sample in
                ResponseKind.allCases.indices.map { kind -> [UInt8] in
                    let answer = [0, 0, UInt8(kind)] + Scenario.field(sample)
                    return [[UInt8]](repeating: answer, count: 14).flatMap(\.self) + [3, 0x88, 0x13] + answer
                }
            }
            // The connection ends, and another one begins.
            return rounds + [[3, 0, 9, 4, 5, 6, 3, 200, 0]]
        },
        run: { input in
            var (steps, client) = (Scenario(input), ClientInMemory.prepared)
            for _ in 0..<64 where !steps.isAtEnd {
                switch steps.byte() % 7 {
                case 0:
                    let index = Int(steps.byte())
                    let kind = ResponseKind.allCases[Int(steps.byte()) % ResponseKind.allCases.count]
                    client.answer(index, kind, steps.field())
                case 1:
                    let kind = FrameKind.allCases[Int(steps.byte()) % FrameKind.allCases.count]
                    client.receive(kind, steps.field())
                case 2: client.receive(steps.field())
                case 3: client.wait(milliseconds: steps.number())
                case 4: client.close()
                case 5: client.acceptDial()
                default: client.greet()
                }
            }
        })
}
