internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdHTTP
package import LeaseholdSystem

/// Runs a ``GatewayCore`` with sockets, on one thread.
///
/// `serve` runs a gateway beside a node. It has a thread, a loop and connections of its own, so that HTTP clients
/// cannot delay the node.
package struct Gateway: ~Copyable {
    private var core: GatewayCore
    private let driver: SocketDriver
    private let currentCertificates: (@Sendable () -> HTTPCertificates)?
    private var nextReload = MonotonicTime.zero

    /// The listener's tag.
    private static var tag: Int { 0 }
    /// How often the certificates are replaced with the current ones.
    private static var reloadInterval: Nanoseconds { .seconds(1) }
    /// The memory for the buffers of connections, in bytes. The core refuses large responses at half of it.
    private static var bufferBudget: Int { 256 << 20 }
    /// How long a stopping gateway waits until the acquires of its callers are cancelled.
    private static var stopTimeout: Nanoseconds { .seconds(1) }

    /// Opens the port.
    package init(_ configuration: GatewayConfiguration) throws(GatewayError) {
        let listener = try Self.openListener(configuration.endpoint)
        var security: ListenerSecurity?
        var certificates: DialCertificates?
        if let first = configuration.certificates?() {
            security = ListenerSecurity(
                context: first.accepting, acceptsPlaintext: false, callers: .httpClients, maxHandshakes: 1_024)
            certificates = DialCertificates(first.dialing)
        }
        let settings = configuration.settings
        let client = try Self.makeClient(settings)
        driver = SocketDriver(try Self.makeLoop(configuration, listener, security), certificates, configuration)
        core = GatewayCore(settings, client: client, driver: driver)
        currentCertificates = configuration.certificates
    }

    private static func openListener(_ endpoint: Endpoint) throws(GatewayError) -> Listener {
        do throws(ListenError) { return try Listener(at: endpoint) } catch { throw .listen(error) }
    }

    private static func makeClient(_ settings: GatewaySettings) throws(GatewayError) -> ClientCore {
        do throws(SystemError) {
            return settings.makeClient(
                instance: try SystemRandom.next(), seed: try SystemRandom.next(), now: SystemClocks.monotonic)
        } catch { throw .system(error) }
    }

    private static func makeLoop(
        _ configuration: GatewayConfiguration, _ listener: consuming Listener, _ security: ListenerSecurity?
    ) throws(GatewayError) -> ConnectionLoop {
        let accepted = configuration.maxConnections + HTTPLimits.refusedConnections
        var limits = ConnectionLimits(maxOutputBytes: GatewayCore.maxOutputBytes)
        // The parser needs a whole line. The body of a caller that is not identified yet waits in the kernel.
        limits.maxInputBytes = HTTPLimits.headerBytes + 1
        limits.outputHighWatermark = GatewayCore.highWatermark
        limits.outputLowWatermark = GatewayCore.highWatermark / 4
        do throws(SystemError) {
            var loop = try ConnectionLoop(maxConnections: accepted + ClientMultiplexer.maxConnections)
            (loop.bufferBudget, loop.outputTimeout) = (bufferBudget, HTTPLimits.unreadTime)
            try loop.listen(
                listener, tag: tag, limits: limits, maxConnections: accepted, security: security, isShared: true)
            return loop
        } catch { throw .system(error) }
    }

    /// Lets a signal end the wait, so that ``run(while:)`` evaluates its condition.
    package mutating func watch(_ signals: borrowing SignalQueue) throws(SystemError) {
        try driver.loop.watch(signals, tag: 0)
    }

    /// Lets another thread end the wait, so that ``run(while:)`` evaluates its condition.
    package mutating func watch(_ wakeUp: WakeUp) throws(SystemError) { try driver.loop.watch(wakeUp, tag: 0) }

    /// Serves clients while the condition is true. Then cancels the acquires of callers, and returns.
    package mutating func run(while isRunning: () throws(SystemError) -> Bool) throws(SystemError) {
        while try isRunning() { try runTurn(until: nextReload) }
        driver.loop.stopListening()
        core.beginStop(SystemClocks.monotonic)
        let deadline = SystemClocks.monotonic + Self.stopTimeout
        while core.hasRequestsInFlight, SystemClocks.monotonic < deadline { try runTurn(until: deadline) }
        driver.loop.flush()
    }

    private mutating func runTurn(until limit: MonotonicTime) throws(SystemError) {
        if core.hasUnfinishedRequests { driver.loop.flush() }
        let deadline = min(core.deadline, limit)
        try driver.runTurn(until: deadline)
        let now = SystemClocks.monotonic
        core.holders.beginTurn(driver.loop.overload, now: now)
        core.handleClientEvents(driver.clients.events, used: driver.clients.usedClients, now)
        for event in driver.httpEvents { handle(event, now) }
        core.endTurn(now)
        driver.configuration.reportLoad(core.holders.load)
        driver.reportThrottled(core.takeThrottledNotice(), now: now)
        if now >= nextReload { reloadCertificate(now) }
    }

    private mutating func handle(_ event: LoopEvent, _ now: MonotonicTime) {
        switch event {
        case .accepted(let id, _): core.accept(id, from: driver.address(of: id), now)
        case .received(let id): core.receive(id, isAbandoned: driver.loop.isAbandoned(id), now)
        case .expiring(let id): core.retire(id, now)
        case .closed(let id, _): core.handleClose(of: id, unconsumed: driver.loop.unconsumedInput[id] ?? [], now)
        // A listener without TLS recognizes HTTP by the first bytes.
        case .unexpectedProtocol(let id, _, .http) where currentCertificates == nil: handle(.received(id), now)
        case .unexpectedProtocol(let id, _, let found):
            if found == .tls {
                driver.send(UnexpectedProtocol.tlsNotEnabledAlert, to: id)
            } else {
                core.accept(id, from: driver.address(of: id), now)
                let error = HTTPError(.tlsRequired, "this port accepts only TLS: use https://")
                core.refuse(id, error, now)
            }
            core.end(id, now)
            driver.close(id)
        case .handshakeFailed(let id, _, let failure): driver.reportRefusal(of: driver.address(of: id), "\(failure)")
        case .connected, .dialFailed, .readingPaused, .ready: break
        }
    }

    /// Uses the current certificates for new connections.
    private mutating func reloadCertificate(_ now: MonotonicTime) {
        guard let current = currentCertificates?() else { return nextReload = .never }
        nextReload = now + Self.reloadInterval
        driver.loop.replaceContext(current.accepting, ofListener: Self.tag)
        driver.certificates = DialCertificates(current.dialing)
    }
}
