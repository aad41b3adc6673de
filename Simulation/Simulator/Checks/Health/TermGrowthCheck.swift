import LeaseholdBase

/// Checks that terms do not grow without bound while a majority is healthy (property 23).
///
/// Healthy nodes elect a leader, keep it, and refuse the votes of nodes that have lost contact with it. The first ten
/// seconds after a fault has begun are free, because it may hit the leader. Then one new term is allowed at once and
/// another every five seconds, because returning nodes bring higher terms and connections end. Nodes that campaign
/// without a pre-vote (trap 9) cause more than one term per second. Each leader change requested by an operator allows
/// one more, and so does each node that leads with a low disk: it must transfer leadership (property 50), and a disk can
/// fill up long after its fault has begun.
struct TermGrowthCheck {
    /// Number of operator requests that may replace the leader.
    var requestedLeaderChanges: UInt64 = 0

    private var healthySince: UInt64?
    private var termAtStart: Term?
    private var requestedAtStart: UInt64 = 0
    /// The process indices of the nodes that have led with a low disk in this healthy period.
    private var leadersWithLowDisk: Set<Int> = []
    /// How long a majority has to be healthy before terms are counted, in nanoseconds.
    static let settlingTime: UInt64 = 10_000_000_000
    /// One more term is allowed per this many nanoseconds.
    static let termInterval: UInt64 = 5_000_000_000

    /// Takes the start of the current healthy period, the highest term of any node, and the leader if its disk is low.
    mutating func sample(
        healthySince: UInt64?, newestTerm: Term, leaderWithLowDisk: Int? = nil, _ findings: inout Findings
    ) {
        guard let healthySince, findings.now >= healthySince + Self.settlingTime else {
            termAtStart = nil
            return
        }
        guard self.healthySince == healthySince, let before = termAtStart else {
            (self.healthySince, requestedAtStart) = (healthySince, requestedLeaderChanges)
            leadersWithLowDisk = leaderWithLowDisk.map { [$0] } ?? []
            // The bootstrap's term needs no election.
            termAtStart = max(newestTerm, Term(1))
            return
        }
        let passed = findings.now - healthySince - Self.settlingTime
        if let leaderWithLowDisk { leadersWithLowDisk.insert(leaderWithLowDisk) }
        let transfers = requestedLeaderChanges - requestedAtStart + UInt64(leadersWithLowDisk.count)
        let granted = 1 + passed / Self.termInterval + transfers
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
