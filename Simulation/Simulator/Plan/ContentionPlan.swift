import DiskSimulator
import LeaseModel
import LeaseholdBase

/// How clients compete for leases. Times are in milliseconds.
///
/// Each value uses its own random draws, so switching one off does not change the others.
package struct ContentionPlan: Codable, Hashable, Sendable {
    /// Percentage of acquires that wait for a busy lease.
    package var waits = 0
    /// Maximum wait time. Half of the waiters have no limit.
    package var waitAtMost = 10_000
    /// The usual capacity by lease name, repeated from the start. Zero means unlimited.
    package var capacities = [1]
    /// Percentage of acquires with a lock-delay.
    package var lockDelays = 0
    /// Maximum lock-delay.
    package var lockDelayAtMost = 2_000
    /// Percentage of finished tenures that are transferred to a waiter, if there is one.
    package var transfers = 0
    /// Of 1,000 operations, how many are an administrator's revocation of a claim.
    package var administrations = 0
    /// Percentage of acquires that ask to drain a member of a service under a budget.
    package var budgets = 0
    /// Of 1,000 operations, how many set or remove a quota.
    package var quotas = 0

    /// Of 1,000 operations, how many pause or resume a prefix.
    package var pauses: Int?

    /// Percentage of acquires of exclusive leases that are runs of a scheduled job.
    package var oncePer: Int?

    /// Percentage of acquires that draw their own capacity, as readers, writers and semaphores that are being resized.
    package var mixedCapacities: Int?

    /// The capacities from which they draw.
    static let capacitiesToMix = [1, 1, 2, 3, 4, Limits.shared, Limits.shared, Limits.shared]

    /// Prefixes with quotas.
    static let quotaPrefixes = ["name-", "name-0", "name-1"]

    /// Creates a plan without contention.
    package init() {}

    /// The usual capacity of the claims of a lease.
    func capacity(of name: Int) -> UInt32 {
        let capacity = capacities.isEmpty ? 1 : capacities[name % capacities.count]
        return capacity == 0 ? Limits.unlimited : UInt32(clamping: capacity)
    }

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("work.contention.waits", waits, 0...100),
            RangeCheck("work.contention.waitAtMost", waitAtMost, 1...60_000),
            RangeCheck("work.contention.capacities", capacities.count, 1...100),
            RangeCheck("work.contention.lockDelays", lockDelays, 0...100),
            RangeCheck("work.contention.lockDelayAtMost", lockDelayAtMost, 0...15_000),
            RangeCheck("work.contention.transfers", transfers, 0...100),
            RangeCheck("work.contention.administrations", administrations, 0...1_000),
            RangeCheck("work.contention.budgets", budgets, 0...100),
            RangeCheck("work.contention.quotas", quotas, 0...1_000),
            RangeCheck("work.contention.pauses", pauses ?? 0, 0...1_000),
            RangeCheck("work.contention.oncePer", oncePer ?? 0, 0...100),
            RangeCheck("work.contention.mixedCapacities", mixedCapacities ?? 0, 0...100),
        ] + capacities.map { RangeCheck("work.contention.capacities", $0, 0...1_000) }
    }
}

extension Plan {
    /// Three in four runs use queues, capacities and administrators, each only in some of them.
    mutating func drawContention() {
        var random = choices.randomSource(.plan, 11)
        guard random.chance(3, in: 4) else { return }
        var contention = ContentionPlan()
        // Draw the values even if they are not used, so that later draws stay the same.
        let waits = random.integer(in: 10...90)
        let (hasLongWaits, waitAtMost) = (random.chance(1, in: 3), random.integer(in: 200...30_000))
        let capacities = (0..<3).map { _ in random.chance(1, in: 2) ? 1 : random.integer(in: 0...4) }
        let (lockDelays, lockDelayAtMost) = (random.integer(in: 10...100), random.integer(in: 100...4_000))
        let (transfers, administrations) = (random.integer(in: 10...80), random.integer(in: 10...80))
        if random.chance(5, in: 6) { contention.waits = waits }
        if hasLongWaits { contention.waitAtMost = waitAtMost }
        if random.chance(1, in: 2) { contention.capacities = capacities }
        if random.chance(1, in: 2) {
            (contention.lockDelays, contention.lockDelayAtMost) = (lockDelays, lockDelayAtMost)
        }
        if random.chance(1, in: 2) { contention.transfers = transfers }
        if random.chance(1, in: 2) { contention.administrations = administrations }
        let (budgets, quotas) = (random.integer(in: 5...50), random.integer(in: 5...40))
        if random.chance(1, in: 3) { contention.budgets = budgets }
        if random.chance(1, in: 3) { contention.quotas = quotas }
        // A separate draw keeps older plans unchanged.
        if choices.below(2, .plan, 91) == 0 { contention.oncePer = 10 + Int(choices.below(70, .plan, 92)) }
        var mixture = choices.randomSource(.plan, 3_602)
        if mixture.chance(1, in: 3) { contention.mixedCapacities = mixture.integer(in: 20...100) }
        if mixture.chance(1, in: 3) { contention.pauses = mixture.integer(in: 5...30) }
        work.contention = contention
    }
}
