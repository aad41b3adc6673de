import LeaseholdBase

/// When a leader may consider an entry committed (property 7, traps 1 and 2, thesis §3.6.2).
enum CommitCheck {
    /// The entry must have the leader's own term.
    static func checkTerm(
        _ index: LogIndex, _ term: Term?, leaderTerm: Term, by label: String, _ findings: inout Findings
    ) {
        guard let term else {
            return findings.add(
                .commitsAreDurable, by: label, "commits \(index)", "its log does not contain that entry")
        }
        guard term != leaderTerm else { return }
        findings.add(
            .commitsAreDurable, by: label, "commits up to entry \(index) of term \(term)",
            "it leads term \(leaderTerm), and must first commit an entry of that term")
    }

    /// The disks of a quorum must hold the entry.
    static func checkQuorum(
        _ index: LogIndex, _ term: Term, holding: Int, of nodes: Int, by label: String, _ findings: inout Findings
    ) {
        guard holding <= nodes / 2 else { return }
        findings.add(
            .commitsAreDurable, by: label, "commits entry \(index) of term \(term)",
            "only \(holding) of \(nodes) disks have it")
    }
}
