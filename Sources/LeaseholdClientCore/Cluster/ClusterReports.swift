import LeaseholdBase

/// The clusters that the configured endpoints have named in their handshakes.
///
/// A name may stand for several nodes, and one of its addresses may have gone to another cluster. So each address has its own
/// report, however often it is dialed, and a name reports a cluster only if most of its nodes do.
struct ClusterReports: Sendable {
    private struct Report: Sendable {
        /// The configured address.
        let endpoint: String
        let resolved: ResolvedName
        let cluster: ClusterID
        let at: MonotonicTime
    }

    /// The newest report of each current address of each endpoint, oldest first.
    private var reports: [Report] = []

    /// Records the cluster of the node behind the newest connection to a configured endpoint.
    /// - Parameter resolved: Where that connection has led.
    mutating func record(_ cluster: ClusterID, at endpoint: String, resolved: ResolvedName, now: MonotonicTime) {
        reports.removeAll { old in
            let address = old.resolved.reachedAddress
            let isOutdated = address == resolved.reachedAddress || !resolved.addresses.contains(address)
            return old.endpoint == endpoint && isOutdated
        }
        reports.append(Report(endpoint: endpoint, resolved: resolved, cluster: cluster, at: now))
    }

    /// Whether most of the endpoints have reported a cluster since a time. An address that fails counts against it.
    func isReportedByMajority(_ cluster: ClusterID, of endpoints: [String], since time: MonotonicTime) -> Bool {
        let votes = endpoints.count { endpoint in
            let own = reports.filter { $0.endpoint == endpoint }
            guard let addresses = own.last?.resolved.addresses else { return false }
            let agreeing = own.filter { $0.cluster == cluster && $0.at >= time }.map(\.resolved.reachedAddress)
            return ResolvedName.nodeCount(of: agreeing) > ResolvedName.nodeCount(of: addresses) / 2
        }
        return votes > endpoints.count / 2
    }
}
