import LeaseholdBase

/// The way of one attempt.
struct Route: Sendable {
    let endpoint: EndpointIndex
    let connection: ConnectionID
    /// Whether the node is asked to forward the request to the leader.
    let isForwarded: Bool
}

/// What the choice of a node depends on, for one request.
struct RouteQuery {
    let target: RequestTarget
    /// Whether followers forward this kind of request.
    let isForwardable: Bool
    /// Whether a delay would lose or block a lease.
    let isUrgent: Bool
    let isManagedRenewal: Bool
    /// Whether an earlier attempt has failed.
    let hasFailed: Bool
    /// Grows with each attempt, so that each one tries another node first.
    let attemptNumber: Int
    /// All requests of the client.
    let pendingRequestCount: Int
}

/// What earlier attempts have shown about all endpoints together.
struct RouteHistory: Sendable {
    /// When an attempt last timed out. Nodes that have not answered since may be unreachable too.
    fileprivate var lastTimeoutAt = MonotonicTime.zero
    /// The endpoint that was the first to answer the last managed renewal.
    fileprivate var renewalEndpoint: EndpointIndex?
}

/// To which node the next attempt of a request goes.
///
/// Only open connections count, and the ``LeaderTracker`` says which endpoint leads. The first of these rules that finds a node
/// decides:
///
/// 1. A pinned request goes to its endpoint, and nowhere else.
/// 2. A managed renewal goes to the follower that answered the last one, unless the ``LeaderDemand`` wants the leader.
///    Otherwise each slow moment would move more of a fleet to the leader, which has the most work.
/// 3. The request goes to the leader directly. If a follower can forward, that is skipped while the ``DirectPath`` pauses
///    after a failure, or the leader's ``CircuitBreaker`` is open. It is also skipped for a stale read that has failed, because
///    a busy leader may refuse such reads.
/// 4. The request goes to a follower that can forward it. A client that prefers the leader first waits a moment for its
///    connection to the leader. A stale read is not forwarded, but a redirect turns it into a request for the leader.
/// 5. A stale read, or an urgent command, goes to any node that has answered since the last timeout. That node may know the
///    leader sooner than a ping would show. With more than 64 requests, managed renewals are the only such commands. A
///    former leader may be dead, so it is the last choice until it has answered again.
///
/// Otherwise the request waits, and `ClientCore+Dialing.swift` looks for a better node.
///
/// A follower *can forward* if it has named a leader, has answered since the last timeout, is not pausing after a failure to
/// forward, and its ``CircuitBreaker`` admits requests. The second half of this file records the events behind these
/// conditions. The answer to a forwarded request is treated like any other: the validity of a lease counts from this client's
/// sending, and an attempt whose answer is lost stays unknown.
extension ConnectionPool {
    // MARK: Choosing a node

    /// Returns the way for the next attempt of a request. Nil if the request has to wait.
    func route(for query: RouteQuery, now: MonotonicTime) -> Route? {
        if let pinned = query.target.pinnedEndpoint { return route(to: pinned, isForwarded: false) }
        if query.isManagedRenewal, let follower = usualForwarder(now: now) {
            return route(to: follower, isForwarded: true)
        }

        let isStaleRead = query.target == .anyNode
        let avoidsLeader = isStaleRead && query.hasFailed
        if !avoidsLeader, let leader = directLeader(now: now) { return route(to: leader, isForwarded: false) }

        let mayForward = query.isForwardable && !isStaleRead
        if mayForward, !awaitsDirectPath(now: now), let follower = forwarder(now: now) {
            return route(to: follower, isForwarded: true)
        }

        // A client that stops during an election may have thousands of releases. They would keep the nodes from electing a leader.
        let isAmongFew = query.isManagedRenewal || query.pendingRequestCount <= ClientLimits.leaderlessRequests
        guard isStaleRead || (query.isUrgent && isAmongFew) else { return nil }
        return responsiveEndpoint(from: query.attemptNumber).flatMap { route(to: $0, isForwarded: mayForward) }
    }

    /// Returns the way for an early attempt, which leads to another node than the first attempt. Nil if there is none.
    func route(for query: RouteQuery, avoiding first: EndpointIndex, now: MonotonicTime) -> Route? {
        // A node can have several addresses.
        func isOther(_ index: EndpointIndex) -> Bool { endpoints[index].node != endpoints[first].node }
        if let leader = directLeader(now: now), isOther(leader) { return route(to: leader, isForwarded: false) }
        let isStaleRead = query.target == .anyNode
        guard isStaleRead || query.isForwardable else { return nil }
        let follower = indices.first { isOther($0) && canForward($0, now: now) }
        return follower.flatMap { route(to: $0, isForwarded: !isStaleRead) }
    }

    private func route(to index: EndpointIndex, isForwarded: Bool) -> Route? {
        endpoints[index].openConnection.map { Route(endpoint: index, connection: $0, isForwarded: isForwarded) }
    }

    /// The follower at which a client keeps renewing, while it does not look for the leader.
    private func usualForwarder(now: MonotonicTime) -> EndpointIndex? {
        guard let index = routeHistory.renewalEndpoint, !wantsLeader(now: now), canForward(index, now: now) else {
            return nil
        }
        return index
    }

    /// The leader, if it is connected, and no follower is a better way to it.
    private func directLeader(now: MonotonicTime) -> EndpointIndex? {
        guard let leader, isOpen(leader) else { return nil }
        let isPathUsable = endpoints[leader].directPath.isUsable(
            lastAnsweredAt: endpoints[leader].lastAnsweredAt, now: now)
        let isHealthy = isPathUsable && breakerWouldAdmit(at: leader, now: now)
        return isHealthy || forwarder(now: now) == nil ? leader : nil
    }

    /// Whether requests wait for a connection to the leader, whose dial has not failed and has not taken too long.
    private func awaitsDirectPath(now: MonotonicTime) -> Bool {
        guard configuration.prefersLeader, let index = leadership.likelyLeader else { return false }
        guard endpoints[index].dialFailures == 0, endpoints[index].directPath.failures == 0 else { return false }
        if let since = endpoints[index].connectingSince { return now - since < hedgeDelay }
        return isIdle(index)
    }

    /// A follower that can forward requests. Clients begin their search at different endpoints, which spreads them out.
    private func forwarder(now: MonotonicTime) -> EndpointIndex? {
        guard count > 0 else { return nil }
        let first = Int(instance.rawValue % UInt64(count))
        for step in 0..<count where canForward(endpoint(wrapping: first + step), now: now) {
            return endpoint(wrapping: first + step)
        }
        return nil
    }

    private func responsiveEndpoint(from position: Int) -> EndpointIndex? {
        let responsive = (0..<count).lazy.map { endpoint(wrapping: position + $0) }.filter(isResponsive)
        return responsive.first { hasAnswered($0, after: endpoints[$0].suspectedAt) } ?? responsive.first
    }

    /// Whether an endpoint is connected, and has answered since the last timeout.
    private func isResponsive(_ index: EndpointIndex) -> Bool {
        isOpen(index) && hasAnswered(index, after: routeHistory.lastTimeoutAt)
    }

    /// Whether a node can forward requests to the leader, as far as this client knows.
    func canForward(_ index: EndpointIndex, now: MonotonicTime) -> Bool {
        guard endpoints[index].forwarding.knowsLeader, now >= endpoints[index].forwarding.pausedUntil else {
            return false
        }
        return isResponsive(index) && breakerWouldAdmit(at: index, now: now)
    }

    func breakerWouldAdmit(at index: EndpointIndex, now: MonotonicTime) -> Bool {
        endpoints[index].breaker.wouldAdmit(now: now)
    }

    /// Whether a request for the leader can be sent, directly or through a follower.
    func hasRoute(now: MonotonicTime) -> Bool { directLeader(now: now) != nil || forwarder(now: now) != nil }

    /// Whether requests for the leader currently go through a follower.
    func isForwarding(now: MonotonicTime) -> Bool { directLeader(now: now) == nil && forwarder(now: now) != nil }

    /// Whether the client knows where to send its next request for the leader, even if it must dial first.
    func knowsNextNode(now: MonotonicTime) -> Bool { leader != nil || forwarder(now: now) != nil }

    /// Whether a route leads to the leader, has not failed, and is not the one that the last renewal took.
    func isUntriedWayToLeader(_ route: Route, now: MonotonicTime) -> Bool {
        let leadsToLeader = !route.isForwarded || canForward(route.endpoint, now: now)
        let isUntried =
            route.endpoint != routeHistory.renewalEndpoint && !endpoints[route.endpoint].forwarding.hasFailed
        return leadsToLeader && isUntried
    }

    // MARK: Events in favour of a node

    /// Lets a request pass the circuit breaker of an endpoint. If the breaker was open, that request is its probe.
    mutating func admitRequest(to index: EndpointIndex, timeout: Nanoseconds, now: MonotonicTime) {
        _ = endpoints[index].breaker.admit(now: now, waiting: timeout)
    }

    /// Records any answer to a request. It closes the circuit breaker.
    mutating func recordAnswer(from index: EndpointIndex) { endpoints[index].recordAnswer() }

    /// Records that a node has served or forwarded a request.
    mutating func recordUsefulAnswer(from index: EndpointIndex, isFromLeader: Bool) {
        demand.recordAnswer(isFromLeader: isFromLeader)
        dialTiming.recordAnswer()
        endpoints[index].forwarding.recordSuccess()
        endpoints[index].reconnection = Reconnection()
        guard isLane(index) else { return }
        // The address works. At the next silence, any lane may be dialed at once.
        for lane in indices where isLane(lane) { endpoints[lane].forgiveDialFailures() }
    }

    /// Records which node was the first to answer a managed renewal. Later renewals prefer it.
    mutating func recordFirstRenewalAnswer(from index: EndpointIndex) { routeHistory.renewalEndpoint = index }

    // MARK: Events against a node

    /// Records that a connection was lost with a request in flight.
    mutating func recordLostRequest(at index: EndpointIndex, time: MonotonicTime, _ random: inout RandomSource) {
        endpoints[index].breaker.recordFailure(now: time, &random)
    }

    mutating func recordRefusedRenewal(at index: EndpointIndex) { endpoints[index].forwarding.recordRefusedRenewal() }

    /// Records that another node has reported the successor of a leader.
    mutating func recordDeposedLeader(_ index: EndpointIndex, now: MonotonicTime) { endpoints[index].suspectedAt = now }

    /// Lets requests take other ways until a node has answered a ping, because an early attempt has overtaken it.
    mutating func avoidUntilPong(
        _ index: EndpointIndex, shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext
    ) {
        endpoints[index].suspectedAt = context.now
        endpoints[index].forwarding.recordLeaderKnown(false)
        // The early attempts of several requests count as one failure of the path.
        let isInUse = endpoints[index].directPath.isUsable(
            lastAnsweredAt: endpoints[index].lastAnsweredAt, now: context.now)
        if index == leader, isInUse { pauseDirectPath(to: index, at: context.now, &context) }
        ping(index, shortestTTL: shortestTTL(), &context)
    }

    /// Stops using a follower for a while, because it has failed to forward a request.
    mutating func recordForwardingFailure(
        at index: EndpointIndex, isTimeout: Bool, shortestTTL: @autoclosure () -> Nanoseconds?,
        _ context: inout ClientContext
    ) {
        if !isTimeout { demand.recordUselessNode(now: context.now) }
        endpoints[index].forwarding.recordFailure(isTimeout: isTimeout, now: context.now, &context.random)
        scheduleReconnection(index, shortestTTL: shortestTTL(), &context)
    }

    /// Records that an attempt was not answered in time.
    mutating func recordTimeout(
        of attempt: Attempt, shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext
    ) {
        let index = attempt.route.endpoint
        if attempt.route.isForwarded {
            // Either the follower does not reach the leader, or this client does not reach the follower.
            recordForwardingFailure(at: index, isTimeout: true, shortestTTL: shortestTTL(), &context)
            suspectAllConnections(now: context.now)
        }
        // A node that has answered anything since is only slow with this request.
        guard endpoints[index].openConnection == attempt.route.connection, !hasAnswered(index, after: attempt.sentAt)
        else { return }
        context.marks.hit(.attemptTimedOut)
        suspectAllConnections(now: context.now)
        endpoints[index].breaker.recordFailure(now: context.now, &context.random)
        if endpoints[index].breaker.admitsAt != nil { context.marks.hit(.breakerOpened) }
        guard index == leader else { return }
        leadership.stopFollowing(index)
        endpoints[index].schedulePing(at: context.now)
        pauseDirectPath(to: index, atLeast: DirectPath.pauseAfterTimeout, at: context.now, &context)
    }

    /// Pauses the direct path after a managed renewal has timed out on it. That applies even if the leader has answered
    /// something since, because the path may lose only large requests.
    mutating func recordRenewalTimeout(over route: Route, _ context: inout ClientContext) {
        guard !route.isForwarded, route.endpoint == leader else { return }
        pauseDirectPath(to: route.endpoint, atLeast: DirectPath.pauseAfterTimeout, at: context.now, &context)
    }

    /// Records that the direct path to the leader has failed. Followers forward requests until it is tried again.
    mutating func pauseDirectPath(
        to index: EndpointIndex, atLeast pause: Nanoseconds = .zero, at time: MonotonicTime,
        _ context: inout ClientContext
    ) {
        guard hasReachedNode else { return }
        endpoints[index].directPath.recordFailure(pausingAtLeast: pause, now: time, &context.random)
    }

    /// Uses no connection for forwarding until it has answered again, and pings all of them soon. What cuts a client off from
    /// one node often cuts it off from others.
    private mutating func suspectAllConnections(now: MonotonicTime) {
        guard hasReachedNode else { return }
        routeHistory.lastTimeoutAt = now
        for index in indices where endpoints[index].nextPingAt > now { endpoints[index].schedulePing(at: now) }
    }

    /// Whether any node has ever completed a handshake. Until then, there is no follower to turn to.
    private var hasReachedNode: Bool { endpoints.contains { $0.node != nil } }
}
