package import LeaseholdBase
package import LeaseholdWire

/// The configuration of a ``ClientCore``. Only the endpoints are required.
package struct ClientConfiguration: Sendable {
    /// The addresses of nodes: `host:port`, `[v6]:port` or `unix:path`. The client discovers others.
    package var endpoints: [String]
    /// Whether the endpoints are the defaults, because the user has named none. If nothing listens at the default
    /// endpoints, there is probably no cluster to wait for.
    package var hasDefaultEndpoints = false
    /// The ID of the only cluster that the client may use. If it is uninitialized, the client uses the first cluster
    /// that answers, and may later move to a cluster that replaces it.
    package var clusterID: ClusterID = .uninitialized
    /// How long a request may take if it has no timeout of its own.
    package var requestTimeout: Nanoseconds = .seconds(10)
    /// How long one attempt of a request may take. Most renewals of managed leases use a fifth of their TTL instead.
    package var attemptTimeout: Nanoseconds = .seconds(1)
    /// How long a dial and its handshake may take. It doubles after each timeout, up to four times this value.
    package var dialTimeout: Nanoseconds = .seconds(1)
    /// How long the client waits for an endpoint to answer before it also dials the next one, while no leader is known.
    /// The delay doubles after each dial that times out.
    package var hedgeDelay: Nanoseconds = .milliseconds(100)
    /// The clock drift and the margin to assume, if they are stricter than the cluster's.
    package var validityRule = ValidityRule(driftPartsPerMillion: 0, margin: .zero)
    /// How long before the end of a managed lease the caller stops the work, as `leasehold run` does. A renewal after
    /// that moment comes too late for the work, so the client plans its retries to finish before it. The validity of
    /// the lease is not affected.
    package var stopMargin = Nanoseconds.zero
    /// The limit on requests in flight, up to ``ClientLimits/requests``.
    package var maxConcurrentRequests = 1_024
    /// The limit on managed leases, up to ``ClientLimits/leases``.
    package var maxLeases = 10_000
    /// How many retries the client may make in a burst. Beyond that, the retry budget allows one retry for every ten
    /// requests, and one per second. Renewals, releases and cancels are not limited.
    package var retryBurst = 100
    /// Connects without waiting for the first request, and stays connected.
    package var connectsEagerly = false
    /// Whether the client always connects to the leader. If false, the client connects to the leader only when it is
    /// busy. Otherwise it stays at any node, which forwards its requests.
    package var prefersLeader = false
    /// Whether the first dial goes to the first endpoint, instead of a random one.
    package var beginsAtFirstEndpoint = false
    /// Whether the first acquire waits for a ``ClusterSurvey``. A client with a ``clusterID`` needs none.
    package var surveysEndpoints = false
    /// Whether all requests wait for the survey, and not only acquires. A caller sets this if it has already seen
    /// several clusters at the endpoints.
    package var surveysBeforeAnyRequest = false
    /// Keeps a connection to a second node while there are leases. After a failure of its node, the first renewal
    /// then needs no new connection, which takes long with TLS.
    package var keepsSpareConnection = false
    /// Whether a caller's request also goes to a second node after a short silence. A gateway leaves that to its callers.
    package var sendsEarlyAttempts = false
    /// Whether requests fail before their timeout if all endpoints refuse the client's settings. Only requests that
    /// cannot have taken effect fail, and renewals and releases are still retried. If the refusal is about a wrong
    /// port, requests fail early even without this setting.
    package var failsWhenRefused = false
    /// Whether requests fail as soon as the nodes report an outage, instead of at their timeout. A gateway sets this.
    /// Its callers retry by themselves, and would abandon an unanswered attempt before its timeout could tell them the
    /// cause.
    package var failsDuringOutage = false
    /// The shortest TTL to expect for claims that callers renew themselves, as the callers of a gateway do. While the
    /// client has no claims of its own, it replaces a dead connection as quickly as if it held a managed lease with
    /// this TTL.
    package var callerTTL: Nanoseconds?
    /// Whether the client trusts that the position at which a watch starts exists. If so, a node that is behind that
    /// position counts as lagging, and all watches move to another node. A client that watches for several callers sets
    /// this to false. Otherwise one caller could disturb all watches by passing a position from the future.
    package var trustsWatchPositions = true
    /// Whether a name leads all clients and nodes to the same machine, as in the simulator. The survey then treats names
    /// like IP addresses.
    package var hasUnambiguousNames = false
    /// How many bytes of events one turn delivers, for all watches together. Further frames wait for the next turn. If
    /// there is a limit, the driver must read its sockets in every turn. If the limit is 0, the driver must call
    /// ``ClientCore/deliverWatchEvents(atMost:now:)`` to get any events.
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
    /// The limit on requests in flight, including those that the client makes itself.
    package static let requests = 32_768
    /// While no leader is known, releases are sent to any node only if at most this many requests are in flight. With
    /// more, they wait for a leader, because thousands of requests would keep the nodes from electing one.
    package static let leaderlessRequests = 64
    /// The limit on managed leases.
    package static let leases = 1_000_000
    /// The limit on acquires that wait in a queue. They do not count towards the limit on requests.
    package static let queuedAcquires = 16_384
    /// The limit on endpoints, including discovered ones. At the limit, a new endpoint replaces a discovered endpoint
    /// that is not in use.
    package static let endpoints = 32
    /// The limit on claims in one renewal request. If more are due, the client sends several requests at the same time.
    package static let claimsPerRenewal = 1_000
    /// The limit on unanswered attempts that the client tracks for one request. Another attempt displaces the oldest
    /// one, whose outcome becomes unknown.
    package static let attemptsInFlight = 4
    /// How often a request may be redirected before the redirects count as retries.
    package static let freeRedirects = 4
    package static let maxTimeout = Nanoseconds.seconds(86_400)
    /// How many request numbers may be in use, counted from the lowest unanswered one. Further commands wait. The
    /// cluster remembers the outcomes of at least this many commands.
    package static let sequenceWindow = 8_192
    /// The limit on watches. A node serves the same number on one connection.
    package static let watches = 1_000
    /// The client acknowledges watched events after this number of bytes.
    package static let pushReceiptBytes: UInt64 = 64 << 10
    /// The limit on received watch bytes that wait for a later turn. A node can exceed it only by ignoring its flow
    /// control window, so the client then closes the connection.
    package static let watchBacklogBytes = 4 << 20
    /// The limit on bytes that one turn sends. Further requests follow a millisecond later, so that a node can handle
    /// the renewals of a client with a million leases.
    package static let sentBytesPerTurn = 1 << 20
    /// The limit on output bytes that the driver buffers for one connection. It is more than the renewals of a million
    /// leases need at once, so it is reached only if the node has stopped reading.
    package static let connectionBufferBytes = 64 << 20

    /// The buffers of a connection to a node. The client reads answers even if much output is queued. Otherwise both
    /// sides could wait for the other to read.
    package static var connection: ConnectionLimits {
        var limits = ConnectionLimits(maxOutputBytes: connectionBufferBytes)
        limits.outputHighWatermark = limits.maxOutputBytes
        return limits
    }
}
