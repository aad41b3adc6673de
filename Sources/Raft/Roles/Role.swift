import LeaseholdBase

/// A node's role, with the state that it has only in this role.
enum Role: Sendable {
    /// Follows a leader, or waits for one.
    case follower(FollowerState)
    /// Asks whether it would win an election in the next term. Its term and vote do not change (traps 4, 8).
    case preCandidate(ElectionRound)
    /// Requests votes in its term.
    case candidate(ElectionRound)
    /// Leads its term. The state is boxed, because it is large, and every turn reads the role many times.
    case leader(Boxed<LeaderState>)
    /// Ignores all events.
    case stopped

    /// The role without its state.
    var publicRole: RaftRole {
        switch self {
        case .follower: .follower
        case .preCandidate: .preCandidate
        case .candidate: .candidate
        case .leader: .leader
        case .stopped: .stopped
        }
    }

    var isLeader: Bool {
        if case .leader = self { true } else { false }
    }

    /// The leader's state, or nil in any other role.
    var leaderState: LeaderState? {
        if case .leader(let leader) = self { leader.value } else { nil }
    }

    /// Changes the leader's state in place. Returns nil in any other role.
    ///
    /// The role is replaced meanwhile, so that the state is not copied. A `_modify` accessor would be simpler to use,
    /// but allocates memory at each call.
    @inline(__always)
    @discardableResult
    mutating func updateLeaderState<Result>(_ change: (inout LeaderState) -> Result) -> Result? {
        guard case .leader(var leader) = self else { return nil }
        self = .stopped
        let result = change(&leader.value)
        self = .leader(leader)
        return result
    }

    /// The follower's state, or nil in any other role.
    var followerState: FollowerState? {
        get {
            if case .follower(let follower) = self { follower } else { nil }
        }
        set {
            if case .follower = self, let newValue { self = .follower(newValue) }
        }
    }
}
