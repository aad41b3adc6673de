package import LeaseModel
internal import LeaseholdBase

/// Work that needs to succeed only once per period, whichever client does it.
extension StateMachine {
    /// Ends a claim whose work has succeeded, and records the success. Waiters for the same work end as well. The lease
    /// then goes to the first waiter that asked for something else.
    ///
    /// All of this happens in one entry, so that the lease is never free before the success is recorded. A claim that
    /// has already ended records nothing, because its work may have overlapped with that of the next holder.
    mutating func complete(_ claim: borrowing ClaimView, by principal: RawSpan, into output: inout ApplyOutput)
        -> Outcome
    {
        let id = claim.id
        guard let slot = findLiveClaim(id, name: claim.name, principal: principal, into: &output) else {
            return answerForEndedClaim(claim, by: principal)
        }
        let row = claimStore.claims[slot]
        // A holder that has lost its right can release the lease, but must not keep others from working.
        guard row.phase == .holding, claimStore.details(ofClaim: slot).oncePer > .zero, !isRestored(id),
            !hasLostRight(slot)
        else {
            endClaimAndGrantWaiters(slot, .released, into: &output)
            return .released(claim: id, .released)
        }
        recordSuccess(of: slot, by: principal)
        let completion = completionStore.completion(named: claimStore.name(ofLease: row.lease))
        endClaim(slot, .released, note: .succeeded, skippingLockDelay: true, into: &output)
        if let completion { endSatisfiedWaiters(by: completion, ofLease: row.lease, into: &output) }
        grantWaiters(ofLease: row.lease, into: &output)
        return .released(claim: id, .released)
    }

    /// Stores the success of a claim, unless its principal has used up its share. Otherwise one client could evict the
    /// successes of all others, whose work would then run twice.
    private mutating func recordSuccess(of slot: ClaimSlot, by principal: RawSpan) {
        let previous = completionStore.completion(named: claimStore.name(ofLease: claimStore.claims[slot].lease))
        let count = completionStore.principalUsage.usage(of: principal).count
        if previous == nil, exceedsShare(count + 1, of: UInt64(Limits.completions), for: principal) { return }
        marks.hit(.completionRecorded)
        completionStore.record(
            slot, of: claimStore, for: principal,
            at: EntryStamp(index: appliedIndex, logTime: logTime, wallTime: wallTime))
    }

    /// Ends the waiters whose work has now succeeded.
    /// - Complexity: O(waiters of the lease).
    private mutating func endSatisfiedWaiters(
        by completion: CompletionSlot, ofLease lease: LeaseSlot, into output: inout ApplyOutput
    ) {
        let row = completionStore.completions[completion]
        // Without waiters, the lease may already have been removed. Its queue is then empty.
        var next = claimStore[.waiting, lease].first
        claimStore.work += Int(claimStore[.waiting, lease].count) * Work.visit
        while next != .none {
            let (waiter, details) = (next, claimStore.details(ofClaim: next))
            next = claimStore.claims[waiter].next
            guard details.oncePer > .zero, row.satisfies(requestAt: details.requestedAt, oncePer: details.oncePer)
            else {
                continue
            }
            marks.hit(.waiterAlreadyDone)
            endClaim(waiter, .cancelled, note: .alreadyDone(completionStore.view(completion)), into: &output)
        }
    }

    /// Returns the error for an acquire whose work has already succeeded in this period, or nil.
    mutating func completionError(for command: borrowing AcquireView) -> LeaseError? {
        guard command.oncePer > .zero, let completion = completionStore.completion(named: command.name),
            completionStore.completions[completion].satisfies(
                requestAt: logTime, oncePer: command.oncePer)
        else { return nil }
        marks.hit(.acquireAlreadyDone)
        return .alreadyDone(completionStore.view(completion))
    }

    /// The last recorded success of a lease's work, or nil if it no longer satisfies any acquire.
    package func completion(ofLeaseNamed name: RawSpan) -> RecentCompletion? {
        guard let completion = completionStore.completion(named: name) else { return nil }
        let remaining = completionStore.completions[completion].expiresAt - logTime
        return remaining > .zero ? RecentCompletion(completionStore.view(completion), remaining: remaining) : nil
    }
}
