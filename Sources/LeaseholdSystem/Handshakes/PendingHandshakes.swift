package import LeaseholdBase

/// The accepted connections of a listener whose caller is not known yet.
///
/// No operation looks at all connections, so a flood of them costs microseconds each.
package struct PendingHandshakes {
    /// The connections of each source, from the oldest. None of the dictionaries is ever iterated.
    private var queues: [HandshakeSource: [(id: ConnectionID, number: UInt64)]] = [:]
    private var connections: [ConnectionID: (source: HandshakeSource, number: UInt64)] = [:]
    private var lastNumber: UInt64 = 0
    /// The number of connections in each network.
    private var counts: [NetworkAccount: Int64] = [:]
    /// The most crowded source is first: the one with the highest sum of the connections in each of its networks.
    private var strangers = SourceRanking()
    /// The same for the sources with a reserve.
    private var known = SourceRanking()

    /// How many connections of a member or a known client are closed last. A node needs one.
    private static var reservedCount: Int { 4 }
    /// How many of a source's oldest connections are candidates for being closed.
    private static var candidateCount: Int { 32 }

    package init() {}

    package var count: Int { connections.count }

    package mutating func insert(_ id: ConnectionID, from address: NetworkSource, hasReserve: Bool) {
        let source = HandshakeSource(address: address, port: 0, isKnown: hasReserve)
        lastNumber += 1
        connections[id] = (source, lastNumber)
        queues[source, default: []].append((id, lastNumber))
        changeCounts(of: source, by: 1)
    }

    package mutating func remove(_ id: ConnectionID) {
        guard let (source, number) = connections.removeValue(forKey: id), var queue = queues.removeValue(forKey: source)
        else { return }
        queue.remove(at: queue.partitioningIndex { $0.number >= number })
        if !queue.isEmpty { queues[source] = queue }
        changeCounts(of: source, by: -1)
    }

    private mutating func changeCounts(of source: HandshakeSource, by change: Int64) {
        for level in 1..<NetworkSource.levelCount {
            let network = NetworkAccount(source, level: level)
            let count = counts[network, default: 0] + change
            counts[network] = count == 0 ? nil : count
        }
        let rank = queues[source].map { SourceRanking.Rank(weight: -Int64($0.count), position: $0[0].number) }
        strangers.update(source, to: source.isKnown ? nil : rank) { [counts] in -counts[$0, default: 0] }
        known.update(source, to: source.isKnown ? rank : nil) { [counts] in -counts[$0, default: 0] }
    }

    /// The connection to close at the limit. It belongs to the most crowded source, so no source can lock out another.
    ///
    /// If most candidates of that source wait for this side, it is the oldest of those, whose turn comes last.
    /// Otherwise it is the oldest one that waits for the other side.
    package func victim(isWaitingForTurn: (ConnectionID) -> Bool) -> ConnectionID? {
        guard let source = mostCrowdedSource, let candidates = queues[source]?.prefix(Self.candidateCount) else {
            return nil
        }
        let areMostWaiting = 2 * candidates.count(where: { isWaitingForTurn($0.id) }) > candidates.count
        return candidates.first { isWaitingForTurn($0.id) == areMostWaiting }?.id
    }

    private var mostCrowdedSource: HandshakeSource? {
        guard let stranger = strangers.first, let reserved = known.first else {
            return (strangers.first ?? known.first)?.source
        }
        let isBeyondReserve = queues[reserved.source, default: []].count > Self.reservedCount
        let isMoreCrowded = reserved.rank.weight < stranger.rank.weight
        return isBeyondReserve && isMoreCrowded ? reserved.source : stranger.source
    }
}
