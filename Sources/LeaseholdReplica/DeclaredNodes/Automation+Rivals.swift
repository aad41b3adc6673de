internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Keeps a restored cluster from granting leases beside a *rival*: another cluster with a leader, at a declared name.
///
/// Suppose that an operator restores a backup while the old cluster is still running, or restores it on two machines. Both
/// clusters could then grant the same lease. So the leader of a restored cluster extends its quarantine while there is a
/// rival.
extension Automation {
    /// The reports of declared nodes that belong to a rival.
    func rivals(of cluster: ClusterID) -> [NodeReport] {
        guard cluster != .uninitialized else { return [] }
        return trustedReports.filter {
            $0.cluster != cluster && $0.hasLeader && declaration.list.contains($0.peerAddress)
        }
    }

    /// The most dangerous rival that this node sees or remembers.
    func rival(_ context: AutomationContext) -> NodeReport.Rival {
        rivalRememberedUntil == nil ? visibleRival(of: context.cluster) : .mayHaveGranted
    }

    private func visibleRival(of cluster: ClusterID) -> NodeReport.Rival {
        .mostDangerous(of: rivals(of: cluster).map { $0.restore.isUnused ? .unused : .mayHaveGranted })
    }

    /// Decides whether the leader of a restored cluster proposes to hold the quarantine.
    mutating func checkRivals(_ context: AutomationContext) {
        quarantineHold = nil
        guard let restore = context.restore else { return }
        #if PLANTED_BUGS
        if planted(.rivalIgnored) { return }
        #endif
        updateRememberedRival(context)
        switch NodeReport.Rival.mostDangerous(of: [rival(context)] + rivalsReportedByMembers(context)) {
        case .absent: break
        case .unused:
            // A mistaken restore must not stop a cluster that serves. The unused rival holds its own quarantine instead.
            let isServing = !restore.isUnused && !restore.isInQuarantine
            if !isServing { quarantineHold = .holdQuarantine(restarts: false) }
        case .mayHaveGranted:
            // The rival may have granted a lease just now, so the whole quarantine must pass again.
            quarantineHold = .holdQuarantine(restarts: true)
        }
    }

    /// Suppose that a rival grants a lease and stops, while this cluster has no leader. The holder still works, so the next
    /// leader must restart the quarantine. This node therefore reports the rival until a leader has had time to hear of it.
    private mutating func updateRememberedRival(_ context: AutomationContext) {
        let isVisible = visibleRival(of: context.cluster) == .mayHaveGranted
        let awaitsLeader = rivalRememberedUntil != nil && context.leader == nil
        if isVisible || awaitsLeader {
            rivalRememberedUntil = context.now + reportLifetime
        } else if let end = rivalRememberedUntil, context.now >= end {
            rivalRememberedUntil = nil
        }
    }

    /// In a network partition, a follower may reach a rival that the leader does not reach.
    ///
    /// A removed node does not count, because it may be compromised. Nor does a member without a leader: it remembers a rival
    /// without a time limit, and would restart the quarantine again and again.
    private func rivalsReportedByMembers(_ context: AutomationContext) -> [NodeReport.Rival] {
        trustedReports.filter { report in
            let member = context.membership.member(report.identity.node)
            let isMember = report.cluster == context.cluster && member?.peerAddress == report.peerAddress
            return isMember && report.hasLeader
        }.map(\.rival)
    }

    /// The problem that `status` shows while this node sees a rival.
    func rivalProblem(in cluster: ClusterID) -> Problem? {
        let rivals = rivals(of: cluster)
        guard !rivals.isEmpty else { return nil }
        let names = rivals.map(\.clientAddress).sorted().joined(separator: ", ")
        let mayGrant = rivals.contains { !$0.restore.isUnused }
        let effect = quarantineHold != nil ? "; this restored cluster grants no leases" : ""
        return Problem(
            .restoreConflict,
            "\(names) \(rivals.count == 1 ? "belongs to another cluster" : "belong to other clusters"), "
                + "which \(mayGrant ? "may have granted leases" : "granted nothing since a restore")\(effect)",
            next: Enrollment.rivalAdvice)
    }
}

extension NodeReport.Rival {
    fileprivate static func mostDangerous(of rivals: [Self]) -> Self {
        if rivals.contains(.mayHaveGranted) { return .mayHaveGranted }
        return rivals.contains(.unused) ? .unused : .absent
    }
}
