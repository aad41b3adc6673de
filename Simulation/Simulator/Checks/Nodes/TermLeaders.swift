import LeaseholdBase
import Raft

/// Checks that each term has one leader at most (property 1), by the roles of nodes and by the append messages that
/// they send.
struct TermLeaders {
    /// Indexed by term; zero if no leader is known.
    private var leadersByTerm: [UInt64] = []
    /// Number of terms with a leader.
    private(set) var count = 0
    /// The highest term with a leader.
    private(set) var newestTerm = Term.zero
    /// Higher terms are ignored. No run comes near.
    private static let maxTerm: UInt64 = 1 << 22

    /// The known leader of a term.
    func leader(of term: Term) -> NodeID? {
        guard term.rawValue < UInt64(leadersByTerm.count), leadersByTerm[Int(term.rawValue)] != 0 else { return nil }
        return NodeID(leadersByTerm[Int(term.rawValue)])
    }

    /// Records that a node leads a term. Returns whether that is new.
    mutating func recordLeader(_ term: Term, _ node: NodeID, _ label: String, _ findings: inout Findings) -> Bool {
        if let other = leader(of: term) {
            findings.countEvaluation(of: .oneLeaderPerTerm)
            if other != node {
                findings.add(.oneLeaderPerTerm, by: label, "leads term \(term)", "node \(other) leads that term, too")
            }
            return false
        }
        guard term.rawValue < Self.maxTerm else { return false }
        while UInt64(leadersByTerm.count) <= term.rawValue { leadersByTerm.append(0) }
        leadersByTerm[Int(term.rawValue)] = node.rawValue
        count += 1
        newestTerm = max(newestTerm, term)
        return true
    }

    /// Only the leader of a term may send append messages in it.
    func checkAppendSender(_ term: Term, _ node: NodeID, _ label: String, _ findings: inout Findings) {
        guard term.rawValue < Self.maxTerm else { return }
        let known = leader(of: term)
        guard known != node else { return }
        findings.add(
            .oneLeaderPerTerm, by: label, "sends an append of term \(term)",
            known.map { "node \($0) leads that term" } ?? "nobody was elected in that term")
    }
}
