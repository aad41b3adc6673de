internal import LeaseModel
internal import LeaseholdBase

/// Due times of claims.
extension ClaimStore {
    /// When an entry must process a claim: at its deadline, at the end of its wait or lock-delay, or immediately (zero)
    /// if it is the first waiter and a slot is free.
    func dueTime(of slot: ClaimSlot) -> LogTime {
        guard claims[slot].phase == .waiting else { return claims[slot].deadline }
        let queue = queues[leases[claims[slot].lease].queue]
        return queue.hasPendingGrant && queue.waiters.first == slot ? .zero : expirationTime(of: slot)
    }

    /// When a claim reaches its deadline, or the end of its wait or lock-delay.
    func expirationTime(of slot: ClaimSlot) -> LogTime {
        let claim = claims[slot]
        guard claim.phase == .waiting else { return claim.deadline }
        return claim.details == .none ? claim.deadline : min(claim.deadline, details[claim.details].waitDeadline)
    }

    /// Whether a waiting or holding claim has reached its deadline or the end of its wait.
    func isExpired(_ slot: ClaimSlot, at time: LogTime) -> Bool {
        if claims[slot].deadline <= time { return true }
        guard claims[slot].phase == .waiting, claims[slot].details != .none else { return false }
        return details[claims[slot].details].waitDeadline <= time
    }

    /// The claim with the earliest due time, if that is not after `time`. Corrects keys that renewals have left
    /// outdated.
    mutating func firstDue(at time: LogTime) -> ClaimSlot? {
        while let first = dueHeap.first, first.key <= time.rawValue {
            let key = dueTime(of: first.slot).rawValue
            if key == first.key { return first.slot }
            work += Work.reorder
            dueHeap.update(first.slot, key: key)
        }
        return nil
    }

    /// Corrects up to `count` outdated keys at the front of the heap.
    mutating func correctDueTimes(atMost count: Int) {
        for _ in 0..<count {
            guard let first = dueHeap.first else { return }
            let key = dueTime(of: first.slot).rawValue
            if key == first.key { return }
            dueHeap.update(first.slot, key: key)
        }
    }

    // MARK: One lease

    /// Whether no claim of the lease can have expired yet. May return false although none has.
    ///
    /// A pending grant does not count. Readers are granted one per entry, and each grant would cause a scan of all of
    /// them.
    func hasNothingDue(onLease lease: LeaseSlot, at time: LogTime) -> Bool {
        guard leases[lease].queue == .none else { return queues[leases[lease].queue].earliestDue > time }
        return leases[lease].holders.first == .none || claims[leases[lease].holders.first].deadline > time
    }

    func hasPendingGrant(onLease lease: LeaseSlot) -> Bool {
        leases[lease].queue != .none && queues[leases[lease].queue].hasPendingGrant
    }

    mutating func recordDueTime(_ time: LogTime, onLease lease: LeaseSlot) {
        let queue = leases[lease].queue
        if queue != .none { queues[queue].earliestDue = min(queues[queue].earliestDue, time) }
    }

    /// Sets the next due time of a lease after all due expirations have been recorded.
    mutating func setEarliestDue(ofLease lease: LeaseSlot, to time: LogTime) {
        let queue = leases[lease].queue
        if queue != .none { queues[queue].earliestDue = time }
    }

    /// Schedules the first waiter for the next entry if a slot is free and its disruption budget permits a grant.
    /// Otherwise removes it from the schedule.
    mutating func updatePendingGrant(ofLease lease: LeaseSlot) {
        let queue = leases[lease].queue
        guard queue != .none, queues[queue].waiters.count > 0 else { return }
        let first = queues[queue].waiters.first
        if hasSlotForFirstWaiter(ofLease: lease), budgetAllowsGrant(to: first) {
            queues[queue].hasPendingGrant = true
            dueHeap.update(first, key: 0)
        } else if queues[queue].hasPendingGrant {
            queues[queue].hasPendingGrant = false
            dueHeap.update(first, key: dueTime(of: first).rawValue)
        }
    }
}
