import LeaseholdBase

/// A node may lead a term only if the disks of a quorum contain a vote for it (property 1). Otherwise another node
/// could win the same term after a crash.
enum ElectionCheck {
    static func check(_ term: Term, votes: Int, of nodes: Int, by label: String, _ findings: inout Findings) {
        guard votes <= nodes / 2 else { return }
        findings.add(
            .oneLeaderPerTerm, by: label, "leads term \(term)",
            "only \(votes) of \(nodes) disks have a vote for it in that term")
    }
}
