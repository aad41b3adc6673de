#if PLANTED_BUGS
import LeaseholdBase
#endif

/// Collects violations, except those of disabled properties.
///
/// Checks are values that receive facts and report contradictions here. Tests can therefore show that each check finds
/// a made-up violation, and that it is silent when its property is disabled.
struct Findings: Sendable {
    /// The violations in the order in which they were found.
    private(set) var violations: [Violation] = []
    /// How often each property, or part of one, was evaluated. The index is its number.
    private(set) var evaluations = [UInt64](repeating: 0, count: Property.counterCount)
    /// Bit set of disabled property numbers.
    private var disabled: UInt64 = 0
    /// True time of the current event.
    var now: UInt64 = 0
    /// Number of the current event.
    var event: UInt64 = 0

    /// Creates an empty list. All properties except `disabled` are checked.
    init(disabled: Set<Property> = []) {
        for property in Property.allCases where disabled.contains(property) {
            self.disabled |= 1 << UInt64(property.rawValue)
        }
    }

    var isEmpty: Bool { violations.isEmpty }

    /// Whether a property is checked.
    func isEnabled(_ property: Property) -> Bool {
        #if PLANTED_BUGS
        // Planted bugs must be found by their external effects, so module invariants are ignored.
        if property == .moduleInvariants, unsafe PlantedBugs.active != nil { return false }
        #endif
        return disabled & (1 << UInt64(property.rawValue)) == 0
    }

    /// Counts a comparison that could have found a violation. Call it after all conditions that skip the comparison.
    mutating func countEvaluation(of property: Property) { evaluations[property.rawValue] += 1 }

    mutating func countEvaluation(of part: Property.Part) { evaluations[part.rawValue] += 1 }

    /// Reports that two facts contradict each other. The messages are only built if the property is checked.
    mutating func add(
        _ property: Property, by process: @autoclosure () -> String, _ what: @autoclosure () -> String,
        _ against: @autoclosure () -> String
    ) {
        guard isEnabled(property) else { return }
        violations.append(
            Violation(property, detectedAt: now, event: event, by: process(), fact: what(), conflictingFact: against()))
    }

    /// Ends the run with a violation that cannot be disabled.
    mutating func abort(_ what: String) {
        violations.append(
            Violation(.moduleInvariants, detectedAt: now, event: event, by: "the run", fact: what, conflictingFact: ""))
    }

    /// Adds a violation that a check of the whole run has found.
    mutating func add(_ violation: Violation) {
        guard isEnabled(violation.property) else { return }
        var violation = violation
        violation.event = event
        violations.append(violation)
    }
}
