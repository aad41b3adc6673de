package import LeaseholdBase
package import LeaseholdWire

/// What a probe of the declared nodes says about the cluster that a restore would replace.
///
/// After a disaster, nodes are silent, or their names are gone. But a name server that does not answer may hide a
/// working cluster, and so may a node that refuses the command's TLS settings.
package struct OldClusterEvidence: Sendable {
    /// How long each node has to answer the probe.
    package static var answerTime: Nanoseconds { .seconds(2) }
    /// The timeout of the probe, which leaves 30 s for lookups.
    package static var timeout: Nanoseconds { .seconds(30) + answerTime }

    /// The other nodes that have answered.
    package let survivors: [NodeStatus]
    /// A node whose cluster has a leader.
    package let workingNode: NodeStatus?
    /// The other nodes that are running, but have refused the settings of the command.
    package let refusingNodes: [EndpointFailure]
    /// The first endpoint that a name server may have hidden.
    package let hiddenEndpoint: String?

    /// Judges a probe for ``ProbeState/Question/statusOfMembers`` that has ended.
    /// - Parameters:
    ///   - ownAddress: The client address of the node that is restored.
    ///   - isConfirmedMissing: Whether the name server confirms that the name of an endpoint is gone. It is called only
    ///     for names that did not resolve, because asking takes time.
    package init(_ probe: ProbeState, ownAddress: String, isConfirmedMissing: (String) -> Bool) {
        let statuses = probe.nodes.map(\.status)
        survivors = statuses.filter { $0.clientAddress != ownAddress }
        workingNode = statuses.first(where: \.isUpToDate)
        refusingNodes = probe.failures.filter {
            $0.address != ownAddress && $0.cause.isAboutSettings && $0.cause != .wrongPort
        }
        hiddenEndpoint = probe.endpoints.first { endpoint in
            let dialedAt = probe.targets.first { $0.endpoint == endpoint }?.dialedAt ?? .never
            let hadTimeToAnswer = dialedAt <= probe.deadline - probe.answerTime
            guard probe.lookedUp.contains(endpoint), hadTimeToAnswer else { return true }
            let hasNoAddress = probe.dialFailures.contains { $0.endpoint == endpoint && $0.error.kind == .unresolvable }
            return hasNoAddress && !isConfirmedMissing(endpoint)
        }
    }
}
