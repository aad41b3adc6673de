package import LeaseholdBase

/// Whether a node should get traffic, and if not, why.
package enum NodeReadiness: UInt8, Hashable, Sendable {
    /// The node is a voter that has caught up, and has completed a round trip with the leader within ``timeout``. A
    /// leader needs a round trip with a majority.
    case ready = 1
    /// The node is a learner, or not a member.
    case notVoter = 2
    /// The last round trip is too old, or the node has no links to a majority.
    case noRoundTrip = 3
    /// The node reaches the leader, but has not applied what the leader had applied ``timeout`` ago, or does not
    /// store entries in time.
    case catchingUp = 4
    /// The node was asked to stop.
    case stopping = 5
    /// Another node objects to this one's data, or another cluster prolongs the quarantine of this one.
    case suspended = 6

    /// For how long a round trip counts, from its beginning.
    package static let timeout: Nanoseconds = .seconds(2)
}
