internal import CLeaseholdSystem
package import LeaseholdBase

/// Connections that use TLS.
///
/// `input` and `output` of a connection always contain plaintext. The session holds the encrypted bytes, at most those of
/// one turn.
extension ConnectionLoop {
    /// The most plaintext that is encrypted at once, in bytes.
    private static var maxEncryptedBytes: Int { 1 << 20 }

    /// The steps of handshakes in each turn of a loop that only dials. Many of them would delay renewals.
    private static var maxStepsPerTurn: Int { 2 }

    /// Returns who is at the other end of an accepted connection, as far as TLS proves it.
    package func identity(of id: ConnectionID) -> TLSIdentity {
        guard let slot = table.slot(of: id), let session = table[slot].tls else { return .unencrypted }
        return session.clientIdentity
    }

    /// Returns when the verified certificate of the other side is valid.
    package func validity(of id: ConnectionID) -> CertificateValidity? {
        table.slot(of: id).flatMap { table[$0].tls?.verifiedValidity }
    }

    /// Returns the owner of the other side's certificate, if that alone has expired. It proves nothing.
    package func expiredIdentity(of id: ConnectionID) -> Identity? {
        table.slot(of: id).flatMap { table[$0].tls?.expiredIdentity }
    }

    /// Returns the address of the other side, for log lines.
    package func remoteAddress(of id: ConnectionID) -> String {
        guard let slot = table.slot(of: id) else { return "unknown" }
        return unsafe textFromC { unsafe leasehold_remote_address(table[slot].descriptor, $0, $1) }
    }

    /// Whether nobody on the network can read the data of a connection: it uses TLS, or does not leave this machine.
    package func isPrivate(_ id: ConnectionID) -> Bool {
        guard let slot = table.slot(of: id) else { return false }
        return table[slot].tls != nil || leasehold_remote_is_local(table[slot].descriptor) != 0
    }

    /// Replaces the certificates of a listener. Established connections keep the old ones.
    package mutating func replaceContext(_ context: TLSContext, ofListener tag: Int) {
        for index in listeners.indices where listeners[index].tag == tag {
            listeners[index].security?.context = context
        }
    }

    // MARK: Accepted connections

    /// Begins the handshake of an accepted connection. Its first bytes tell whether it uses TLS.
    mutating func beginAccepting(_ slot: Int, _ security: ListenerSecurity) {
        let (id, listener, source) = (table.id(at: slot), table[slot].listener, table[slot].source.address)
        if listeners[listener].handshakes.count >= security.maxHandshakes { _ = displaceHandshake(at: listener) }
        let isKnown = (security.callers == .nodes ? memberSources : clientSources).contains(source)
        table[slot].source.isKnown = isKnown
        table[slot].source.isMember = isKnown && security.callers == .nodes
        table[slot].isPending = true
        listeners[listener].handshakes.insert(id, from: source, hasReserve: isKnown)
        setDeadline(id, in: handshakeTimeout)
    }

    /// Ends a connection whose caller is not known. Returns false if there is none.
    mutating func displaceHandshake(at listener: Int) -> Bool {
        let victim = listeners[listener].handshakes.victim { table[$0.slot].isHandshakeQueued }
        guard let victim, let slot = table.slot(of: victim) else { return false }
        rejectedConnections += 1
        if table[slot].phase == .open { deferClosed(slot, .displaced) } else { releaseConnection(slot) }
        return true
    }

    /// Records whether a handshake has identified the other side. Only the first call has an effect.
    mutating func endHandshake(_ slot: Int, hasFailed: Bool) {
        if exchange(&table[slot].isPending, with: false) {
            let (listener, id) = (table[slot].listener, table.id(at: slot))
            listeners[listener].handshakes.remove(id)
        }
        let cost = exchange(&table[slot].handshakeCost, with: .zero)
        if hasFailed, cost > .zero { handshakes?.thread.recordFailure(costing: cost, of: table[slot].source) }
    }

    /// Handles data that arrives before the handshake is complete.
    mutating func receiveHandshake(_ slot: Int, _ events: inout [LoopEvent]) {
        do throws(SystemError) {
            let outcome =
                if let session = table[slot].tls {
                    try session.receive(from: table[slot].descriptor, atMost: Connection.handshakeReadSize)
                } else {
                    try table[slot].input.receive(
                        from: table[slot].descriptor, atMost: Connection.handshakeReadSize)
                }
            switch outcome {
            case .wouldBlock: break
            case .endOfStream: abandonHandshake(slot, &events)
            case .transferred:
                if table[slot].tls == nil { recognizeProtocol(slot, &events) } else { queueHandshake(slot) }
            }
        } catch { abandonHandshake(slot, &events) }
    }

    /// Handles that the other side has closed the connection before the end of the handshake. Of accepted connections, the
    /// owner does not know.
    mutating func abandonHandshake(_ slot: Int, _ events: inout [LoopEvent]) {
        if table[slot].listener < 0 { return failHandshake(slot, .refused("it has closed the connection"), &events) }
        releaseConnection(slot)
    }

    private mutating func recognizeProtocol(_ slot: Int, _ events: inout [LoopEvent]) {
        let listener = table[slot].listener
        guard table[slot].input.count >= UnexpectedProtocol.neededBytes, let security = listeners[listener].security
        else { return }
        let found = UnexpectedProtocol(firstBytes: table[slot].input.readableBytes)
        if found == .tls {
            guard let session = TLSSession(security.context), session.append(table[slot].input.readableBytes) else {
                return releaseConnection(slot)
            }
            table[slot].input.removeAll(keeping: 0)
            table[slot].tls = session
            return queueHandshake(slot)
        }
        let id = table.id(at: slot)
        endHandshake(slot, hasFailed: false)
        table[slot].phase = .open
        updateInterest(slot)
        if security.acceptsPlaintext, found == nil {
            events.append(.accepted(id, listener: listeners[listener].tag))
            events.append(.received(id))
        } else {
            events.append(.unexpectedProtocol(id, listener: listeners[listener].tag, found ?? .plaintext))
        }
    }

    /// Reports TLS and HTTP on a listener without TLS. Returns false if the first bytes may be those of a frame.
    mutating func recognizeUnexpectedProtocol(_ slot: Int, _ events: inout [LoopEvent]) -> Bool {
        guard table[slot].input.count >= UnexpectedProtocol.neededBytes else { return false }
        table[slot].expectsFirstBytes = false
        guard let found = UnexpectedProtocol(firstBytes: table[slot].input.readableBytes) else { return false }
        events.append(.unexpectedProtocol(table.id(at: slot), listener: listeners[table[slot].listener].tag, found))
        return true
    }

    // MARK: Dialed connections

    /// Handles that an outgoing connection is established: begins the handshake, or reports the connection.
    mutating func handleEstablished(_ slot: Int, _ events: inout [LoopEvent]) {
        closeEarlierSocket(slot)
        guard let security = table[slot].dial?.security else {
            table[slot].phase = .open
            updateInterest(slot)
            return reportConnected(slot, &events)
        }
        guard let session = TLSSession(security.context) else {
            return failHandshake(slot, .violation("there is no memory"), &events)
        }
        table[slot].phase = .tlsHandshake
        table[slot].tls = session
        queueHandshake(slot)
    }

    // MARK: Handshakes

    /// Schedules the next step of a handshake. Until then, nothing more is read from the connection.
    private mutating func queueHandshake(_ slot: Int) {
        let (id, hasBegun) = (table.id(at: slot), table[slot].hasBegunHandshake)
        table[slot].isHandshakeQueued = true
        if let handshakes, let session = table[slot].tls.take() {
            let step = HandshakeThread.Step(
                connection: id, descriptor: table[slot].descriptor, session: session, source: table[slot].source)
            table[slot].handshakeQueuedAt = SystemClocks.monotonic
            table[slot].handshakeTicket = handshakes.thread.submit(step, hasBegun: hasBegun, to: handshakes.inbox)
        } else {
            handshakeQueue.append(id, hasBegun: hasBegun)
        }
        updateInterest(slot)
    }

    /// Performs steps in a loop without a handshake thread.
    mutating func continueHandshakes(_ events: inout [LoopEvent]) {
        var steps = 0
        while steps < Self.maxStepsPerTurn, let id = handshakeQueue.popFirst() {
            // The connection may have ended in the meantime.
            guard let slot = table.slot(of: id), let session = table[slot].tls else { continue }
            handleStep(slot, session, session.continueHandshake(), &events)
            steps += 1
        }
    }

    /// Takes sessions back from the handshake thread.
    mutating func handleFinishedSteps(_ events: inout [LoopEvent]) {
        for step in handshakes?.inbox.takeAll() ?? [] {
            guard let slot = table.slot(of: step.connection) else { continue }
            (table[slot].tls, table[slot].handshakeTicket) = (step.session, nil)
            table[slot].handshakeCost = table[slot].handshakeCost + step.cost
            if let outcome = step.outcome {
                handleStep(slot, step.session, outcome, &events)
            } else {
                releaseConnection(slot)
            }
        }
    }

    private mutating func handleStep(
        _ slot: Int, _ session: TLSSession, _ outcome: TLSSession.Handshake, _ events: inout [LoopEvent]
    ) {
        table[slot].isHandshakeQueued = false
        if !table[slot].hasBegunHandshake, table[slot].owner != nil { overload.recordBegunHandshake() }
        table[slot].hasBegunHandshake = true
        switch outcome {
        case .needsInput:
            scheduleWrite(slot)
            updateInterest(slot)
        case .done: finishHandshake(slot, session, &events)
        case .failed(let failure): failHandshake(slot, failure, &events)
        }
    }

    /// Records what the certificate of an accepted connection proves.
    private mutating func recordIdentity(_ slot: Int, _ result: TLSIdentity) {
        let callers = listeners[table[slot].listener].security?.callers
        guard case .verified(let identity) = result else {
            if callers == .httpClients { endHandshake(slot, hasFailed: false) }
            return
        }
        if callers == .nodes {
            guard identity.kind.isNode else { return }
            // Behind a NAT, a node connects from another address than the one that is dialed.
            memberSources.insert(table[slot].source.address)
        }
        endHandshake(slot, hasFailed: false)
        assign(slot, to: identity)
    }

    private mutating func finishHandshake(_ slot: Int, _ session: TLSSession, _ events: inout [LoopEvent]) {
        let listener = table[slot].listener
        beginLifetime(slot, session)
        if listener >= 0 {
            recordIdentity(slot, session.clientIdentity)
            table[slot].phase = .open
            events.append(.accepted(table.id(at: slot), listener: listeners[listener].tag))
        } else {
            guard let dial = table[slot].dial else { return releaseConnection(slot) }
            // Nothing was sent yet that this node must not know.
            if let refusal = session.refusalOfNode(dial.security?.node, at: dial.endpoint.host) {
                return failHandshake(slot, refusal, &events)
            }
            endHandshake(slot, hasFailed: false)
            table[slot].phase = .open
            reportConnected(slot, &events)
        }
        scheduleWrite(slot)
        updateInterest(slot)
        // The other side may have sent data together with the end of the handshake.
        decrypt(slot, &events)
    }

    mutating func failHandshake(_ slot: Int, _ failure: TLSFailure, _ events: inout [LoopEvent]) {
        let id = table.id(at: slot)
        let listener = table[slot].listener
        // The other side learns the reason from an alert.
        try? table[slot].tls?.send(to: table[slot].descriptor)
        guard listener >= 0 else {
            releaseConnection(slot)
            events.append(.dialFailed(id, .tls(failure)))
            return
        }
        endHandshake(slot, hasFailed: true)
        guard table[slot].tls != nil else { return releaseConnection(slot) }
        events.append(.handshakeFailed(id, listener: listeners[listener].tag, failure))
        table[slot].phase = .closing
        setDeadline(id, in: lingerTimeout)
        scheduleWrite(slot)
        updateInterest(slot)
    }

    // MARK: Data

    /// Decrypts what was read, as far as the input has space.
    mutating func decrypt(_ slot: Int, _ events: inout [LoopEvent]) {
        guard let session = table[slot].tls else { return }
        let before = table[slot].input.count
        let outcome = session.decrypt(into: &table[slot].input)
        // OpenSSL answers each key update. A client that does not read the answers must not fill the memory.
        let responseCount = session.outputCount
        if responseCount > 0 {
            guard table[slot].flowControl.canEnqueue(0, behind: responseCount) else {
                return handleClosed(slot, .outputLimitExceeded, &events)
            }
            scheduleWrite(slot)
        }
        updateCharge(slot)
        let hasReceived = table[slot].input.count > before
        // The fragment of a record uses a holder's priority too, so it must count for its sender.
        if hasReceived || table[slot].isHolder { events.append(.received(table.id(at: slot))) }
        switch outcome {
        case .needsInput: break
        case .needsSpace: table[slot].decryption = .paused
        // The data before the end is handled first.
        case .closed, .failed: if hasReceived { scheduleDecryption(slot) } else { reportEnd(slot, outcome, &events) }
        }
        if !table[slot].flowControl.shouldRead(unconsumedBytes: table[slot].input.count) { updateInterest(slot) }
    }

    private mutating func reportEnd(_ slot: Int, _ end: TLSSession.Decryption, _ events: inout [LoopEvent]) {
        if case .failed(let failure) = end {
            handleClosed(slot, .tls(failure), &events)
        } else {
            handleClosed(slot, .closedByPeer, &events)
        }
    }

    /// Continues a paused decryption with the next ``wait(until:into:)``. The poller does not know about data that was read
    /// from the socket before.
    mutating func scheduleDecryption(_ slot: Int) {
        guard table[slot].decryption != .scheduled else { return }
        table[slot].decryption = .scheduled
        scheduledDecryptions.append(table.id(at: slot))
    }

    mutating func continueDecryption(_ id: ConnectionID, _ events: inout [LoopEvent]) {
        guard let slot = table.slot(of: id), table[slot].phase == .open else { return }
        if table[slot].flowControl.shouldRead(unconsumedBytes: table[slot].input.count) {
            table[slot].decryption = .idle
            decrypt(slot, &events)
        } else {
            table[slot].decryption = .paused
        }
    }

    /// Encrypts queued output, and writes it once. Returns false if the connection has ended.
    mutating func writeEncrypted(_ slot: Int, _ session: TLSSession) -> Bool {
        let hasHandshake = table[slot].phase != .tlsHandshake
        if hasHandshake, session.outputCount == 0, !table[slot].output.isEmpty {
            let count = min(table[slot].output.count, Self.maxEncryptedBytes)
            if let failure = session.encrypt(table[slot].output.readableBytes.extracting(first: count)) {
                deferClosed(slot, .tls(failure))
                return false
            }
            table[slot].output.consume(count)
        }
        do throws(SystemError) { try session.send(to: table[slot].descriptor) } catch {
            deferClosed(slot, .failed(error))
            return false
        }
        return true
    }
}
