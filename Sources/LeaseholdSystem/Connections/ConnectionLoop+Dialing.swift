internal import CLeaseholdSystem
package import LeaseholdBase

/// Outgoing connections.
extension ConnectionLoop {
    /// Starts to connect to an endpoint. A later ``wait(until:into:)`` reports `connected` or `dialFailed`. Returns nil
    /// if the loop is full.
    ///
    /// Names are resolved for each attempt, so that a node that has moved is found. The only exception is a result that
    /// arrived after the previous attempt had timed out.
    /// - Parameter security: The credentials, and the node that must answer. Nil: without TLS.
    package mutating func dial(
        _ endpoint: Endpoint, limits: ConnectionLimits = ConnectionLimits(), security: DialSecurity? = nil
    ) -> ConnectionID? {
        guard !table.isFull else { return nil }
        let slot = table.allocateSlot()
        table[slot].activate(.resolving, descriptor: -1, listener: -1, limits: limits)
        table[slot].dial = Connection.DialAttempt(endpoint: endpoint, security: security)
        let id = table.id(at: slot)
        setDeadline(id, in: dialTimeout)
        if let address = endpoint.numericAddress {
            table[slot].dial?.addresses = [address]
            connectDeferringEvents(slot)
        } else if let addresses = addressCache.takeAddresses(for: endpoint, now: SystemClocks.monotonic) {
            setAddresses(slot, addresses)
            connectDeferringEvents(slot)
        } else if !startLookup(endpoint) {
            releaseConnection(slot)
            deferredEvents.append(.dialFailed(id, .unresolvable))
        }
        return id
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
            addressCache.endLookup(answer.endpoint)
            var isExpected = false
            for slot in 0..<table.initializedCount
            where table[slot].phase == .resolving && table[slot].dial?.endpoint == answer.endpoint {
                isExpected = true
                switch answer.result {
                case .success(let addresses):
                    setAddresses(slot, addresses)
                    connectToNextAddress(slot, after: nil, &events)
                case .failure(let error):
                    lastResolutionError = error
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
        guard let endpoint = table[slot].dial?.endpoint else { return }
        table[slot].dial?.addresses = addresses
        table[slot].dial?.firstAddressIndex = addressCache.firstAddressIndex(for: endpoint, count: addresses.count)
    }

    private mutating func connectDeferringEvents(_ slot: Int) {
        var events: [LoopEvent] = []
        swap(&events, &deferredEvents)
        connectToNextAddress(slot, after: nil, &events)
        swap(&events, &deferredEvents)
    }

    /// Connects to the next address. If there is none left, reports the last failure.
    private mutating func connectToNextAddress(_ slot: Int, after failure: SystemError?, _ events: inout [LoopEvent]) {
        var failure = failure
        if table[slot].descriptor >= 0 {
            _ = leasehold_close(table[slot].descriptor)
            table[slot].descriptor = -1
        }
        while var address = nextAddress(slot) {
            let isMember = listeners.contains { $0.security?.callers == .nodes }
            table[slot].source = HandshakeSource(address: NetworkSource(address), port: -1, isMember: isMember)
            if isMember { memberSources.insert(table[slot].source.address) }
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
        let id = table.id(at: slot)
        releaseConnection(slot)
        events.append(.dialFailed(id, failure.map { .failed($0) } ?? .unresolvable))
    }

    private mutating func nextAddress(_ slot: Int) -> SocketAddress? {
        guard let dial = table[slot].dial, dial.triedAddressCount < dial.addresses.count else { return nil }
        let index = (dial.firstAddressIndex + dial.triedAddressCount) % dial.addresses.count
        table[slot].dial?.triedAddressCount += 1
        addressCache.recordAttempt(dial.endpoint, address: index, succeeded: false)
        return dial.addresses[index]
    }

    mutating func reportConnected(_ slot: Int, _ events: inout [LoopEvent]) {
        if let dial = table[slot].dial {
            addressCache.recordAttempt(
                dial.endpoint, address: (dial.firstAddressIndex + dial.triedAddressCount - 1) % dial.addresses.count,
                succeeded: true)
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
