import LeaseholdBase

/// Where the search for a node continues, and when the next spare connection is dialed.
struct DialPlan: Sendable {
    /// The position at which the next search begins. It wraps around.
    fileprivate var searchPosition = 0
    /// Nil while no spare connection is planned.
    fileprivate var spareDialAt: MonotonicTime?
    /// No spare connection is dialed before this.
    fileprivate var spareDialsPausedUntil = MonotonicTime.zero
    /// The dials of spare connections since a connection last ended.
    fileprivate var spareDialCount = 0

    init(endpointCount: Int, beginsAtFirst: Bool, _ random: inout RandomSource) {
        if endpointCount > 1, !beginsAtFirst { searchPosition = random.integer(in: 0...endpointCount - 1) }
    }

    /// Records the end of a connection or a dial.
    mutating func recordEnd(of index: EndpointIndex, wasOpen: Bool, endpointCount: Int, _ random: inout RandomSource) {
        spareDialAt = nil
        guard wasOpen else { return }
        spareDialCount = 0
        // Without a random step, all clients of a failed node would turn to the same one.
        searchPosition = index.rawValue + random.integer(in: 1...Swift.max(endpointCount - 1, 1))
    }
}

/// Which endpoint is dialed, once `ClientCore+Dialing.swift` wants another connection.
extension ConnectionPool {
    /// The shortest time between two dials of spare connections. Nobody waits for them.
    private static let spareDialInterval = Nanoseconds.seconds(2)

    /// Whether the client wants a connection to the leader itself.
    func wantsLeader(now: MonotonicTime) -> Bool { now >= demand.beginsAt }

    /// Whether any endpoint is being dialed, or is in its handshake.
    var isConnecting: Bool { endpoints.contains { $0.connectingSince != nil } }

    /// Whether an endpoint is idle, and its pause after the last failure is over.
    func isDialDue(_ index: EndpointIndex, now: MonotonicTime) -> Bool { isIdle(index) && now >= nextDialTime(index) }

    /// The end of the earliest pause of any endpoint.
    var earliestDialTime: MonotonicTime { endpoints.reduce(.never) { Swift.min($0, $1.nextDialAt) } }

    // MARK: Hedging

    /// The least time between two dials or pings of a client with a ``slowNodeTolerance``. It leaves time for further dials
    /// before the deadline of a renewal.
    var slowNodePause: Nanoseconds { Swift.min(slowNodeTolerance, affordableSilence, dialTiming.longestTimeout) / 2 }

    /// How long a dial may take before the next endpoint is dialed too.
    var hedgeDelay: Nanoseconds { Swift.max(dialTiming.hedgeDelay, slowNodePause) }

    /// Whether the dial of an endpoint has taken so long that the client tries other nodes too.
    func isDialSlow(_ index: EndpointIndex, now: MonotonicTime) -> Bool {
        endpoints[index].connectingSince.map { now - $0 >= hedgeDelay } ?? false
    }

    /// Until when no other node is dialed, because a recent dial may still succeed. Nil if there is no such dial.
    func hedgeEnd(now: MonotonicTime) -> MonotonicTime? {
        var end = now
        for index in indices { end = Swift.max(end, hedgeEnd(of: index) ?? now) }
        return end > now ? end : nil
    }

    /// Until when the dial of an endpoint is the only one. Nil if the endpoint is not being dialed.
    func hedgeEnd(of index: EndpointIndex) -> MonotonicTime? {
        guard let since = endpoints[index].connectingSince else { return nil }
        // A client that is merely far from its lone endpoint must not end up with several connections to it.
        return since + (isLane(index) ? Swift.max(hedgeDelay, configuration.dialTimeout / 2) : hedgeDelay)
    }

    // MARK: The search for a node

    /// Dials the most promising endpoint that is due, unless a dial that began recently may still succeed.
    mutating func dialNext(_ context: inout ClientContext) {
        guard hedgeEnd(now: context.now) == nil else { return }
        var best: EndpointIndex?
        for step in 0..<count {
            let index = endpoint(wrapping: dialPlan.searchPosition + step)
            guard isDialDue(index, now: context.now) else { continue }
            if let best, dialRank(best) <= dialRank(index) { continue }
            best = index
        }
        guard let best else { return }
        dialPlan.searchPosition = best.rawValue + 1
        dial(best, &context)
    }

    /// Dials a random node for an early attempt, unless a dial is pending. The leader is the last choice, because a client
    /// that is connected to the leader stays there.
    mutating func dialSecondNode(_ context: inout ClientContext) {
        guard !isConnecting else { return }
        let due = indices.filter { isDialDue($0, now: context.now) }
        let followers = due.filter { $0 != leadership.likelyLeader }
        let candidates = followers.isEmpty ? due : followers
        guard let lowestRank = candidates.map(dialRank).min(by: <) else { return }
        let best = candidates.filter { dialRank($0) == lowestRank }
        context.marks.hit(.secondNodeDialed)
        dial(best[context.random.integer(in: 0...best.count - 1)], &context)
    }

    /// The lowest rank is dialed first. An address that has failed less often is faster. A discovered address may be out of
    /// reach for the client of a load balancer.
    private func dialRank(_ index: EndpointIndex) -> (Int, Int) {
        (endpoints[index].dialFailures, endpoints[index].isDiscovered ? 1 : 0)
    }

    // MARK: The direct path

    /// Dials or pings the leader from time to time, while followers forward the requests.
    mutating func probeDirectPath(shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext) {
        guard let index = leadership.likelyLeader, context.now >= nextDirectPathProbe else { return }
        if isIdle(index) { dial(index, &context) } else { ping(index, shortestTTL: shortestTTL(), &context) }
    }

    /// When the direct path to the leader is tried again.
    var nextDirectPathProbe: MonotonicTime {
        guard let index = leadership.likelyLeader else { return .never }
        let retryAt = endpoints[index].directPath.retryAt
        if isIdle(index) { return Swift.max(retryAt, endpoints[index].nextDialAt) }
        return endpoints[index].canPing ? Swift.max(retryAt, endpoints[index].nextPingAt) : .never
    }

    // MARK: The spare connection

    /// The node to dial for a spare connection, and when. Nil if there is such a connection, or no other node is known.
    var nextSpareDial: (endpoint: EndpointIndex, at: MonotonicTime)? {
        guard let current = endpoints.firstRow(where: \.isOpen) else { return nil }
        // The end of a connection alone does not count. Otherwise a node would get no clients after its restart.
        func failures(of index: EndpointIndex) -> Int { Swift.max(endpoints[index].dialFailures, 1) }
        var best: EndpointIndex?
        for step in 0..<count {
            let index = endpoint(wrapping: dialPlan.searchPosition + step)
            // A node can have several addresses.
            guard endpoints[index].node != endpoints[current].node, !isFurtherLane(index) else { continue }
            guard isIdle(index) else { return nil }
            if let best, failures(of: best) <= failures(of: index) { continue }
            best = index
        }
        return best.map { ($0, Swift.max(endpoints[$0].nextDialAt, dialPlan.spareDialAt ?? .zero)) }
    }

    /// Plans a connection to a second node, and dials it when that is due.
    mutating func dialSpare(shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext) {
        guard let next = nextSpareDial else { return dialPlan.spareDialAt = nil }
        guard dialPlan.spareDialAt != nil else { return planSpareDial(shortestTTL: shortestTTL(), &context) }
        guard context.now >= next.at else { return }
        context.marks.hit(.spareDialed)
        dialPlan.spareDialCount += 1
        dialPlan.spareDialAt = nil
        dialPlan.spareDialsPausedUntil = context.now + Self.spareDialInterval
        dial(next.endpoint, timeout: dialTiming.longestTimeout, &context)
    }

    /// Chooses a random time and a random node, which spreads the dials of a fleet.
    private mutating func planSpareDial(shortestTTL: Nanoseconds?, _ context: inout ClientContext) {
        let delays = DialTiming.spareDelays(afterFailures: dialPlan.spareDialCount, shortestTTL: shortestTTL)
        let delay = context.random.duration(in: delays)
        dialPlan.spareDialAt = Swift.max(context.now + delay, dialPlan.spareDialsPausedUntil)
        dialPlan.searchPosition = context.random.integer(in: 0...count - 1)
    }
}
