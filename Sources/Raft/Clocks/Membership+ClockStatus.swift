public import LeaseholdBase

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
