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

    /// Whether a node can forward requests to the leader, as far as this client knows.
    func canForward(_ index: Int, now: MonotonicTime) -> Bool {
        endpoints[index].knowsLeader && isResponsive(index)
            && now >= endpoints[index].forwardingPausedUntil && endpoints[index].breaker.wouldAdmit(now: now)
    }

    /// Whether requests currently go through a follower. The client does not search for another leader meanwhile.
    func isForwarding(now: MonotonicTime) -> Bool { directLeader(now: now) == nil && forwarder(now: now) != nil }

    /// Whether the connection to the leader has failed or takes too long, so that requests do not wait for it.
    func isDirectPathDown(now: MonotonicTime) -> Bool {
        guard let index = leader ?? reportedLeader else { return true }
        guard endpoints[index].dialFailures == 0, endpoints[index].directPath.failures == 0 else { return true }
        if let since = endpoints[index].connectingSince { return now - since >= configuration.hedgeDelay }
        return !endpoints[index].isIdle
    }

    /// Whether the address may belong to a load balancer, so that the next connection may reach another node. True for
    /// a configured address that has reached different nodes before, or that is the only one.
    func mayReachAnotherNode(_ index: Int) -> Bool {
        !endpoints[index].isDiscovered && (configuration.endpoints.count == 1 || endpoints[index].hasChangedNodes)
    }

    /// Whether a dial that began recently may still succeed.
    func isConnecting(now: MonotonicTime) -> Bool {
        endpoints.contains { endpoint in
            endpoint.connectingSince.map { now - $0 < configuration.hedgeDelay } ?? false
        }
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
        let isForwarding = isForwarding(now: now)
        if isForwarding, let index = leader ?? reportedLeader {
            deadline = Swift.max(nextDirectPathProbe(index), soonest)
        }
        if needsSpare, !isForwarding, let spare = nextSpareDial {
            deadline = Swift.min(deadline, Swift.max(spare.at, soonest))
        }
        let isSearching = leader.map { endpoints[$0].openConnection == nil } ?? true
        let isConnecting = isConnecting(now: now)
        for endpoint in endpoints {
            if let timeout = endpoint.timeout(dialTimeout: configuration.dialTimeout) {
                deadline = Swift.min(deadline, timeout)
            }
            if isSearching, let since = endpoint.connectingSince, since + configuration.hedgeDelay > now {
                deadline = Swift.min(deadline, since + configuration.hedgeDelay)
            }
            if isForwarding { continue }
            if isSearching {
                deadline = Swift.min(deadline, Swift.max(endpoint.reconnectAt, soonest))
                if hasReadyRequests, endpoint.knowsLeader, endpoint.forwardingPausedUntil > now {
                    deadline = Swift.min(deadline, endpoint.forwardingPausedUntil)
                }
                if endpoint.isIdle, !isConnecting {
                    deadline = Swift.min(deadline, Swift.max(endpoint.nextDialAt, soonest))
                }
                if endpoint.openConnection != nil, endpoint.ping == nil {
                    deadline = Swift.min(deadline, Swift.max(endpoint.nextPingAt, soonest))
                }
            } else if hasReadyRequests, let admitsAt = endpoint.breaker.admitsAt {
                deadline = Swift.min(deadline, Swift.max(admitsAt, soonest))
            }
        }
        return deadline
    }
}
