package import LeaseholdBase
import LeaseholdWire

/// A client without I/O: it decides what to send to which node and when, and which leases the client holds.
///
/// A driver owns the sockets and the clock. In each turn it reports events (``connected(_:_:resolved:proof:now:)``,
/// ``received(_:_:now:)``, ``closed(_:now:)`` and others), submits requests, and calls ``endTurn(now:)`` once. Then it
/// performs ``effects`` in order, and calls ``clearEffects()``. The next turn starts at ``deadline`` at the latest.
///
///     var core = ClientCore(configuration: …, instance: …, seed: …, now: clock())
///     let acquire = Acquire(name: "jobs/nightly", holder: "host:1", ttl: .seconds(15))
///     let request = try core.acquire(acquire, isManaged: true, now: clock())
///     core.endTurn(now: clock())
///     var next = 0
///     while next < core.effects.count { perform(core.effects[next]); next += 1 }
///     core.clearEffects()
///
/// Requests may be submitted while effects are performed: effects are only appended. The driver reads the clock after
/// it has received the bytes of an event, and before it sends the bytes of a turn. The clock must count time in
/// suspension. The validity of leases depends on both (trap 67).
///
/// Each part of the state belongs to a component that knows nothing of requests and leases elsewhere: ``ClusterView``,
/// ``ConnectionPool``, ``EndpointFailures``, ``RequestTable``, ``LeaseTable`` and ``WatchTable``. The core defines the order of a
/// turn, and passes on what concerns several of them. To learn how the client works, read these four files:
///
/// - `RequestTable.swift`: the phases of a request, and what moves it between them.
/// - `ClientCore+Attempts.swift`: why a request waits, and when it is repeated or given up.
/// - `ConnectionPool+Routing.swift`: to which node the next attempt goes.
/// - `ClientCore+Dialing.swift`: which connections exist, and when another one is opened.
package struct ClientCore: Sendable {
    /// When the next turn is due, as of the last ``endTurn(now:)``.
    package internal(set) var deadline = MonotonicTime.never
    /// Identifies this run of the client to the cluster. It changes if a copy of the process uses it too.
    package internal(set) var instance: ClientInstance
    /// Whether an acquire was submitted since the last ``setNonce(_:)``.
    package internal(set) var needsNonce = false
    private(set) var nonce: UInt64?
    /// A node's warning that the certificate or credential of the newest connection will soon expire.
    package internal(set) var warning: String?
    /// The identity of this client, as a node has last named it. Empty before that, and for an anonymous client.
    package internal(set) var identity = ""

    let configuration: ClientConfiguration
    /// The output of the turn. Hot loops in other modules read it here: a `package` getter is not inlined, so calling it
    /// on an element of an array copies the whole core.
    package internal(set) var context: ClientContext
    var cluster: ClusterView
    /// The only cluster that the client may use. Nil if the endpoints decide.
    var pinnedCluster: ClusterID?
    var survey: ClusterSurvey
    var clusterReports = ClusterReports()
    var connections: ConnectionPool
    var failures: EndpointFailures
    var requests: RequestTable
    var earlyAttempts = EarlyAttemptBudget()
    var leases: LeaseTable
    /// The queued claims that nodes have reported as granted since the last turn. Never iterated.
    var grantNotices: [ClaimID: GrantNotice] = [:]
    var watches: WatchTable
    var watchBacklog = WatchBacklog()

    /// Whether the client still accepts acquires.
    var isAcquiring = true
    var isShutDown = false
    /// Whether the client needs no connection until its next renewal. That spreads the dials after a node has failed.
    var connectsOnDemand = false
    /// Whether the last acquire that could wait has ended without a grant.
    var hasLastWaitFailed = false
    /// Whether the last turn had more to send than its limit allows.
    var hasUnsentRequests = false

    /// Creates a client without connections. The caller draws the instance and the seed at random.
    package init(configuration: ClientConfiguration, instance: ClientInstance, seed: UInt64, now: MonotonicTime) {
        self.configuration = configuration
        self.instance = instance
        context = ClientContext(seed: seed, now: now)
        context.watchAllowance = configuration.watchedBytesPerTurn
        cluster = ClusterView(configuration)
        if configuration.clusterID != .uninitialized { pinnedCluster = configuration.clusterID }
        survey = ClusterSurvey(configuration)
        connections = ConnectionPool(configuration, instance: instance, &context.random)
        requests = RequestTable(configuration, now: now)
        failures = EndpointFailures(configuration)
        leases = LeaseTable(configuration)
        watches = WatchTable(configuration)
    }

    // MARK: The turn

    /// Ends the turn of the driver: handles everything that is due, and sends requests.
    /// - Complexity: O(requests sent + endpoints), and O(leases) when the timer of a lease is due.
    package mutating func endTurn(now: MonotonicTime) {
        guard !isShutDown else { return }
        followGrantNotices(now: now)
        // One timer can make another one due at once. For example, an attempt that times out can start the next renewal.
        for _ in 0..<4 {
            advance(to: now)
            handleWatchBacklog()
            if context.now >= requests.nextDeadline { handleRequestTimers() }
            maintainConnections()
            if context.now < requests.nextDeadline, context.now < leases.nextDeadline { break }
        }
        if survey.isRunning { survey.continueRound(for: cluster, &context) }
        giveUpIfOutageWasReported()
        sendRequests()
        maintainQuietConnections()
        let handledUntil = watchBacklog.first?.arrival.time ?? context.now
        if let endpoint = watches.maintain(handledUntil: handledUntil, &connections, &context) {
            disconnect(endpoint, at: context.now)
        }
        connections.finishSends()
        deadline = Swift.max(nextDeadline, context.now + Nanoseconds(1))
    }

    private var nextDeadline: MonotonicTime {
        if hasWatchBacklog, configuration.watchedBytesPerTurn > 0 { return context.now }
        var next = Swift.min(requests.nextDeadline, leases.nextDeadline, survey.deadline(now: context.now))
        next = Swift.min(next, nextConnectionDeadline, watches.nextDeadline(connections, now: context.now))
        return hasUnsentRequests ? Swift.min(next, context.now + .milliseconds(1)) : next
    }

    /// Gives the client a number from the system's random source, for the acquires that it sends next.
    ///
    /// Everything in memory may be copied with the process, as in the snapshot of a serverless function. So only a number
    /// that is drawn after an acquire has begun tells the copies apart. As in the wire format, zero stands for no nonce.
    package mutating func setNonce(_ nonce: UInt64) {
        self.nonce = nonce == 0 ? nil : nonce
        needsNonce = false
    }

    /// Tells the client the time, without any other event.
    package mutating func tick(now: MonotonicTime) { advance(to: now) }

    /// Advances the time. Leases that have expired are lost before the events of the turn are handled: an answer that
    /// was read late does not revive a lease.
    mutating func advance(to time: MonotonicTime) {
        context.advance(to: time)
        if context.now >= leases.nextDeadline { handleLeaseTimers() }
    }

    /// Forgets the effects that the driver has performed, and keeps the memory.
    package mutating func clearEffects() {
        context.clearOutput()
        context.watchAllowance = configuration.watchedBytesPerTurn
        connections.finishSends()
    }

    /// Completes all requests, loses all leases and closes all connections. Afterwards nothing can be submitted.
    ///
    /// Leases are not released. A caller that wants that releases them first, and waits for the answers.
    package mutating func shutDown(now: MonotonicTime) {
        advance(to: now)
        guard !isShutDown else { return }
        isShutDown = true
        for index in leases.indices where leases[index].isManaged { leases.lose(index, .shutDown, &context) }
        for index in requests.indices where requests.isActive(index) {
            if requests[index].kind.isInternal {
                requests.remove(index)
            } else {
                giveUp(index, .shutDown)
            }
        }
        connections.closeAll(&context)
        survey.cancelRound(&context)
        watches.removeAll()
        watchBacklog = WatchBacklog()
        requests.stopTimers()
        leases.clearDeadline()
        deadline = .never
    }
}
