/// A violated property: when it was detected, and the two facts that contradict each other.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// The violated property.
    package var property: Property
    /// True time in nanoseconds.
    package var detectedAt: UInt64
    /// Number of the event after which it was detected.
    package var event: UInt64
    /// The responsible process, for example `node 2` or `client 1`.
    package var process: String
    /// The observed fact.
    package var fact: String
    /// The fact that it contradicts.
    package var conflictingFact: String

    /// Creates a violation.
    package init(
        _ property: Property, detectedAt: UInt64, event: UInt64, by process: String, fact: String,
        conflictingFact: String
    ) {
        self.property = property
        self.detectedAt = detectedAt
        self.event = event
        self.process = process
        self.fact = fact
        self.conflictingFact = conflictingFact
    }

    /// The verdict of a run with this violation.
    package var verdict: Verdict {
        switch property {
        case .abandonedLeasesBecomeFree, .livenessAfterHealing, .termsStayStable, .wrongClocksStepDown,
            .noLeaseIsLostAtFailover, .oneElectionPerFailover, .failoverCausesFewDials, .leaderWithLowDiskStepsDown,
            .slowClusterKeepsWorking, .healthyMajorityServes, .overloadEndsWithItsCause:
            .liveness
        case .linearizability, .readsAreCurrent: .linearizability
        default: .safety
        }
    }

    /// The violation in one line.
    package var description: String {
        "property \(property.rawValue) at \(seconds(detectedAt)), event \(event): \(process) \(fact)"
            + (conflictingFact.isEmpty ? "" : "; but \(conflictingFact)")
    }
}
