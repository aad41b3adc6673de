internal import LeaseholdBase

/// The accepted connections of a listener whose TLS handshake is not complete, from the oldest.
struct PendingHandshakes {
    private var connections: [(id: ConnectionID, network: UInt64)] = []

    var count: Int { connections.count }

    /// Adds a connection.
    /// - Parameter network: Identifies its network: the IPv4 address, or the first half of the IPv6 address.
    mutating func insert(_ id: ConnectionID, from network: UInt64) { connections.append((id, network)) }

    /// Removes a connection.
    mutating func remove(_ id: ConnectionID) {
        if let index = connections.firstIndex(where: { $0.id == id }) { connections.remove(at: index) }
    }

    /// The oldest connection of the network with the most connections. Closing it prevents one network from locking out
    /// the others.
    /// - Complexity: O(n).
    var oldestOfLargestNetwork: ConnectionID? {
        var counts: [UInt64: Int] = [:]
        for connection in connections { counts[connection.network, default: 0] += 1 }
        let most = counts.values.max()
        return connections.first { counts[$0.network] == most }?.id
    }
}

/// Handshakes that can continue. Those that have begun come first, in the order in which their data has arrived.
///
/// With round-robin scheduling, all handshakes would finish at the same time. On a busy machine their clients would
/// have timed out by then, and all would start again.
struct HandshakeQueue {
    private struct Lane {
        var begun: [ConnectionID] = []
        var new: [ConnectionID] = []

        mutating func next() -> ConnectionID? {
            if !begun.isEmpty { return begun.removeFirst() }
            return new.isEmpty ? nil : new.removeFirst()
        }
    }

    private var lanes = HandshakeLane.allCases.map { _ in Lane() }

    var isEmpty: Bool { lanes.allSatisfy { $0.begun.isEmpty && $0.new.isEmpty } }

    mutating func append(_ id: ConnectionID, to lane: HandshakeLane, hasBegun: Bool) {
        if hasBegun { lanes[lane.rawValue].begun.append(id) } else { lanes[lane.rawValue].new.append(id) }
    }

    /// Removes the next handshake of a lane. If the lane is empty, its turn goes to the other one.
    mutating func next(of lane: HandshakeLane) -> ConnectionID? {
        lanes[lane.rawValue].next() ?? lanes[1 - lane.rawValue].next()
    }
}
