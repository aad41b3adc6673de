import DiskSimulator
import LeaseholdBase

/// Machines that compete for one lease with `leasehold run --wait forever`.
package struct RunnerPlan: Codable, Hashable, Sendable {
    /// The value of `--ttl` in milliseconds.
    package var ttl = 2_000

    /// Creates the default plan.
    package init() {}

    var rangeChecks: [RangeCheck] { [RangeCheck("runners.ttl", ttl, 1_000...240_000)] }
}

extension Plan {
    /// A third of the runs have runners. Those with HTTP have many clients already.
    mutating func drawRunners() {
        var random = choices.randomSource(.plan, 400)
        guard random.chance(1, in: 3), http == nil else { return }
        runners = RunnerPlan()
        runners?.ttl = random.integer(in: 1_000...4_000)
        // The allowance for drift grows with the TTL. Only a long run sees a renewal of such a lease.
        if faultDuration > 100_000, random.chance(1, in: 2) { runners?.ttl = random.integer(in: 150_000...200_000) }
    }
}
