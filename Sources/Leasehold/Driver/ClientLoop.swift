package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdSystem
internal import LeaseholdWire

/// An event loop for client cores and their sockets, on one thread. The SDK, the command line and `bench` use it.
///
/// The loop moves bytes, waits and reads the clock. All decisions are in each ``ClientCore``. Its owner submits
/// requests to ``cores``, calls ``scheduleTurn(of:)`` for them, then ``runTurn(until:)``, and handles ``coreEvents``.
///
/// ```swift
/// var loop = try ClientLoop(maxConnections: 16)
/// let core = loop.add(ClientCore(…))
/// let request = try loop.cores[core].get(name: "jobs/nightly", now: SystemClocks.monotonic)
/// loop.scheduleTurn(of: core)
/// while … {
///     try loop.runTurn(until: deadline)
///     for event in loop.coreEvents { … }
/// }
/// ```
package struct ClientLoop: ~Copyable {
    /// An effect of a core that its owner handles.
    package struct CoreEvent: Sendable {
        /// The index of the core.
        package let core: Int
        /// `completed`, `leaseChanged`, `watchUpdated` or `clusterChanged`.
        package let effect: ClientEffect
    }

    /// The core that a connection belongs to.
    private struct Owner {
        var connection: ConnectionID
        var core: Int
        var endpoint: DialID
    }

    /// The clients. Call ``scheduleTurn(of:)`` after each change.
    package var cores: [ClientCore] = []
    /// The events of the last turn, in order. Ranges in them are valid until the next turn.
    package private(set) var coreEvents: [CoreEvent] = []

    /// How new connections prove who the clients are. Nil: they do not use TLS.
    package var certificates: DialCertificates?
    /// The secret that identifies the clients instead of a certificate, if there is one.
    private var credential: CredentialFile?
    /// Logs a warning about the client's certificate or credential. It must not block.
    package var warn: (LeaseClient.Event) -> Void = { StandardStream.error.writeNonblocking("leasehold: \($0)\n") }
    private var nextExpiryWarning = MonotonicTime.zero
    private var nextFileWarning = MonotonicTime.zero
    /// The sockets.
    package var loop: ConnectionLoop
    /// Ends a long wait on time, even if the machine was suspended: the loss of a lease must be reported at once (trap
    /// 67).
    private let timer: MonotonicTimer
    private var timerDeadline = MonotonicTime.never
    /// Replaces the kernel's sockets, if present.
    private var environment: EnvironmentLink?
    private var events: [LoopEvent] = []
    /// Indexed by the slot of the connection.
    private var owners: [Owner?] = []
    /// The connections of each core. Some may have ended.
    private var connections: [[ConnectionID]] = []
    private var schedule = ClientSchedule()
    /// How many effects of each core have been performed in this turn.
    private var performedEffects: [Int] = []
    /// The cores that took part in the last turn. Their effects are cleared in the next one.
    private var usedCores: [Int] = []

    /// Creates a loop without clients.
    /// - Parameters:
    ///   - maxConnections: The limit on connections of all clients together.
    ///   - certificates: How the clients prove who they are. Nil: they connect without TLS.
    ///   - credential: A secret that identifies the clients instead of a certificate.
    ///   - environment: A simulated clock and network, which replace the kernel's.
    package init(
        maxConnections: Int, certificates: DialCertificates? = nil, credential: CredentialFile? = nil,
        in environment: (any ClientEnvironment)? = nil
    ) throws(SystemError) {
        var loop = try ConnectionLoop(maxConnections: maxConnections)
        var link: EnvironmentLink?
        if let environment {
            let wakeUp = try WakeUp()
            try loop.watch(wakeUp, tag: 1)
            environment.attach(wakeUp)
            link = EnvironmentLink(environment: environment, wakeUp: wakeUp)
        }
        let timer = try MonotonicTimer()
        try loop.watch(timer, tag: Self.timerTag)
        self.timer = timer
        self.certificates = certificates
        self.credential = credential
        self.loop = loop
        self.environment = link
    }

    private static var timerTag: Int { 2 }

    private var now: MonotonicTime { environment?.environment.now ?? SystemClocks.monotonic }

    /// Adds a client, and returns its index in ``cores``.
    package mutating func add(_ core: ClientCore) -> Int {
        cores.append(core)
        connections.append([])
        performedEffects.append(0)
        scheduleTurn(of: cores.count - 1)
        return cores.count - 1
    }

    /// Leaves the simulated environment, which then no longer waits for this client.
    package mutating func leaveEnvironment() { environment = nil }

    /// Lets a core take part in the next turn.
    package mutating func scheduleTurn(of core: Int) { schedule.schedule(core) }

    // MARK: Other sources of events

    /// Lets a wake-up end the wait of ``runTurn(until:)``.
    package mutating func watch(_ wakeUp: WakeUp) throws(SystemError) { try loop.watch(wakeUp, tag: 0) }

    /// Lets a signal end the wait of ``runTurn(until:)``. The owner takes it from the queue.
    package mutating func watch(_ signals: borrowing SignalQueue) throws(SystemError) {
        try loop.watch(signals, tag: 0)
    }

    /// Ignores signals from now on. A signal that nobody takes would end every wait.
    package mutating func stopWatching(_ signals: borrowing SignalQueue) { loop.unwatch(signals) }

    /// Lets a message end the wait of ``runTurn(until:)``. The owner receives it.
    package mutating func watch(_ channel: borrowing MessageChannel) throws(SystemError) {
        try loop.watch(channel, tag: 0)
    }

    /// Ignores a channel from now on. A channel whose other end is closed would end every wait.
    package mutating func stopWatching(_ channel: borrowing MessageChannel) { loop.unwatch(channel) }

    // MARK: Turns

    /// Sends what is ready, waits for the next event or the deadline, and handles it.
    ///
    /// If ``coreEvents`` is not empty after sending, the function returns without waiting.
    package mutating func runTurn(until limit: MonotonicTime) throws(SystemError) {
        coreEvents.removeAll(keepingCapacity: true)
        let start = now
        for core in usedCores {
            // Calls since the last turn may have had effects at once, for example an abandoned request.
            performEffects(of: core, now: start)
            cores[core].clearEffects()
            performedEffects[core] = 0
        }
        usedCores.removeAll(keepingCapacity: true)

        endTurns(now: start)
        guard coreEvents.isEmpty else { return loop.flush() }
        let deadline = min(limit, schedule.deadline)
        if let environment { return try waitForEvents(in: environment, until: deadline) }
        try setTimer(deadline, now: start)
        try loop.wait(until: deadline, into: &events)
        let now = SystemClocks.monotonic
        for event in events { handle(event, now: now) }
        endTurns(now: now)
        loop.flush()
    }

    /// Sets the timer for waits of more than a second. An earlier deadline stays, so that the timer is rarely set.
    private mutating func setTimer(_ deadline: MonotonicTime, now: MonotonicTime) throws(SystemError) {
        if timerDeadline <= now {
            timerDeadline = .never
            try timer.set(.never)
        }
        guard deadline < timerDeadline, deadline - now > .seconds(1) else { return }
        timerDeadline = deadline
        try timer.set(deadline)
    }

    /// Sends queued bytes, before the owner ends.
    package mutating func flush() { loop.flush() }

    private mutating func endTurns(now: MonotonicTime) {
        schedule.scheduleDue(now: now)
        while let core = schedule.takeNext() {
            if cores[core].isSurveying {
                cores[core].surveyAddresses(loop.addresses(behind: cores[core].configuredAddresses))
            }
            if cores[core].needsNonce, environment == nil {
                cores[core].setNonce((try? SystemRandom.next()) ?? now.rawValue)
            }
            cores[core].endTurn(now: now)
            schedule.setDeadline(cores[core].deadline, of: core)
            performEffects(of: core, now: now)
            usedCores.append(core)
        }
    }

    private mutating func performEffects(of core: Int, now: MonotonicTime) {
        // A dial that fails at once appends further effects.
        var next = performedEffects[core]
        while next < cores[core].context.effects.count {
            let effect = cores[core].context.effects[next]
            next += 1
            switch effect {
            case .dial(let endpoint, let address): dial(address, for: endpoint, of: core, now: now)
            case .cancelDial(let endpoint): cancelDial(of: endpoint, core: core)
            case .send(let connection, let range):
                if let environment {
                    Self.send(range, of: cores[core].context.outgoing, over: connection, in: environment)
                } else {
                    Self.send(range, of: cores[core].context.outgoing, over: connection, with: &loop)
                }
            case .close(let connection):
                if connection.slot < owners.count { owners[connection.slot] = nil }
                if let environment { environment.close(connection) } else { loop.close(connection) }
            case .completed, .leaseChanged, .watchUpdated, .clusterChanged:
                coreEvents.append(CoreEvent(core: core, effect: effect))
            }
        }
        performedEffects[core] = next
    }

    private static func send(
        _ range: Range<Int>, of outgoing: borrowing [UInt8], over connection: ConnectionID,
        with loop: inout ConnectionLoop
    ) {
        unsafe loop.send(outgoing.span.bytes.extracting(range), to: connection)
    }

    // MARK: Connections

    private mutating func dial(_ address: String, for endpoint: DialID, of core: Int, now: MonotonicTime) {
        // The caller of a failed request may have replaced the files before it tries again.
        if cores[core].settingsRefusal != nil { certificates?.invalidate() }
        let node = cores[core].expectedNode(of: endpoint).map { ExpectedNode(id: $0) }
        if environment == nil { loop.prepareClientDials(of: cores[core].knownAddresses) }
        let dialed: ConnectionID? =
            if let environment {
                environment.environment.dial(address)
            } else {
                Endpoint(address).flatMap { endpoint in
                    loop.dial(
                        endpoint, limits: ClientLimits.connection, security: certificates?.nextConnection(to: node),
                        avoiding: cores[core].occupiedAddresses)
                }
            }
        guard let connection = dialed else { return cores[core].dialFailed(endpoint, now: now) }
        while owners.count <= connection.slot { owners.append(nil) }
        owners[connection.slot] = Owner(connection: connection, core: core, endpoint: endpoint)
        connections[core] = connections[core].filter { owner(of: $0)?.core == core } + [connection]
    }

    private mutating func cancelDial(of endpoint: DialID, core: Int) {
        for connection in connections[core] {
            guard let owner = owner(of: connection), owner.core == core, owner.endpoint == endpoint else { continue }
            owners[connection.slot] = nil
            if let environment { environment.close(owner.connection) } else { loop.abort(owner.connection) }
        }
    }

    private func owner(of connection: ConnectionID) -> Owner? {
        guard connection.slot < owners.count, let owner = owners[connection.slot], owner.connection == connection
        else { return nil }
        return owner
    }

    private mutating func handle(_ event: LoopEvent, now: MonotonicTime) {
        switch event {
        case .connected(let connection):
            guard let owner = owner(of: connection) else { return loop.abort(connection) }
            scheduleTurn(of: owner.core)
            let proof = (credential?.nextConnection()).map { IdentityProof.credential($0) }
            warnOfUnusableFiles(now: now)
            guard proof == nil || loop.isPrivate(connection) else {
                // Nothing was sent. Others on the network could read the credential.
                owners[connection.slot] = nil
                loop.abort(connection)
                return cores[owner.core].dialFailed(owner.endpoint, EndpointFailure(.tls(.required)), now: now)
            }
            cores[owner.core].connected(
                owner.endpoint, connection, resolved: loop.resolvedName(of: connection), proof: proof, now: now)
        case .dialFailed(let connection, let failure):

            guard let owner = owner(of: connection) else { return }
            owners[connection.slot] = nil
            let resolution = loop.lastResolutionError?.message
            cores[owner.core].dialFailed(owner.endpoint, EndpointFailure(failure, resolution: resolution), now: now)
            scheduleTurn(of: owner.core)
        case .received(let connection):
            guard let owner = owner(of: connection) else { return }
            Self.receive(connection, from: &loop, by: &cores[owner.core], now: now)
            if let warning = cores[owner.core].warning, now >= nextExpiryWarning {
                nextExpiryWarning = now + .seconds(3_600)
                warn(.identityExpires(printable(warning)))
            }
            scheduleTurn(of: owner.core)
        // A node refuses the certificate of a client only after the client has completed its handshake.
        case .closed(let connection, .tls(let failure)): handleEnd(of: connection, because: "\(failure)", now: now)
        case .closed(let connection, _): handleEnd(of: connection, now: now)
        case .expiring(let connection):
            // The core connects again, with the current files, and repeats the requests in flight.
            loop.close(connection)
            handleEnd(of: connection, now: now)
        case .accepted, .unexpectedProtocol, .handshakeFailed, .ready, .readingPaused: break
        }
    }

    private mutating func warnOfUnusableFiles(now: MonotonicTime) {
        guard let problem = credential?.problem ?? certificates?.problem, now >= nextFileWarning else { return }
        nextFileWarning = now + .seconds(60)
        warn(.fileUnusable(printable("\(problem); the client continues with the last good files")))
    }

    private mutating func handleEnd(
        of connection: ConnectionID, because reason: String = "the connection was closed", now: MonotonicTime
    ) {
        guard let owner = owner(of: connection) else { return }
        owners[connection.slot] = nil
        cores[owner.core].closed(connection, because: reason, now: now)
        scheduleTurn(of: owner.core)
    }

    private static func receive(
        _ connection: ConnectionID, from loop: inout ConnectionLoop, by core: inout ClientCore, now: MonotonicTime
    ) {
        let consumed = core.received(connection, loop.input(of: connection), now: now)
        loop.consume(consumed, of: connection)
    }
}

extension EndpointFailure {
    /// Classifies a failed dial.
    /// - Parameter resolution: Which name does not resolve, and why.
    package init(_ failure: DialFailure, at address: String = "", resolution: String? = nil) {
        let (cause, detail): (Cause, String) =
            switch failure {
            case .timedOut: (.silent, "no answer")
            case .unresolvable: (.unresolved, resolution ?? "\(failure)")
            case .failed where failure.isRefused: (.notListening, "connection refused")
            case .failed(let error): (.closed, "\(error.code)")
            case .tls(.wrongPort): (.wrongPort, "wrong port")
            case .tls(.notEnabled): (.tlsNotEnabled, "the nodes do not use TLS")
            case .tls(.required): (.tlsRequired, "nothing was sent, because \(failure)")
            case .tls(.untrusted(let reason)):
                (.untrusted, "the node is not trusted, and nothing was sent to it: \(reason)")
            case .tls(.refused), .tls(.violation): (.closed, "no TLS connection: \(failure)")
            }
        self.init(cause, at: address, detail)
    }
}

// MARK: Simulated environment

extension ClientLoop {
    private static func send(
        _ range: Range<Int>, of outgoing: borrowing [UInt8], over connection: ConnectionID, in link: EnvironmentLink
    ) {
        unsafe link.environment.send(outgoing.span.bytes.extracting(range), over: connection)
    }

    /// Waits for the next simulated event, and handles it. This replaces the kernel's wait.
    private mutating func waitForEvents(
        in link: EnvironmentLink, until deadline: MonotonicTime
    ) throws(SystemError) {
        var arrived = link.environment.takeEvents(waitingUntil: deadline)
        if arrived.isEmpty, deadline > now {
            // The thread is woken by an event, by the simulated clock, or by a caller.
            try loop.wait(until: .never, into: &events)
            link.wakeUp.clear()
            arrived = link.environment.takeEvents(waitingUntil: .zero)
        }
        let now = self.now
        for event in arrived { handle(event, from: link, now: now) }
        endTurns(now: now)
    }

    private mutating func handle(_ event: EnvironmentEvent, from link: EnvironmentLink, now: MonotonicTime) {
        switch event {
        case .connected(let connection):
            guard let owner = owner(of: connection) else { return link.close(connection) }
            cores[owner.core].connected(owner.endpoint, connection, now: now)
            scheduleTurn(of: owner.core)
        case .received(let connection, let bytes):
            guard let owner = owner(of: connection) else { return }
            let all = link.takeUnconsumed(of: connection, adding: bytes)
            let consumed = unsafe cores[owner.core].received(connection, all.span.bytes, now: now)
            link.keepUnconsumed(all[consumed...], of: connection)
            scheduleTurn(of: owner.core)
        case .closed(let connection): handleEnd(of: connection, now: now)
        }
    }
}
