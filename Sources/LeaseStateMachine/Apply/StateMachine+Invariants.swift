internal import LeaseModel

/// Invariants that hold between any two entries. Tests and the simulator check them after every step.
extension StateMachine {
    /// Returns a description of each violated invariant. Recomputes all digests, indexes, lists and heaps.
    /// - Complexity: O(n log n) in the size of the state.
    package func violations() -> [String] {
        claimStore.violations() + requestStore.violations() + endedClaimStore.violations() + historyStore.violations()
            + limitViolations()
            + quotaViolations() + jobStore.violations() + credentials.violations() + recordViolations()
    }

    private func limitViolations() -> [String] {
        var violations: [String] = []
        if !settings.areValid { violations.append("setting out of range") }
        if hasPendingDeadlines != (leaseCount > 0 || logTime < quarantineUntil) {
            violations.append("pending deadlines do not match the claims")
        }
        return violations
    }
}
