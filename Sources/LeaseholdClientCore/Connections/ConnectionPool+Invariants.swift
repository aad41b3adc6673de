import LeaseholdBase

extension ConnectionPool {
    /// Describes an invariant that does not hold, if there is one.
    var brokenInvariant: String? {
        if endpoints.count > ClientLimits.endpoints { return "\(endpoints.count) endpoints" }
        if let leader, !endpoints.indices.contains(leader) { return "the leader is no endpoint" }
        for (index, endpoint) in endpoints.enumerated() {
            if endpoint.ping != nil, endpoint.openConnection == nil {
                return "a ping to \(endpoint.address) without connection"
            }
            if endpoint.isLeader, index != leader {
                return "\(endpoint.address) counts as leader beside another endpoint"
            }
            if endpoint.watchBytesAcknowledged > endpoint.watchBytesReceived {
                return "more bytes acknowledged than received"
            }
        }
        return nil
    }
}
