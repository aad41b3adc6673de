/// The result of a run.
package enum Verdict: String, Codable, Hashable, Sendable, CaseIterable {
    /// All properties held.
    case passed
    /// A safety property was violated.
    case safety
    /// After healing, something did not happen in time.
    case liveness
    /// The clients' observations are not linearizable.
    case linearizability

    /// The exit status for this verdict.
    package var exitCode: Int32 {
        switch self {
        case .passed: 0
        case .safety: 10
        case .liveness: 11
        case .linearizability: 12
        }
    }
}

/// The complete result of a run.
package struct Report: Sendable {
    /// The plan.
    package var plan: Plan
    /// The violations in the order in which they were found.
    package var violations: [Violation] = []
    /// What did not happen in time after healing.
    package var livenessFailures: [String] = []
    /// How much happened.
    package var statistics = RunStatistics()
    /// What happened to the clients of a ``FailoverPlan`` at the start, and after each fault.
    package var failovers: [FailoverFigures] = []
    /// What happened in a scenario. Nil in any other run.
    package var story: ScenarioStory?
    /// Hash of all events.
    package var hash: UInt64 = 0
    /// The coverage marks that were reached.
    package var coverage = Coverage()
    /// The final state of each node in one line.
    package var nodeSummaries: [String] = []
    /// The name of each process, by its index.
    package var processLabels: [String]
    /// The faults that were active at the end or at the violation.
    package var activeFaults: [String] = []
    /// The latest log lines.
    package var recentLogLines: [String] = []

    /// Creates an empty report.
    package init(plan: Plan) {
        self.plan = plan
        processLabels = (0..<plan.nodes).map { "node \($0 + 1)" } + (0..<plan.clients).map { "client \($0 + 1)" }
    }

    /// The verdict.
    package var verdict: Verdict {
        if let first = violations.first { return first.verdict }
        return livenessFailures.isEmpty ? .passed : .liveness
    }
}
