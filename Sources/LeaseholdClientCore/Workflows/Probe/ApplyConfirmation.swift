package import LeaseholdBase
internal import LeaseholdWire

/// Which nodes have confirmed that they have applied an entry, over several probes.
package struct ApplyConfirmation: Sendable {
    package private(set) var applied: [NodeID] = []
    /// The other members. Empty if no node has answered, because only the nodes know the members.
    package private(set) var missing: [NodeID] = []
    private let index: LogIndex
    private let cluster: ClusterID

    /// Starts without any confirmation.
    /// - Parameter cluster: The cluster of the entry. Nodes of other clusters count as silent.
    package init(of index: LogIndex, in cluster: ClusterID) {
        self.index = index
        self.cluster = cluster
    }

    package var isComplete: Bool { !applied.isEmpty && missing.isEmpty }

    /// Records a probe for ``ProbeState/Question/statusOfMembers`` that has ended.
    /// - Returns: The pause before the next probe. Nil if some node has answered, and all that have answered have
    ///   applied the entry.
    package mutating func record(_ probe: ProbeState) -> Nanoseconds? {
        let statuses = probe.nodes.map(\.status).filter { $0.cluster == cluster }
        // Earlier confirmations stay, because a later probe may have too little time to hear a node again.
        for status in statuses where status.applied >= index && !applied.contains(status.identity.node) {
            applied.append(status.identity.node)
        }
        applied.sort()
        let members = statuses.max { $0.applied < $1.applied }?.members.map(\.node) ?? missing
        missing = members.filter { !applied.contains($0) }
        if statuses.isEmpty { return .milliseconds(200) }
        return statuses.allSatisfy { $0.applied >= index } ? nil : .milliseconds(20)
    }
}
