import DiskSimulator
import LeaseholdBase

/// How often clients use records, Lease objects of Kubernetes, sessions of Consul, and HTTP requests with a key.
package struct RecordPlan: Codable, Hashable, Sendable {
    /// The percentage of operations that concern records.
    package var share = 30

    /// Creates the default plan.
    package init() {}

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] { [RangeCheck("records.share", share, 0...100)] }
}

extension Plan {
    /// A third of the runs have records. They use their own random source, so the rest of the plan does not change.
    mutating func drawRecords() {
        var random = choices.randomSource(.plan, 13)
        guard random.chance(1, in: 3) else { return }
        records = RecordPlan()
        records?.share = random.integer(in: 20...70)
    }
}
