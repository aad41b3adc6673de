import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// Checks that a leader with a low disk transfers its leadership while all other voters are healthy (property 50).
///
/// The probe client cannot show this: a leader that stays is replaced eventually, when its disk is completely full.
struct LowDiskCheck {
    private var since: (term: Term, at: UInt64)?
    /// A leader tries every ten seconds.
    static let maxLeadTime: UInt64 = 30_000_000_000

    /// - Parameters:
    ///   - term: The term of such a leader, or nil if there is none.
    ///   - catchUpTime: How long a voter may need for a snapshot.
    mutating func sample(_ term: Term?, catchUpTime: Nanoseconds, _ findings: inout Findings) {
        guard let since, since.term == term else { return since = term.map { ($0, findings.now) } }
        findings.countEvaluation(of: .leaderWithLowDiskStepsDown)
        guard findings.now - since.at > Self.maxLeadTime + catchUpTime.rawValue.magnitude else { return }
        findings.add(
            .leaderWithLowDiskStepsDown, by: "the leader of term \(since.term)",
            "has a low disk since \(seconds(since.at))",
            "all other voters are healthy, and have free space")
    }
}

extension World {
    /// The process index of the leader, if its disk is low.
    func leaderWithLowDisk(_ health: ClusterHealth) -> Int? {
        guard let leader = health.leader else { return nil }
        return nodes[leader].running?.inPlace { $0.journal.isDiskLow } == true ? leader : nil
    }

    /// The term of the leader, if its disk is low and all other voters are healthy and connected with it.
    func termOfLeaderWithLowDisk(_ health: ClusterHealth) -> Term? {
        guard let leader = leaderWithLowDisk(health) else { return nil }
        let others = health.voterGroups.reduce(0, |) & ~(1 << leader)
        return others != 0 && others & health.healthyNodes & health.reachableNodes[leader] == others
            ? health.newestTerm : nil
    }
}
