internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Tells the operator and the clients what is wrong.
extension Replica {
    /// Logs the changes of the problems, and announces an outage. Called once a second.
    mutating func reportOutages(now: TimeReading) {
        guard isInitialized, stopState == .running, !peers.isWithdrawn, raft.membershipRole != .nonMember else {
            return
        }
        let isInOutage = outage != nil
        if !exchange(&health.outages.isAnnounced, with: isInOutage), isInOutage {
            output.hit(.quorumLossReported)
            leaderNotices.restart()
        }
        health.outages.update(peers.links.map { ($0.id, $0.openConnection == nil) }, now: now.monotonic)
        health.outages.recordLog(committed: raft.commitIndex, last: raft.log.lastIndex, now: now.monotonic)
        checkProofs(now: now.monotonic)
        let problems = SelfCheck.diagnosis(by: self, now: now).problems
        for line in health.problemLog.update(problems, at: configuration.id, now: now.monotonic) {
            log(line.level, line.event, line.message)
        }
        reportDivergence(now: now.monotonic)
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
}
