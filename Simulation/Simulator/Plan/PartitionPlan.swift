import DiskSimulator
import LeaseholdBase

/// A partition group, whose workers run in all clients. They join and leave at random.
package struct PartitionPlan: Codable, Hashable, Sendable {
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
    }
}
