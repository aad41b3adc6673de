import LeaseholdBase

/// When the connections next need a turn.
///
/// Each function here mirrors a step of `ClientCore+Dialing.swift`, and returns when that step next has something to do. A
/// deadline that is too late would delay the step. One that is too early would keep the client from sleeping.
extension ConnectionPool {
    /// What the rest of the client asks of the connections.
    struct Needs {
        var hasReadyRequests = false
        var needsSpare = false
        /// Whether a client without an open connection may dial another node.
        var mayDialAnother = true
    }

    /// When a connection next needs attention.
    func nextDeadline(for needs: Needs, now: MonotonicTime) -> MonotonicTime {
        var timeout = MonotonicTime.never
        for index in indices { timeout = Swift.min(timeout, self.timeout(of: index) ?? .never) }
        let step = wantsLeader(now: now) ? nextStepToLeader(needs, now: now) : nextStepToAnyNode(needs, now: now)
        return Swift.min(timeout, step)
    }

    /// Moves a time that has passed into the future. What was due in this turn has been done.
    private func afterThisTurn(_ time: MonotonicTime, now: MonotonicTime) -> MonotonicTime {
        Swift.max(time, now + .milliseconds(1))
    }

    // MARK: A quiet client

    private func nextStepToAnyNode(_ needs: Needs, now: MonotonicTime) -> MonotonicTime {
        var next = demand.beginsAt
        if !isConnected {
            if needs.mayDialAnother { next = Swift.min(next, hedgeEnd(now: now) ?? earliestDialOfIdleEndpoint) }
            return afterThisTurn(next, now: now)
        }
        if needs.needsSpare, let spare = nextSpareDial { next = Swift.min(next, spare.at) }
        if needs.hasReadyRequests { next = Swift.min(next, nextChanceOfRoute(now: now)) }
        return afterThisTurn(next, now: now)
    }

    private var earliestDialOfIdleEndpoint: MonotonicTime {
        endpoints.reduce(.never) { $1.isIdle ? Swift.min($0, $1.nextDialAt) : $0 }
    }

    /// When a connected node is next asked for the leader, or becomes usable again.
    private func nextChanceOfRoute(now: MonotonicTime) -> MonotonicTime {
        let needsPings = !hasRoute(now: now)
        var next = MonotonicTime.never
        for endpoint in endpoints where endpoint.isOpen {
            if needsPings, endpoint.canPing { next = Swift.min(next, endpoint.nextPingAt) }
            if endpoint.forwarding.pausedUntil > now { next = Swift.min(next, endpoint.forwarding.pausedUntil) }
            if let admitsAt = endpoint.breaker.admitsAt, admitsAt > now { next = Swift.min(next, admitsAt) }
        }
        return next
    }

    // MARK: A client that wants the leader

    private func nextStepToLeader(_ needs: Needs, now: MonotonicTime) -> MonotonicTime {
        let isLeaderConnected = leader.map(isOpen) ?? false
        let hedge = isLeaderConnected ? .never : nextHedge(now: now)
        if isForwarding(now: now) { return Swift.min(hedge, afterThisTurn(nextDirectPathProbe, now: now)) }
        guard isLeaderConnected else { return Swift.min(hedge, nextStepOfSearch(needs, now: now)) }
        var next = MonotonicTime.never
        if needs.needsSpare, let spare = nextSpareDial { next = spare.at }
        if needs.hasReadyRequests {
            for endpoint in endpoints {
                if let admitsAt = endpoint.breaker.admitsAt, admitsAt > now { next = Swift.min(next, admitsAt) }
            }
        }
        return afterThisTurn(next, now: now)
    }

    /// When a pending dial becomes slow, or stops holding back other dials.
    private func nextHedge(now: MonotonicTime) -> MonotonicTime {
        var next = MonotonicTime.never
        for index in indices {
            guard let since = endpoints[index].connectingSince else { continue }
            if since + hedgeDelay > now { next = Swift.min(next, since + hedgeDelay) }
            if let end = hedgeEnd(of: index), end > now { next = Swift.min(next, end) }
        }
        return next
    }

    private func nextStepOfSearch(_ needs: Needs, now: MonotonicTime) -> MonotonicTime {
        var nextForwarder = MonotonicTime.never
        for endpoint in endpoints where needs.hasReadyRequests && endpoint.forwarding.knowsLeader {
            if endpoint.forwarding.pausedUntil > now {
                nextForwarder = Swift.min(nextForwarder, endpoint.forwarding.pausedUntil)
            }
        }
        // While a recent dial of the leader may still succeed, no other node is asked.
        if let leader, !isIdle(leader), !isDialSlow(leader, now: now) { return nextForwarder }
        let mayDial = hedgeEnd(now: now) == nil
        var next = MonotonicTime.never
        for index in indices {
            if let dueAt = endpoints[index].reconnection.dueAt { next = Swift.min(next, dueAt) }
            if mayDial, isIdle(index) { next = Swift.min(next, nextDialTime(index)) }
            if endpoints[index].canPing { next = Swift.min(next, endpoints[index].nextPingAt) }
        }
        return Swift.min(nextForwarder, afterThisTurn(next, now: now))
    }
}
