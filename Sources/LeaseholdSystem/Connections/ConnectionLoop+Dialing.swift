internal import CLeaseholdSystem
package import LeaseholdBase

/// Outgoing connections.
extension ConnectionLoop {
    /// Starts to connect to an endpoint. A later ``wait(until:into:)`` reports `connected` or `dialFailed`. Returns nil
    /// if the loop is full.
    ///
    /// Names are resolved for each attempt, so that a node that has moved is found. The exceptions are a recent result that
    /// no attempt has used, and ``prepareClientDials(of:)``.
    /// - Parameter security: The certificates, and the node that must answer. Nil: without TLS.
    /// - Parameter occupied: The addresses to which the caller is already connected. They are tried last.
    package mutating func dial(
        _ endpoint: Endpoint, limits: ConnectionLimits = ConnectionLimits(), security: DialSecurity? = nil,
        avoiding occupied: [String] = []
    ) -> ConnectionID? {
        guard !table.isFull else { return nil }
        let slot = table.allocateSlot()
        table[slot].activate(.resolving, descriptor: -1, listener: -1, limits: limits)
        table[slot].dial = Connection.DialAttempt(endpoint: endpoint, security: security, occupiedAddresses: occupied)
        let id = table.id(at: slot)
        setDeadline(id, in: dialTimeout)
        // A node dials its own listener at [::], which accepts IPv4 too. Many containers have no ::1.
        let target: Endpoint = endpoint.host == "::" ? .internet(host: "127.0.0.1", port: endpoint.port) : endpoint
        if let address = target.numericAddress {
            table[slot].dial?.addresses = [address]
            connectDeferringEvents(slot)
        } else if let addresses = addressCache.takeAddresses(for: endpoint, now: SystemClocks.monotonic) {
            setAddresses(slot, addresses)
            connectDeferringEvents(slot)
        } else if startLookup(endpoint) {
            if let lookupTimeout { setDeadline(id, in: lookupTimeout) }
            scheduleAlternative(slot)
        } else {
            releaseConnection(slot)
            deferredEvents.append(.dialFailed(id, .unresolvable))
        }
        return id
    }

    /// Makes the loop dial as a client does. For a node, a name identifies one member. For a client, it may stand for many.
    ///
    /// - Dials rotate through the addresses of a name, from a random one. A node returns to the address that has worked.
    /// - A name that does not resolve keeps its last addresses. The old address of a member may belong to another member.
    ///
    /// The first call resolves these endpoints, because a client dials most of them only after a failure.
    package mutating func prepareClientDials(of endpoints: [String]) {
        guard !dialsForClient else { return }
        dialsForClient = true
        addressCache.rotationSeed = try? SystemRandom.next()
        for endpoint in endpoints.compactMap({ Endpoint($0) }) where endpoint.numericAddress == nil {
            _ = startLookup(endpoint)
        }
    }

    /// The addresses of each endpoint. If its last lookup has found several IP addresses, these are listed with their ports,
    /// because a dial of the name reaches only one of them. Otherwise the endpoint itself is its only address.
    package func addresses(behind endpoints: [String]) -> [[String]] {
        endpoints.map { endpoint in
            let known = Endpoint(endpoint).flatMap(addressCache.knownAddresses) ?? []
            return known.count > 1 ? known.compactMap(\.text) : [endpoint]
        }
    }

    /// Whether a dial still waits for the lookup of its name.
    package func isResolving(_ connection: ConnectionID) -> Bool {
        table.slot(of: connection).map { table[$0].phase == .resolving } ?? false
    }

    /// Whether the addresses of an endpoint are known, or it is known to have none.
    package func hasLookedUp(_ endpoint: Endpoint) -> Bool { !endpoint.isName || addressCache.hasAnswer(for: endpoint) }

    /// Where the dial of a client's connection has led. Nil if its endpoint is no name.
    package func resolvedName(of connection: ConnectionID) -> ResolvedName? {
        table.slot(of: connection).flatMap { table[$0].resolvedName }
    }

    /// Continues a dial without its lookup. Returns false if no addresses are known.
    mutating func connectToKnownAddresses(_ slot: Int, _ events: inout [LoopEvent]) -> Bool {
        guard dialsForClient, let endpoint = table[slot].dial?.endpoint,
            let addresses = addressCache.knownAddresses(of: endpoint)
        else { return false }
        setAddresses(slot, addresses)
        connectToNextAddress(slot, after: nil, &events)
        return true
    }

    /// Starts a lookup unless one is in progress. Returns false if the resolver is unavailable.
    private mutating func startLookup(_ endpoint: Endpoint) -> Bool {
        do throws(SystemError) {
            if resolver == nil {
                let started = try Resolver()
                try poller.add(started.wakeUp.number, .readable, data: Source.resolver)
                resolver = started
            }
            guard addressCache.beginLookup(endpoint) else { return true }
            if resolver?.enqueue(endpoint) == true { return true }
            addressCache.endLookup(endpoint)
        } catch {}
        return false
    }

    mutating func handleLookupResults(_ events: inout [LoopEvent]) {
        guard let resolver else { return }
        for answer in resolver.takeAnswers() {
            addressCache.endLookup(answer.endpoint, found: try? answer.result.get())
            if lastResolutionError?.endpoint == answer.endpoint { lastResolutionError = nil }
            if case .failure(let error) = answer.result {
                lastResolutionError = error
                if error.isNameMissing { addressCache.recordMissing(answer.endpoint) }
            }
            var isExpected = false
            for slot in 0..<table.initializedCount
            where table[slot].phase == .resolving && table[slot].dial?.endpoint == answer.endpoint {
                isExpected = true
                switch answer.result {
                case .success(let addresses):
                    if lookupTimeout != nil { setDeadline(table.id(at: slot), in: dialTimeout) }
                    setAddresses(slot, addresses)
                    connectToNextAddress(slot, after: nil, &events)
                case .failure:
                    if connectToKnownAddresses(slot, &events) { continue }
                    let id = table.id(at: slot)
                    releaseConnection(slot)
                    events.append(.dialFailed(id, .unresolvable))
                }
            }
            if !isExpected, case .success(let addresses) = answer.result {
                addressCache.store(addresses, for: answer.endpoint, now: SystemClocks.monotonic)
            }
        }
    }

    private mutating func setAddresses(_ slot: Int, _ addresses: [SocketAddress]) {
        guard let dial = table[slot].dial else { return }
        table[slot].dial?.addresses = addressCache.sort(addresses, of: dial.endpoint, avoiding: dial.occupiedAddresses)
        if addresses.count > 1 { scheduleAlternative(slot) }
    }

    private mutating func connectDeferringEvents(_ slot: Int) {
        var events: [LoopEvent] = []
        swap(&events, &deferredEvents)
        connectToNextAddress(slot, after: nil, &events)
        swap(&events, &deferredEvents)
    }

    /// Connects to the next address. If there is none left, reports the last failure.
    mutating func connectToNextAddress(_ slot: Int, after failure: SystemError?, _ events: inout [LoopEvent]) {
        var failure = failure
        if table[slot].descriptor >= 0 {
            _ = leasehold_close(table[slot].descriptor)
            table[slot].descriptor = -1
        }
        while var address = nextAddress(slot) {
            setSource(slot, address)
            var isPending: Int32 = 0
            do throws(SystemError) {
                let number = try syscall(.connect) { unsafe leasehold_connect(&address.raw, &isPending) }
                table[slot].descriptor = number
                table[slot].phase = .connecting
                if let refused = registerInterest(slot) { throw refused }
                if isPending == 0 { handleEstablished(slot, &events) }
                return
            } catch {
                failure = error
                if table[slot].descriptor >= 0 { _ = leasehold_close(table[slot].descriptor) }
                table[slot].descriptor = -1
            }
        }
        if returnToEarlierSocket(slot) { return }
        let id = table.id(at: slot)
        releaseConnection(slot)
        events.append(.dialFailed(id, failure.map { .failed($0) } ?? .unresolvable))
    }

    mutating func setSource(_ slot: Int, _ address: SocketAddress) {
        let isMember = listeners.contains { $0.security?.callers == .nodes }
        table[slot].source = HandshakeSource(address: NetworkSource(address), port: -1, isMember: isMember)
        if isMember { memberSources.insert(table[slot].source.address) }
    }

    private mutating func nextAddress(_ slot: Int) -> SocketAddress? {
        guard let dial = table[slot].dial, dial.triedAddressCount < dial.addresses.count else { return nil }
        let index = dial.triedAddressCount
        table[slot].dial?.triedAddressCount += 1
        table[slot].dial?.addressIndex = index
        addressCache.recordDial(of: dial.addresses[index], for: dial.endpoint)
        return dial.addresses[index]
    }

    mutating func reportConnected(_ slot: Int, _ events: inout [LoopEvent]) {
        if let dial = table[slot].dial, dial.endpoint.isName {
            let reached = dial.addresses[dial.addressIndex]
            if dialsForClient {
                table[slot].resolvedName = ResolvedName(
                    reachedAddress: reached.text ?? "", addresses: dial.addresses.compactMap(\.text))
            } else {
                addressCache.prefer(reached, for: dial.endpoint)
            }
        }
        table[slot].dial = nil
        events.append(.connected(table.id(at: slot)))
    }

    mutating func finishConnecting(_ slot: Int, _ events: inout [LoopEvent]) {
        do throws(SystemError) {
            _ = try syscall(.connect) { leasehold_connect_result(table[slot].descriptor) }
        } catch {
            connectToNextAddress(slot, after: error, &events)
            return
        }
        handleEstablished(slot, &events)
    }
}
