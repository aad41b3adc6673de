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

    /// Whether a majority of the endpoints lead to the given cluster.
    ///
    /// Each endpoint has one vote, even if its name resolves to several addresses, because those may be the IPv4 and
    /// IPv6 addresses of a single node. An endpoint votes for the cluster if a majority of its addresses lead there.
    /// Addresses that have failed are not counted.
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
