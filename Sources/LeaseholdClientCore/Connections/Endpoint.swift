import LeaseholdBase

/// Identifies one dial of one endpoint, so that a report about an older dial is ignored.
package struct DialID: Hashable, Sendable {
    let slot: UInt32
    let dial: UInt32
}

/// An address of the cluster, one connection to it, and what is known of the node behind that connection.
struct Endpoint: Sendable {
    enum ConnectionState {
        case idle
        case dialing(since: MonotonicTime)
        /// The hello was sent, and the welcome has not arrived.
        case handshaking(ConnectionID, since: MonotonicTime)
        case open(ConnectionID)
    }

    struct PendingPing {
        var correlation: UInt64
        var sentAt: MonotonicTime
        /// When the connection is closed if there is no answer.
        var expiresAt: MonotonicTime
    }

    let address: String
    /// The address came from another node. The endpoint may be replaced when the table is full.
    let isDiscovered: Bool
    var state = ConnectionState.idle
    /// Counts dials, so that reports about older ones can be told apart.
    var dialGeneration: UInt32 = 0
    /// Failed dials and lost connections since the last answer.
    var dialFailures = 0
    /// How long the current dial may take, and then its hello.
    var dialTimeout = Nanoseconds.zero
    /// The endpoint is not dialed before this.
    var nextDialAt = MonotonicTime.zero
    var ping: PendingPing?
    var nextPingAt = MonotonicTime.zero
    /// When the last frame arrived.
    var lastReceivedAt = MonotonicTime.zero
    /// When the node last answered a hello, a ping or a request. Only that shows that both directions work: after a
    /// partition, TCP can stall one of them for half a minute while the node keeps sending the progress of watches.
    var lastAnsweredAt = MonotonicTime.zero
    /// The index of the effect that later bytes of this turn can be added to, or −1.
    var lastSendEffect = -1

    /// Where the newest connection has led, if the address is a name.
    var resolvedName: ResolvedName?
    /// Further addresses of the connected node, which other connections have revealed.
    var aliases: [String] = []
    var node: NodeID?
    /// The node that another one has reported at this address. No other node is accepted there.
    var expectedNode: NodeID?
    /// The client's identity, as the node has verified it for the current connection.
    var identity = ""
    /// The node is the leader, as reported by itself or by another node.
    var isLeader = false
    var breaker = CircuitBreaker()
    /// The path to the node while it is the leader.
    var directPath = DirectPath()

    /// The node has named another node as the leader.
    var knowsLeader = false
    /// No request is forwarded through the node before this.
    var forwardingPausedUntil = MonotonicTime.zero
    /// Failed attempts to forward, in a row.
    var forwardingFailures = 0
    /// Whether it has refused a renewal, and served no request since.
    var refusesRenewals = false

    /// Connections to the address have reached different nodes.
    var hasChangedNodes = false
    /// When the client reconnects because the node can neither serve nor forward requests.
    var reconnectAt = MonotonicTime.never
    /// The number of new connections in a row that have not helped.
    var reconnectCount = 0

    /// When a dial last failed, or a node last named its cluster.
    var triedAt: MonotonicTime?
    /// The node rejects the cluster ID in the hello. The next hello omits it, so that the node reports its own.
    var omitsClusterInHello = false

    /// Bytes of watched events that arrived over the connection, and how many of them were acknowledged.
    var watchBytesReceived: UInt64 = 0
    var watchBytesAcknowledged: UInt64 = 0

    init(address: String, isDiscovered: Bool) {
        self.address = address
        self.isDiscovered = isDiscovered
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

    var openConnection: ConnectionID? {
        if case .open(let connection) = state { return connection }
        return nil
    }

    var isIdle: Bool {
        if case .idle = state { return true }
        return false
    }

    /// When the dial began, while no connection is open yet.
    var connectingSince: MonotonicTime? {
        switch state {
        case .dialing(let since), .handshaking(_, let since): since
        case .idle, .open: nil
        }
    }
}
