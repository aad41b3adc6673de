internal import LeaseModel
internal import LeaseholdBase

/// Leases that are granted only while enough members of a service are available.
extension StateMachine {
    /// Whether the disruption budget of a waiting claim, if it has one, permits a grant. First records the due
    /// expirations of the service.
    mutating func budgetAllowsGrant(to slot: ClaimSlot, into output: inout ApplyOutput) -> Bool {
        guard let budget = claimStore.budget(ofClaim: slot) else { return true }
        let service = claimStore.budgetStore.name(claimStore.budgetStore.budgets[budget].service).array
        unsafe recordExpirations(ofServiceNamed: service.span.bytes, into: &output)
        return claimStore.budgetAllowsGrant(to: slot)
    }

    /// Whether the first waiter has a disruption budget. If so, expirations recorded on other leases may have made room
    /// for it.
    func firstWaiterHasBudget(ofLease lease: LeaseSlot) -> Bool {
        let first = claimStore[.waiting, lease].first
        return first != .none && claimStore.budget(ofClaim: first) != nil
    }

    /// Returns the error if the disruption budget of a waiter does not permit a transfer to it, or nil. The budget no
    /// longer counts the current holder.
    mutating func budgetError(
        transferringFrom holder: ClaimSlot, to successor: ClaimSlot, by identity: RawSpan,
        into output: inout ApplyOutput
    ) -> LeaseError? {
        guard let budget = claimStore.budget(ofClaim: successor) else { return nil }
        let service = claimStore.budgetStore.name(claimStore.budgetStore.budgets[budget].service).array
        unsafe recordExpirations(ofServiceNamed: service.span.bytes, into: &output)
        claimStore.chargeForBudgets(ofService: claimStore.budgetStore.budgets[budget].service)
        guard !claimStore.recountedBudgetAllowsGrant(to: successor, excluding: holder) else { return nil }
        marks.hit(.refusedByBudget)
        return unsafe budgetExceededError(forService: service.span.bytes, readBy: identity)
    }

    /// Records the due expirations of a service's members and drains, so that its budgets count only live claims. A
    /// drain is a claim that was granted under a disruption budget.
    ///
    /// Grants no waiters, because that would check further budgets. The leases concerned are granted at the end of the
    /// entry.
    /// - Complexity: O(1) if nothing is due, otherwise O(members and budgets of the service) once per entry.
    mutating func recordExpirations(ofServiceNamed name: RawSpan, into output: inout ApplyOutput) {
        guard entryState.isAnythingDue else { return }
        if let service = claimStore.budgetStore.service(named: name) {
            guard claimStore.budgetStore.services[service].expirationsRecordedAt < appliedIndex else { return }
            claimStore.budgetStore.services[service].expirationsRecordedAt = appliedIndex
            claimStore.chargeForBudgets(ofService: service, each: Work.visit)
        }
        if let lease = claimStore.lease(named: name), recordExpirations(ofLease: lease, into: &output) {
            claimStore.recordDueTime(.zero, onLease: lease)
            entryState.freedLeases.append(lease)
        }
        for (_, slot) in claimStore.expiredDrains(ofServiceNamed: name, at: logTime) {
            entryState.freedLeases.append(claimStore.claims[slot].lease)
            entryState.expirationsOnAccess += 1
            if claimStore.claims[slot].phase == .lockDelayed {
                marks.hit(.lockDelayOver)
                claimStore.remove(slot)
            } else {
                marks.hit(.expiredOnAccess)
                endExpiredClaim(slot, into: &output)
            }
        }
    }

    /// Rechecks whether the first waiter can be granted, on every lease that this entry has affected through a
    /// disruption budget. Returns whether there was anything to check.
    /// - Complexity: O(budgets of the services that have changed).
    mutating func updatePendingGrants() -> Bool {
        guard claimStore.budgetStore.hasChangedServices || !entryState.freedLeases.isEmpty else { return false }
        while let service = claimStore.budgetStore.popChangedService() {
            claimStore.chargeForBudgets(ofService: service)
            var next = claimStore.budgetStore.services[service].firstBudget
            while next != .none {
                let budget = claimStore.budgetStore.budgets[next]
                next = budget.next
                let lease = claimStore.claims[budget.claim].lease
                // Leases that this entry has already granted are checked at its end.
                if claimStore[.waiting, lease].first == budget.claim, !hasGrantedWaiter(ofLease: lease) {
                    claimStore.updatePendingGrant(ofLease: lease)
                }
            }
        }
        for lease in entryState.freedLeases {
            if hasGrantedWaiter(ofLease: lease) {
                entryState.deferredGrants.append(lease)
            } else {
                claimStore.updatePendingGrant(ofLease: lease)
            }
        }
        entryState.freedLeases.removeAll(keepingCapacity: true)
        return true
    }

    /// Returns the error for an acquire that a disruption budget blocks: the budget of the first waiter, or its own.
    mutating func budgetError(for command: borrowing AcquireView, by identity: RawSpan, queuedOn lease: LeaseSlot?)
        -> LeaseError
    {
        marks.hit(.refusedByBudget)
        let first = lease.map { claimStore[.waiting, $0].first } ?? .none
        guard first != .none, let budget = claimStore.budget(ofClaim: first) else {
            return budgetExceededError(forService: command.service, readBy: identity)
        }
        let service = claimStore.budgetStore.name(claimStore.budgetStore.budgets[budget].service).array
        return unsafe budgetExceededError(forService: service.span.bytes, readBy: identity)
    }

    /// The budget may be that of another client. The error describes the service only if the identity may read it.
    private mutating func budgetExceededError(forService name: RawSpan, readBy identity: RawSpan) -> LeaseError {
        guard rights.allows(identity, .read, name) else {
            return .budgetExceeded(service: "", available: 0, expected: 0)
        }
        let availability = claimStore.availability(ofServiceNamed: name)
        return .budgetExceeded(
            service: Text.string(name), available: UInt32(clamping: availability.available),
            expected: UInt32(clamping: availability.expected))
    }
}

extension ClaimStore {
    /// The drains of a service that have expired and are not yet recorded as ended, in the order of their IDs.
    fileprivate func expiredDrains(ofServiceNamed name: RawSpan, at time: LogTime) -> [(id: ClaimID, slot: ClaimSlot)] {
        var expired: [(id: ClaimID, slot: ClaimSlot)] = []
        var next = budgetStore.service(named: name).map { budgetStore.services[$0].firstBudget } ?? .none
        while next != .none {
            let budget = budgetStore.budgets[next]
            next = budget.next
            let claim = claims[budget.claim]
            if claim.phase != .waiting, claim.deadline <= time { expired.append((claim.id, budget.claim)) }
        }
        expired.sort { $0.id < $1.id }
        return expired
    }
}
