package import LeaseholdBase
package import LeaseholdWire

/// The output of a turn, and the state of the client for drivers, metrics and tests.
extension ClientCore {
    /// What the driver does next, in order.
    package var effects: [ClientEffect] { context.effects }
    /// The bytes that ``ClientEffect/send(_:_:)`` refers to.
    package var outgoing: [UInt8] { context.outgoing }
    /// The claims that ``RequestAnswer/renewed(_:)`` refers to.
    package var renewedClaims: [RenewedClaim] { context.renewedClaims }
    /// The events that ``WatchUpdate/events(_:)`` refers to.
    package var watchedEvents: [WatchedEvent] { context.watchedEvents }

    /// The ID of the cluster: the configured one, or that of the first node that answered. Without a configured ID, the
    /// client may move to a cluster that has replaced its own (``ClientEffect/clusterChanged(from:to:)``).
    package var clusterID: ClusterID { cluster.id }
    /// Whether a node of that cluster has ever answered.
    package var hasReachedCluster: Bool { cluster.wasReached }
    /// The cluster from whose backup the client's cluster was restored, or uninitialized.
    package var predecessorID: ClusterID { cluster.predecessor }

    /// Whether a node has ever accepted the client.
    package var wasAccepted: Bool { failures.wasAccepted }
    /// The node that must answer a dial, if another node has directed the client to it. Otherwise any node may.
    package func expectedNode(of dial: DialID) -> NodeID? {
        connections.endpoint(of: dial).flatMap { connections.expectedNode(at: $0) }
    }
    /// Numbers the connections to one address from zero. The dials of different lanes must not share a connection.
    package func lane(of dial: DialID) -> Int {
        guard let endpoint = connections.endpoint(of: dial), connections.isLane(endpoint) else { return 0 }
        return endpoint.rawValue
    }
    /// The addresses that lead to connected nodes. The dial of a name tries them last.
    package var occupiedAddresses: [String] { connections.occupiedAddresses }
    /// How the client derives the validity of a lease from an answer: the strictest rule that was configured or
    /// reported.
    package var validityRule: ValidityRule { cluster.validityRule }
    package var limits: AdvertisedLimits { cluster.limits }
    /// The newest log time that a node has reported.
    package var newestLogTime: LogTime { cluster.newestLogTime }
    /// The addresses of the cluster, configured and discovered.
    package var knownAddresses: [String] { connections.addresses }
    /// The leader, if a connected node has reported it.
    package var knownLeader: NodeID? { connections.leader == nil ? nil : connections.reportedLeaderID }
    /// Whether the node at the first endpoint leads, as far as the client knows.
    package var isFirstNodeLeader: Bool { connections.followsFirstNode }
    /// Counters since the start.
    package var counts: ClientCounts { context.counts }

    /// Returns the changes of connections since the last call. Only the last 64 are kept.
    package mutating func takeConnectionChanges() -> [ConnectionChange] { connections.takeChanges() }

    /// Rare branches that were taken since the start.
    package var marks: MarkSet<ClientMark> { context.marks }
    /// All requests in flight, those that the client makes itself included.
    package var activeRequestCount: Int { requests.count }
    /// The most requests that were in flight at the same time.
    package var requestSlotCount: Int { requests.rowCount }
    /// The last refusal of a request that is being retried.
    package func lastRefusal(of request: RequestHandle) -> Refusal? {
        requests.index(of: request).flatMap { requests[$0].attempts.lastRefusal }
    }
    /// Held leases, and acquires in flight that ask for one.
    package var reservedLeaseCount: Int { leases.reservedCount }
    package var endpointCount: Int { connections.count }
    /// The most attempts of one request that may still be answered.
    package var maxAttemptsInFlight: Int { requests.indices.map { requests[$0].attempts.inFlight.count }.max() ?? 0 }

    /// Describes an invariant that does not hold, if there is one. For tests and the simulator.
    /// - Complexity: O(requests + leases + watches)
    package var brokenInvariant: String? {
        if let broken = connections.brokenInvariant ?? requests.brokenInvariant ?? leases.brokenInvariant {
            return broken
        }
        if let broken = watches.brokenInvariant { return broken }
        let waiting = leases.indices.count { leases[$0].isWaiting }
        return waiting == requests.queuedCount ? nil : "\(requests.queuedCount) queued acquires have \(waiting) claims"
    }
}
