import LeaseholdBase

/// A client with only one configured address, such as a load balancer, or one name for all nodes.
///
/// The pool lists that *lone endpoint* several times. Each entry is a *lane*, with a connection of its own. So the client treats
/// a silent node as it does with a list: it opens another connection, and keeps the old one. Lanes differ from a list only
/// because the client cannot choose the node behind a connection:
///
/// - A lane is dialed only if the connected nodes do not serve the client. It is closed again after a minute without traffic.
/// - The client keeps one connection to each node, and closes a duplicate. The next lane is then dialed after a growing pause.
/// - If all connections are in use and a node knows no leader, the client replaces the connection to that node.
extension ConnectionPool {
    /// A lone endpoint has a lane for each node that its name stands for, and at least as many as the usual list.
    static let minLaneCount = 3
    /// How long a connected node may be useless before the client reconnects to its address.
    private static let reconnectDelay = Nanoseconds.seconds(1)
    /// That time grows with each reconnection in a row, up to this factor.
    private static let maxReconnectDelayFactor = 15
    /// How long a further lane is kept without traffic. Nodes that stay slow must not get a handshake for each renewal.
    private static let idleLaneTimeout = Nanoseconds.seconds(60)

    // MARK: Lanes

    /// Whether the client was given only one address.
    var hasLoneEndpoint: Bool { configuration.endpoints.count == 1 }

    /// Lists a lone endpoint so many times, as far as there is room.
    mutating func addLanes(upTo laneCount: Int) {
        while hasLoneEndpoint, indices.count(where: isLane) < laneCount, count < ClientLimits.endpoints {
            endpoints.append(PooledEndpoint(address: configuration.endpoints[0], isDiscovered: false))
        }
    }

    /// Whether an endpoint is one of several entries for the lone endpoint.
    func isLane(_ index: EndpointIndex) -> Bool { hasLoneEndpoint && !endpoints[index].isDiscovered }

    /// Whether the dial of an endpoint would add a connection to an address that already has one.
    func isFurtherLane(_ index: EndpointIndex) -> Bool {
        isLane(index) && endpoints[index].isIdle && endpoints.contains { !$0.isDiscovered && !$0.isIdle }
    }

    /// Whether the client has as many connections as lanes. Connections to discovered addresses count too.
    private var hasReachedConnectionLimit: Bool {
        endpoints.count { $0.isOpen } >= indices.count(where: isLane)
    }

    /// From when an idle endpoint may be dialed.
    func nextDialTime(_ index: EndpointIndex) -> MonotonicTime {
        isFurtherLane(index) && hasReachedConnectionLimit ? .never : endpoints[index].nextDialAt
    }

    // MARK: Duplicates

    /// The addresses that lead to connected nodes. The dial of a name tries them last.
    var occupiedAddresses: [String] {
        endpoints.filter { $0.connection != nil }.flatMap { [$0.reachedAddress] + $0.aliases }
    }

    /// Returns the endpoint of an open connection to a node, if the client keeps only one connection to each node.
    func existingConnection(to node: NodeID) -> EndpointIndex? {
        // All empty nodes call themselves node 0.
        guard hasLoneEndpoint, node != NodeID(0) else { return nil }
        return endpoints.firstRow { $0.isOpen && $0.node == node }
    }

    /// How long until a connection counts as dead, so that a newer connection to the same node replaces it. Its ping has then
    /// been unanswered for as long as the renewals can afford.
    func timeUntilDead(_ index: EndpointIndex, now: MonotonicTime) -> Nanoseconds {
        guard let ping = endpoints[index].ping, endpoints[index].lastAnsweredAt < ping.sentAt else { return .max }
        return affordableSilence - (now - ping.sentAt)
    }

    /// Closes a connection in its handshake, because the client already has one to the same node.
    mutating func closeDuplicate(
        _ index: EndpointIndex, of original: EndpointIndex, shortestTTL: Nanoseconds?, _ context: inout ClientContext
    ) {
        context.marks.hit(.duplicateConnectionClosed)
        close(index, &context)
        let node = endpoints[original].node
        endpoints[index].endAsDuplicate(of: node)
        let timeUntilDead = timeUntilDead(original, now: context.now)
        // The client has dialed because of a failure, which may lie in the original connection.
        ping(original, shortestTTL: shortestTTL, &context)
        // The next dial avoids a new address of that node, so it needs no pause.
        let address = endpoints[index].reachedAddress
        if endpoints[original].addAlias(address) { return }
        let pause = Swift.min(reconnectDelay(index, shortestTTL: shortestTTL, &context.random), timeUntilDead)
        // A duplicate at a discovered address says nothing about the lanes, which may be the only way to a healthy node.
        for other in indices where other == index || (isLane(index) && isFurtherLane(other)) {
            endpoints[other].pauseDials(until: context.now + pause)
            endpoints[other].reconnection.countAttempt()
        }
    }

    /// Returns a lane that the client no longer needs: no request waits, and another lane has had traffic more recently.
    func unusedLane(now: MonotonicTime) -> EndpointIndex? {
        guard hasLoneEndpoint, !demand.isWaiting else { return nil }
        return indices.first { index in
            let lastUse = endpoints[index].lastReceivedAt
            guard isLane(index), index != leader, endpoints[index].isOpen,
                now - lastUse >= Self.idleLaneTimeout
            else { return false }
            return endpoints.contains { !$0.isDiscovered && $0.isOpen && $0.lastReceivedAt > lastUse }
        }
    }

    // MARK: Reconnections

    /// Whether the address may belong to a load balancer, so that the next connection may reach another node. True for
    /// a configured address that has reached different nodes before, or that is the only one.
    func mayReachAnotherNode(_ index: EndpointIndex) -> Bool {
        !endpoints[index].isDiscovered && (hasLoneEndpoint || endpoints[index].hasChangedNodes)
    }

    /// Plans to replace the connection to a node that can neither serve nor forward requests, if that may reach another node.
    mutating func scheduleReconnection(
        _ index: EndpointIndex, shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext
    ) {
        guard endpoints[index].node != nil, endpoints[index].reconnection.dueAt == nil, mayReachAnotherNode(index)
        else { return }
        let delay = reconnectDelay(index, shortestTTL: shortestTTL(), &context.random)
        endpoints[index].reconnection.schedule(at: context.now + delay)
    }

    /// Begins the reconnection of an endpoint if it is due, and still needed.
    /// - Returns: Whether the caller closes the connection.
    mutating func beginDueReconnection(_ index: EndpointIndex, _ context: inout ClientContext) -> Bool {
        guard let dueAt = endpoints[index].reconnection.dueAt, context.now >= dueAt else { return false }
        endpoints[index].reconnection.cancel()
        guard needsReplacement(index) else { return false }
        context.marks.hit(.reconnectedElsewhere)
        // Lanes share the pause. Otherwise each of them would cause handshakes for as long as an outage lasts.
        for other in indices where other == index || isLane(other) {
            endpoints[other].reconnection.cancel()
            endpoints[other].reconnection.countAttempt()
        }
        return true
    }

    /// The pause before the next attempt to reach another node at the same address.
    private func reconnectDelay(_ index: EndpointIndex, shortestTTL: Nanoseconds?, _ random: inout RandomSource)
        -> Nanoseconds
    {
        let ttl = shortestTTL ?? .seconds(60)
        let factor = 1 + Swift.min(endpoints[index].reconnection.attempts, Self.maxReconnectDelayFactor)
        let delay = Swift.max(Swift.min(Self.reconnectDelay, ttl / 4), .milliseconds(250)) * Int64(factor)
        return random.jitteredDelay(upTo: delay)
    }

    /// Whether the client must give up a connection to reach another node at its address.
    func needsReplacement(_ index: EndpointIndex) -> Bool {
        guard isLane(index) else { return !endpoints[index].isDiscovered && endpoints[index].hasChangedNodes }
        return hasReachedConnectionLimit && !endpoints[index].forwarding.knowsLeader
    }
}
