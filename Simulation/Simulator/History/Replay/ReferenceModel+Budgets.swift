import LeaseModel
import LeaseholdBase

/// Drain budgets: which members of a service are available, and who may take one down.
extension ReferenceModel {
    /// The number of members by state.
    private struct ServiceStatus {
        var expected: Int
        var down: Int
        var available: Int
    }

    /// Whether the budget allows another member to be unavailable.
    func allows(_ budget: BudgetRule?, ignoring former: ClaimID? = nil) -> Bool {
        guard let budget else { return true }
        let service = serviceStatus(of: budget.service, ignoring: former)
        // After a restoration, nobody knows whether the members from the backup are still there.
        let isCertain = !claims.contains { $0.name == budget.service && $0.grant != nil && $0.id <= restoredThrough }
        guard service.expected > 0, isCertain else { return false }
        let (down, up) = (service.down + 1, service.available - 1)
        return switch budget.limit {
        case .maxUnavailable(.count(let most)): down <= Int(most)
        case .maxUnavailable(.percentage(let share)): down * 100 <= service.expected * Int(share)
        case .minAvailable(.count(let least)): up >= Int(least)
        case .minAvailable(.percentage(let share)): up * 100 >= service.expected * Int(share)
        }
    }

    /// The error if the budget is exhausted.
    func budgetError(for budget: BudgetRule, readBy identity: String) -> LeaseError {
        if !rights.allows(identity, .read, budget.service) {
            return .budgetExceeded(service: "", available: 0, expected: 0)
        }
        let service = serviceStatus(of: budget.service)
        return .budgetExceeded(
            service: budget.service, available: UInt32(service.available), expected: UInt32(service.expected))
    }

    /// The error of an invalid budget.
    func validationError(of budget: BudgetRule, for name: String) -> LeaseError? {
        let isPossible =
            switch budget.limit {
            case .maxUnavailable(.count(let count)), .minAvailable(.count(let count)): count >= 1
            case .maxUnavailable(.percentage(let share)): share >= 1 && share <= 100
            case .minAvailable(.percentage(let share)): share >= 1 && share < 100
            }
        guard isPossible, budget.service != name else { return .budgetInvalid }
        return (1...Limits.nameBytes).contains(budget.service.utf8.count) ? nil : .nameInvalid
    }

    /// Whether the claim registers a member of the service.
    func isMember(_ id: ClaimID, of service: String) -> Bool {
        claims.contains { $0.id == id && $0.name == service && $0.grant != nil }
    }

    /// Claims that permit taking down a member of the service, including those whose slots are still blocked.
    private func activeBudgets(for service: String) -> [(claim: ClaimID, member: ClaimID?)] {
        claims.filter { $0.grant != nil && $0.budget?.service == service }.map { ($0.id, $0.budget?.member) }
            + lockDelays.filter { $0.budget?.service == service }.map { ($0.claim, $0.budget?.member) }
    }

    private func serviceStatus(of service: String, ignoring former: ClaimID? = nil) -> ServiceStatus {
        let leaves = activeBudgets(for: service).filter { $0.claim != former }
        let members = claims.count { $0.name == service && $0.grant != nil }
        let gone = Set(leaves.compactMap(\.member).filter { !isMember($0, of: service) })
        let vanished = lockDelays.count { $0.name == service && !gone.contains($0.claim) }
        return ServiceStatus(
            expected: members + gone.count + vanished, down: leaves.count + vanished,
            available: max(0, members - (leaves.count - gone.count)))
    }

    /// Records expirations of the service and its budget holders, because budgets count only active claims.
    mutating func expireService(_ service: String) {
        recordExpirations(of: service)
        let over =
            claims.filter { $0.grant != nil && $0.budget?.service == service && !isAlive($0) }.map(\.id)
            + lockDelays.filter { $0.budget?.service == service && $0.until <= logTime }.map(\.claim)
        for id in over.sorted() {
            lockDelays.removeAll { $0.claim == id }
            if let claim = claims.first(where: { $0.id == id }) { endClaim(claim, endReason(of: claim)) }
        }
    }

    /// A new member replaces a missing one: the member named by the oldest drain that names a missing one, or else the
    /// one that disappeared first.
    mutating func replaceMissingMember(with claim: Claim) {
        let gone = activeBudgets(for: claim.name).filter { leave in
            leave.member.map { !isMember($0, of: claim.name) } ?? false
        }
        let missing = gone.min { $0.claim < $1.claim }?.member
        if let missing {
            func isNamed(_ budget: BudgetRule?) -> Bool {
                budget?.service == claim.name && budget?.member == missing
            }
            for index in claims.indices where isNamed(claims[index].budget) { claims[index].budget?.member = claim.id }
            for index in lockDelays.indices where isNamed(lockDelays[index].budget) {
                lockDelays[index].budget?.member = claim.id
            }
        }
        guard claim.capacity == Limits.unlimited else { return }
        let vanished = lockDelays.filter {
            $0.name == claim.name && $0.budget == nil && (missing == nil || $0.claim == missing)
        }
        if let first = vanished.min(by: { ($0.from, $0.claim) < ($1.from, $1.claim) }) {
            lockDelays.removeAll { $0.claim == first.claim }
        }
    }

    /// A member that was missing before the drain may return under another claim. The drain names nobody then.
    mutating func clearMissingMember(at index: Int) {
        guard let budget = claims[index].budget, let member = budget.member, !isMember(member, of: budget.service)
        else {
            return
        }
        claims[index].budget?.member = nil
    }
}
