internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Two clusters must not both grant. A *rival* is another cluster with a leader, at a declared name.
///
/// The restored cluster gives way: its leader holds the quarantine while there is a rival, and begins it again if the rival
/// may have granted leases. A cluster that already grants leases ignores a rival that has granted none. That rival holds
/// its own quarantine, and one mistaken restore must not stop a healthy cluster.
extension Automation {
    /// The reports of declared nodes that belong to a rival.
    func rivals(of cluster: ClusterID) -> [NodeReport] {
        guard cluster != .uninitialized else { return [] }
        return trustedReports.filter {
            $0.cluster != cluster && $0.hasLeader && declaration.list.contains($0.peerAddress)
        }
    }

    /// What this node sees itself, or has seen and remembers.
    func rival(_ context: AutomationContext) -> NodeReport.Rival {
        rivalRememberedUntil == nil ? visibleRival(of: context.cluster) : .mayHaveGranted
    }

    private func visibleRival(of cluster: ClusterID) -> NodeReport.Rival {
        rivals(of: cluster).map { $0.restore.isUnused ? .unused : .mayHaveGranted }.max() ?? .absent
    }

    /// Decides what the leader of a restored cluster proposes, and logs a conflict.
    mutating func checkRivals(_ context: AutomationContext, _ output: inout TurnOutput) {
        quarantineHold = nil
        guard let restore = context.restore else { return }
        #if PLANTED_BUGS
        if planted(.rivalIgnored) { return }
        #endif
        // The holders of a rival outlast it, so it counts until a leader has had the time to hear of it.
        if visibleRival(of: context.cluster) == .mayHaveGranted || rivalRememberedUntil != nil && context.leader == nil
        {
            rivalRememberedUntil = context.now + reportLifetime
        } else if let end = rivalRememberedUntil, context.now >= end {
            rivalRememberedUntil = nil
        }
        let members = trustedReports.filter {
            $0.cluster == context.cluster && $0.hasLeader
                && context.membership.member($0.identity.node)?.peerAddress == $0.peerAddress
        }
        let rival = members.reduce(rival(context)) { max($0, $1.rival) }
        guard rival == .mayHaveGranted || rival == .unused && (restore.isUnused || restore.isInQuarantine) else {
            return
        }
        quarantineHold = .holdQuarantine(restarts: rival == .mayHaveGranted)

    }

    /// - Parameter givesWay: Whether this cluster holds its quarantine.
    func rivalProblem(in cluster: ClusterID, givesWay: Bool) -> Problem? {
        let rivals = rivals(of: cluster)
        guard !rivals.isEmpty else { return nil }
        let names = rivals.map(\.clientAddress).sorted().joined(separator: ", ")
        let mayGrant = rivals.contains { !$0.restore.isUnused }
        let effect = givesWay ? "; this restored cluster grants no leases" : ""
        return Problem(
            .restoreConflict,
            "\(names) \(rivals.count == 1 ? "belongs to another cluster" : "belong to other clusters"), "
                + "which \(mayGrant ? "may have granted leases" : "granted nothing since a restore")\(effect)",
            next: Enrollment.rivalAdvice)
    }
}
