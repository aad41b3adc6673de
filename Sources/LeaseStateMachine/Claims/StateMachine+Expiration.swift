internal import LeaseModel
internal import LeaseholdBase

/// Ends and expirations. Expiration is a function of the log: no node's own clock is involved. A new leader's log clock
/// continues from the last entry, so a leader change never restarts a TTL (trap 47).
extension StateMachine {
    /// Ends a waiting or holding claim, and stores why it ended. After an involuntary end, a holder's slot stays taken
    /// until its lock-delay has passed, counted from its deadline or from its end, whichever is earlier.
    mutating func endClaim(
        _ slot: ClaimSlot, _ reason: EndReason, note: EndNote? = nil, skippingLockDelay: Bool = false,
        into output: inout ApplyOutput
    ) {
        let claim = claimStore.claims[slot]
        let reason = reason == .expired && isRestored(claim.id) ? .restored : reason
        claimStore.work += Work.claimChange
        output.appendEvent(.ended(reason), slot, of: claimStore, note: note)
        recordEndedClaim(slot, reason, note)
        if claim.phase == .holding { recordEndOfTenure(slot, reason, note, into: &output) }
        if !recordStore.isEmpty, claim.phase == .holding {
            updateRecord(atEndOf: slot, reason, into: &output)
            endKeys(ofSession: claim.id, into: &output)
        }
        if claim.phase == .waiting { entryState.lastCountedWaiter = nil }
        if claim.phase == .holding, reason.appliesLockDelay, !skippingLockDelay {
            let end = min(claim.deadline, logTime) + claimStore.details(ofClaim: slot).lockDelay
            if end > logTime {
                marks.hit(.lockDelayBegun)
                return claimStore.beginLockDelay(of: slot, until: end)
            }
        }
        claimStore.remove(slot)
    }

    private mutating func recordEndedClaim(_ slot: ClaimSlot, _ reason: EndReason, _ note: EndNote?) {
        let claim = claimStore.claims[slot]
        endedClaimStore.add(
            claim.id, reason, note: note, at: logTime,
            nameTag: EndedClaimStore.tag(claimStore.name(ofLease: claim.lease)),
            identityTag: EndedClaimStore.tag(claimStore.identity(ofClaim: slot)), atMost: settings.endedClaims)
        endedClaimStore.evict(toWeight: stateLimit / 16)
    }

    /// Ends an expired claim, with the administrator's reason if there is one. A waiter that only reached the end of
    /// its wait is cancelled.
    mutating func endExpiredClaim(_ slot: ClaimSlot, into output: inout ApplyOutput) {
        let isTTLOver = claimStore.claims[slot].deadline <= logTime
        guard isTTLOver else {
            marks.hit(.waitTimedOut)
            return endClaim(slot, .cancelled, into: &output)
        }
        endClaim(
            slot, claimStore.forcedEndReason(ofClaim: slot) ?? .expired, note: claimStore.note(ofClaim: slot),
            into: &output)
    }

    /// Finishes an entry: records due expirations, grants free slots and removes outdated rows. The settings limit
    /// how much one entry does, so that a burst of expirations does not delay other commands (trap 50).
    mutating func finishEntry(into output: inout ApplyOutput) {
        let limit = Int(clamping: settings.expirationsPerEntry)
        _ = recordDueExpirations(into: &output)
        _ = updatePendingGrants()
        for lease in entryState.deferredGrants { claimStore.updatePendingGrant(ofLease: lease) }
        if !entryState.deferredGrants.isEmpty { entryState.deferredGrants.removeAll(keepingCapacity: true) }
        if recordStore.expirations.count > 0 { deleteExpiredRecords(atMost: limit, into: &output) }
        if let next = nextDue, next <= logTime { marks.hit(.expirationLimitReached) }
        countClaimsUnderNewQuotas(atMost: limit)
        if requestStore.removeInactiveInstances(before: retentionFloor, atMost: limit) { marks.hit(.instanceForgotten) }
        if endedClaimStore.removeEndedClaims(before: retentionFloor, atMost: limit) { marks.hit(.endedClaimForgotten) }
        if !claimStore.groupStore.renewedServices.isEmpty { claimStore.reviewRenewedGroups() }
        // Renewals leave outdated due times behind, at most one per claim. Correcting them keeps `nextDue` accurate.
        claimStore.correctDueTimes(atMost: 64 + 2 * output.statuses.count)
    }

    /// Records due expirations in the order of (due time, claim ID), up to the limit per entry. Returns whether any
    /// were due.
    private mutating func recordDueExpirations(into output: inout ApplyOutput) -> Bool {
        let before = entryState.expirationsRecorded
        _ = updatePendingGrants()
        while entryState.expirationsRecorded < settings.expirationsPerEntry {
            guard let slot = claimStore.firstDue(at: logTime) else {
                // The recorded expirations may have made room in a disruption budget.
                guard updatePendingGrants() else { break }
                continue
            }
            entryState.expirationsRecorded += 1
            let claim = claimStore.claims[slot]
            if claim.phase == .lockDelayed {
                marks.hit(.lockDelayOver)
                claimStore.remove(slot)
            } else if claimStore.isExpired(slot, at: logTime) {
                marks.hit(.expiredWhenDue)
                endExpiredClaim(slot, into: &output)
            }
            grantWaiters(ofLease: claim.lease, into: &output)
            // A grant under a disruption budget records the expirations of a whole service.
            if hasReachedExpirationLimit { break }
        }
        return entryState.expirationsRecorded > before
    }

    /// Whether this entry must leave the expirations of further leases to later entries.
    var hasReachedExpirationLimit: Bool { entryState.expirationsOnAccess >= Limits.expirationsOnAccessPerEntry }

    /// Records due expirations before a limit refuses a command, because expired claims count until they are recorded.
    /// Returns whether any were due; the caller then starts over, as any state may have changed.
    ///
    /// Has an effect at most once per entry. Shares its limit with the expirations that `finishEntry` records.
    mutating func recordExpirationsToMakeRoom(into output: inout ApplyOutput) -> Bool {
        guard entryState.expirationsRecorded == 0, recordDueExpirations(into: &output) else { return false }
        marks.hit(.expiredToMakeRoom)
        return true
    }
}

extension EndReason {
    /// Whether the lock-delay applies after this end: the client may not know yet that it has lost the lease.
    var appliesLockDelay: Bool {
        switch self {
        case .expired, .revoked, .restored: true
        case .released, .cancelled, .transferred: false
        }
    }
}
