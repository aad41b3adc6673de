package import CommandLineToolkit
package import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdSystem
package import LeaseholdWire

extension ClusterProbe {
    /// Like ``ask(_:at:within:answerTime:)``, for commands.
    static func askOrFail(
        _ question: Question, at endpoints: [Endpoint], within timeout: Nanoseconds, answerTime: Nanoseconds? = nil
    ) throws(CommandError) -> ClusterProbe {
        do throws(SystemError) {
            return try ask(question, at: endpoints, within: timeout, answerTime: answerTime)
        } catch {
            throw CommandError(error)
        }
    }

    /// Returns the statuses of the nodes at these endpoints and of the nodes that they report, as far as they answer
    /// in time: one per node, sorted by ID.
    package static func statuses(
        from endpoints: [Endpoint], within timeout: Nanoseconds
    ) throws(SystemError) -> [NodeStatus] {
        let probe = try ClusterProbe.ask(.statusOfMembers, at: endpoints, within: timeout)
        return probe.nodes.map(\.status).sorted { $0.identity.node < $1.identity.node }
    }

    /// Which nodes have confirmed that they have applied an entry.
    package struct Confirmation {
        package var applied: [NodeID] = []
        /// The other members. Empty if no node has answered, because only the nodes know the members.
        package var missing: [NodeID] = []

        package var isComplete: Bool { !applied.isEmpty && missing.isEmpty }
    }

    /// Waits until some node answers, and all nodes that answer have applied an entry, or until the timeout.
    /// - Parameter cluster: The cluster of the entry. Nodes of other clusters count as silent.
    package static func waitUntilApplied(
        _ index: LogIndex, in cluster: ClusterID, at endpoints: [Endpoint], within timeout: Nanoseconds
    ) throws(CommandError) -> Confirmation {
        let deadline = SystemClocks.monotonic + timeout
        var confirmation = Confirmation()
        while SystemClocks.monotonic < deadline {
            let probe = try askOrFail(.statusOfMembers, at: endpoints, within: deadline - SystemClocks.monotonic)
            let statuses = probe.nodes.map(\.status).filter { $0.cluster == cluster }
            // A later round may have too little time to hear a node again.
            let applied = confirmation.applied + statuses.filter { $0.applied >= index }.map(\.identity.node)
            let members = statuses.max { $0.applied < $1.applied }?.members.map(\.node) ?? confirmation.missing
            confirmation.applied = Set(applied).sorted()
            confirmation.missing = members.filter { !applied.contains($0) }
            if !statuses.isEmpty, statuses.allSatisfy({ $0.applied >= index }) { break }
            SystemClocks.sleep(.milliseconds(statuses.isEmpty ? 200 : 20))
        }
        return confirmation
    }

    /// Returns the status of one node; nil if it reports none in time.
    package static func status(at endpoint: Endpoint, within timeout: Nanoseconds) throws(SystemError) -> NodeStatus? {
        try ClusterProbe.ask(.status, at: [endpoint], within: timeout).nodes.first?.status
    }

    /// Returns the clusters of the nodes at these endpoints, as far as they answer in time.
    package static func clusters(
        at endpoints: [Endpoint], within timeout: Nanoseconds
    ) throws(SystemError) -> [FoundCluster] {
        try ClusterProbe.ask(.cluster, at: endpoints, within: timeout).clusters
    }
}

/// A client stays with the first cluster that it reaches. If the endpoints belong to several by mistake, that would be
/// an arbitrary one, so such endpoints are refused.
extension ClusterProbe {
    /// What a quick look at the endpoints has shown. Unless it is certain, the client's own survey decides before an acquire.
    enum Finding: Equatable {
        /// Most endpoints name this cluster, and only it has a leader.
        case certain(ClusterID)
        /// This endpoint leads to a restored cluster, and the others that have answered lead to its predecessor.
        case restored(at: Endpoint)
        /// The cluster with a leader may be a stranger beside an outage of production, or a slow name server has hidden all
        /// nodes. Not even a `revoke` must be sent before the client's own survey has passed.
        case ambiguous
        case nothing
    }

    /// A running node answers at once.
    private static var firstClusterTimeout: Nanoseconds { .milliseconds(250) }

    /// Throws the ``mistake(areDefault:)``, as far as the endpoints answer soon.
    static func checkPorts(of endpoints: [Endpoint], areDefault: Bool) throws(CommandError) {
        let error = try? ask(.cluster, at: endpoints, within: firstClusterTimeout).mistake(areDefault: areDefault)
        if let error { throw error }
    }

    /// Throws if the endpoints belong to different clusters with leaders, as far as they answer soon.
    static func requireSingleCluster(at endpoints: [Endpoint], areDefault: Bool, within timeout: Nanoseconds)
        throws(CommandError) -> Finding
    {
        guard endpoints.count > 1 || endpoints.contains(where: \.isName) else { return .nothing }
        let probe = try askOrFail(.cluster, at: endpoints, within: min(timeout, firstClusterTimeout))
        // One name may lead to a load balancer, and its next node may accept the identity.
        if endpoints.count > 1, let mistake = probe.mistake(areDefault: areDefault) { throw mistake }
        if let conflict = probe.answers.conflict { throw CommandError(conflict) }
        let answers = probe.answers.all
        if answers.isEmpty, probe.pendingLookup != nil { return .ambiguous }
        guard let leading = answers.first(where: \.hasLeader) else { return .nothing }
        if probe.answers.isNamedByMajority(leading.cluster, of: probe.addresses) { return .certain(leading.cluster) }
        let others = answers.map(\.cluster).filter { $0 != leading.cluster }
        guard !others.isEmpty else { return .nothing }
        guard others.allSatisfy(probe.predecessors.contains), let endpoint = Endpoint(leading.address) else {
            return .ambiguous
        }
        return .restored(at: endpoint)
    }

    /// Throws if there are different clusters. Nodes that belong to none yet are ignored.
    package static func requireSingleCluster(_ found: [FoundCluster]) throws(CommandError) {
        if let refusal = Refusal(mixing: found.map { ($0.endpoint.description, $0.cluster) }) {
            throw CommandError(refusal)
        }
    }

    /// Returns the statuses of the nodes in the cluster of the endpoints that the caller named, and of nodes that belong
    /// to no cluster yet. The address of a node may meanwhile belong to a node of another cluster.
    package static func statusesOfSingleCluster(_ found: [FoundNode]) throws(CommandError) -> [NodeStatus] {
        let named = found.filter(\.isNamed)
        try requireSingleCluster(named.map { ($0.endpoint, $0.status.cluster) })
        let own = named.map(\.status.cluster).first { $0 != .uninitialized }
        return found.map(\.status).filter { own == nil || $0.cluster == own || $0.cluster == .uninitialized }
    }
}
