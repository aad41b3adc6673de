internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdHTTP
package import LeaseholdSystem

/// Serves HTTP clients through a client of the cluster, on one thread.
///
/// The gateway decides nothing about leases. ``ClientCore`` finds the leader, retries, and renews the claims of waiting
/// callers. `serve` runs a gateway beside a node. It has a thread, a loop and connections of its own, so that HTTP
/// clients cannot delay the node.
package struct Gateway: ~Copyable {
    let configuration: GatewayConfiguration
    let policy: HTTPOriginPolicy
    /// The nodes, for messages.
    let endpoints: String
    var loop: ClientLoop
    var metrics: HTTPMetrics

    /// Indexed by the slot of the connection.
    var connections: [GatewayConnection] = []
    var connectionCount = 0
    var streamCount = 0
    /// Indexed like the cores of the loop.
    var clients = [WaitingConnections()]
    var callers: CallerTable
    /// Clients that were shut down in this turn. Their last events arrive in the next one.
    var removedClients: [Int] = []
    /// Indices of clients that can be used again.
    var freeClients: [Int] = []
    /// Connections with more requests than one turn handles.
    var unfinished: [ConnectionID] = []
    /// The bytes of one response.
    var output: [UInt8] = []

    /// No timer of a call ends before this.
    var nextTimer = MonotonicTime.never

    private var folder: CertificateFolder?
    private var nextCheck = MonotonicTime.zero
    private var checkCount = 0

    /// The client with the identity of the gateway itself.
    static var ownClient: Int { 0 }
    /// Connections beyond the limit, which get a response before they are closed.
    private static var refusedConnections: Int { 64 }
    /// The listener's tag.
    private static var tag: Int { 0 }
    /// How often timeouts are checked.
    private static var checkInterval: Nanoseconds { .seconds(1) }
    /// After this many checks, event streams get a heartbeat.
    private static var checksPerHeartbeat: Int { 10 }
    /// How long a stopping gateway waits until the acquires of its callers are cancelled.
    private static var stopTimeout: Nanoseconds { .seconds(1) }
    /// The output of one connection. The longest response is a list whose values need escape sequences.
    static var maxOutputBytes: Int { 16 << 20 }

    /// Opens the port.
    package init(_ configuration: GatewayConfiguration) throws(GatewayError) {
        self.configuration = configuration
        endpoints = configuration.cluster.map(\.description).joined(separator: ",")
        policy = HTTPOriginPolicy(
            isEncrypted: configuration.certificateFolder != nil, knownHosts: configuration.hosts,
            trustedOrigin: configuration.trustedOrigin)
        callers = CallerTable(capacity: configuration.maxCallers)
        metrics = HTTPMetrics(version: configuration.version)
        let listener = try Self.openListener(configuration.endpoint)
        var security: ListenerSecurity?
        var credentials: DialCredentials?
        if let path = configuration.certificateFolder {
            do throws(TLSError) {
                let files = try CertificateFolder(path)
                folder = files
                security = ListenerSecurity(
                    context: try TLSContext(files, .accepting, .http), acceptsPlaintext: false, lane: .clients,
                    maxHandshakes: 1_024)
                credentials = try DialCredentials(folder: path)
            } catch { throw .tls(error) }
        }
        loop = try Self.makeLoop(configuration, listener, security, credentials)
    }

    private static func openListener(_ endpoint: Endpoint) throws(GatewayError) -> Listener {
        do throws(ListenError) { return try Listener(at: endpoint) } catch { throw .listen(error) }
    }

    /// Creates a client of the cluster.
    static func makeCore(_ configuration: GatewayConfiguration) throws(SystemError) -> ClientCore {
        var client = ClientConfiguration(endpoints: configuration.cluster.map(\.description))
        client.requestTimeout = configuration.requestTimeout
        client.trustsWatchPositions = false
        client.maxConcurrentRequests = configuration.maxConnections + refusedConnections
        return ClientCore(
            configuration: client, instance: ClientInstance(try SystemRandom.next()), seed: try SystemRandom.next(),
            now: SystemClocks.monotonic)
    }

    /// Creates the loop with the gateway's own client.
    private static func makeLoop(
        _ configuration: GatewayConfiguration, _ listener: consuming Listener, _ security: ListenerSecurity?,
        _ credentials: DialCredentials?
    ) throws(GatewayError) -> ClientLoop {
        let accepted = configuration.maxConnections + refusedConnections
        var limits = ConnectionLimits(maxOutputBytes: maxOutputBytes)
        limits.maxInputBytes = HTTPLimits.headerBytes + HTTPLimits.bodyBytes
        limits.outputHighWatermark = highWatermark
        limits.outputLowWatermark = highWatermark / 4
        do throws(SystemError) {
            var loop = try ClientLoop(
                maxConnections: accepted + configuration.maxNodeConnections, credentials: credentials)
            _ = loop.add(try makeCore(configuration))
            try loop.loop.listen(listener, tag: tag, limits: limits, maxConnections: accepted, security: security)
            return loop
        } catch { throw .system(error) }
    }

    /// The queued output of a connection above which its next request waits.
    static var highWatermark: Int { 256 << 10 }

    /// Lets a signal end the wait, so that ``run(while:)`` evaluates its condition.
    package mutating func watch(_ signals: borrowing SignalQueue) throws(SystemError) { try loop.watch(signals) }

    /// Lets another thread end the wait, so that ``run(while:)`` evaluates its condition.
    package mutating func watch(_ wakeUp: WakeUp) throws(SystemError) { try loop.watch(wakeUp) }

    /// Serves clients while the condition is true. Then cancels the acquires of callers, and returns.
    package mutating func run(while isRunning: () throws(SystemError) -> Bool) throws(SystemError) {
        while try isRunning() { try runTurn() }
        loop.loop.stopListening()
        let now = SystemClocks.monotonic
        for client in clients.indices {
            loop.cores[client].stopAcquiring(now: now)
            loop.scheduleTurn(of: client)
        }
        let deadline = now + Self.stopTimeout
        while loop.cores.contains(where: { $0.activeRequestCount > 0 }), SystemClocks.monotonic < deadline {
            nextCheck = min(nextCheck, deadline)
            try runTurn()
        }
        loop.flush()
    }

    private mutating func runTurn() throws(SystemError) {
        // Flush first: requests that are paused by backpressure can continue once their client has read its responses.
        if !unfinished.isEmpty { loop.flush() }
        let canContinue = unfinished.contains { loop.loop.queuedBytes(for: $0) <= Self.highWatermark }
        let mustCheck = connectionCount > 0 || callers.count > 0 || folder != nil
        try loop.runTurn(until: canContinue ? .zero : mustCheck ? min(nextCheck, nextTimer) : .never)
        // Read the clock after the data has arrived. A lease is valid from the time at which its request was sent.
        let now = SystemClocks.monotonic
        // Handle the results of requests first: a caller that has disconnected in the same turn may have got a lease.
        // Look up all callers before that, because a new request can reuse the slot of a completed one.
        var receivers: [ConnectionID?] = []
        for event in loop.coreEvents { receivers.append(clients[event.core].takeConnection(waitingFor: event.effect)) }
        let finishedClients = exchange(&removedClients, with: [])
        for (event, id) in zip(loop.coreEvents, receivers) { handle(event, for: id, now) }
        removeRefusedClients(now)
        freeClients += finishedClients
        for event in loop.connectionEvents { handle(event, now) }
        var waiting: [ConnectionID] = []
        swap(&waiting, &unfinished)
        for connection in waiting { continueRequests(of: connection, now) }
        if now >= nextTimer { handleTimers(now) }
        if now >= nextCheck { check(now) }
    }

    // MARK: Timeouts

    /// Ends connections that have taken too long.
    /// - Complexity: O(connections)
    private mutating func check(_ now: MonotonicTime) {
        nextCheck = now + Self.checkInterval
        checkCount += 1
        let isHeartbeatDue = checkCount % Self.checksPerHeartbeat == 0
        reloadCertificate()
        removeIdleClients(now)
        for slot in connections.indices {
            guard let id = connections[slot].id else { continue }
            let unreadBytes = loop.loop.queuedBytes(for: id)
            if unreadBytes == 0 || unreadBytes < connections[slot].unreadBytes { connections[slot].lastReadAt = now }
            connections[slot].unreadBytes = unreadBytes
            if now - connections[slot].lastReadAt > HTTPLimits.unreadTime {
                end(id, now)
                loop.loop.abort(id)
                continue
            }
            if connections[slot].stream != nil {
                if isHeartbeatDue { sendHeartbeat(to: id) }
            } else if !connections[slot].canBegin {
                continue
            } else if let start = connections[slot].requestBeganAt {
                guard now - start > HTTPLimits.requestTime else { continue }
                refuse(id, HTTPError(.requestTimeout, "request_timeout", "the request was not complete in time"), now)
            } else if now - connections[slot].idleSince > HTTPLimits.idleTime {
                end(id, now)
                loop.loop.close(id)
            }
        }
    }

    /// Uses changed certificate files for new connections. Files that cannot be used are ignored: they may be in the
    /// middle of a change, and the node reports them.
    private mutating func reloadCertificate() {
        guard let folder, let files = try? CertificateFolder(folder.path), files != folder,
            let context = try? TLSContext(files, .accepting, .http)
        else { return }
        self.folder = files
        loop.loop.replaceContext(context, ofListener: Self.tag)
    }
}
