internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// A connection to a node that carries the channels of many clients. The value remains when the connection closes, and
/// is used for the next dial.
struct SharedConnection {
    enum State {
        /// No dial begins before this time.
        case idle(until: MonotonicTime)
        case dialing(tag: UInt64, until: MonotonicTime)
        case handshaking(ConnectionID, until: MonotonicTime)
        case open(ConnectionID)
    }

    /// A client that waits for a channel. It may have given up since.
    struct Dial {
        let client: Int
        /// Distinguishes the client from a later client with the same index.
        let generation: Int
        let endpoint: DialID
    }

    /// The ping of a client, which the multiplexer answers.
    typealias ChannelPing = (channel: ConnectionID, correlation: CorrelationID)

    /// The limit on channels whose hello has no answer yet. A node admits several times as many for one certificate, so
    /// several gateways can share a certificate.
    static let maxHandshakes = 64
    /// How long a dial and its handshake may take. After a failed dial, they may take twice as long.
    private static let dialTimeout = Nanoseconds.seconds(1)
    /// The delay before the next dial. It is multiplied by the number of consecutive failures, but at most by four.
    private static let redialDelay = Nanoseconds.milliseconds(50)
    /// How long a node may be silent after a ping. A dead connection must be replaced in time for a renewal.
    private static let silenceTimeout = HTTPLimits.survivingTTL / 4
    /// How long the answer to a ping may take while other frames arrive.
    private static let pingTimeout = Nanoseconds.seconds(3)
    /// How long a node behind a load balancer may know no leader. After that, the gateway reconnects to reach another
    /// node.
    private static let leaderlessTimeout = Nanoseconds.seconds(1)
    /// How long a node behind a load balancer may fail all requests, although it names a leader. After that, the
    /// gateway reconnects too.
    private static let failureTimeout = Nanoseconds.seconds(2)
    /// The longest time between two failures that count as one series.
    private static let failureGap = Nanoseconds.seconds(10)

    let address: String
    /// See ``ClientCore/lane(of:)``.
    let lane: Int
    /// The result of resolving the address for the newest connection, if the address is a name.
    var resolvedName: ResolvedName?
    /// The node that must answer. Nil: any node.
    let expectedNode: NodeID?
    /// Whether the next connection to the address may reach another node.
    private(set) var mayChangeNodes: Bool
    var state = State.idle(until: .zero)
    /// The clients that wait for a channel, oldest first.
    var dials: [Dial] = []
    var handshakeCount = 0
    /// The pings of clients that the next ping of the connection answers.
    var waitingPings: [ChannelPing] = []
    /// Whether a channel was opened since the last ping. The connection is then tested with a ping, because the client
    /// may have given up its previous channel when the node did not answer.
    var needsPing = false
    private var ping: (covered: [ChannelPing], sentAt: MonotonicTime, expiresAt: MonotonicTime)?
    private var failures = 0
    /// Whether a dial has begun since the connection was last open.
    private var isRedial = false
    private(set) var lastNode: NodeID?
    private var leaderlessSince: MonotonicTime?
    /// The times of the first and the last failure since the node last served a channel.
    private var failing: (since: MonotonicTime, last: MonotonicTime)?

    init(address: String, lane: Int, expectedNode: NodeID?, mayChangeNodes: Bool) {
        self.address = address
        self.lane = lane
        self.expectedNode = expectedNode
        self.mayChangeNodes = mayChangeNodes
    }

    /// The connection, open or in its handshake.
    var connection: ConnectionID? {
        switch state {
        case .handshaking(let connection, _), .open(let connection): connection
        case .idle, .dialing: nil
        }
    }

    var isUnused: Bool { if case .idle = state { dials.isEmpty } else { false } }

    /// When the next dial begins, or when the connection times out.
    var deadline: MonotonicTime {
        switch state {
        case .idle(let until): dials.isEmpty ? .never : until
        case .dialing(_, let until), .handshaking(_, let until): until
        case .open: ping?.expiresAt ?? .never
        }
    }

    mutating func beginDial(tag: UInt64, now: MonotonicTime) {
        state = .dialing(tag: tag, until: now + Self.dialTimeout * (isRedial ? 2 : 1))
        isRedial = true
    }

    /// Completes the handshake.
    mutating func open(_ connection: ConnectionID, to node: NodeID) {
        if let lastNode, lastNode != node { mayChangeNodes = true }
        (state, lastNode, failures, isRedial) = (.open(connection), node, 0, false)
    }

    /// Records the end of a connection or a dial. Returns the dials of clients, which fail with it.
    mutating func markDisconnected(now: MonotonicTime) -> [Dial] {
        failures = min(failures + 1, 4)
        state = .idle(until: now + Self.redialDelay * Int64(failures))
        (waitingPings, needsPing, ping, leaderlessSince, failing) = ([], false, nil, nil, nil)
        return exchange(&dials, with: [])
    }

    // MARK: Liveness

    /// Records a new ping if one is needed, and returns whether the caller must send it. At most one ping is in flight.
    mutating func beginPing(now: MonotonicTime) -> Bool {
        guard ping == nil, needsPing || !waitingPings.isEmpty else { return false }
        (ping, needsPing) = ((exchange(&waitingPings, with: []), now, now + Self.silenceTimeout), false)
        return true
    }

    /// Records that a frame has arrived.
    mutating func recordContact() { if let sentAt = ping?.sentAt { ping?.expiresAt = sentAt + Self.pingTimeout } }

    /// Records the answer to the ping, and returns the pings of clients that were waiting when it was sent.
    mutating func endPing(leader: LeaderHint, now: MonotonicTime) -> [ChannelPing] {
        recordLeader(leader, now: now)
        return ping.take()?.covered ?? []
    }

    // MARK: Changing nodes

    mutating func recordLeader(_ leader: LeaderHint, now: MonotonicTime) {
        leaderlessSince = leader.node == nil ? leaderlessSince ?? now : nil
    }

    /// Records whether the frames of a channel show a success or a failure. Returns true if the node has only failed
    /// for so long that the gateway should reconnect.
    mutating func recordAnswer(_ frames: RawSpan, now: MonotonicTime) -> Bool {
        guard mayChangeNodes, let isServed = try? Self.isServed(by: frames) else { return false }
        if isServed {
            failing = nil
            return false
        }
        let since = failing.flatMap { now - $0.last < Self.failureGap ? $0.since : nil } ?? now
        failing = (since, now)
        return now - since >= Self.failureTimeout
    }

    /// Whether the first frame shows that the node can serve clients. Nil if the frame shows neither, for example
    /// because it refuses only one identity or one request.
    private static func isServed(by frames: RawSpan) throws(ByteDecodingError) -> Bool? {
        guard case .frame(let header, let range, _) = FrameParser.next(in: frames) else { return nil }
        let body = frames.extracting(range)
        if header.kind == .connectionError {
            let code = try ConnectionErrorMessage(decoding: body).code
            return code == .notReady || code == .wrongCluster ? false : nil
        }
        guard header.kind == .response else { return nil }
        let response = try ClientResponseView(decoding: body)
        switch response.header.kind {
        case .notLeader, .attemptOutcomeUnknown: return false
        case .refused:
            let refusal = try Refusal(decoding: response.body)
            return refusal.code == .notReady && refusal.scope != .request ? false : nil
        default: return true
        }
    }

    /// Whether the node has known no leader for too long, and a new connection to the same address may reach another
    /// node.
    func shouldReconnect(now: MonotonicTime) -> Bool {
        mayChangeNodes && leaderlessSince.map { now - $0 >= Self.leaderlessTimeout } == true
    }
}
