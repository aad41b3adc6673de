public import LeaseholdBase

/// How a node's clock compares with those of the other voters.
///
/// Nodes send the raw value in their status.
public enum ClockStatus: UInt8, Hashable, Sendable, CaseIterable {
    /// Nothing is proved, or the node does not report it.
    case unknown = 0
    /// The clocks of a quorum, including this node, agree.
    case normal = 1
    /// The clock is the outlier: it is too fast compared with a quorum of other voters.
    case fast = 2
    /// The clock is the outlier: it is too slow compared with a quorum of other voters.
    case slow = 3

    /// The name for output and scripts.
    public var name: String {
        switch self {
        case .unknown: "unknown"
        case .normal: "normal"
        case .fast: "fast"
        case .slow: "slow"
        }
    }

    /// Whether the clock disagrees with a quorum of other voters.
    public var isOutlier: Bool { self == .fast || self == .slow }
}

/// Finds out whose clock is wrong.
///
/// Messages can prove that two clocks differ, but not which of them is wrong. So a node considers its own clock the
/// outlier if a quorum of *other* voters differs from it in the same direction. Those voters can elect a leader without
/// it. That takes both other nodes of three, and three others of five. With two nodes, or if half of the clocks are
/// wrong, there is no outlier, because nobody can know.
///
/// At least one voter is never an outlier. Ordered by rate, the clocks ahead of the median are not a quorum, and
/// neither are those behind it.
extension Membership {
    /// The status of a node's clock, given the verdicts of its comparison with each other voter.
    public func clockStatus(
        of id: NodeID, comparedWith verdict: (NodeID) -> ClockComparison.Verdict
    ) -> ClockStatus {
        if isQuorum({ $0 != id && verdict($0) == .ahead }) { return .slow }
        if isQuorum({ $0 != id && verdict($0) == .behind }) { return .fast }
        return isQuorum { $0 == id || verdict($0) == .agrees } ? .normal : .unknown
    }
}
