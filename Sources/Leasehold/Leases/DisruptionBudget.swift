internal import LeaseModel
internal import LeaseholdBase

/// Limits how many members of a service may be unavailable at the same time.
///
/// An acquire with a budget is granted only while one more member may become unavailable. So machines can be drained
/// for an upgrade, and the service always keeps enough members.
///
/// ```swift
/// for member in try await client.members(of: "services/api") {
///     let budget = DisruptionBudget.maxUnavailable(.percent(25), of: "services/api", member: member.claimID)
///     try await client.withLease(
///         "drains/\(member.label)", ttl: .seconds(30), wait: .forever, budget: budget
///     ) { _ in
///         try await upgrade(member)  // returns when the member is registered again
///     }
/// }
/// ```
/// These members count as unavailable:
/// - one for each lease that is held with a budget for the service, whatever its name is
/// - each member that has died, until another one replaces it, or until the `replacementTimeout` of its registration
///   has passed
///
/// A member that ended its registration without such a lease is no longer expected. A service without members has none
/// to spare.
///
/// Percentages refer to the expected members, and are rounded to the safe side: with seven members, one is 25 % that
/// may be unavailable, and six are 75 % that must be available.
public struct DisruptionBudget: Hashable, Sendable {
    /// A number of members.
    @nonexhaustive public enum Amount: Hashable, Sendable {
        /// An absolute number, at least 1.
        case count(Int)
        /// A percentage of the expected members, at least 1.
        case percent(Int)

        fileprivate var core: BudgetRule.Amount {
            switch self {
            case .count(let count): .count(UInt32(clamping: count))
            case .percent(let share): .percentage(UInt8(clamping: share))
            }
        }
    }

    /// The budget as the state machine expects it.
    let core: BudgetRule

    /// Allows at most this many unavailable members, the next one included.
    /// - Parameters:
    ///   - amount: The limit, up to 100 %.
    ///   - service: The name of the service.
    ///   - member: The member that is about to become unavailable, by its ``LeaseHolder/claimID``. Without it, the
    ///     budget is stricter than necessary: after the member has ended its registration, another one counts as about
    ///     to leave. A member that is no longer registered is refused with `claim_unknown`.
    public static func maxUnavailable(
        _ amount: Amount, of service: String, member: Lease.ClaimID? = nil
    ) -> DisruptionBudget { DisruptionBudget(.maxUnavailable(amount.core), service, member) }

    /// Requires at least this many available members, without the next one.
    /// - Parameters:
    ///   - amount: The minimum, up to 99 %.
    ///   - service: The name of the service.
    ///   - member: The member that is about to become unavailable: see ``maxUnavailable(_:of:member:)``.
    public static func minAvailable(
        _ amount: Amount, of service: String, member: Lease.ClaimID? = nil
    ) -> DisruptionBudget { DisruptionBudget(.minAvailable(amount.core), service, member) }

    private init(_ limit: BudgetRule.Limit, _ service: String, _ member: Lease.ClaimID?) {
        core = BudgetRule(of: service, limit, member: member.map { ClaimID($0.rawValue) })
    }
}
