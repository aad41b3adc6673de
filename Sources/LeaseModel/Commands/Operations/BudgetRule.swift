package import LeaseholdBase

/// A disruption budget: how many members of a service may be down at once. An acquire with a budget is granted only if
/// one more member may go down. The lease is thus the permission to take a member down, for example for an upgrade. A
/// claim that holds such a permission is called a *drain*.
///
/// The service is a lease whose holders are its members. Members are counted as follows:
///
/// - **Unavailable**: one member for each drain, from its grant until its slot is free, even if the member has left or
///   returned; and each member whose claim ended without a release and whose lock-delay is still running. The
///   lock-delay is the time for which the service expects the member back. A new member ends it early by taking the
///   place.
/// - **Expected**: registered members, members that are expected back, and members that a drain names and that have
///   left. A member that releases its claim without a drain is no longer expected. Neither is one that failed without a
///   lock-delay.
/// - **Available**: registered members, minus one for each drain whose member may still leave. A drain that names its
///   member stops counting here once that member has left.
///
/// Percentages refer to the expected members, and are rounded to the safe side. Of seven members, "at most 30 %
/// unavailable" permits two, and "at least 50 % available" requires four.
///
/// A service without members permits no disruption. Granted permissions stay granted when members fail later; only
/// further grants wait. The first waiter is granted once the service has recovered, and nobody overtakes it.
package struct BudgetRule: Hashable, Sendable {
    /// A number of members, at least one.
    package enum Amount: Hashable, Sendable {
        /// An absolute number.
        case count(UInt32)
        /// A percentage of the expected members.
        case percentage(UInt8)
    }

    /// The condition that must hold after one more member goes down. A budget has one condition: with two, the weaker
    /// one would never have an effect.
    package enum Limit: Hashable, Sendable {
        /// At most this many members are unavailable; up to 100 %.
        case maxUnavailable(Amount)
        /// At least this many members are available; up to 99 %, because no member could ever go down at 100 %.
        case minAvailable(Amount)
    }

    /// The lease whose holders are the members of the service. It differs from the lease being acquired.
    package var service: String
    /// The condition.
    package var limit: Limit
    /// The claim of the member that is about to go down. It must hold the service's lease when the command is applied.
    /// Without it the budget is stricter than necessary: after the member has left, the count still allows for another
    /// one to leave.
    package var member: ClaimID?

    package init(of service: String, _ limit: Limit, member: ClaimID? = nil) {
        self.service = service
        self.limit = limit
        self.member = member
    }

    /// Returns the error if a lease of this name can never be acquired under this budget, or nil.
    package func validationError(forLease name: String) -> LeaseError? {
        // A lease that depends on its own members could never be granted.
        guard PackedBudgetRule(self).isValid, service != name else { return .budgetInvalid }
        return (1...Limits.nameBytes).contains(service.utf8.count) ? nil : .nameInvalid
    }
}

/// A budget rule as it is stored and sent, without the service's name.
package struct PackedBudgetRule: BitwiseCopyable, Hashable, Sendable {
    /// The numbers are part of the format and never reused. Zero means no budget.
    package enum Kind: UInt8, BitwiseCopyable {
        case maxUnavailableCount = 1
        case maxUnavailablePercentage = 2
        case minAvailableCount = 3
        case minAvailablePercentage = 4
    }

    package var kind: Kind
    package var amount: UInt32
    /// Zero if the budget names no member.
    package var member: ClaimID

    /// Whether the rule can both permit and prevent a grant.
    package var isValid: Bool {
        switch kind {
        case .maxUnavailableCount, .minAvailableCount: amount > 0
        case .maxUnavailablePercentage: (1...100).contains(amount)
        case .minAvailablePercentage: (1...99).contains(amount)
        }
    }

    /// Appends the fields after the kind: amount 4, member 8.
    package func encodeAmountAndMember(into bytes: inout [UInt8]) {
        bytes.append(uint32: amount)
        bytes.append(uint64: member.rawValue)
    }

    /// Reads the fields after the kind.
    package init(_ kind: UInt8, _ reader: inout ByteReader) throws(ByteDecodingError) {
        guard let kind = Kind(rawValue: kind) else { throw .unsupported }
        self.kind = kind
        amount = try reader.uint32()
        member = ClaimID(try reader.uint64())
    }

    init(_ budget: BudgetRule) {
        switch budget.limit {
        case .maxUnavailable(.count(let count)): (kind, amount) = (.maxUnavailableCount, count)
        case .maxUnavailable(.percentage(let share)): (kind, amount) = (.maxUnavailablePercentage, UInt32(share))
        case .minAvailable(.count(let count)): (kind, amount) = (.minAvailableCount, count)
        case .minAvailable(.percentage(let share)): (kind, amount) = (.minAvailablePercentage, UInt32(share))
        }
        member = budget.member ?? ClaimID(0)
    }
}

extension BudgetRule {
    init(_ terms: PackedBudgetRule, of service: String) {
        let share = UInt8(clamping: terms.amount)
        let limit: Limit =
            switch terms.kind {
            case .maxUnavailableCount: .maxUnavailable(.count(terms.amount))
            case .maxUnavailablePercentage: .maxUnavailable(.percentage(share))
            case .minAvailableCount: .minAvailable(.count(terms.amount))
            case .minAvailablePercentage: .minAvailable(.percentage(share))
            }
        self.init(of: service, limit, member: terms.member.rawValue > 0 ? terms.member : nil)
    }
}
