internal import LeaseStateMachine
package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire
internal import Raft

/// Whether this node should get traffic.
extension Replica {
    /// The node is ready before this time (see ``NodeReadiness/ready``).
    ///
    /// Another thread can compare it with the clock. It then needs no further turn to see that the node is no longer
    /// ready.
    package var readyUntil: MonotonicTime {
        stopState == .running && isVoter && storesInTime && !isSuspended
            ? health.readiness.readyUntil(applied: appliedIndex) : .zero
    }

    /// Why this node cannot serve, if an election does not explain it.
    var outage: LeaderHint.Outage? {
        guard isInitialized else { return .noCluster }
        guard raft.leader == nil else { return nil }
        let voters = raft.membership.voters
        let reached = voters.count { $0 == configuration.id || peers.connection(to: $0) != nil }
        // A majority that is connected may need several elections.
        let patience = reached > voters.count / 2 ? configuration.electionTimeout * 4 : .zero
        let since = max(health.readiness.reachableUntil, health.startedAt + NodeReadiness.timeout)
        guard turn.endedAt >= since + patience else { return nil }
        return .noQuorum(reached: UInt8(clamping: reached), voters: UInt8(clamping: voters.count))
    }

    /// Which voters count. Nil unless this node leads.
    var verdict: VoterHealth? { raft.isLeader ? VoterHealth(raft, peers, isDiskLow: journal.isDiskLow) : nil }

    /// A follower applies entries that are not on its disk yet, so its state does not show this.
    private var storesInTime: Bool {
        raft.isLeader ? !raft.isOwnDiskLagging : raft.durableIndex >= health.readiness.mustStore
    }

    /// Whether this node does not store entries in time, and its disk is the reason.
    var isDiskBehind: Bool { !storesInTime && raft.isDiskStalled }

    /// Whether the node is ready, and if not, why.
    func readiness(at now: MonotonicTime) -> NodeReadiness {
        if now < readyUntil { return .ready }
        guard stopState == .running else { return .stopping }
        guard isVoter else { return .notVoter }
        guard !isSuspended else { return .suspended }
        return now < health.readiness.reachableUntil ? .catchingUp : .noRoundTrip
    }

    /// Records that a quorum has acknowledged a heartbeat that this leader sent at a time.
    mutating func recordQuorumRoundTrip(begunAt time: MonotonicTime) {
        // Before that, the time is that of the election, and the leader may not have applied all committed entries.
        guard raft.hasCommittedInTerm else { return }
        health.readiness.mustStore = .zero
        health.readiness.recordRoundTrip(begunAt: time, leaderApplied: committedIndex, ownApplied: appliedIndex)
    }

    private var isSuspended: Bool {
        machine.isQuarantineHeld || raft.isAbstaining && !automation.value.objections.isStarting
    }

    private var isVoter: Bool { raft.membership.isVoter(configuration.id) }
}
