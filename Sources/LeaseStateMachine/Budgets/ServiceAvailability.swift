internal import LeaseModel
internal import LeaseholdBase

/// The availability of a service, as far as expirations are recorded. ``BudgetRule`` defines how members are counted.
struct ServiceAvailability: BitwiseCopyable, Hashable, Sendable {
    /// The holders of the service's lease.
    var memberCount: UInt64 = 0
    /// Members that ended without a release and whose lock-delays are running. Excludes members that a drain names.
    var unreplacedCount: UInt64 = 0
    /// Claims of any lease that were granted under a disruption budget of the service, including those in their
    /// lock-delay.
    var drainCount: UInt64 = 0
    /// Members that a drain names and that no longer hold the service's lease.
    var drainedMemberCount: UInt64 = 0
    /// False while there are members from before a restore, because they may no longer be running.
    var isCertain = true

    /// The number of members that the service should have.
    var expected: UInt64 { memberCount + unreplacedCount + drainedMemberCount }
    /// The number of members that are down or may go down at any time.
    var unavailable: UInt64 { unreplacedCount + drainCount }
    /// The number of members that are up and stay up.
    var available: UInt64 { memberCount - min(memberCount, drainCount - drainedMemberCount) }
}

extension PackedBudgetRule {
    /// Whether one more member may go down.
    func allowsDisruption(of service: ServiceAvailability) -> Bool {
        guard service.isCertain, service.expected > 0 else { return false }
        let amount = UInt64(amount)
        return switch kind {
        case .maxUnavailableCount: service.unavailable < amount
        case .maxUnavailablePercentage: service.unavailable < service.expected * amount / 100
        case .minAvailableCount: service.available > amount
        case .minAvailablePercentage: service.available > (service.expected * amount + 99) / 100
        }
    }
}
