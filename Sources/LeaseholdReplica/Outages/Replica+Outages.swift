internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Logs what this node can no longer reach, and how long that has lasted.
extension Replica {
    /// Checks the leader, the quorum, the peers and this node's progress. Called once a second.
    mutating func reportOutages(now: MonotonicTime) {
        guard isInitialized, stopState == .running, !peers.isWithdrawn, raft.membershipRole != .nonMember else {
            return
        }
        let isInOutage = outage != nil
        if !exchange(&health.outages.isAnnounced, with: isInOutage), isInOutage { leaderNotices.restart() }
        reportPeers(now: now)
        reportQuorum(now: now)
        reportLeader(now: now)
        reportProgress(now: now)
        reportQuarantine(now: now)
        reportDivergence(now: now)
    }

    private mutating func reportPeers(now: MonotonicTime) {
        let peers = peers
        health.outages.removePeers { peers.index(of: $0) == nil }
        for link in peers.links {
            switch health.outages.updatePeer(link.id, isDown: link.openConnection == nil, now: now) {
            case .started(let lasted, let unreported):
                let earlier = unreported == 0 ? "" : ", and \(unreported) times before since the last report"
                let error = health.outages.peer(link.id)?.lastError ?? .noAnswer
                log(
                    .warning, "peer_unreachable",
                    "no connection to node \(link.id) at \(link.addresses.primary) for \(lasted.inSeconds)\(earlier): "
                        + error.text)
            case .ended(let lasted):
                log(.info, "peer_reachable", "node \(link.id) is connected again after \(lasted.inSeconds)")
            case nil: break
            }
        }
    }

    private mutating func reportQuorum(now: MonotonicTime) {
        let reached = peers.connected + [configuration.id]
        let hasQuorum = raft.membership.isQuorum { reached.contains($0) }
        switch health.outages.quorum.update(isDown: !hasQuorum, now: now) {
        case .started(let lasted, _):
            output.hit(.quorumLossReported)
            let voters = raft.membership.voters
            let missing = voters.filter { !reached.contains($0) }.map(\.description).joined(separator: ", ")
            log(
                .error, "quorum_lost",
                "this node has reached only \(voters.count { reached.contains($0) }) of \(voters.count) voters for "
                    + "\(lasted.inSeconds); until a majority is connected, nothing can be granted, renewed or released. "
                    + "Start or connect nodes \(missing)")
        case .ended(let lasted):
            log(.info, "quorum_restored", "a majority of the voters is connected again after \(lasted.inSeconds)")
        case nil: break
        }
    }

    private mutating func reportLeader(now: MonotonicTime) {
        switch health.outages.leader.update(isDown: raft.leader == nil, now: now) {
        case .started(let lasted, _):
            log(.warning, "leader_lost", "the cluster has had no leader for \(lasted.inSeconds)")
        case .ended(let lasted):
            let leader = raft.leader.map { "node \($0)" } ?? "a node"
            log(.info, "leader_restored", "\(leader) leads after \(lasted.inSeconds) without a leader")
        case nil: break
        }
    }

    /// Reports that the leader's log contradicts entries that this node has committed.
    ///
    /// One of the two data directories has lost acknowledged writes, and it is not known which. So this node keeps its
    /// log and does not follow.
    private mutating func reportDivergence(now: MonotonicTime) {
        guard let divergence = raft.takeDivergence(), health.outages.divergenceLog.allow(now: now) else { return }
        log(
            .error, "log_diverged",
            "entry \(divergence.index) is committed on this node in term \(divergence.ownTerm), but the leader, node "
                + "\(divergence.leader), has another one of term \(divergence.leaderTerm): one of the two data "
                + "directories has lost acknowledged writes. This node stops voting; \(Enrollment.divergenceAdvice)")
        terminate(.withdraw(.diverged, identity.incarnation))
    }

    private mutating func reportProgress(now: MonotonicTime) {
        defer { health.outages.lastApplied = appliedIndex }
        let target = health.staleness.catchUpIndex(applied: appliedIndex)
        // A snapshot replaces the state only at its end. Until then the applied index stands still.
        let isStalled =
            target != nil && appliedIndex == health.outages.lastApplied && !snapshots.incoming.isLoading
        switch health.outages.progress.update(isDown: isStalled, now: now) {
        case .started(let lasted, _):
            let leader = raft.leader.map { "the leader, node \($0)," } ?? "the last leader"
            log(
                .warning, "apply_stalled",
                "this node has stayed at entry \(appliedIndex) for \(lasted.inSeconds), and \(leader) has reached "
                    + "\(target ?? appliedIndex): \(stallReason)")
        case .ended(let lasted):
            log(.info, "apply_resumed", "this node makes progress again after \(lasted.inSeconds)")
        case nil: break
        }
    }

    private var stallReason: String {
        if raft.durableIndex < raft.lastIndex {
            return "its disk has not completed the write of entry \(raft.log.index(after: raft.durableIndex))"
        }
        guard let leader = raft.leader else { return "it has no contact with a leader" }
        return sessions.connection(fromPeer: leader) != nil
            ? "the leader is connected, and sends no entries that continue this node's log; see the leader's log"
            : "the leader has no connection to this node; check that it reaches \(peers.addresses.peerAddress)"
    }

    private mutating func reportQuarantine(now: MonotonicTime) {
        let remaining = machine.quarantineRemaining
        switch health.outages.quarantine.update(isDown: remaining > .zero, now: now) {
        case .started:
            log(
                .warning, "quarantine",
                "this cluster was restored from a backup and grants no leases for \(remaining.inSeconds), because clients of "
                    + "the old cluster may still hold some; leasehold backup end-quarantine --force ends that sooner")
        case .ended: log(.info, "quarantine_ended", "leases are granted again")
        case nil: break
        }
    }
}

extension Nanoseconds {
    /// Whole seconds, for log lines.
    fileprivate var inSeconds: String { "\(milliseconds / 1_000) s" }
}
