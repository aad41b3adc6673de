package import LeaseholdBase
package import LeaseholdWire

/// What the addresses of a client's endpoints have said about their clusters, in one round of questions.
package struct SurveyAnswers: Sendable {
    package struct Answer: Sendable {
        package let address: String
        package let cluster: ClusterID
        package let hasLeader: Bool
    }

    /// The answers of nodes that belong to a cluster.
    package private(set) var all: [Answer] = []
    /// The addresses that have failed, or that lead to an empty node.
    private var failed: [String] = []

    package init() {}

    package mutating func record(_ cluster: ClusterID, hasLeader: Bool, at address: String) {
        guard cluster != .uninitialized else { return recordFailure(at: address) }
        all.append(Answer(address: address, cluster: cluster, hasLeader: hasLeader))
    }

    package mutating func recordFailure(at address: String) { failed.append(address) }

    /// The error if several clusters have a leader.
    package var conflict: Refusal? { Refusal(mixing: all.filter(\.hasLeader).map { ($0.address, $0.cluster) }) }

    /// Whether most endpoints lead to a cluster.
    ///
    /// A name with several addresses may stand for several nodes, or for one node with an IPv4 and an IPv6 address. It has
    /// one vote, which needs most of its addresses that have not failed.
    /// - Parameter endpoints: The addresses of each endpoint.
    package func isNamedByMajority(_ cluster: ClusterID, of endpoints: [[String]]) -> Bool {
        let agreeing = all.filter { $0.cluster == cluster }.map(\.address)
        let votes = endpoints.count { addresses in
            let remaining = addresses.filter { !failed.contains($0) }
            return remaining.count(where: agreeing.contains) > remaining.count / 2
        }
        return votes > endpoints.count / 2
    }
}
