import LeaseholdBase

/// Where requests can go, and when the connections need attention.
extension ConnectionPool {
    /// The leader, if requests should go to it directly: it is connected, and no follower is a better way to it.
    func directLeader(now: MonotonicTime) -> Int? {
        guard let leader, endpoints[leader].isLeader, endpoints[leader].openConnection != nil else { return nil }
        let isUsable =
            endpoints[leader].breaker.wouldAdmit(now: now)
            && endpoints[leader].directPath.isUsable(lastAnsweredAt: endpoints[leader].lastAnsweredAt, now: now)
        return isUsable || forwarder(now: now) == nil ? leader : nil
    }

    /// A connected follower that can forward requests to the leader.
    func forwarder(now: MonotonicTime) -> Int? {
        guard !endpoints.isEmpty else { return nil }
        // Clients begin at different endpoints, which spreads them over the followers.
        let first = Int(instance.rawValue % UInt64(endpoints.count))
        for step in endpoints.indices {
            let index = (first + step) % endpoints.count
            if canForward(index, now: now) { return index }
        }
        return nil
    }

    /// Whether an endpoint is connected, and has answered since the last timeout.
    func isResponsive(_ index: Int) -> Bool {
        endpoints[index].openConnection != nil && endpoints[index].lastAnsweredAt > lastTimeoutAt
    }

    /// Whether a node can forward requests to the leader, as far as this client knows.
    func canForward(_ index: Int, now: MonotonicTime) -> Bool {
        endpoints[index].knowsLeader && isResponsive(index)
            && now >= endpoints[index].forwardingPausedUntil && endpoints[index].breaker.wouldAdmit(now: now)
    }

    /// Whether requests currently go through a follower. The client does not search for another leader meanwhile.
    func isForwarding(now: MonotonicTime) -> Bool { directLeader(now: now) == nil && forwarder(now: now) != nil }

    /// Whether requests wait for a connection to the leader, which has not failed and has not taken too long.
    func awaitsDirectPath(now: MonotonicTime) -> Bool {
        guard configuration.prefersLeader, let index = leader ?? reportedLeader else { return false }
        guard endpoints[index].dialFailures == 0, endpoints[index].directPath.failures == 0 else { return false }
        if let since = endpoints[index].connectingSince { return now - since < hedgeDelay }
        return endpoints[index].isIdle
    }

    /// Whether the address may belong to a load balancer, so that the next connection may reach another node. True for
    /// a configured address that has reached different nodes before, or that is the only one.
    func mayReachAnotherNode(_ index: Int) -> Bool {
        !endpoints[index].isDiscovered && (hasLoneEndpoint || endpoints[index].hasChangedNodes)
    }

    /// Whether every address is connected, or was tried since a time.
    func wereAllTried(since time: MonotonicTime) -> Bool {
        let tried = endpoints.filter { $0.openConnection != nil || $0.triedAt.map { $0 >= time } == true }.map(
            \.address)
        return endpoints.allSatisfy { tried.contains($0.address) }
    }

    /// The search for a node dials the endpoint with the lowest rank first. An address that has failed less often is faster.
    /// A discovered address may be out of reach for the client of a load balancer.
    func dialRank(_ index: Int) -> (Int, Int) { (endpoints[index].dialFailures, endpoints[index].isDiscovered ? 1 : 0) }

    /// The least time between two dials or pings of a client with ``patience``. It leaves time for further dials before
    /// the deadline of a renewal.
    var patientPause: Nanoseconds { Swift.min(patience, affordableSilence, dialTiming.longestTimeout) / 2 }

    /// How long a dial may take before the next endpoint is dialed too.
    var hedgeDelay: Nanoseconds { Swift.max(dialTiming.hedgeDelay, patientPause) }

    /// When the dial, the handshake or the ping of an endpoint times out, if one is pending.
    ///
    /// A slow node may be about to answer. So a client with ``patience`` keeps the connection longer, and tries
    /// other nodes meanwhile.
    func timeout(of endpoint: Endpoint) -> MonotonicTime? {
        let shortest = patience * 3 / 2
        switch endpoint.state {
        case .idle: return nil
        case .dialing(let since):
            return since + Swift.max(endpoint.dialTimeout, Swift.min(shortest, dialTiming.longestTimeout))
        case .handshaking(_, let since):
            return since + Swift.max(endpoint.dialTimeout, patience * 5 / 2)
        case .open: return endpoint.ping.map { Swift.max($0.expiresAt, $0.sentAt + shortest) }
        }
    }

    /// Until when no other node is dialed, because a recent dial may still succeed. Nil if there is no such dial.
    func hedgeEnd(now: MonotonicTime) -> MonotonicTime? {
        var end = now
        for index in endpoints.indices { end = Swift.max(end, hedgeEnd(of: index) ?? now) }
        return end > now ? end : nil
    }

    /// Until when the dial of an endpoint is the only one. Nil if the endpoint is not being dialed.
    private func hedgeEnd(of index: Int) -> MonotonicTime? {
        // A client that is merely far from its lone endpoint must not end up with several connections to it.
        let delay = isLane(index) ? Swift.max(hedgeDelay, configuration.dialTimeout / 2) : hedgeDelay
        return endpoints[index].connectingSince.map { $0 + delay }
    }

    /// Returns the endpoint of a dial that is still wanted.
    func dialingEndpoint(_ id: DialID) -> Int? {
        let index = Int(id.slot)
        guard index < endpoints.count, endpoints[index].dialGeneration == id.dial,
            case .dialing = endpoints[index].state
        else { return nil }
        return index
    }

    /// When the direct path to the leader is tried again.
    func nextDirectPathProbe(_ index: Int) -> MonotonicTime {
        let endpoint = endpoints[index]
        if endpoint.isIdle { return Swift.max(endpoint.directPath.retryAt, endpoint.nextDialAt) }
        guard endpoint.openConnection != nil, endpoint.ping == nil else { return .never }
        return Swift.max(endpoint.directPath.retryAt, endpoint.nextPingAt)
    }

    /// When a connection next needs attention.
    func nextDeadline(hasReadyRequests: Bool, needsSpare: Bool = false, now: MonotonicTime) -> MonotonicTime {
        // What was due in this turn has been done. A deadline in the past would keep the client from sleeping.
        let soonest = now + .milliseconds(1)
        var deadline = MonotonicTime.never
        for endpoint in endpoints { deadline = Swift.min(deadline, timeout(of: endpoint) ?? .never) }
        guard wantsLeader(now: now) else {
            let quiet = nextQuietDeadline(hasReadyRequests: hasReadyRequests, needsSpare: needsSpare, now: now)
            return Swift.min(deadline, Swift.max(quiet, soonest))
        }
        let isForwarding = isForwarding(now: now)
        if isForwarding, let index = leader ?? reportedLeader {
            deadline = Swift.min(deadline, Swift.max(nextDirectPathProbe(index), soonest))
        }
        let isSearching = leader.map { endpoints[$0].openConnection == nil } ?? true
        if needsSpare, !isForwarding, !isSearching, let spare = nextSpareDial {
            deadline = Swift.min(deadline, Swift.max(spare.at, soonest))
        }
        let isConnecting = hedgeEnd(now: now) != nil
        // While a recent dial of the leader may still succeed, no other node is asked.
        let awaitsLeader = leader.flatMap { endpoints[$0].connectingSince }.map { now - $0 < hedgeDelay } ?? false
        for (index, endpoint) in endpoints.enumerated() {
            if isSearching, let since = endpoint.connectingSince, since + hedgeDelay > now {
                deadline = Swift.min(deadline, since + hedgeDelay)
            }
            if isSearching, let end = hedgeEnd(of: index), end > now { deadline = Swift.min(deadline, end) }
            if isForwarding { continue }
            if isSearching {
                if hasReadyRequests, endpoint.knowsLeader, endpoint.forwardingPausedUntil > now {
                    deadline = Swift.min(deadline, endpoint.forwardingPausedUntil)
                }
                if awaitsLeader { continue }
                deadline = Swift.min(deadline, Swift.max(endpoint.reconnectAt, soonest))
                if endpoint.isIdle, !isConnecting {
                    deadline = Swift.min(deadline, Swift.max(nextDialTime(index), soonest))
                }
                if endpoint.openConnection != nil, endpoint.ping == nil {
                    deadline = Swift.min(deadline, Swift.max(endpoint.nextPingAt, soonest))
                }
            } else if hasReadyRequests, let admitsAt = endpoint.breaker.admitsAt, admitsAt > now {
                deadline = Swift.min(deadline, Swift.max(admitsAt, soonest))
            }
        }
        return deadline
    }
}
