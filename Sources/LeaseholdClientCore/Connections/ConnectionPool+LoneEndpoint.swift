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
    /// How long a connected node may be useless before the client reconnects to its address.
    private static let reconnectDelay = Nanoseconds.seconds(1)
    /// That time grows with each reconnection in a row, up to this factor.
    private static let maxReconnectDelayFactor = 15
    /// How long a further lane is kept without traffic. Nodes that stay slow must not get a handshake for each renewal.
    private static let idleLaneTimeout = Nanoseconds.seconds(60)

    /// Whether the client was given only one address.
    var hasLoneEndpoint: Bool { configuration.endpoints.count == 1 }

    /// Whether an endpoint is one of several entries for the lone endpoint.
    func isLane(_ index: Int) -> Bool { hasLoneEndpoint && !endpoints[index].isDiscovered }

    /// Whether the dial of an endpoint would add a connection to an address that already has one.
    func isFurtherLane(_ index: Int) -> Bool {
        isLane(index) && endpoints[index].isIdle && endpoints.contains { !$0.isDiscovered && !$0.isIdle }
    }

    /// Whether the client has as many connections as lanes. Connections to discovered addresses count too.
    var hasReachedConnectionLimit: Bool {
        endpoints.count { $0.openConnection != nil } >= endpoints.indices.count(where: isLane)
    }

    /// From when an idle endpoint may be dialed.
    func nextDialTime(_ index: Int) -> MonotonicTime {
        isFurtherLane(index) && hasReachedConnectionLimit ? .never : endpoints[index].nextDialAt
    }

    /// The addresses that lead to connected nodes. The dial of a name tries them last.
    var occupiedAddresses: [String] {
        endpoints.filter { $0.connection != nil }.flatMap { [$0.reachedAddress] + $0.aliases }
    }

    /// Returns the endpoint of an open connection to a node, if the client keeps only one connection to each node.
    func existingConnection(to node: NodeID) -> Int? {
        // All empty nodes call themselves node 0.
        guard hasLoneEndpoint, node != NodeID(0) else { return nil }
        return endpoints.firstIndex { $0.openConnection != nil && $0.node == node }
    }

    /// How long until a connection counts as dead, so that a newer connection to the same node replaces it. Its ping has then
    /// been unanswered for as long as the renewals can afford.
    func timeUntilDead(_ index: Int, now: MonotonicTime) -> Nanoseconds {
        guard let ping = endpoints[index].ping, endpoints[index].lastAnsweredAt < ping.sentAt else { return .max }
        return affordableSilence - (now - ping.sentAt)
    }

    /// Returns a lane that a calm client no longer needs, because it uses another one.
    func unusedLane(now: MonotonicTime) -> Int? {
        guard hasLoneEndpoint, !demand.isWaiting else { return nil }
        return endpoints.indices.first { index in
            let lastUse = endpoints[index].lastReceivedAt
            guard isLane(index), index != leader, endpoints[index].openConnection != nil,
                now - lastUse >= Self.idleLaneTimeout
            else { return false }
            return endpoints.contains { !$0.isDiscovered && $0.openConnection != nil && $0.lastReceivedAt > lastUse }
        }
    }

    /// The pause before the next attempt to reach another node at the same address.
    func reconnectDelay(_ index: Int, shortestTTL: Nanoseconds?, _ random: inout RandomSource) -> Nanoseconds {
        let ttl = shortestTTL ?? .seconds(60)
        let factor = 1 + Swift.min(endpoints[index].reconnectCount, Self.maxReconnectDelayFactor)
        let delay = Swift.max(Swift.min(Self.reconnectDelay, ttl / 4), .milliseconds(250)) * Int64(factor)
        return delay / 2 + random.duration(in: .zero...(delay / 2))
    }

    /// Whether the client must give up a connection to reach another node at its address.
    func needsReplacement(_ index: Int) -> Bool {
        guard isLane(index) else { return !endpoints[index].isDiscovered && endpoints[index].hasChangedNodes }
        return hasReachedConnectionLimit && !endpoints[index].knowsLeader
    }
}
