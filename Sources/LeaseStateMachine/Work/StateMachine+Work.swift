package import LeaseModel
package import LeaseholdBase

/// Estimates of the ``Work`` of entries before they are proposed.
///
/// An estimate covers all work that a command can repeat, and the claims that it ends. Estimates may be too high: that
/// only shortens the queue of unapplied entries.
extension StateMachine {
    /// The work of the last applied entry.
    package var workOfLastEntry: Int { claimStore.work + requestStore.work }

    /// How many waiters the last applied entry has ended instead of granting them. Their acquires have paid for that.
    package var waitersRefusedByLastEntry: Int { Int(entryState.waitersRefused) }

    /// Estimates the work of a command, without its bytes and without the expirations of other leases.
    /// - Parameters:
    ///   - time: The log time of its entry.
    ///   - pending: What the entries before it may add.
    /// - Complexity: O(1), or O(claims) for a renewal while any session has locked a key.
    package func estimatedWork(of command: borrowing CommandView, at time: LogTime, pending: PendingGrowth) -> Int {
        let work: Int
        switch command.operation {
        case .renew(let renewals): return renewalWork(of: renewals, pending)
        case .acquire(let acquire): work = acquireWork(of: acquire, at: time, pending)
        case .release(let claim): work = endWork(claimStore.claim(claim.id), at: time, pending)
        case .complete(let claim): work = completionWork(claimStore.claim(claim.id), at: time, pending)
        case .cancel(let cancel):
            work = endWork(claim(cancelledBy: cancel, of: command.header.identity), at: time, pending)
        case .forceEnd(let end):
            let slot = claimStore.claim(end.claim.id) ?? claimStore.lockDelayedClaim(end.claim.id)
            work = Work.record + endWork(slot, at: time, pending)
        case .transfer(let transfer): work = transferWork(of: transfer, at: time, pending)
        case .update(let update):
            work = claimStore.claim(update.claim.id).map { accessWork(claimStore.claims[$0].lease, at: time) } ?? 0
        case .writeRecord(let write): work = recordWork(of: write, at: time, pending)
        case .quota:
            work =
                (recordStore.count + Int(pending.claims) + Int(clamping: settings.expirationsPerEntry)) * Work.reorder
        case .changeRights(.setRules(let rules, _)): work = rules.count * Work.rule
        case .forgetJob: work = Work.jobRun
        case .pause: work = pauseChangeWork(pending: pending)
        case .resume:
            work = pauseChangeWork(pending: pending) + grantsAfterPause(at: time, limit: Work.maxRepeatable).total
        case .holdQuarantine: work = waiterCount == 0 ? 0 : claimCount * Work.visit + waiterCount * Work.claimChange
        case .settings, .endQuarantine, .changeRights, .changeCredentials: work = 0
        }
        return Work.entry + work
    }

    /// Estimates the work of removing the stored requests that a command acknowledges.
    /// - Parameter previous: The lowest unanswered request in the last unapplied command of its client, if known.
    package func estimatedWork(
        ofAcknowledgementIn command: borrowing CommandView, after previous: RequestSequence?, pending: PendingGrowth
    ) -> Int {
        // Usually each command acknowledges one request.
        if let previous, command.header.lowestUnanswered.rawValue &- previous.rawValue <= 16 { return 0 }
        let identity = command.header.identity
        let instance = requestStore.instance(command.header.request.instance, of: identity).map {
            requestStore.instances[$0]
        }
        guard let start = previous ?? instance?.lowestUnanswered, command.header.lowestUnanswered > start else {
            return 0
        }
        let stored = UInt64(instance?.requestCount ?? 0) + UInt64(pending.requests)
        return Int(min(command.header.lowestUnanswered - start, stored, settings.requestsPerInstance)) * Work.reorder
    }

    /// Estimates the work that is due at a time. Each entry does a part of it, whatever its command is.
    /// - Parameter limit: Counting stops at this amount of work.
    /// - Returns: The total up to about `limit`, and the part of one entry.
    /// - Complexity: O(due claims), bounded by `limit`.
    package func estimatedDueWork(at time: LogTime, limit: Int) -> (total: Int, perEntry: Int) {
        let endsPause = hasTimedPauses && claimStore.pauseStore.nextEnd <= time
        var (total, count) = endsPause ? grantsAfterPause(at: time, limit: limit) : (0, 0)
        claimStore.dueHeap.visit(through: time.rawValue) { slot in
            // A renewal may have left the key outdated, whether the claim has expired since or not.
            total += Work.reorder
            if claimStore.dueTime(of: slot) <= time {
                total += work(ofEnding: slot, at: time, PendingGrowth())
                count += 1
            }
            return total < limit
        }
        recordStore.expirations.visit(through: time.rawValue) { _ in
            (total, count) = (total + Work.record, count + 1)
            return total < limit
        }
        let maxCount = Int(clamping: settings.expirationsPerEntry)
        // Counting may have stopped before as many as one entry records.
        var perEntry = count == 0 || total < limit && count <= maxCount ? total : total / count * maxCount
        if endsPause {
            let work = pauseChangeWork(pending: PendingGrowth())
            (total, perEntry) = (total + work, perEntry + work)
        }
        let isCounting = quotaStore.quotas.contains { $0.countedThrough != nil }
        return isCounting ? (max(total, limit), perEntry + maxCount * Work.reorder) : (total, perEntry)
    }

    /// The work and the number of the grants that may become due when a pause ends, up to about `limit`.
    private func grantsAfterPause(at time: LogTime, limit: Int) -> (total: Int, count: Int) {
        var (total, count) = (0, 0)
        for queue in claimStore.queues.allSlots {
            let waiters = claimStore.queues[queue].waiters
            guard waiters.count > 0, claimStore.isPaused(claimStore.claims[waiters.first].lease) else { continue }
            total += Int(waiters.count) * (Work.reorder + work(ofEnding: waiters.first, at: time, PendingGrowth()))
            count += Int(waiters.count)
            if total >= limit { break }
        }
        return (total, count)
    }

    // MARK: Commands

    /// The work of renewing one claim.
    var claimRenewalWork: Int { Work.renewal + rightsCheckWork }

    /// The work of renewing one key with its session.
    var keyRenewalWork: Int { Work.reorder + rightsCheckWork }

    private var rightsCheckWork: Int {
        rights.areRestricted ? Work.rightsCheck + rights.maxComparisons * Work.visit : 0
    }

    private func renewalWork(of renewals: borrowing RenewalsView, _ pending: PendingGrowth) -> Int {
        var work = Work.renewal + renewals.count * claimRenewalWork
        guard recordStore.hasLockedKeys else { return work }
        // Keys that are pending were paid for by their locks: a renewal extends them once for each log time.
        var reader = ByteReader(renewals.items)
        while let item = try? RenewalView(&reader) {
            work += recordStore.keys(ofSession: item.claimID).count * keyRenewalWork
        }
        return work
    }

    private func acquireWork(of command: borrowing AcquireView, at time: LogTime, _ pending: PendingGrowth) -> Int {
        var work = budgetWork(ofServiceNamed: command.name, pending)
        if command.budget != nil {
            work += Self.budgetWork(
                count: claimStore.budgetStore.count(ofService: command.service) + Int(pending.budgets) + 1)
            if let service = claimStore.lease(named: command.service) { work += accessWork(service, at: time) }
        }
        // The claim may end before it is applied. The estimate of that command cannot see it.
        work *= 2
        if command.job != nil {
            work += Work.jobRun * (jobStore.job(named: command.name) == nil ? 1 + expectedEvictionCount : 1)
            if settings.hasLevel3 { work += Work.jobRun }
        }
        guard let lease = claimStore.lease(named: command.name) else { return work }
        return work + accessWork(lease, at: time) + grantWork(lease, at: time, pending)
    }

    /// The work of a command that ends a claim, if it exists.
    private func endWork(_ slot: ClaimSlot?, at time: LogTime, _ pending: PendingGrowth) -> Int {
        guard let slot else { return 0 }
        return accessWork(claimStore.claims[slot].lease, at: time) + work(ofEnding: slot, at: time, pending)
    }

    /// A success also ends the waiters for the same work.
    private func completionWork(_ slot: ClaimSlot?, at time: LogTime, _ pending: PendingGrowth) -> Int {
        let waiters = slot.map { Int(claimStore[.waiting, claimStore.claims[$0].lease].count) } ?? 0
        return endWork(slot, at: time, pending) + waiters * (Work.claimChange + Work.visit)
    }

    /// A transfer may name claims that are pending. It compares the capacities of the waiters, inserts the successor
    /// among the holders, which moves the position from which the next grant searches, and counts its disruption budget
    /// again.
    private func transferWork(of transfer: borrowing LeaseTransferView, at time: LogTime, _ pending: PendingGrowth)
        -> Int
    {
        let slot = claimStore.claim(transfer.claim.id)
        let claims =
            Int(pending.claims) + (slot.map { claimStore.claimCount(ofLease: claimStore.claims[$0].lease) } ?? 0)
        let work = 2 * claims * Work.visit + endWork(slot, at: time, pending)
        guard let successor = claimStore.claim(transfer.successor) else {
            return work + Self.budgetWork(count: pending.budgets > 0 ? Limits.budgetsPerService : 0)
        }
        return work + budgetWork(ofClaim: successor, pending) + Work.claimChange
    }

    private func recordWork(of write: borrowing RecordWriteView, at time: LogTime, _ pending: PendingGrowth) -> Int {
        var work = Work.record + acquireWork(of: AcquireView(write), at: time, pending)
        // Deleting a locked key ends its claim.
        if write.deletes, let lease = claimStore.lease(named: write.claim.name),
            claimStore.leases[lease].holders.first != .none
        {
            work += self.work(ofEnding: claimStore.leases[lease].holders.first, at: time, pending)
        }
        switch write.action {
        case .none, .vacate, .acquire, .keep: return work
        case .renew, .lock:
            let keys = recordStore.keys(ofSession: write.claim.id).count + Int(pending.keys)
            work += min(keys + 1, Limits.keysPerSession) * keyRenewalWork
            return work
        case .release: return work + endWork(claimStore.claim(write.claim.id), at: time, pending)
        case .complete: return work + completionWork(claimStore.claim(write.claim.id), at: time, pending)
        }
    }

    /// The claim that a cancel would end.
    private func claim(cancelledBy cancel: borrowing CancelView, of identity: RawSpan) -> ClaimSlot? {
        if let instance = requestStore.instance(cancel.target.instance, of: identity),
            let request = requestStore.request(cancel.target.sequence, of: instance)
        {
            return claimStore.claim(requestStore.requests[request].claimID)
        }
        guard let lease = claimStore.lease(named: cancel.name),
            let id = claimStore.claim(of: cancel.target, inLease: lease, identity: identity)
        else { return nil }
        return claimStore.claim(id)
    }

    // MARK: Leases

    /// The work of ending a claim, with the keys of its session and the grant that follows.
    private func work(ofEnding slot: ClaimSlot, at time: LogTime, _ pending: PendingGrowth) -> Int {
        let claim = claimStore.claims[slot]
        var work = Work.claimChange + budgetWork(ofClaim: slot, pending)
        work += runWork(of: slot)
        work += budgetWork(ofServiceNamed: claimStore.name(ofLease: claim.lease), pending)
        if claimStore[.waiting, claim.lease].count > 0 {
            work += Work.claimChange + grantWork(claim.lease, at: time, pending)
        }
        guard recordStore.hasLockedKeys else { return work }
        return work + (recordStore.keys(ofSession: claim.id).count + 1) * (Work.claimChange + Work.record)
    }

    /// The work of recording the expirations of a lease before a command uses it.
    private func accessWork(_ lease: LeaseSlot, at time: LogTime) -> Int {
        guard let due = claimStore.dueHeap.first, due.key <= time.rawValue,
            mayHaveDueWork(lease, at: time)
        else { return 0 }
        // Only the heap knows how many claims are due. A few are included in the base cost of later entries.
        var dueCount = 0
        claimStore.dueHeap.visit(through: time.rawValue) { _ in
            dueCount += 1
            return dueCount < 64
        }
        let count = claimStore.claimCount(ofLease: lease)
        return count * Work.visit + (dueCount < 64 ? min(dueCount, count) : count) * Work.claimChange
            + runWork(of: claimStore.leases[lease].holders.first)
    }

    /// The work of recording the run of a claim, if it is one. A failure can use up the attempts of the waiters.
    private func runWork(of slot: ClaimSlot) -> Int {
        guard slot != .none, claimStore.details(ofClaim: slot).isRun else { return 0 }
        let waiters = claimStore[.waiting, claimStore.claims[slot].lease]
        guard claimStore.claims[slot].phase == .holding, waiters.count > 0,
            claimStore.details(ofClaim: waiters.first).job.maxAttempts > 0
        else { return Work.jobRun }
        return Work.jobRun + min(Int(waiters.count), Int(clamping: settings.expirationsPerEntry)) * Work.claimChange
    }

    private func mayHaveDueWork(_ lease: LeaseSlot, at time: LogTime) -> Bool {
        claimStore.hasPendingGrant(onLease: lease) || !claimStore.hasNothingDue(onLease: lease, at: time)
    }

    /// The work of granting a lease, or of refusing that.
    private func grantWork(_ lease: LeaseSlot, at time: LogTime, _ pending: PendingGrowth) -> Int {
        guard claimStore.leases[lease].queue != .none else { return Work.visit }
        let waiters = claimStore[.waiting, lease]
        var work = min(Int(waiters.count) + 1, Int(Limits.maxQueuePosition)) * Work.visit
        if waiters.first != .none { work += budgetWork(ofClaim: waiters.first, pending) }
        let delayed = Int(claimStore[.lockDelayed, lease].count)
        guard delayed > 0, claimStore.leases[lease].isService else {
            return work + delayed * Work.visit
        }
        work += Work.claimChange
        // The missing members are sorted again when the sorted ones are used up, or when another one fails.
        let sorted = claimStore.replacementOrder[lease]?.count ?? 0
        let staysSorted = sorted > Int(pending.claims) && !mayHaveDueWork(lease, at: time)
        return work + (staysSorted ? max(0, delayed - sorted) * Work.visit : delayed * (Work.reorder + 2 * Work.visit))
    }

    // MARK: Disruption budgets

    /// The work that a change of a service causes: its budgets are counted, and their waiters are checked.
    private func budgetWork(ofServiceNamed name: RawSpan, _ pending: PendingGrowth) -> Int {
        Self.budgetWork(count: claimStore.budgetStore.count(ofService: name) + Int(pending.budgets))
    }

    private func budgetWork(ofClaim slot: ClaimSlot, _ pending: PendingGrowth) -> Int {
        guard let budget = claimStore.budget(ofClaim: slot) else { return 0 }
        let service = claimStore.budgetStore.services[claimStore.budgetStore.budgets[budget].service]
        return Self.budgetWork(count: Int(service.budgetCount) + Int(pending.budgets))
    }

    /// One change can make room for one drain. The change and the grant each walk the budgets three times.
    private static func budgetWork(count: Int) -> Int {
        count == 0 ? 0 : min(count, Limits.budgetsPerService) * 6 * Work.reorder + 2 * Work.claimChange
    }
}
