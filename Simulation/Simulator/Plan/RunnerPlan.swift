import DiskSimulator
import LeaseholdBase

/// Machines that compete for one lease with `leasehold run --wait forever`.
package struct RunnerPlan: Codable, Hashable, Sendable {
    /// The value of `--ttl` in milliseconds.
    package var ttl = 2_000

    /// Creates the default plan.
    package init() {}

    var rangeChecks: [RangeCheck] { [RangeCheck("runners.ttl", ttl, 1_000...15_000)] }
}

extension Plan {
    /// A third of the runs have runners. Those with HTTP have many clients already.
    mutating func drawRunners() {
        var random = choices.randomSource(.plan, 400)
        guard random.chance(1, in: 3), http == nil else { return }
        runners = RunnerPlan()
        runners?.ttl = random.integer(in: 1_000...4_000)
    }
}
