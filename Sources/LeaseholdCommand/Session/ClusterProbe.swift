internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdServer
internal import LeaseholdSystem
internal import LeaseholdWire

/// The sockets and the clock of a ``ProbeState``, which asks several nodes for their cluster or their status.
package struct ClusterProbe: ~Copyable {
    private var state: ProbeState
    private var effects: [ProbeEffect] = []
    private let instance: ClientInstance
    private var certificates: DialCertificates?
    private var credential: CredentialFile?
    private var loop: ConnectionLoop

    private init(_ state: ProbeState, certificates: DialCertificates?, credential: CredentialFile?) throws(SystemError)
    {
        let instance = ClientInstance(try SystemRandom.next())
        loop = try ConnectionLoop(maxConnections: ProbeState.maxConnections)
        self.state = state
        self.instance = instance
        self.certificates = certificates
        self.credential = credential
    }

    /// Asks these endpoints, and returns when all have answered or time is up.
    /// - Parameters:
    ///   - timeout: Limits everything, including lookups.
    ///   - answerTime: Limits the wait for each node, after the lookup of its name.
    static func ask(
        _ question: ProbeState.Question, at endpoints: [Endpoint], within timeout: Nanoseconds,
        answerTime: Nanoseconds? = nil
    ) throws(SystemError) -> ProbeState {
        try ask(
            question, at: endpoints, within: timeout, answerTime: answerTime, certificates: try .required(),
            credential: try .required())
    }

    /// Like ``ask(_:at:within:answerTime:)``, with another identity than that of this process.
    static func ask(
        _ question: ProbeState.Question, at endpoints: [Endpoint], within timeout: Nanoseconds,
        answerTime: Nanoseconds? = nil, certificates: DialCertificates?, credential: CredentialFile? = nil
    ) throws(SystemError) -> ProbeState {
        let names = endpoints.map(\.description)
        let state = ProbeState(
            question, at: names, within: timeout, answerTime: answerTime,
            isInteractive: StandardStream.error.isTerminal, now: SystemClocks.monotonic,
            normalize: { Endpoint($0)?.description })
        var probe = try ClusterProbe(state, certificates: certificates, credential: credential)
        // The probe must give up first. Otherwise a lookup that hangs could be reported as a node that does not answer.
        probe.loop.lookupTimeout = timeout + .seconds(1)
        try probe.run(names)
        for (endpoint, name) in zip(endpoints, names) where probe.loop.hasLookedUp(endpoint) {
            probe.state.handleLookupAnswer(for: name)
        }
        return probe.state
    }

    private mutating func run(_ endpoints: [String]) throws(SystemError) {
        defer { if state.statusLine.isShown { StatusLine.erase() } }
        var events: [LoopEvent] = []
        state.start(into: &effects)
        performEffects()
        while let end = state.beginTurn(now: SystemClocks.monotonic, into: &effects) {
            performEffects()
            try loop.wait(until: end, into: &events)
            for connection in state.resolvingConnections where !loop.isResolving(connection) {
                state.handleLookupEnd(of: connection, now: SystemClocks.monotonic)
            }
            for event in events {
                report(event)
                performEffects()
            }
            state.endTurn(addresses: loop.addresses(behind: endpoints), now: SystemClocks.monotonic, into: &effects)
            performEffects()
        }
    }

    private mutating func report(_ event: LoopEvent) {
        switch event {
        case .connected(let connection):
            // Nobody on the network may read a credential.
            guard credential == nil || loop.isPrivate(connection) else {
                return state.handleFailure(of: connection, EndpointFailure(.tls(.required)), into: &effects)
            }
            state.handleConnected(connection, now: SystemClocks.monotonic, into: &effects)
        case .received(let connection):
            state.handleInput(loop.input(of: connection), from: connection, now: SystemClocks.monotonic, into: &effects)
        case .dialFailed(let connection, let reason):
            let failure = EndpointFailure(reason, resolution: loop.lastResolutionError?.message)
            state.handleDialFailure(of: connection, failure, linkError: LinkError(reason), into: &effects)
        case .closed(let connection, let reason):
            let failure = EndpointFailure(.closed, "the connection ends without an answer (\(reason))")
            state.handleFailure(of: connection, failure, into: &effects)
        case .accepted, .unexpectedProtocol, .handshakeFailed, .ready, .readingPaused, .expiring: break
        }
    }

    private mutating func performEffects() {
        for effect in exchange(&effects, with: []) {
            switch effect {
            case .dial(let address): dial(address)
            case .sendHello(let connection): sendHello(to: connection)
            case .send(let bytes, let connection): loop.send(bytes, to: connection)
            case .consume(let byteCount, let connection): loop.consume(byteCount, of: connection)
            case .close(let connection): loop.abort(connection)
            case .showStatus(let text, let elapsed): StatusLine.draw(text, elapsed: elapsed)
            }
        }
    }

    private mutating func dial(_ address: String) {
        var connection: ConnectionID?
        if let endpoint = Endpoint(address) {
            connection = loop.dial(endpoint, security: certificates?.nextConnection())
        }
        let isResolving = if let connection { loop.isResolving(connection) } else { false }
        state.handleDial(of: address, connection: connection, isResolving: isResolving, now: SystemClocks.monotonic)
    }

    private mutating func sendHello(to connection: ConnectionID) {
        let secret = credential?.nextConnection()
        var hello: [UInt8] = []
        ClientHello(instance: instance, proof: secret.map { .credential($0) }).encodeFrame(into: &hello)
        loop.send(hello, to: connection)
    }
}
