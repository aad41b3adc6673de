/// A change that the automation or an operator requests. It is checked against the current membership.
public enum MembershipChange: Hashable, Sendable {
    /// Adds a learner. Every node joins the cluster this way. It must have an empty data directory with a known
    /// incarnation, and an ID greater than all earlier ones (traps 31, 36).
    case addLearner(Member)
    /// Promotes learners to voters and removes members, in one joint change. Either list may be empty.
    case reconfigure(promote: [NodeID], remove: [NodeID])

    /// Promotes a learner to a voter.
    public static func promote(_ id: NodeID) -> MembershipChange { .reconfigure(promote: [id], remove: []) }
    /// Removes a voter or learner. This may be the leader.
    public static func remove(_ id: NodeID) -> MembershipChange { .reconfigure(promote: [], remove: [id]) }
    /// Replaces a voter with a learner in one step. The number of voters never changes.
    public static func replace(_ voter: NodeID, with learner: NodeID) -> MembershipChange {
        .reconfigure(promote: [learner], remove: [voter])
    }
}
