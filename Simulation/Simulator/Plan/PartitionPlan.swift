import DiskSimulator
import LeaseholdBase

/// A partition group, whose workers run in all clients. They join and leave at random.
package struct PartitionPlan: Codable, Hashable, Sendable {
    /// What goes wrong with workers or their work.
    package enum Fault: String, Codable, CaseIterable, Sendable {
        /// One worker is killed and restarted again and again.
        case crashLoop
        /// The work of partition 0 hangs at one worker.
        case hang
        /// All work fails at one worker.
        case brokenMachine
        /// The work of partition 0 fails at all workers.
        case poison
        /// All work fails at all workers.
        case outage
    }

    /// Strikes the settled group after healing. Before that, faults of the work strike random workers.
    package var fault: Fault?
    /// The number of partitions.
    package var count = 5
    /// How long a worker runs at most, in milliseconds.
    package var lifetimeAtMost = 20_000

    /// Creates the default plan.
    package init() {}

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("partitionGroup.count", count, 1...64),
            RangeCheck("partitionGroup.lifetimeAtMost", lifetimeAtMost, 1...3_600_000),
        ]
    }
}

extension Plan {
    /// A quarter of the runs have a group. It uses its own random source, so the rest of the plan does not change.
    mutating func drawPartitionGroup() {
        var random = choices.randomSource(.plan, 136)
        guard random.chance(1, in: 4) else { return }
        partitionGroup = PartitionPlan()
        partitionGroup?.count = random.integer(in: 1...9)
        partitionGroup?.lifetimeAtMost = 2_000 << random.integer(in: 0...5)
        let faults = PartitionPlan.Fault.allCases
        if random.chance(2, in: 3) { partitionGroup?.fault = faults[random.integer(in: 0...faults.count - 1)] }
    }
}
