internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdHTTP
internal import LeaseholdSystem

/// The sockets of the ``ClientMultiplexer``.
extension SocketDriver {
    /// Sends what is ready, waits for the next event or the deadline, and handles the events of connections to nodes.
    ///
    /// If the clients have events for the gateway after sending, the function does not wait. It still reads the
    /// sockets, because one caller's watches can have events in every turn.
    func runTurn(until limit: MonotonicTime) throws(SystemError) {
        httpEvents.removeAll(keepingCapacity: true)
        let start = SystemClocks.monotonic
        clients.beginTurn(now: start)
        if let node = configuration.node { clients.pin(to: node.cluster()) }
        runClients(start, hasPolled: false)
        try loop.wait(until: clients.events.isEmpty ? min(limit, clients.deadline) : .zero, into: &loopEvents)
        let now = SystemClocks.monotonic
        if let node = configuration.node { clients.pin(to: node.cluster()) }
        for event in loopEvents where !handleNodeEvent(event, now) { httpEvents.append(event) }
        runClients(now, hasPolled: true)
        loop.flush()
    }

    private func runClients(_ now: MonotonicTime, hasPolled: Bool) {
        if clients.cluster == nil { clients.surveyAddresses = loop.addresses(behind: configuration.settings.endpoints) }
        clients.run(now: now, hasPolled: hasPolled) { (try? SystemRandom.next()) ?? now.rawValue }
        var next = 0
        while next < clients.effects.count {
            perform(clients.effects[next], now)
            next += 1
        }
        clients.clearEffects()
    }

    private func perform(_ effect: ClientMultiplexer.Effect, _ now: MonotonicTime) {
        switch effect {
        case .dial(let tag, let address, let occupied, let node, let isShared):
            loop.prepareClientDials(of: configuration.settings.endpoints)
            let security = certificates?.nextConnection(to: node.map { ExpectedNode(id: $0) })
            guard let endpoint = Endpoint(address),
                let connection = loop.dial(
                    endpoint, limits: ClientLimits.connection, security: security, avoiding: occupied)
            else { return clients.dialEnded(tag: tag, with: nil, now: now) }
            dials.append((tag, connection, isShared))
        case .cancelDial(let tag):
            guard let position = dials.firstIndex(where: { $0.tag == tag }) else { return }
            loop.abort(dials.remove(at: position).connection)
        case .send(let connection, let range):
            let bytes = clients.outgoing
            unsafe loop.send(bytes.span.bytes.extracting(range), to: connection)
        case .close(let connection): loop.close(connection)
        }
    }

    /// Returns false if the event concerns an HTTP client.
    private func handleNodeEvent(_ event: LoopEvent, _ now: MonotonicTime) -> Bool {
        switch event {
        case .connected(let connection): endDial(of: connection, hasSucceeded: true, now)
        case .dialFailed(let connection, let failure):
            if case .tls(let reason) = failure { tlsFailure = reason }
            endDial(of: connection, hasSucceeded: false, now)
        case .received(let connection) where clients.owns(connection):
            tlsFailure = nil
            Self.receive(connection, from: &loop, by: &clients, now)
        case .closed(let connection, let reason) where clients.owns(connection):
            // A node refuses the certificate of a client only after the client has completed its handshake.
            if case .tls(let failure) = reason { tlsFailure = failure }
            clients.closed(connection, now: now)
        case .expiring(let connection) where clients.owns(connection):
            loop.close(connection)
            clients.closed(connection, now: now)
        default: return false
        }
        return true
    }

    private func endDial(of connection: ConnectionID, hasSucceeded: Bool, _ now: MonotonicTime) {
        guard let position = dials.firstIndex(where: { $0.connection == connection }) else {
            return loop.abort(connection)
        }
        let dial = dials.remove(at: position)
        // Others on the network could read the credentials.
        let isExposed = hasSucceeded && dial.isShared && !loop.isPrivate(connection)
        if hasSucceeded { tlsFailure = isExposed ? .required : nil }
        if isExposed { loop.abort(connection) }
        clients.dialEnded(
            tag: dial.tag, with: hasSucceeded && !isExposed ? connection : nil,
            resolved: loop.resolvedName(of: connection), now: now)
    }

    private static func receive(
        _ connection: ConnectionID, from loop: inout ConnectionLoop, by clients: inout ClientMultiplexer,
        _ now: MonotonicTime
    ) {
        let consumed = clients.received(connection, loop.input(of: connection), now: now)
        loop.consume(consumed, of: connection)
    }
}
