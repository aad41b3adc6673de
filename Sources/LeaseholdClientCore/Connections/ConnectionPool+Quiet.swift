import LeaseholdBase

/// The connections of a client that does not want one to the leader (``LeaderDemand``). Any node will do.
///
/// Such a client sends nothing of its own during an election. Its node announces the new leader.
extension ConnectionPool {
    /// Whether the client wants a connection to the leader.
    func wantsLeader(now: MonotonicTime) -> Bool { now >= demand.beginsAt }

    /// Whether a connection is open.
    var isConnected: Bool { endpoints.contains { $0.openConnection != nil } }

    /// Whether a request for the leader can be sent.
    func hasRoute(now: MonotonicTime) -> Bool { directLeader(now: now) != nil || forwarder(now: now) != nil }

    /// Whether a client without a connection may dial another node. A second dial is worth its handshake only while a
    /// request waits.
    var mayDialAnother: Bool {
        let isConnecting = endpoints.contains { $0.connectingSince != nil }
        return demand.isWaiting || !(isConnecting || connectsOnDemand)
    }

    /// The follower at which such a client keeps renewing, even with a connection to the leader. Otherwise each slow
    /// moment would move more of a fleet to the leader, which has the most work.
    func usualForwarder(now: MonotonicTime) -> Int? {
        guard let index = renewalEndpoint, !wantsLeader(now: now), canForward(index, now: now) else { return nil }
        return index
    }

    /// When the connections of such a client next need attention, apart from their timeouts.
    func nextQuietDeadline(hasReadyRequests: Bool, needsSpare: Bool, now: MonotonicTime) -> MonotonicTime {
        var deadline = demand.beginsAt
        guard isConnected else {
            guard mayDialAnother else { return deadline }
            if let end = hedgeEnd(now: now) { return Swift.min(deadline, end) }
            for endpoint in endpoints where endpoint.isIdle { deadline = Swift.min(deadline, endpoint.nextDialAt) }
            return deadline
        }
        if needsSpare, let spare = nextSpareDial { deadline = Swift.min(deadline, spare.at) }
        guard hasReadyRequests else { return deadline }
        let needsPings = !hasRoute(now: now)
        for endpoint in endpoints where endpoint.openConnection != nil {
            if needsPings, endpoint.ping == nil { deadline = Swift.min(deadline, endpoint.nextPingAt) }
            if endpoint.forwardingPausedUntil > now { deadline = Swift.min(deadline, endpoint.forwardingPausedUntil) }
            if let admitsAt = endpoint.breaker.admitsAt, admitsAt > now { deadline = Swift.min(deadline, admitsAt) }
        }
        return deadline
    }
}
