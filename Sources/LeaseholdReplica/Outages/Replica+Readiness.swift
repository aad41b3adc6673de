package import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Whether this node should get traffic.
extension Replica {
    /// The node is ready before this time (see ``NodeReadiness/ready``).
    ///
    /// Another thread can compare it with the clock. It then needs no further turn to see that the node is no longer
    /// ready.
    package var readyUntil: MonotonicTime {
        stopState == .running && isVoter
            ? min(health.readiness.readyUntil(applied: appliedIndex), diskKeepsUpUntil) : .zero
    }

    /// A follower applies entries that are not on its disk yet. Only its disk lets it stand in for another voter.
    var diskKeepsUpUntil: MonotonicTime {
        guard !raft.isLeader, let since = raft.diskBehindQuorumSince else { return .never }
        return since + NodeReadiness.timeout
    }

    /// Whether the node is ready, and if not, why.
    func readiness(at now: MonotonicTime) -> NodeReadiness {
        if now < readyUntil { return .ready }
        guard stopState == .running else { return .stopping }
        guard isVoter else { return .notVoter }
        return now < health.readiness.reachableUntil ? .catchingUp : .noRoundTrip
    }

    /// Records that a quorum has acknowledged a heartbeat that this leader sent at a time.
    mutating func recordQuorumRoundTrip(begunAt time: MonotonicTime) {
        // Before that, the time is that of the election, and the leader may not have applied all committed entries.
        guard raft.hasCommittedInTerm else { return }
        health.readiness.recordRoundTrip(begunAt: time, leaderApplied: committedIndex, ownApplied: appliedIndex)
    }

    private var isVoter: Bool { raft.membership.isVoter(configuration.id) }
}
