import LeaseholdBase

/// Counts majorities among the voters, in both groups if the membership is joint.
///
/// Each result is computed from the current state of every voter. Counters that are updated step by step have led to
/// commits without a quorum in other systems (trap 14). Allocates nothing. Quadratic in the number of voters, which is
/// small.
enum Quorum {
    /// The result of a vote so far.
    enum Tally: Hashable, Sendable {
        case won, lost, undecided
    }

    /// The greatest value that a quorum has reached. Zero without voters.
    ///
    /// In a joint membership, the lesser of the two groups' values. Learners do not count (trap 31).
    static func highestValue(in membership: Membership, reachedBy value: (NodeID) -> UInt64) -> UInt64 {
        let incoming = highestValue(among: membership.voters, reachedBy: value)
        return membership.isJoint ? min(incoming, highestValue(among: membership.outgoing, reachedBy: value)) : incoming
    }

    /// Counts votes. The closure returns nil for a voter that has not responded.
    static func tally(_ membership: Membership, votes vote: (NodeID) -> Bool?) -> Tally {
        let incoming = tally(in: membership.voters, votes: vote)
        guard membership.isJoint else { return incoming }
        switch (incoming, tally(in: membership.outgoing, votes: vote)) {
        case (.won, .won): return .won
        case (.lost, _), (_, .lost): return .lost
        default: return .undecided
        }
    }

    /// Whether a node is a quorum by itself.
    static func isSoleVoter(_ id: NodeID, in membership: Membership) -> Bool {
        membership.isQuorum { $0 == id }
    }

    /// Whether more than half of a group satisfies a condition.
    static func isMajority(of voters: [NodeID], _ isCounted: (NodeID) -> Bool) -> Bool {
        var count = 0
        for voter in voters where isCounted(voter) { count += 1 }
        return count > voters.count / 2
    }

    private static func highestValue(among voters: [NodeID], reachedBy value: (NodeID) -> UInt64) -> UInt64 {
        var best: UInt64 = 0
        for voter in voters {
            let candidate = value(voter)
            guard candidate > best else { continue }
            var count = 0
            for other in voters where value(other) >= candidate { count += 1 }
            if count > voters.count / 2 { best = candidate }
        }
        return best
    }

    private static func tally(in voters: [NodeID], votes vote: (NodeID) -> Bool?) -> Tally {
        var granted = 0
        var refused = 0
        for voter in voters {
            switch vote(voter) {
            case true?: granted += 1
            case false?: refused += 1
            case nil: break
            }
        }
        let majority = voters.count / 2 + 1
        if granted >= majority { return .won }
        return voters.count - refused < majority ? .lost : .undecided
    }
}
