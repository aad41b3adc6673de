import LeaseholdBase
import LeaseholdWire

/// An address of the cluster, one connection to it, and what is known of the node behind that connection.
///
///     idle ──beginDial──▶ dialing ──beginHandshake──▶ handshaking ──open──▶ open
///      ▲                     │                            │                  │
///      └─────────────────────┴────────── end ─────────────┴──────────────────┘
struct PooledEndpoint: Sendable {
    enum State {
        case idle
        case dialing(since: MonotonicTime)
        /// The hello was sent, and the welcome has not arrived.
        case handshaking(ConnectionID, since: MonotonicTime)
        case open(ConnectionID)
    }

    /// A ping that was not answered yet.
    struct PendingPing {
        let correlation: UInt64
        let sentAt: MonotonicTime
        /// When the connection is closed if there is no answer.
        var expiresAt: MonotonicTime
    }

    let address: String
    /// Whether the address came from a node, and not from the configuration. A full pool may replace such an endpoint.
    let isDiscovered: Bool
    private(set) var state = State.idle

    /// Changes with each dial and each end, so that reports about older dials can be told apart.
    private(set) var dialGeneration: UInt32 = 0
    /// Failed dials and lost connections since the last answer.
    private(set) var dialFailures = 0
    /// How long the current dial may take. Its handshake may take as long again.
    private(set) var dialTimeout = Nanoseconds.zero
    /// The endpoint is not dialed before this.
    private(set) var nextDialAt = MonotonicTime.zero

    private(set) var ping: PendingPing?
    /// The node is not asked for the leader again before this.
    private(set) var nextPingAt = MonotonicTime.zero
    /// When the last frame arrived.
    private(set) var lastReceivedAt = MonotonicTime.zero
    /// When the node last answered a hello, a ping or a request. Only that shows that both directions work: after a
    /// partition, TCP can stall one of them for half a minute while the node keeps sending the progress of watches.
    private(set) var lastAnsweredAt = MonotonicTime.zero

    /// The node that the newest connection has reached.
    private(set) var node: NodeID?
    /// Whether connections to the address have reached different nodes.
    private(set) var hasChangedNodes = false
    /// The node that another one has reported at this address. No other node is accepted there.
    private(set) var expectedNode: NodeID?
    /// The client's identity, as the node has verified it for the current connection.
    private(set) var identity = ""
    /// Where the newest connection has led, if the address is a name.
    private(set) var resolvedName: ResolvedName?
    /// Further addresses of the connected node, which other connections have revealed.
    private(set) var aliases: [String] = []

    /// When a dial last failed, or a node last named its cluster.
    private(set) var triedAt: MonotonicTime?
    /// Whether the next hello names no cluster. A node of another cluster then reports its own, instead of refusing.
    private(set) var omitsClusterInHello = false

    /// The position of the effect to which later bytes of this turn can be added.
    private var openSendEffect: Int?

    /// When the node was last deposed as the leader, or overtaken by an early attempt. It may be dead until it answers again.
    var suspectedAt = MonotonicTime.zero
    var breaker = CircuitBreaker()
    /// How well the node works as the leader of this client.
    var directPath = DirectPath()
    /// How well the node works as a follower that forwards requests.
    var forwarding = Forwarding()
    var reconnection = Reconnection()
    var watchReceipts = WatchReceipts()

    init(address: String, isDiscovered: Bool) {
        self.address = address
        self.isDiscovered = isDiscovered
    }

    /// Creates a discovered endpoint in the row of another one.
    init(address: String, replacing old: borrowing PooledEndpoint) {
        assert(old.isIdle && old.isDiscovered, "only an unused endpoint is replaced")
        self.init(address: address, isDiscovered: true)
        dialGeneration = old.dialGeneration &+ 1
    }

    /// The address to which the newest connection has led.
    var reachedAddress: String { resolvedName?.reachedAddress ?? address }

    /// The connection, open or in its handshake.
    var connection: ConnectionID? {
        switch state {
        case .handshaking(let connection, _), .open(let connection): connection
        case .idle, .dialing: nil
        }
    }

    var openConnection: ConnectionID? { if case .open(let connection) = state { connection } else { nil } }
    var isOpen: Bool { if case .open = state { true } else { false } }
    var isIdle: Bool { if case .idle = state { true } else { false } }
    var isDialing: Bool { if case .dialing = state { true } else { false } }

    /// When the current dial or handshake began. Nil in the other states.
    var connectingSince: MonotonicTime? {
        switch state {
        case .dialing(let since), .handshaking(_, let since): since
        case .idle, .open: nil
        }
    }

    /// Whether the connection is open, and no ping waits for its answer.
    var canPing: Bool { isOpen && ping == nil }

    // MARK: The connection

    mutating func beginDial(timeout: Nanoseconds, now: MonotonicTime) {
        assert(isIdle, "an endpoint has one connection")
        state = .dialing(since: now)
        dialTimeout = timeout
        dialGeneration &+= 1
    }

    mutating func beginHandshake(over connection: ConnectionID, resolved: ResolvedName?, now: MonotonicTime) {
        assert(isDialing, "a handshake follows a dial")
        state = .handshaking(connection, since: now)
        resolvedName = resolved
        aliases = []
        watchReceipts = WatchReceipts()
    }

    mutating func open(_ connection: ConnectionID, _ welcome: ServerHello, now: MonotonicTime) {
        assert(self.connection == connection && !isOpen, "the welcome ends the handshake")
        state = .open(connection)
        if let node, node != welcome.node { hasChangedNodes = true }
        node = welcome.node
        identity = welcome.identity
        nextPingAt = now
        forwarding.recordNewConnection()
    }

    /// Ends a handshake that has reached a node to which the client is already connected. That is no failure.
    mutating func endAsDuplicate(of node: NodeID?) {
        assert(connection != nil && !isOpen, "a duplicate is found in its handshake")
        state = .idle
        self.node = node
        openSendEffect = nil
    }

    /// Records that the connection has ended, or that the dial has failed.
    mutating func end(now: MonotonicTime) {
        if !isOpen {
            triedAt = now
            // Another node may have taken over a configured address. The client must be able to start there again.
            if !isDiscovered { expectedNode = nil }
        }
        dialFailures += 1
        forwarding.recordLeaderKnown(false)
        reconnection.cancel()
        abandonConnection()
    }

    /// Forgets the connection or the dial, without counting a failure.
    mutating func abandonConnection() {
        state = .idle
        dialGeneration &+= 1
        ping = nil
        openSendEffect = nil
    }

    mutating func pauseDials(until time: MonotonicTime) { nextDialAt = time }

    /// Lets the endpoint be dialed at once, because its address has worked for another connection.
    mutating func forgiveDialFailures() {
        dialFailures = 0
        nextDialAt = .zero
        reconnection.forgetAttempts()
    }

    // MARK: Sending

    /// Sends the bytes after an offset in the context. Adjacent bytes become one effect.
    mutating func queueSend(from start: Int, _ context: inout ClientContext) {
        guard let connection else { return }
        let end = context.outgoing.count
        if let last = openSendEffect, last < context.effects.count,
            case .send(connection, let range) = context.effects[last],
            range.upperBound == start
        {
            context.effects[last] = .send(connection, range.lowerBound..<end)
        } else {
            openSendEffect = context.effects.count
            context.effects.append(.send(connection, start..<end))
        }
    }

    /// Lets later bytes begin a new effect.
    mutating func finishSends() { openSendEffect = nil }

    // MARK: Liveness

    /// Records that a frame has arrived.
    /// - Parameters:
    ///   - isAnswer: False for a frame that the node sends without a request.
    ///   - pingTimeout: The time that a pending ping gets at least, now that the connection is known to work.
    mutating func recordFrame(isAnswer: Bool, pingTimeout: Nanoseconds, now: MonotonicTime) {
        lastReceivedAt = now
        if isAnswer { lastAnsweredAt = now }
        if let ping { self.ping?.expiresAt = Swift.max(ping.expiresAt, ping.sentAt + pingTimeout) }
    }

    /// Records the answer to a request, whatever it says.
    mutating func recordAnswer() {
        breaker.recordSuccess()
        dialFailures = 0
    }

    mutating func recordPing(_ ping: PendingPing) {
        assert(canPing, "an open connection has one ping at a time")
        self.ping = ping
    }

    /// Records the answer to a ping. Returns false if no such ping is pending.
    mutating func recordPong(_ correlation: UInt64) -> Bool {
        guard ping?.correlation == correlation else { return false }
        ping = nil
        dialFailures = 0
        return true
    }

    mutating func schedulePing(at time: MonotonicTime) { nextPingAt = time }

    // MARK: The node and its cluster

    mutating func expect(_ node: NodeID?) { expectedNode = node }

    /// Records a further address of the connected node. Returns false if it was known, or if there is no room.
    mutating func addAlias(_ address: String) -> Bool {
        guard address != reachedAddress, !aliases.contains(address), aliases.count < AddressRotation.maxAddresses
        else { return false }
        aliases.append(address)
        return true
    }

    /// Records that the node has named its cluster.
    /// - Parameter isServing: Whether that is the client's cluster, and the node knows a leader.
    mutating func recordCluster(isServing: Bool, now: MonotonicTime) {
        triedAt = now
        if isServing { omitsClusterInHello = false }
    }

    mutating func omitClusterInHello() { omitsClusterInHello = true }

    /// Lets the endpoint count as not tried, until a dial fails or a node names its cluster.
    mutating func forgetTrial() { triedAt = nil }

    /// Forgets the node, because the client has moved to another cluster.
    mutating func forgetNode() {
        node = nil
        expectedNode = nil
        omitsClusterInHello = false
        forwarding.recordLeaderKnown(false)
    }
}

/// Whether a follower is a usable way to the leader.
struct Forwarding: Sendable {
    /// After a forwarded request has timed out, its follower is not used for this time.
    private static let pauseAfterTimeout = Nanoseconds.seconds(1)

    /// Whether the node has named another node as the leader.
    private(set) var knowsLeader = false
    /// No request is forwarded through the node before this.
    private(set) var pausedUntil = MonotonicTime.zero
    /// Failed attempts to forward, in a row.
    private var failures = 0
    private var hasRefusedRenewal = false

    /// Whether the node has failed to forward a request or refused a renewal, and has served no request since.
    var hasFailed: Bool { failures > 0 || hasRefusedRenewal }

    mutating func recordLeaderKnown(_ isKnown: Bool) { knowsLeader = isKnown }

    mutating func recordNewConnection() {
        pausedUntil = .zero
        failures = 0
    }

    /// Pauses forwarding, for longer after each failure.
    mutating func recordFailure(isTimeout: Bool, now: MonotonicTime, _ random: inout RandomSource) {
        failures += 1
        let delay = ClientTiming.leaderSearchBackoff.delay(afterFailures: failures, &random)
        pausedUntil = now + Swift.max(isTimeout ? Self.pauseAfterTimeout : .milliseconds(1), delay)
    }

    mutating func recordRefusedRenewal() { hasRefusedRenewal = true }

    mutating func recordSuccess() {
        failures = 0
        hasRefusedRenewal = false
    }
}

/// The plan to replace a connection whose node can neither serve nor forward requests. Behind a load balancer, the next
/// connection to the same address may reach a better node.
struct Reconnection: Sendable {
    /// Nil while no replacement is planned.
    private(set) var dueAt: MonotonicTime?
    /// The new connections in a row that have not helped.
    private(set) var attempts = 0

    mutating func schedule(at time: MonotonicTime) { dueAt = time }
    mutating func cancel() { dueAt = nil }
    mutating func countAttempt() { attempts += 1 }
    mutating func forgetAttempts() { attempts = 0 }
}

/// Counts the bytes of watched events on a connection. A node sends more only after the client has acknowledged them.
struct WatchReceipts: Sendable {
    private var received: UInt64 = 0
    private var acknowledged: UInt64 = 0

    mutating func record(byteCount: Int) { received += UInt64(byteCount) }

    /// Returns the total to acknowledge, if at least so many bytes were not acknowledged yet.
    mutating func takeAcknowledgement(atLeast minimum: UInt64) -> UInt64? {
        guard received - acknowledged >= minimum else { return nil }
        acknowledged = received
        return received
    }
}
