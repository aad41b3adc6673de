import LeaseholdBase

/// Which connections a client has, and when it opens another one.
///
/// The ``ConnectionPool`` has at most one connection for each endpoint. A client without work dials nothing, and keeps the
/// connections that it has. A client with work opens these:
///
/// | Connection | When it is dialed |
/// |---|---|
/// | to any node | No connection is open. One endpoint after another is dialed, until a node answers. |
/// | to the leader | The ``LeaderDemand`` wants one. The paragraph below lists its reasons. |
/// | to further nodes | The client wants the leader, but knows none, or its dial is slow or has failed. It asks the others. |
/// | a spare one | The client has leases and ``ClientConfiguration/keepsSpareConnection``, as with TLS. |
/// | to a second node | A caller waits, and the only connected node does not answer a ping (``EarlyAttemptPlan``). |
/// | to a pinned endpoint | A request asks one particular node for its status or its snapshot. |
/// | for watches | The ``WatchTable`` has chosen a node that is not connected. That table dials it. |
/// | probes | Before the first acquire, the ``ClusterSurvey`` asks each address for its cluster. They end with the hello. |
///
/// A client wants the leader if it is busy, if a request has waited too long, or if its first node knows no leader. It also
/// does so if its watches need the leader, while it looks for a cluster that replaces its own, and always with
/// ``ClientConfiguration/prefersLeader``. Any other client is *quiet*. It stays at its first node, which forwards its requests,
/// and announces a new leader. So an election causes no wave of handshakes.
///
/// Three rules limit the search for a node. An endpoint pauses after each failure. While one dial is pending, the search waits
/// for the *hedge delay* before it dials another endpoint. And both that delay and the timeouts grow with the client's
/// tolerance for slow nodes.
///
/// A single configured address, such as a load balancer, is listed as several endpoints, called *lanes*. The same rules then
/// open further connections to it.
///
/// This file closes a connection if its dial, its handshake or a ping times out, if it is an unused lane, or if another
/// connection to its address may reach a better node. Other files close it for what the node has sent, such as the hello of
/// another cluster or an invalid frame, and when the client changes its instance or its cluster.
extension ClientCore {
    /// Whether the client needs connections.
    private var hasWork: Bool {
        let hasCallers = requests.count > 0 || leases.reservedCount > 0 || watches.needsLeader
        return hasCallers || configuration.connectsEagerly || cluster.isSearchingForReplacement(now: context.now)
    }

    /// Whether the client keeps a connection to a second node.
    private var needsSpareConnection: Bool { configuration.keepsSpareConnection && leases.count > 0 }

    /// Whether the client's only work is to renew its leases and queued claims.
    private var isOnlyRenewing: Bool { leases.count > 0 && requests.callerRequestCount == 0 && !watches.needsLeader }

    /// Whether a quiet client without an open connection may dial another node.
    private var mayDialAnother: Bool {
        if connections.demand.isWaiting { return true }
        // No request waits. A client that only renews connects when its next renewal is due.
        if connectsOnDemand { return false }
        // A second dial at the same time is not worth its handshake.
        return !connections.isConnecting
    }

    /// When the connections next need a turn.
    var nextConnectionDeadline: MonotonicTime {
        guard hasWork else { return .never }
        let needs = ConnectionPool.Needs(
            hasReadyRequests: requests.hasReadyRequests, needsSpare: needsSpareConnection,
            mayDialAnother: mayDialAnother)
        return connections.nextDeadline(for: needs, now: context.now)
    }

    // MARK: Before the requests of a turn are sent

    /// Closes the connections that have timed out, and opens those for pinned requests and for the leader.
    mutating func maintainConnections() {
        adaptToWork()
        if let unused = connections.unusedLane(now: context.now) { disconnect(unused, at: context.now) }
        guard hasWork else { return }
        closeSilentConnections()
        for endpoint in requests.awaitedEndpoints { connections.dial(endpoint, &context) }
        let areWatchesStuck = watches.needsLeader && connections.leader == nil
        if areWatchesStuck || cluster.isSearchingForReplacement(now: context.now) {
            connections.demand.demandNow(context.now)
        }
        if connections.wantsLeader(now: context.now) { connectToLeader() }
    }

    /// Sets how long the client tolerates a slow node, and whether it may stay without a connection. Holders and standbys are
    /// many, and nobody waits for their answers. They tolerate more, so that they add no load to a slow cluster.
    private mutating func adaptToWork() {
        let awaitsNotices = requests.queuedCount > 0 || watches.count > 0
        connectsOnDemand = isOnlyRenewing && !awaitsNotices && !configuration.connectsEagerly
        if leases.count == 0 { connections.setAffordableSilence(.max) }
        // A standby stays one during the cancels between its acquires. A gateway never is one: its callers hold leases.
        let isStandby = leases.count == 0 && requests.wasLastRequestWait && configuration.callerTTL == nil
        if isOnlyRenewing {
            connections.setSlowNodeTolerance(leases.renewalAttemptTimeout)
        } else if isStandby {
            let longest = ClientTiming.renewalAttemptTimeout(ttl: ClientTiming.waitingTTL)
            connections.setSlowNodeTolerance(Swift.min(connections.demand.timeWithoutAnswer / 4, longest))
        } else {
            connections.setSlowNodeTolerance(.zero)
        }
    }

    private mutating func closeSilentConnections() {
        for endpoint in connections.indices {
            guard let timeout = connections.timeout(of: endpoint), context.now >= timeout else { continue }
            connections.recordConnectionTimeout(of: endpoint, shortestTTL: leases.shortestTTL, &context)
            // An idle client may notice the timeout late. The pause before the next dial counts from the timeout itself.
            disconnect(endpoint, at: timeout, .silence())
        }
    }

    private mutating func connectToLeader() {
        // While a follower forwards the requests, the client needs no further nodes.
        if connections.isForwarding(now: context.now) {
            return connections.probeDirectPath(shortestTTL: leases.shortestTTL, &context)
        }
        guard let leader = connections.leader else { return searchForLeader() }
        switch connections.progress(of: leader) {
        case .idle(let nextDialAt):
            if context.now >= nextDialAt { connections.dial(leader, &context) } else { searchForLeader() }
        case .connecting:
            guard connections.isDialSlow(leader, now: context.now) else { return }
            context.marks.hit(.hedgeDialed)
            searchForLeader()
        case .open:
            if needsSpareConnection { connections.dialSpare(shortestTTL: leases.shortestTTL, &context) }
        }
    }

    /// Asks the connected nodes for the leader, and dials one more. Replaces useless connections to a load balancer.
    private mutating func searchForLeader() {
        for endpoint in connections.indices {
            if connections.beginDueReconnection(endpoint, &context) { disconnect(endpoint, at: context.now) }
        }
        connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
        connections.dialNext(&context)
    }

    // MARK: After the requests of a turn were sent

    /// Connects a quiet client to any node. The requests that are still ready at this point have found none.
    mutating func maintainQuietConnections() {
        guard hasWork, !connections.wantsLeader(now: context.now) else { return }
        guard connections.isConnected else {
            if mayDialAnother { connections.dialNext(&context) }
            return
        }
        if requests.hasReadyRequests, !connections.hasRoute(now: context.now) {
            connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
        }
        if needsSpareConnection { connections.dialSpare(shortestTTL: leases.shortestTTL, &context) }
    }
}
