import LeaseholdBase

/// Immediate checks of linearizable reads (property 18). The rest is checked against the log at the end of the run.
enum ReadCheck {
    /// A read reflects everything that was committed when it was sent.
    static func checkFreshness(
        _ name: String, readAt index: LogIndex, committedAtRequest committed: LogIndex, by label: String,
        _ findings: inout Findings
    ) {
        findings.countEvaluation(of: .readsAreCurrent)
        guard index < committed else { return }
        findings.add(
            .readsAreCurrent, by: label, "read \(name) at index \(index)", "\(committed) was committed before the read")
    }

    /// A read shows a tenure that was valid during the whole read.
    static func checkHolders(
        _ name: String, observed holders: [FencingToken], expected holder: FencingToken?, by label: String,
        _ findings: inout Findings
    ) {
        guard let holder, !holders.contains(holder) else { return }
        findings.add(
            .readsAreCurrent, by: label, "read that \(name) is held by \(holders)", "\(holder) held it all the time")
    }
}
