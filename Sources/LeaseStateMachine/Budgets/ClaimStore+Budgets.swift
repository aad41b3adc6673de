internal import LeaseModel
internal import LeaseholdBase

/// Disruption budgets. A *drain* is a claim that was granted under one.
extension ClaimStore {
    /// The budget of a claim, if it has one.
    func budget(ofClaim slot: ClaimSlot) -> BudgetSlot? {
        guard claims[slot].details != .none else { return nil }
        let budget = details[claims[slot].details].budget
        return budget == .none ? nil : budget
    }

    mutating func setBudget(of slot: ClaimSlot, _ rule: PackedBudgetRule, service: RawSpan) {
        let budget = budgetStore.add(rule, of: service, claim: slot)
        updateDetails(of: slot) { $0.budget = budget }
    }

    /// Records that a claim was added, granted or removed. This affects budgets of its lease, and other budgets of the
    /// service that the claim depends on.
    mutating func markServicesChanged(byClaim slot: ClaimSlot) {
        guard budgetStore.serviceCount > 0 else { return }
        if let service = budgetStore.service(named: name(ofLease: claims[slot].lease)) {
            budgetStore.markChanged(service)
        }
        if let budget = budget(ofClaim: slot) { budgetStore.markChanged(budgetStore.budgets[budget].service) }
    }

    /// Counts the work of one pass over the budgets of a service.
    mutating func chargeForBudgets(ofService service: ServiceSlot, each cost: Int = Work.reorder) {
        work += Int(budgetStore.services[service].budgetCount) * cost
    }

    // MARK: Counting

    /// The availability of a service.
    /// - Complexity: O(1) if nothing has changed since the last call, otherwise as
    ///   ``countAvailability(ofServiceNamed:excluding:)``.
    mutating func availability(ofServiceNamed name: RawSpan) -> ServiceAvailability {
        guard let service = budgetStore.service(named: name) else { return countAvailability(ofServiceNamed: name) }
        if let availability = budgetStore.services[service].availability { return availability }
        chargeForBudgets(ofService: service)
        let availability = countAvailability(ofServiceNamed: name)
        budgetStore.services[service].availability = availability
        return availability
    }

    /// Counts the availability of a service. Excludes one drain if it is about to transfer its permission.
    /// - Complexity: O(budgets of the service), up to ``Limits/budgetsPerService``.
    func countAvailability(ofServiceNamed name: RawSpan, excluding excluded: ClaimSlot = .none) -> ServiceAvailability {
        var availability = ServiceAvailability()
        let lease = lease(named: name)
        // Only used for lookups. Iterating over a set would have a different order on each node.
        var departedMembers: Set<ClaimID> = []
        var drainedLockDelays: UInt64 = 0
        var next = budgetStore.service(named: name).map { budgetStore.services[$0].firstBudget } ?? .none
        while next != .none {
            let budget = budgetStore.budgets[next]
            next = budget.next
            guard budget.claim != excluded, claims[budget.claim].phase != .waiting else { continue }
            availability.drainCount += 1
            let member = budget.rule.member
            guard member.rawValue > 0, !isMember(member, of: lease), departedMembers.insert(member).inserted else {
                continue
            }
            if let lease, lockDelayedClaim(member, ofLease: lease) != nil { drainedLockDelays += 1 }
        }
        availability.drainedMemberCount = UInt64(departedMembers.count)
        guard let lease else { return availability }
        let members = self[.holding, lease]
        availability.memberCount = UInt64(members.count)
        // The first member has the lowest ID.
        availability.isCertain = members.first == .none || claims[members.first].id > restoredThrough
        availability.unreplacedCount = UInt64(self[.lockDelayed, lease].count) - drainedLockDelays
        return availability
    }

    /// Whether a claim is a current holder of the lease.
    func isMember(_ id: ClaimID, of lease: LeaseSlot?) -> Bool {
        guard let lease, let slot = claim(id) else { return false }
        return claims[slot].lease == lease && claims[slot].phase == .holding
    }

    /// Whether the budget of a waiting claim, if it has one, permits a grant.
    mutating func budgetAllowsGrant(to slot: ClaimSlot) -> Bool {
        guard let budget = budget(ofClaim: slot) else { return true }
        let row = budgetStore.budgets[budget]
        let name = budgetStore.name(row.service).array
        return unsafe row.rule.allowsDisruption(of: availability(ofServiceNamed: name.span.bytes))
    }

    /// Like ``budgetAllowsGrant(to:)``, but counts again, and excludes a drain that transfers its permission.
    func recountedBudgetAllowsGrant(to slot: ClaimSlot, excluding excluded: ClaimSlot = .none) -> Bool {
        guard let budget = budget(ofClaim: slot) else { return true }
        let row = budgetStore.budgets[budget]
        return row.rule.allowsDisruption(
            of: countAvailability(ofServiceNamed: budgetStore.name(row.service), excluding: excluded))
    }

    // MARK: Leaving and returning members

    /// Lets a new holder replace a missing member of the service, if there is one. Members that left under a drain are
    /// replaced first, in the order of their drains, and the drain then refers to the new claim. Otherwise the new
    /// holder replaces the member that failed first, which ends that member's lock-delay.
    ///
    /// On the lease of a service, a lock-delay blocks nobody. It only records that a member is missing.
    /// - Complexity: O(budgets of the service), plus ``popFirstUnreplacedMember(ofLease:)``.
    mutating func replaceMissingMember(with slot: ClaimSlot) {
        let lease = claims[slot].lease
        let service = budgetStore.service(named: name(ofLease: lease))
        if let service { chargeForBudgets(ofService: service, each: 2 * Work.visit) }
        let missing = service.flatMap { oldestDrainedMember(ofService: $0, lease: lease) }
        if let missing { retargetBudgets(from: missing, to: claims[slot].id, ofLease: lease) }
        guard leases[lease].isService else { return }
        let replaced: ClaimSlot? =
            if let missing {
                lockDelayedClaim(missing, ofLease: lease).flatMap { budget(ofClaim: $0) == nil ? $0 : nil }
            } else {
                popFirstUnreplacedMember(ofLease: lease)
            }
        if let replaced { remove(replaced) }
    }

    /// The missing member named by the oldest drain that names one.
    private func oldestDrainedMember(ofService service: ServiceSlot, lease: LeaseSlot) -> ClaimID? {
        var first: (drain: ClaimID, member: ClaimID)?
        var next = budgetStore.services[service].firstBudget
        while next != .none {
            let budget = budgetStore.budgets[next]
            next = budget.next
            let (drain, member) = (claims[budget.claim], budget.rule.member)
            guard drain.phase != .waiting, member.rawValue > 0, !isMember(member, of: lease) else { continue }
            if first.map({ drain.id < $0.drain }) ?? true { first = (drain.id, member) }
        }
        return first?.member
    }

    /// Changes all budgets that name a member to name its replacement.
    private mutating func retargetBudgets(from member: ClaimID, to other: ClaimID, ofLease lease: LeaseSlot) {
        guard let service = budgetStore.service(named: name(ofLease: lease)) else { return }
        var next = budgetStore.services[service].firstBudget
        while next != .none {
            let budget = budgetStore.budgets[next]
            next = budget.next
            if budget.rule.member == member { setMember(ofClaim: budget.claim, to: other) }
        }
    }

    /// Removes the named member from the budget of a new drain if that member left during the wait. It may have
    /// returned under another claim.
    mutating func clearDepartedMember(ofClaim slot: ClaimSlot) {
        guard let budget = budget(ofClaim: slot) else { return }
        let row = budgetStore.budgets[budget]
        guard row.rule.member.rawValue > 0,
            !isMember(row.rule.member, of: lease(named: budgetStore.name(row.service)))
        else { return }
        setMember(ofClaim: slot, to: ClaimID(0))
    }

    private mutating func setMember(ofClaim slot: ClaimSlot, to member: ClaimID) {
        guard let budget = budget(ofClaim: slot) else { return }
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        digest &-= hashOfDetails(slot)
        budgetStore.budgets[budget].rule.member = member
        digest &+= hashOfDetails(slot)
        budgetStore.markChanged(budgetStore.budgets[budget].service)
    }

    /// Checks that the budget of every claim is in the list of its service, and that all counts are correct.
    func budgetViolations() -> [String] {
        var violations: [String] = []
        var seen = 0
        for slot in claims.allSlots where claims[slot].id.rawValue > 0 {
            guard let budget = budget(ofClaim: slot) else { continue }
            seen += 1
            let row = budgetStore.budgets[budget]
            let name = budgetStore.name(row.service)
            if row.claim != slot { violations.append("claim \(claims[slot].id) has the budget of another claim") }
            guard budgetStore.service(named: name) == row.service else {
                violations.append("a service is not found by its name")
                continue
            }
            let availability = budgetStore.services[row.service].availability
            if let availability, availability != countAvailability(ofServiceNamed: name) {
                violations.append("the availability of a service is wrong")
            }
            var (count, next) = (0, budgetStore.services[row.service].firstBudget)
            while next != .none, count <= Limits.budgetsPerService {
                count += 1
                next = budgetStore.budgets[next].next
            }
            if count != budgetStore.count(ofService: name) {
                violations.append("the number of budgets of a service is wrong")
            }
        }
        if seen != budgetStore.budgets.count {
            violations.append("\(seen) of \(budgetStore.budgets.count) budgets belong to a claim")
        }
        if budgetStore.hasChangedServices {
            violations.append("waiters were not checked after a service changed")
        }
        return violations
    }
}
