package import LeaseModel
internal import LeaseholdBase

/// Scheduled jobs: work that needs to succeed only once per period, whichever client does it.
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
        // The waiters learn of the success even if the store has no room for the job.
        let job = job(after: slot, .released, hasSucceeded: true)
        endClaim(slot, .released, note: .succeeded, skippingLockDelay: true, into: &output)
        endSatisfiedWaiters(by: job, ofLease: row.lease, into: &output)
        grantWaiters(ofLease: row.lease, into: &output)
        return .released(claim: id, .released)
    }

    /// Ends the waiters whose work has now succeeded.
    /// - Complexity: O(waiters of the lease).
    private mutating func endSatisfiedWaiters(by job: Job, ofLease lease: LeaseSlot, into output: inout ApplyOutput) {
        // Without waiters, the lease may already have been removed. Its queue is then empty.
        var next = claimStore[.waiting, lease].first
        claimStore.work += Int(claimStore[.waiting, lease].count) * Work.visit
        while next != .none {
            let (waiter, details) = (next, claimStore.details(ofClaim: next))
            next = claimStore.claims[waiter].next
            guard details.oncePer > .zero, !details.isForced,
                let success = job.success(satisfyingRequestAt: details.requestedAt, oncePer: details.oncePer)
            else { continue }
            marks.hit(.waiterAlreadyDone)
            endClaim(waiter, .cancelled, note: .alreadyDone(success), into: &output)
        }
    }

    /// Returns the error for an acquire whose work has already succeeded in this period, or nil.
    mutating func completionError(for command: borrowing AcquireView) -> LeaseError? {
        guard command.oncePer > .zero, !command.isForced,
            let success = jobStore.job(named: command.name)?
                .success(satisfyingRequestAt: logTime, oncePer: command.oncePer)
        else { return nil }
        marks.hit(.acquireAlreadyDone)
        return .alreadyDone(success)
    }

    // MARK: Runs

    /// Records the success or the failure of a holder that ends, if its acquire named a period.
    mutating func recordRun(of slot: ClaimSlot, _ reason: EndReason, hasSucceeded: Bool) {
        let (claim, details) = (claimStore.claims[slot], claimStore.details(ofClaim: slot))
        // A cancel ends a grant that its client never used. After a transfer, the successor does the work.
        guard details.oncePer > .zero, !isRestored(claim.id), reason != .cancelled, reason != .transferred else {
            return
        }
        claimStore.work += Work.jobRun
        let job = job(after: slot, reason, hasSucceeded: hasSucceeded)
        guard unsafe jobStore.job(named: job.name.span.bytes) != nil || makeRoom(for: job) else { return }
        marks.hit(!hasSucceeded ? .jobFailureRecorded : details.isForced ? .forcedSuccessRecorded : .completionRecorded)
        jobStore.store(job)
    }

    /// The job of a claim, with the run that ends now.
    private func job(after slot: ClaimSlot, _ reason: EndReason, hasSucceeded: Bool) -> Job {
        let (claim, details) = (claimStore.claims[slot], claimStore.details(ofClaim: slot))
        var job =
            jobStore.job(named: claimStore.name(ofLease: claim.lease))
            ?? Job(
                name: claimStore.name(ofLease: claim.lease).array, owner: claimStore.principal(ofClaim: slot).array,
                period: details.oncePer, awaitedSince: logTime)
        let tenure = Completion(
            claimID: claim.id, token: claim.token, holder: Text.string(claimStore.holder(ofClaim: slot)),
            startedAt: claim.grantedAtWallTime, endedAt: wallTime)
        let run = JobRun(tenure, reason: reason, isForced: details.isForced)
        if hasSucceeded {
            (job.lastSuccess, job.awaitedSince) = (run, logTime)
            if !run.isForced { (job.period, job.periodStart) = (details.oncePer, details.requestedAt) }
            #if PLANTED_BUGS
            if planted(.periodFromRelease), !run.isForced { job.periodStart = logTime }
            if planted(.forcedRunUsesPeriod) { job.periodStart = details.requestedAt }
            #endif
        } else {
            job.lastFailure = run
        }
        return job
    }

    /// Makes room for a new job. Returns false if there is none.
    ///
    /// A principal that has used up its share replaces one of its own jobs, so it cannot evict those of others. A job
    /// with a scheduled success is evicted only when it is overdue, because its work would otherwise run twice.
    private mutating func makeRoom(for job: Job) -> Bool {
        let owner = unsafe job.owner.span.bytes
        let isShareUsed = exceedsShare(
            jobStore.principalUsage.usage(of: owner).count + 1, of: settings.jobs, for: owner)
        guard isShareUsed || UInt64(jobStore.count) >= settings.jobs else { return true }
        guard let evicted = jobStore.firstToEvict(of: isShareUsed ? job.owner : nil), mayEvict(evicted) else {
            marks.hit(.jobNotRemembered)
            return false
        }
        marks.hit(.jobEvicted)
        unsafe jobStore.remove(named: evicted.name.span.bytes)
        return true
    }

    private func mayEvict(_ job: Job) -> Bool {
        #if PLANTED_BUGS
        if planted(.doneJobEvicted) { return true }
        #endif
        return job.evictableAt <= logTime
    }

    /// Removes a job. It is no longer overdue, and its next acquire is granted whatever its last success was.
    mutating func forgetJob(named name: RawSpan) -> Outcome {
        claimStore.work += Work.jobRun
        let wasKnown = jobStore.remove(named: name)
        if wasKnown { marks.hit(.jobForgotten) }
        return .jobForgotten(wasKnown: wasKnown)
    }

    // MARK: Reads

    /// The last recorded success of a lease's work, or nil if the job satisfies no acquire.
    package func completion(ofLeaseNamed name: RawSpan) -> RecentCompletion? {
        guard let job = jobStore.job(named: name), job.doneUntil > logTime else { return nil }
        return job.lastSuccess.map { RecentCompletion($0.tenure, remaining: job.doneUntil - logTime) }
    }

    /// The number of jobs that have not succeeded for a period and a quarter.
    /// - Complexity: O(overdue jobs).
    package var overdueJobCount: Int { jobStore.overdueCount(at: logTime) }

    /// One page of the jobs whose names begin with `prefix` and come after `after`. A page ends after `limit` jobs or
    /// about `maxBytes` of their encoding.
    /// - Complexity: O(size of the page + log jobs).
    package func jobPage(prefix: RawSpan, after: RawSpan, limit: Int, maxBytes: Int) -> JobViewPage {
        var (page, bytes) = (JobViewPage(jobs: []), 0)
        jobStore.visit(prefix: prefix, after: after) { job in
            page.hasMore = page.jobs.count >= min(max(limit, 1), Limits.leasesPerPage) || bytes >= maxBytes
            guard !page.hasMore else { return false }
            let view = JobView(
                name: String(decoding: job.name, as: UTF8.self), period: job.period, lastSuccess: job.lastSuccess,
                lastFailure: job.lastFailure, doneFor: max(.zero, job.doneUntil - logTime),
                overdueIn: job.overdueAt - logTime)
            bytes += view.maxEncodedBytes
            page.jobs.append(view)
            return true
        }
        return page
    }
}
