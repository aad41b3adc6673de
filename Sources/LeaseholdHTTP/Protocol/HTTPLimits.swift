package import LeaseholdBase

/// The limits of the HTTP interface, each with the status for exceeding it.
package enum HTTPLimits {
    /// The request line and the header (``HTTPStatus/uriTooLong``, ``HTTPStatus/headerTooLarge``).
    package static let headerBytes = 16 << 10
    /// The fields of a header (``HTTPStatus/headerTooLarge``).
    package static let fields = 100
    /// The parameters of a query (``HTTPStatus/badRequest``).
    static let parameters = 64
    /// The body, without the framing of its chunks (``HTTPStatus/contentTooLarge``).
    package static let bodyBytes = 64 << 10
    /// The line before a chunk (``HTTPStatus/badRequest``).
    static let chunkLineBytes = 256
    /// Connections (``HTTPStatus/unavailable``).
    package static let connections = 10_000
    /// Connections beyond that limit, which get a response before they are closed.
    package static let refusedConnections = 64
    /// Identities with channels to the nodes. Another one replaces the one that is idle longest
    /// (``HTTPStatus/tooManyRequests`` if none is).
    package static let callers = 10_000
    /// How long an identity without requests keeps its channels.
    package static let identityIdleTime = Nanoseconds.seconds(60)
    /// Event streams of all callers (``HTTPStatus/tooManyRequests``).
    package static let streams = 1_000
    /// The bodies of all requests without a response (``HTTPStatus/tooManyRequests``).
    package static let allBodyBytes = 32 << 20
    /// Calls that collect several pages for one response (``HTTPStatus/tooManyRequests``).
    static let lists = 16
    /// The output that clients have not read. Large responses need room (``HTTPStatus/tooManyRequests``). Beyond the
    /// limit, connections of the caller with the most are closed.
    package static let unreadBytes = 128 << 20
    /// Checks of callers and reads of the status in flight. Further requests wait.
    package static let checks = 256
    /// The work of one turn, in bytes that are parsed or written: 20 ms with the most expensive input. Further requests
    /// wait.
    package static let workPerTurn = 256 << 10
    /// The bytes of events that one turn reads for the watches of all callers. They can grow sixfold in JSON. Further
    /// events wait.
    package static let watchedBytesPerTurn = workPerTurn / 8
    /// The work of a step of a connection, beside its bytes.
    package static let workPerStep = 256
    /// The work that a caller gets even beyond its share, for each connection with priority that a turn has read.
    package static let workPerRenewal = 2 << 10
    /// The time from the first byte of a request to its last (``HTTPStatus/requestTimeout``).
    package static let requestTime = Nanoseconds.seconds(30)
    /// How long a connection may stay idle between requests. Then it is closed. Clients that renew a lease every minute
    /// keep their connection.
    package static let idleTime = Nanoseconds.seconds(180)
    /// How long a renewal of waiting claims holds its response at most. Common proxies allow 30 s or more.
    package static let renewalWait = Nanoseconds.seconds(20)
    /// How long an event stream or a blocking acquire lasts while the server reaches no leader. The acquire gets
    /// ``HTTPStatus/unavailable``, or ``HTTPStatus/gatewayTimeout`` if there may be a claim.
    package static let leaderlessWait = Nanoseconds.seconds(3)
    /// The shortest TTL with which the lease of an HTTP client survives the failure of a node.
    package static let survivingTTL = Nanoseconds.seconds(5)
    /// How long a client may read none of its output. Then the connection is closed.
    package static let unreadTime = Nanoseconds.seconds(60)
}
