/// A violated property: when it was detected, and the two facts that contradict each other.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// Number of the property, see `Simulation/Reference/Properties.md`. Zero for an internal invariant.
    package var property: Int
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
        _ property: Int, detectedAt: UInt64, event: UInt64, by process: String, fact: String, conflictingFact: String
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
        case 16, 22, 23, 28, 46, 47, 48, 50, 51, 53, 55: .liveness
        case 17, 18: .linearizability
        default: .safety
        }
    }

    /// The violation in one line.
    package var description: String {
        "property \(property) at \(seconds(detectedAt)), event \(event): \(process) \(fact)"
            + (conflictingFact.isEmpty ? "" : "; but \(conflictingFact)")
    }
}
