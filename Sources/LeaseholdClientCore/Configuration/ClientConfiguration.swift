package import LeaseholdBase
package import LeaseholdWire

/// The configuration of a ``ClientCore``. Only the endpoints are required.
package struct ClientConfiguration: Sendable {
    /// The addresses of nodes: `host:port`, `[v6]:port` or `unix:path`. The client discovers others.
    package var endpoints: [String]
    /// Whether nobody has chosen the endpoints. If nothing listens at them, there probably is no cluster to wait for.
    package var hasDefaultEndpoints = false
    /// The only cluster to use. Without one, the client uses the first that answers, and may move to its replacement.
    package var clusterID: ClusterID = .uninitialized
    /// How long a request may take if it has no timeout of its own.
    package var requestTimeout: Nanoseconds = .seconds(10)
    /// How long one attempt of a request may take. Most renewals of managed leases may take a fifth of their TTL.
    package var attemptTimeout: Nanoseconds = .seconds(1)
    /// How long a dial and its handshake may take. It doubles after each timeout, up to four times this value.
    package var dialTimeout: Nanoseconds = .seconds(1)
    /// While no leader is known, the next endpoint is dialed when one has not answered for this time. It doubles
    /// after each timeout of a dial.
    package var hedgeDelay: Nanoseconds = .milliseconds(100)
    /// The clock drift and the margin to assume, if they are stricter than the cluster's.
    package var validityRule = ValidityRule(driftPartsPerMillion: 0, margin: .zero)
    /// How long before the end of a managed lease its work is stopped, as by `leasehold run`. A later renewal no longer
    /// saves the work, so retries are planned for that moment. The validity of the lease is not affected.
    package var stopMargin = Nanoseconds.zero
    /// The limit on requests in flight, up to ``ClientLimits/requests``.
    package var maxConcurrentRequests = 1_024
    /// The limit on managed leases, up to ``ClientLimits/leases``.
    package var maxLeases = 10_000
    /// How many retries may be made at once, in addition to a tenth of all requests. Renewals, releases and cancels are
    /// not limited.
    package var retryBurst = 100
    /// Connects without waiting for the first request, and stays connected.
    package var connectsEagerly = false
    /// Always connects to the leader. Otherwise only a busy client does, and the others stay at any node, which forwards
    /// their requests.
    package var prefersLeader = false
    /// Whether the first dial goes to the first endpoint, instead of a random one.
    package var beginsAtFirstEndpoint = false
    /// Whether the first acquire waits for a ``ClusterSurvey``. A client with a ``clusterID`` needs none.
    package var surveysEndpoints = false
    /// Whether all other requests wait for that survey too, because the caller has already seen several clusters.
    package var surveysBeforeAnyRequest = false
    /// Keeps a connection to a second node while there are leases. After a failure of its node, the first renewal
    /// then needs no new connection, which takes long with TLS.
    package var keepsSpareConnection = false
    /// Completes requests before their timeout if all endpoints refuse the client's settings. Only requests that cannot
    /// have taken effect complete, and renewals and releases continue. Wrong ports always have this effect.
    package var failsWhenRefused = false
    /// Whether requests fail as soon as the nodes report an outage, instead of at their timeout. A gateway's callers
    /// retry by themselves, and give up silent attempts too early to learn the cause.
    package var failsDuringOutage = false
    /// The shortest TTL to expect of claims that callers renew themselves. While the client has no claims of its own, it
    /// replaces a dead connection as quickly as for a managed lease with this TTL.
    package var callerTTL: Nanoseconds?
    /// Whether a node counts as lagging while it is behind the position at which a watch has started. A client that
    /// watches for several callers must not assume that: one position from the future would affect all watches.
    package var trustsWatchPositions = true
    /// Whether a name leads all clients and nodes to the same machine, as in the simulator. The survey then treats names
    /// like IP addresses.
    package var hasUnambiguousNames = false
    /// After this many bytes of events for all watches together, further frames wait for the next turn. With a limit,
    /// the driver must read its sockets in every turn. With 0, it must call ``ClientCore/deliverWatchEvents(atMost:now:)``.
    package var watchedBytesPerTurn = Int.max

    /// Creates a configuration with default values for everything but the endpoints.
    package init(endpoints: [String]) { self.endpoints = endpoints }
}

/// The fixed delays and timeouts of a client.
enum ClientTiming {
    /// How long all endpoints must report another cluster before the client moves there. At least the timeout of a
    /// request applies.
    static let clusterChangeDelay: Nanoseconds = .seconds(10)
    /// The longest TTL of a managed claim while it waits: a waiter that has died blocks its lease for that time.
    static let waitingTTL: Nanoseconds = .seconds(15)
    /// The delay between attempts of a request.
    static let retryBackoff = Backoff(shortest: .milliseconds(10), longest: .milliseconds(500))
    /// The delay between dials of one endpoint.
    static let dialBackoff = Backoff(shortest: .milliseconds(20), longest: .seconds(1))
    /// The delay between pings that ask for the leader.
    static let leaderSearchBackoff = Backoff(shortest: .milliseconds(10), longest: .milliseconds(200))
    /// How long a node that serves watches may be silent, or know no leader, before another one is used. Nodes report
    /// every second.
    static let watchTimeout: Nanoseconds = .seconds(3)
    /// If a turn comes this much later than its deadline, the process was paused.
    static let pauseThreshold: Nanoseconds = .milliseconds(100)

    /// How long a renewal waits for a silent node before it tries another one. That leaves time for four attempts. More
    /// would add to the load of a cluster that is only slow.
    static func renewalAttemptTimeout(ttl: Nanoseconds) -> Nanoseconds { Swift.min(ttl / 5, .seconds(10)) }
}

/// The fixed limits of a client.
package enum ClientLimits {
    /// Requests in flight, with those that the client makes itself.
    package static let requests = 32_768
    /// With more requests in flight, releases wait for the leader instead of trying any node.
    package static let leaderlessRequests = 64
    /// Managed leases.
    package static let leases = 1_000_000
    /// Acquires that wait in a queue. They do not count as requests.
    package static let queuedAcquires = 16_384
    /// Endpoints, with discovered ones. A new one replaces a discovered one that is not in use.
    package static let endpoints = 32
    /// Claims in one renewal. More are renewed by several requests at the same time.
    package static let claimsPerRenewal = 1_000
    /// Attempts of one request that may still be answered. The outcome of an older one becomes unknown.
    package static let attemptsInFlight = 4
    /// How often a request may be redirected before the redirects count as retries.
    package static let freeRedirects = 4
    package static let maxTimeout = Nanoseconds.seconds(86_400)
    /// Request numbers from the lowest unanswered one on. Further commands wait. The cluster remembers at least as
    /// many.
    package static let sequenceWindow = 8_192
    /// Watches. A node serves as many on one connection.
    package static let watches = 1_000
    /// The client acknowledges watched events after this number of bytes.
    package static let pushReceiptBytes: UInt64 = 64 << 10
    /// Bytes for watches that wait for a later turn. A node that sends more ignores its window, and is disconnected.
    package static let watchBacklogBytes = 4 << 20
    /// Bytes sent in one turn. Further requests follow a millisecond later, so that a node can handle the renewals of a
    /// client with a million leases.
    package static let sentBytesPerTurn = 1 << 20
    /// Bytes that the driver buffers for one connection. This is more than the renewals of a million leases need at
    /// once. A node that leaves more unread is not reading.
    package static let connectionBufferBytes = 64 << 20

    /// The buffers of a connection to a node. The client reads answers even if much output is queued. Otherwise both
    /// sides could wait for the other to read.
    package static var connection: ConnectionLimits {
        var limits = ConnectionLimits(maxOutputBytes: connectionBufferBytes)
        limits.outputHighWatermark = limits.maxOutputBytes
        return limits
    }
}
