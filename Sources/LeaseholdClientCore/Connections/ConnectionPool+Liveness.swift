import LeaseholdBase
import LeaseholdWire

/// Pings and timeouts, which tell a dead connection from an idle one.
extension ConnectionPool {
    /// The timeout of a ping if no lease needs a shorter one.
    private var longestPingTimeout: Nanoseconds { configuration.dialTimeout * 3 }

    /// Records that a frame has arrived.
    /// - Parameter isAnswer: False for a frame that the node sends without a request.
    mutating func recordFrame(from index: EndpointIndex, isAnswer: Bool = true, now: MonotonicTime) {
        let pingTimeout = longestPingTimeout
        endpoints[index].recordFrame(isAnswer: isAnswer, pingTimeout: pingTimeout, now: now)
    }

    /// Whether a node has answered anything after a time.
    func hasAnswered(_ index: EndpointIndex, after time: MonotonicTime) -> Bool {
        endpoints[index].lastAnsweredAt > time
    }

    func lastAnswerTime(of index: EndpointIndex) -> MonotonicTime { endpoints[index].lastAnsweredAt }

    /// Whether a node has left a ping unanswered for a time, and no other connected node could announce a new leader.
    func isOnlyConnectionSilent(_ index: EndpointIndex, for duration: Nanoseconds, now: MonotonicTime) -> Bool {
        let hasOtherNode = indices.contains { $0 != index && isOpen($0) && silence(of: $0, now: now) < duration }
        return !hasOtherNode && silence(of: index, now: now) >= duration
    }

    /// For how long a node has answered nothing since a ping.
    private func silence(of index: EndpointIndex, now: MonotonicTime) -> Nanoseconds {
        guard let ping = endpoints[index].ping, !hasAnswered(index, after: ping.sentAt) else { return .zero }
        return now - ping.sentAt
    }

    // MARK: Pings

    /// Sends a ping, unless one is pending. The answer shows that the connection works, and reports the leader.
    /// - Parameter shortestTTL: While leases exist, a dead connection has to be replaced in time to renew them (trap 62).
    /// - Parameter countingFrom: When the timeout of the ping begins, if that is later than now.
    mutating func ping(
        _ index: EndpointIndex, shortestTTL: @autoclosure () -> Nanoseconds?, countingFrom: MonotonicTime? = nil,
        _ context: inout ClientContext
    ) {
        guard endpoints[index].canPing else { return }
        var timeout = longestPingTimeout
        if let ttl = shortestTTL() ?? configuration.callerTTL {
            timeout = Swift.min(timeout, Swift.max(ttl / 4, .milliseconds(125)))
        }
        let correlation = context.nextCorrelation(slot: ClientContext.CorrelationSlot.ping)
        let start = context.outgoing.count
        Ping(correlation: CorrelationID(correlation)).encodeFrame(into: &context.outgoing)
        queueSend(from: start, to: index, &context)
        let ping = PooledEndpoint.PendingPing(
            correlation: correlation, sentAt: context.now, expiresAt: (countingFrom ?? context.now) + timeout)
        endpoints[index].recordPing(ping)
    }

    /// Asks the connected nodes for the leader, as far as that is due.
    mutating func pingConnectedNodes(shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext) {
        for index in indices where context.now >= endpoints[index].nextPingAt {
            ping(index, shortestTTL: shortestTTL(), &context)
        }
    }

    /// Records the answer to a ping. Returns false if no such ping is pending.
    mutating func recordPong(_ correlation: CorrelationID, from index: EndpointIndex) -> Bool {
        endpoints[index].recordPong(correlation.rawValue)
    }

    // MARK: Timeouts

    /// When the dial, the handshake or the ping of an endpoint times out, if one is pending.
    ///
    /// A slow node may be about to answer. So a client with a ``slowNodeTolerance`` keeps the connection longer, and tries
    /// other nodes meanwhile.
    func timeout(of index: EndpointIndex) -> MonotonicTime? {
        let tolerated = slowNodeTolerance * 3 / 2
        switch endpoints[index].state {
        case .idle: return nil
        case .dialing(let since):
            return since + Swift.max(endpoints[index].dialTimeout, Swift.min(tolerated, dialTiming.longestTimeout))
        case .handshaking(_, let since):
            return since + Swift.max(endpoints[index].dialTimeout, slowNodeTolerance * 5 / 2)
        case .open: return endpoints[index].ping.map { Swift.max($0.expiresAt, $0.sentAt + tolerated) }
        }
    }

    /// Records that the ``timeout(of:)`` of an endpoint has passed. After a dial or a handshake, later ones get more time.
    mutating func recordConnectionTimeout(
        of index: EndpointIndex, shortestTTL: Nanoseconds?, _ context: inout ClientContext
    ) {
        guard !isOpen(index) else { return context.marks.hit(.pingTimedOut) }
        context.marks.hit(.dialTimedOut)
        dialTiming.recordTimeout(shortestTTL: shortestTTL ?? configuration.callerTTL, endpointCount: endpoints.count)
    }
}
