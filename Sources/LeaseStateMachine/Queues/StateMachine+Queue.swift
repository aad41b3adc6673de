package import LeaseModel
internal import LeaseholdBase

/// The queue of a lease.
extension StateMachine {
    /// Records the due expirations of a lease and grants a free slot to the first waiter. Afterwards the lease and any
    /// of its claims may be gone.
    ///
    /// Holders expire before waiters, each in the order of their IDs.
    /// - Complexity: O(1) if nothing is due on the lease, otherwise O(claims of the lease).
    mutating func recordExpirationsAndGrant(onLease lease: LeaseSlot, into output: inout ApplyOutput) {
        let mayHaveExpired = recordExpirations(ofLease: lease, into: &output)
        if mayHaveExpired
            || entryState.isAnythingDue
                && (claimStore.hasPendingGrant(onLease: lease) || firstWaiterHasBudget(ofLease: lease))
        {
            grantWaiters(ofLease: lease, into: &output)
        }
    }

    /// Records the due expirations of a lease without granting any waiter. Returns whether anything may have been due.
    mutating func recordExpirations(ofLease lease: LeaseSlot, into output: inout ApplyOutput) -> Bool {
        guard entryState.isAnythingDue, !claimStore.hasNothingDue(onLease: lease, at: logTime) else { return false }
        claimStore.work += claimStore.claimCount(ofLease: lease) * Work.visit
        // Lock-delays come last, because the expiration of a holder can begin one.
        var earliestDue = recordExpirations(in: claimStore[.holding, lease], into: &output)
        earliestDue = min(earliestDue, recordExpirations(in: claimStore[.waiting, lease], into: &output))
        var next = claimStore[.lockDelayed, lease].first
        while next != .none {
            let row = claimStore.claims[next]
            if row.deadline <= logTime {
                marks.hit(.lockDelayOver)
                entryState.expirationsOnAccess += 1
                claimStore.remove(next)
            } else {
                earliestDue = min(earliestDue, row.deadline)
            }
            next = row.next
        }
        claimStore.setEarliestDue(ofLease: lease, to: earliestDue)
        return true
    }

    /// Ends the expired claims in a list, and returns when the next one is due.
    private mutating func recordExpirations(in list: ClaimList, into output: inout ApplyOutput) -> LogTime {
        var earliestDue = LogTime.never
        var next = list.first
        while next != .none {
            let following = claimStore.claims[next].next
            if claimStore.isExpired(next, at: logTime) {
                marks.hit(.expiredOnAccess)
                entryState.expirationsOnAccess += 1
                endExpiredClaim(next, into: &output)
            } else {
                earliestDue = min(earliestDue, claimStore.expirationTime(of: next))
            }
            next = following
        }
        return earliestDue
    }

    /// Grants a free slot to the first waiter, and to no other (trap 57).
    ///
    /// An entry grants a lease to at most one waiter, because its index is the token. The next entry, which is due
    /// immediately, continues. A first waiter that has expired is never granted (trap 49), but recorded as expired by
    /// the next entry. If its disruption budget has no room, the waiter keeps its position and the slot stays free.
    /// Otherwise, a waiter that has lost its right, or has no attempts left, ends, and the next one follows.
    mutating func grantWaiters(ofLease lease: LeaseSlot, into output: inout ApplyOutput) {
        let queue = claimStore.leases[lease].queue
        guard queue != .none, claimStore.hasSlotForFirstWaiter(ofLease: lease) else { return }
        guard claimStore.queues[queue].lastGrant < appliedIndex else {
            marks.hit(.grantDeferred)
            return entryState.deferredGrants.append(lease)
        }
        var first = claimStore.queues[queue].waiters.first
        while true {
            guard !claimStore.isExpired(first, at: logTime) else {
                return claimStore.updatePendingGrant(ofLease: lease)
            }
            guard budgetAllowsGrant(to: first, into: &output) else {
                marks.hit(.grantBlockedByBudget)
                return claimStore.updatePendingGrant(ofLease: lease)
            }
            guard mustRefuse(waiter: first) else { break }
            // A blocked identity may have thousands of claims in the queue. The next entry continues.
            guard entryState.waitersRefused < settings.expirationsPerEntry else {
                return claimStore.updatePendingGrant(ofLease: lease)
            }
            refuse(waiter: first, into: &output)
            first = claimStore[.waiting, lease].first
            guard claimStore.hasSlotForFirstWaiter(ofLease: lease) else { return }
        }
        grant(first, into: &output)
        guard claimStore.hasSlotForFirstWaiter(ofLease: lease) else { return }
        marks.hit(.grantDeferred)
        entryState.deferredGrants.append(lease)
    }

    /// Whether a waiter must end instead of being granted.
    func mustRefuse(waiter slot: ClaimSlot) -> Bool {
        mayNotBeGranted(slot) || exhaustedAttempts(ofWaiter: slot) != nil
    }

    mutating func refuse(waiter slot: ClaimSlot, into output: inout ApplyOutput) {
        entryState.waitersRefused += 1
        guard !mayNotBeGranted(slot), let attempts = exhaustedAttempts(ofWaiter: slot) else {
            return endWaiterWithoutRight(slot, into: &output)
        }
        marks.hit(.waiterWithoutAttempts)
        endClaim(slot, .cancelled, note: .attemptsExhausted(attempts), into: &output)
    }

    /// Makes a waiter a holder, with this entry's index as its token.
    mutating func grant(_ slot: ClaimSlot, into output: inout ApplyOutput) {
        marks.hit(.waiterGranted)
        if claimStore.budget(ofClaim: slot) != nil { marks.hit(.waiterGrantedUnderBudget) }
        entryState.lastCountedWaiter = nil
        claimStore.work += Work.claimChange
        let stamp = EntryStamp(index: appliedIndex, logTime: logTime, wallTime: wallTime)
        claimStore.grant(slot, FencingToken(appliedIndex.rawValue), at: stamp)
        claimStore.clearDepartedMember(ofClaim: slot)
        claimStore.replaceMissingMember(with: slot)
        output.appendEvent(.granted, slot, of: claimStore)
    }

    /// The queue position of a waiting claim, counted up to ``Limits/maxQueuePosition``. Also returns that maximum once
    /// this entry has counted ``Limits/queuePositionsPerEntry``. The result does not depend on earlier entries.
    mutating func queuePosition(ofWaiter slot: ClaimSlot) -> UInt32 {
        let claim = claimStore.claims[slot]
        // Often one entry renews many waiters of the same lease. Beyond the maximum position nothing needs to be
        // counted again.
        if let counted = entryState.lastCountedWaiter, counted.lease == claim.lease, counted.last <= claim.id {
            return Limits.maxQueuePosition
        }
        guard entryState.queuePositionsCounted < Limits.queuePositionsPerEntry else { return Limits.maxQueuePosition }
        let (position, expiredCount) = claimStore.countWaiters(upTo: slot, at: logTime)
        entryState.queuePositionsCounted += Int(position) + expiredCount
        claimStore.work += (Int(position) + expiredCount) * Work.visit
        if position == Limits.maxQueuePosition { entryState.lastCountedWaiter = (claim.lease, claim.id) }
        return position
    }
}

extension ClaimStore {
    /// The queue position of a waiting claim among those that have not expired.
    /// - Complexity: O(position), up to ``Limits/maxQueuePosition``.
    func queuePosition(ofWaiter slot: ClaimSlot, at time: LogTime) -> UInt32 {
        countWaiters(upTo: slot, at: time).position
    }

    /// The queue position of a waiting claim, and the number of expired waiters that were skipped to find it.
    fileprivate func countWaiters(upTo slot: ClaimSlot, at time: LogTime) -> (position: UInt32, expiredCount: Int) {
        var position: UInt32 = 1
        var expiredCount = 0
        var next = self[.waiting, claims[slot].lease].first
        while next != slot, next != .none, position < Limits.maxQueuePosition {
            if isExpired(next, at: time) { expiredCount += 1 } else { position += 1 }
            next = claims[next].next
        }
        return (position, expiredCount)
    }
}

extension StateMachine {
    /// The waiting claims of a lease that have not expired, up to ``Limits/holdersPerView``.
    /// - Complexity: O(waiting claims of the lease).
    package func queue(ofLeaseNamed name: RawSpan) -> QueueView {
        var view = QueueView(waiters: [])
        guard let lease = claimStore.lease(named: name) else { return view }
        var next = claimStore[.waiting, lease].first
        while next != .none, view.waiters.count < Limits.holdersPerView {
            let claim = claimStore.claims[next]
            if !claimStore.isExpired(next, at: logTime) {
                view.waiters.append(
                    QueueView.Waiter(
                        claimID: claim.id, label: Text.string(claimStore.holder(ofClaim: next)),
                        remaining: claim.deadline - logTime, capacity: claimStore.capacity(ofClaim: next),
                        waited: claim.grantedAtWallTime == .zero ? nil : age(of: claim.grantedAtWallTime)))
            }
            next = claim.next
        }
        return view
    }
}
