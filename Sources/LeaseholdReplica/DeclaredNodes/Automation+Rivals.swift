internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Keeps a restored cluster from granting leases beside a *rival*: another cluster with a leader, at a declared name.
///
/// Suppose that an operator restores a backup while the old cluster is still running, or restores it on two machines. Both
/// clusters could then grant the same lease. So the leader of a restored cluster extends its quarantine while there is a
/// rival. Once the quarantine has ended, only a relative makes it begin again: see ``NodeReport/Rivals``.
extension Automation {
    /// The reports of declared nodes that belong to a rival.
    func rivals(of cluster: ClusterID) -> [NodeReport] {
        guard cluster != .uninitialized else { return [] }
        return trustedReports.filter {
            $0.cluster != cluster && $0.hasLeader && declaration.list.contains($0.peerAddress)
        }
    }

    /// The kinds of rivals that this node sees or remembers.
    func knownRivals(_ context: AutomationContext) -> NodeReport.Rivals {
        rememberedRivals.reduce(visibleRivals(context)) { $0.union($1.kind) }
    }

    private func visibleRivals(_ context: AutomationContext) -> NodeReport.Rivals {
        guard let predecessor = context.membership.predecessor else { return [] }
        var kinds: NodeReport.Rivals = []
        for rival in rivals(of: context.cluster) {
            let isRelative = rival.cluster == predecessor || rival.membership?.predecessor == predecessor
            if rival.restore.isUnused {
                kinds.insert(isRelative ? .unusedRelative : .unusedStranger)
            } else {
                kinds.insert(isRelative ? .usedRelative : .usedStranger)
            }
        }
        return kinds
    }

    /// Decides whether the leader of a restored cluster proposes to hold the quarantine.
    mutating func checkRivals(_ context: AutomationContext) {
        quarantineHold = nil
        guard let restore = context.restore else { return }
        updateRememberedRivals(context)
        var rivals = knownRivals(context).union(rivalsReportedByMembers(context))
        // Suppose that a wrong list names a trial cluster, long after the restore. That must not stop this cluster. But
        // during the quarantine, a stranger may be the cluster that clients use: the operator may have taken an old backup.
        // Only the leader knows whether the quarantine is over, so the members report strangers too.
        if !restore.isInQuarantine { rivals.subtract([.unusedStranger, .usedStranger]) }

        let mayHaveGranted = !rivals.isDisjoint(with: [.usedRelative, .usedStranger])
        // A mistaken restore must not stop a cluster that serves. The unused rival holds its own quarantine instead.
        let isServing = !restore.isUnused && !restore.isInQuarantine
        if mayHaveGranted {
            // The rival may have granted a lease just now, so the whole quarantine must pass again.
            quarantineHold = .holdQuarantine(restarts: true)
        } else if !rivals.isEmpty, !isServing {
            quarantineHold = .holdQuarantine(restarts: false)
        }
    }

    /// Suppose that a rival grants a lease and stops, while this cluster has no leader. The holder still works, so the next
    /// leader must restart the quarantine. This node therefore reports the rival until a leader has had time to hear of it.
    private mutating func updateRememberedRivals(_ context: AutomationContext) {
        let prolonged = context.leader == nil ? knownRivals(context) : visibleRivals(context)
        rememberedRivals.removeAll { prolonged.contains($0.kind) || $0.until <= context.now }
        for kind: NodeReport.Rivals in [.usedRelative, .usedStranger] where prolonged.contains(kind) {
            rememberedRivals.append((kind, context.now + reportLifetime))
        }
    }

    /// In a network partition, a follower may reach a rival that the leader does not reach.
    ///
    /// A removed node does not count, because it may be compromised. Nor does a member without a leader: it remembers a rival
    /// without a time limit, and would restart the quarantine again and again.
    private func rivalsReportedByMembers(_ context: AutomationContext) -> NodeReport.Rivals {
        trustedReports.filter { report in
            let member = context.membership.member(report.identity.node)
            let isMember = report.cluster == context.cluster && member?.peerAddress == report.peerAddress
            return isMember && report.hasLeader
        }.reduce([]) { $0.union($1.rivals) }
    }

    /// The restored cluster that this node will join if it stays without a leader. ``Enrollment`` decides when.
    func successor(of cluster: ClusterID) -> ClusterID? {
        let hasLeader = trustedReports.contains { $0.cluster == cluster && $0.hasLeader }
        let successors = rivals(of: cluster).filter {
            $0.isFollowed(byNodesOf: cluster) && $0.declared.contains(declaration.own.peerAddress)
        }.map(\.cluster)
        guard !hasLeader, successors.allSatisfy({ $0 == successors.first }) else { return nil }
        return successors.first
    }

    /// The problem that `status` shows while this node sees a rival.
    /// - Parameter successor: The cluster that this node will join. That is part of a correct restore, and no conflict.
    func rivalProblem(in cluster: ClusterID, successor: ClusterID?) -> Problem? {
        let rivals = rivals(of: cluster).filter { $0.hasState && $0.cluster != successor }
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

extension NodeReport {
    /// Whether the nodes of a cluster join the sender's cluster when they have lost their leader for good.
    ///
    /// A restore that has met a rival may be a mistake, and must not take those nodes at their next outage.
    func isFollowed(byNodesOf cluster: ClusterID) -> Bool { membership?.predecessor == cluster && !restore.hasMetRival }
}
