package import LeaseholdBase
package import LeaseholdWire

/// A client stays with the first cluster that it reaches. If the endpoints belong to several by mistake, that would be
/// an arbitrary one, so such endpoints are refused.
extension ProbeState {
    /// What a quick look at the endpoints has shown. Unless it is certain, the client's own survey decides before an acquire.
    package enum Finding: Equatable, Sendable {
        /// Most endpoints name this cluster, and only it has a leader.
        case certain(ClusterID)
        /// This endpoint leads to a restored cluster, and the others that have answered lead to its predecessor.
        case restored(at: String)
        /// The cluster with a leader may be a stranger beside an outage of production, or a slow name server has hidden all
        /// nodes. Not even a `revoke` must be sent before the client's own survey has passed.
        case ambiguous
        case nothing
    }

    /// Why a command must not use its endpoints.
    package struct UnusableEndpoints: Error {
        package let refusal: Refusal
    }

    /// How long a quick look at the endpoints takes at most. A running node answers at once.
    package static var quickLookTimeout: Nanoseconds { .milliseconds(250) }

    /// Judges the answers to ``Question/cluster``. Throws if there is a ``mistake(areDefault:)``, or if the endpoints
    /// belong to different clusters with leaders.
    package func finding(areDefault: Bool) throws(UnusableEndpoints) -> Finding {
        // One name may lead to a load balancer, and its next node may accept the identity.
        if endpoints.count > 1, let mistake = mistake(areDefault: areDefault) {
            throw UnusableEndpoints(refusal: mistake)
        }
        if let conflict = answers.conflict { throw UnusableEndpoints(refusal: conflict) }
        if answers.all.isEmpty, pendingLookup != nil { return .ambiguous }
        guard let leading = answers.all.first(where: \.hasLeader) else { return .nothing }
        if answers.isNamedByMajority(leading.cluster, of: addresses) { return .certain(leading.cluster) }
        let others = answers.all.map(\.cluster).filter { $0 != leading.cluster }
        guard !others.isEmpty else { return .nothing }
        return others.allSatisfy(predecessors.contains) ? .restored(at: leading.address) : .ambiguous
    }

    /// Returns the statuses of the nodes in the cluster of the endpoints that the caller named, and of nodes that belong
    /// to no cluster yet. The address of a node may meanwhile belong to a node of another cluster.
    /// - Throws: If the named endpoints belong to different clusters.
    package func statusesOfSingleCluster() throws(UnusableEndpoints) -> [NodeStatus] {
        let named = nodes.filter(\.isNamed)
        if let refusal = Refusal(mixing: named.map { ($0.endpoint, $0.status.cluster) }) {
            throw UnusableEndpoints(refusal: refusal)
        }
        let own = named.map(\.status.cluster).first { $0 != .uninitialized }
        return nodes.map(\.status).filter { own == nil || $0.cluster == own || $0.cluster == .uninitialized }
    }
}
