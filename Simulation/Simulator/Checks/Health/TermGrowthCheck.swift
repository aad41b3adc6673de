import LeaseholdBase

/// Checks that terms do not grow without bound while a majority is healthy (property 23).
///
/// Healthy nodes elect a leader, keep it, and refuse the votes of nodes that have lost contact with it. The first ten
/// seconds after a fault has begun are free, because it may hit the leader. Then one new term is allowed at once and
/// another every five seconds, because returning nodes bring higher terms and connections end. Nodes that campaign
/// without a pre-vote (trap 9) cause more than one term per second. Each leader change requested by an operator allows
/// one more.
struct TermGrowthCheck {
    /// Number of operator requests that may replace the leader.
    var requestedLeaderChanges: UInt64 = 0

    private var healthySince: UInt64?
    private var termAtStart: Term?
    private var requestedAtStart: UInt64 = 0
    /// How long a majority has to be healthy before terms are counted, in nanoseconds.
    static let settlingTime: UInt64 = 10_000_000_000
    /// One more term is allowed per this many nanoseconds.
    static let termInterval: UInt64 = 5_000_000_000

    /// Takes the start of the current healthy period and the highest term of any node.
    mutating func sample(healthySince: UInt64?, newestTerm: Term, _ findings: inout Findings) {
        guard let healthySince, findings.now >= healthySince + Self.settlingTime else {
            termAtStart = nil
            return
        }
        guard self.healthySince == healthySince, let before = termAtStart else {
            (self.healthySince, requestedAtStart) = (healthySince, requestedLeaderChanges)
            // The bootstrap's term needs no election.
            termAtStart = max(newestTerm, Term(1))
            return
        }
        let passed = findings.now - healthySince - Self.settlingTime
        let granted = 1 + passed / Self.termInterval + requestedLeaderChanges - requestedAtStart
        findings.countEvaluation(of: .termsStayStable)
        guard newestTerm.rawValue > before.rawValue + granted else { return }
        let healthy = (findings.now - healthySince) / 1_000_000
        findings.add(
            .termsStayStable, by: "the cluster",
            "went from term \(before) to \(newestTerm) in \(passed / 1_000_000) ms",
            "a majority was healthy for \(healthy) ms, which allows \(granted) terms")
        termAtStart = newestTerm
    }
}
