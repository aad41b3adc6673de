import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import XCTest

/// Drives a ``ProbeState`` against scripted hosts, in simulated time. All times are milliseconds.
struct ProbeNetwork {
    /// What happens to a connection.
    enum Host {
        /// Packets are lost.
        case down
        case notListening
        /// The kernel accepts the connection, but the process never answers.
        case suspended
        /// It closes the connection after the client's hello.
        case closing
        /// It answers the client's hello with these bytes.
        case replying([UInt8])
        case node(NodeStatus, predecessor: ClusterID = .uninitialized)
        /// It completes the handshake, and refuses the request.
        case refusing(Refusal)
    }

    /// What a name server says about a name.
    enum Lookup {
        /// A dial of the name reaches the first address.
        case found([String], after: Int64 = 0)
        case missing
        /// The lookup fails without saying that the name is gone.
        case failed
        case silent
    }

    private struct Connection {
        let endpoint: String
        var host = Host.down
        var roundTrip: Int64 = 0
        var input: [UInt8] = []
        var isOpen = true
    }

    private enum Event {
        case lookupEnded, connected, closed
        case received([UInt8])
    }

    /// The hosts behind each address. Successive dials reach successive hosts, and the last one stays. Others are down.
    var hosts: [String: [Host]]
    var names: [String: Lookup]
    /// The round trip to each address. The default is 10.
    var roundTrips: [String: Int64] = [:]
    var isInteractive = false
    var maxConnections = ProbeState.maxConnections

    /// The time since the start.
    private(set) var elapsed: Int64 = 0
    /// Each dial as `endpoint@time`.
    private(set) var dials: [String] = []
    private(set) var statusLines: [ProbeEffect] = []
    private var connections: [Connection] = []
    private var events: [(time: Int64, slot: Int, event: Event)] = []
    private var resolved: [String: [String]] = [:]
    private var effects: [ProbeEffect] = []

    private static let start = MonotonicTime.zero + .seconds(1_000)
    private var now: MonotonicTime { Self.start + .milliseconds(elapsed) }

    init(_ hosts: [String: Host] = [:], names: [String: Lookup] = [:]) {
        self.hosts = hosts.mapValues { [$0] }
        self.names = names
    }

    /// Runs a probe to its end. Addresses are valid unless they are empty, and upper case is normalized to lower case.
    @discardableResult
    mutating func ask(
        _ question: ProbeState.Question, at endpoints: [String], within timeout: Nanoseconds = .seconds(10),
        answerTime: Nanoseconds? = nil
    ) -> ProbeState {
        var probe = ProbeState(
            question, at: endpoints, within: timeout, answerTime: answerTime, isInteractive: isInteractive, now: now,
            normalize: { $0.isEmpty ? nil : $0.asciiLowercased })
        probe.start(into: &effects)
        performEffects(&probe)
        var turns = 0
        while let end = probe.beginTurn(now: now, into: &effects) {
            turns += 1
            guard turns < 1_000 else {
                XCTFail("the probe spins at \(elapsed) ms")
                break
            }
            performEffects(&probe)
            elapsed = events.map(\.time).reduce((end - Self.start).milliseconds, min)
            while let due = events.firstIndex(where: { $0.time <= elapsed }) {
                let (_, slot, event) = events.remove(at: due)
                if connections[slot].isOpen { deliver(event, to: slot, &probe) }
                performEffects(&probe)
            }
            let addresses = endpoints.map { name in resolved[name].flatMap { $0.count > 1 ? $0 : nil } ?? [name] }
            probe.endTurn(addresses: addresses, now: now, into: &effects)
            performEffects(&probe)
        }
        for endpoint in endpoints where names[endpoint] == nil || resolved[endpoint] != nil {
            probe.handleLookupAnswer(for: endpoint)
        }
        return probe
    }

    private mutating func performEffects(_ probe: inout ProbeState) {
        for effect in exchange(&effects, with: []) {
            switch effect {
            case .dial(let endpoint): dial(endpoint, &probe)
            case .sendHello(let id): answerHello(id.slot)
            case .send(_, let id): answerRequest(id.slot)
            case .consume(let byteCount, let id): connections[id.slot].input.removeFirst(byteCount)
            case .close(let id): connections[id.slot].isOpen = false
            case .showStatus: statusLines.append(effect)
            }
        }
    }

    private mutating func dial(_ endpoint: String, _ probe: inout ProbeState) {
        guard connections.count(where: \.isOpen) < maxConnections else {
            return probe.handleDial(of: endpoint, connection: nil, isResolving: false, now: now)
        }
        let slot = connections.count
        connections.append(Connection(endpoint: endpoint))
        dials.append("\(endpoint)@\(elapsed)")
        let id = ConnectionID(slot: slot, generation: 1)
        probe.handleDial(of: endpoint, connection: id, isResolving: names[endpoint] != nil, now: now)
        switch names[endpoint] {
        case nil: connect(slot, to: endpoint)
        case .found(_, let delay): events.append((elapsed + delay, slot, .lookupEnded))
        case .missing, .failed: events.append((elapsed, slot, .lookupEnded))
        case .silent: break
        }
    }

    private mutating func connect(_ slot: Int, to address: String) {
        let sequence = hosts[address] ?? [.down]
        if sequence.count > 1 { hosts[address]?.removeFirst() }
        connections[slot].host = sequence[0]
        connections[slot].roundTrip = roundTrips[address] ?? 10
        if case .down = sequence[0] { return }
        schedule(.connected, slot)
    }

    private mutating func schedule(_ event: Event, _ slot: Int) {
        events.append((elapsed + connections[slot].roundTrip, slot, event))
    }

    private mutating func deliver(_ event: Event, to slot: Int, _ probe: inout ProbeState) {
        let id = ConnectionID(slot: slot, generation: 1)
        let endpoint = connections[slot].endpoint
        switch (event, connections[slot].host) {
        case (.lookupEnded, _):
            probe.handleLookupEnd(of: id, now: now)
            if case .found(let addresses, _) = names[endpoint] {
                resolved[endpoint] = addresses
                return connect(slot, to: addresses[0])
            }
            if case .missing = names[endpoint] { resolved[endpoint] = [] }
            let failure = EndpointFailure(.unresolved, "no address")
            probe.handleDialFailure(of: id, failure, linkError: LinkError(.unresolvable, "no address"), into: &effects)
        case (.connected, .notListening):
            let failure = EndpointFailure(.notListening, "connection refused")
            probe.handleDialFailure(of: id, failure, linkError: LinkError(.notListening, "refused"), into: &effects)
        case (.connected, _): probe.handleConnected(id, now: now, into: &effects)
        case (.closed, _): probe.handleFailure(of: id, EndpointFailure(.closed, "closed"), into: &effects)
        case (.received(let bytes), _):
            connections[slot].input += bytes
            let input = connections[slot].input
            probe.handleInput(input.span.bytes, from: id, now: now, into: &effects)
        }
    }

    private mutating func answerHello(_ slot: Int) {
        switch connections[slot].host {
        case .down, .notListening, .suspended: break
        case .closing: schedule(.closed, slot)
        case .replying(let bytes): schedule(.received(bytes), slot)
        case .refusing: schedule(.received(Self.hello(cluster: .uninitialized)), slot)
        case .node(let status, let predecessor):
            let hello = Self.hello(cluster: status.cluster, leader: status.leader, predecessor: predecessor)
            schedule(.received(hello), slot)
        }
    }

    private mutating func answerRequest(_ slot: Int) {
        var bytes: [UInt8] = []
        switch connections[slot].host {
        case .node(let status, _):
            let start = Self.header(.status).begin(in: &bytes)
            status.encode(into: &bytes)
            FrameWriter.finish(at: start, in: &bytes)
        case .refusing(let refusal): refusal.encodeFrame(Self.header(.refused), into: &bytes)
        case .down, .notListening, .suspended, .closing, .replying: return
        }
        schedule(.received(bytes), slot)
    }

    static func header(_ kind: ResponseKind) -> ResponseHeader {
        ResponseHeader(correlation: CorrelationID(1), logTime: .zero, kind: kind)
    }

    static func hello(cluster: ClusterID, leader: NodeID? = nil, predecessor: ClusterID = .uninitialized) -> [UInt8] {
        var hello = ServerHello(
            cluster: cluster, node: NodeID(1), logTime: .zero, leader: LeaderHint(node: leader, clientAddress: ""))
        hello.predecessor = predecessor
        var bytes: [UInt8] = []
        hello.encodeFrame(into: &bytes)
        return bytes
    }
}

extension ProbeNetwork.Host {
    static let production = ClusterID(high: 1, low: 2)
    static let stranger = ClusterID(high: 3, low: 4)

    /// A node that reports `n<id>` as its client address.
    /// - Parameter members: The client addresses of the members 1, 2 and so on.
    static func member(
        _ id: UInt64, of cluster: ClusterID = production, hasLeader: Bool = true, members: [String] = [],
        applied: UInt64 = 0, staleness: Nanoseconds = .zero, predecessor: ClusterID = .uninitialized
    ) -> Self {
        var status = NodeStatus(
            cluster: cluster, identity: NodeIdentity(node: NodeID(id), incarnation: Incarnation(9)),
            role: .follower, term: Term(1), leader: hasLeader ? NodeID(1) : nil, last: LogIndex(applied),
            commit: LogIndex(applied), applied: LogIndex(applied), process: 1, clientAddress: "n\(id)",
            peerAddress: "", digestHigh: 0, digestLow: 0,
            members: zip(UInt64(1)..., members).map {
                MemberStatus(node: NodeID($0), isVoter: true, peerAddress: "", clientAddress: $1)
            })
        status.staleness = staleness
        return .node(status, predecessor: predecessor)
    }

    /// A node that ends the handshake with an error.
    static func rejecting(_ code: ConnectionErrorCode) -> Self {
        var bytes: [UInt8] = []
        ConnectionErrorMessage(code: code, message: "no").encodeFrame(into: &bytes)
        return .replying(bytes)
    }

    static var http: Self { .replying(Array("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n".utf8)) }
}

extension ProbeState {
    /// The nodes that have reported their status, in the order of their answers.
    var nodeIDs: [UInt64] { nodes.map(\.status.identity.node.rawValue) }
}
