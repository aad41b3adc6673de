internal import LeaseModel
internal import LeaseholdBase

/// Scheduled jobs: work that needs to succeed only once for each occurrence, whichever client does it.
extension StateMachine {
    /// Ends a claim whose work has succeeded, and records the success. Waiters for the same work end as well. The lease
    /// then goes to the first waiter that asked for something else.
    ///
    /// All of this happens in one entry, so that the lease is never free before the success is recorded. A claim that
    /// has already ended records nothing, because its work may have overlapped with that of the next holder.
    mutating func complete(_ claim: borrowing ClaimView, by identity: RawSpan, into output: inout ApplyOutput)
        -> Outcome
    {
        let id = claim.id
        guard let slot = findLiveClaim(id, name: claim.name, identity: identity, into: &output) else {
            return answerForEndedClaim(claim, by: identity)
        }
        let row = claimStore.claims[slot]
        // A holder that has lost its right can release the lease, but must not keep others from working.
        guard row.phase == .holding, claimStore.details(ofClaim: slot).isRun, !isRestored(id),
            !hasLostRight(slot)
        else {
            endClaimAndGrantWaiters(slot, .released, into: &output)
            return .released(claim: id, .released)
        }
        let success = claimStore.details(ofClaim: slot).job.isForced ? nil : endingRun(of: slot)
        endClaim(slot, .released, note: .succeeded, skippingLockDelay: true, into: &output)
        if let success { endSatisfiedWaiters(by: success, ofLease: row.lease, into: &output) }
        grantWaiters(ofLease: row.lease, into: &output)
        return .released(claim: id, .released)
    }

    /// Ends the waiters whose occurrence has now succeeded.
    /// - Complexity: O(waiters of the lease).
    private mutating func endSatisfiedWaiters(
        by success: Completion, ofLease lease: LeaseSlot, into output: inout ApplyOutput
    ) {
        // Without waiters, the lease may already have been removed. Its queue is then empty.
        var next = claimStore[.waiting, lease].first
        claimStore.work += Int(claimStore[.waiting, lease].count) * Work.visit
        while next != .none {
            let waiter = next
            next = claimStore.claims[waiter].next
            guard isSatisfied(waiter, by: success) else { continue }
            marks.hit(.waiterAlreadyDone)
            endClaim(waiter, .cancelled, note: .alreadyDone(success), into: &output)
        }
    }

    private func isSatisfied(_ waiter: ClaimSlot, by success: Completion) -> Bool {
        let details = claimStore.details(ofClaim: waiter)
        guard details.isRun, !details.job.isForced else { return false }
        return claimStore.occurrence(ofClaim: waiter).equals(text: success.occurrence)
    }

    /// Returns the error for an acquire whose occurrence has succeeded, or has failed too often. Otherwise nil.
    mutating func jobError(for command: borrowing AcquireView) -> LeaseError? {
        guard let terms = command.job, !terms.isForced, let job = jobStore.job(named: command.name) else { return nil }
        if let success = job.completion(of: command.occurrence) {
            marks.hit(.acquireAlreadyDone)
            return .alreadyDone(success)
        }
        guard let attempts = job.exhaustedAttempts(of: command.occurrence, under: terms) else { return nil }
        marks.hit(.acquireWithoutAttempts)
        return .attemptsExhausted(attempts)
    }

    /// The failures of a waiter's occurrence, if they forbid its grant.
    ///
    /// This is checked before a grant, and not at a failure: one entry can record the expirations of many jobs, and must
    /// not visit all their queues.
    func exhaustedAttempts(ofWaiter slot: ClaimSlot) -> FailedAttempts? {
        let terms = claimStore.details(ofClaim: slot).job
        guard terms.maxAttempts > 0,
            let job = jobStore.job(named: claimStore.name(ofLease: claimStore.claims[slot].lease))
        else { return nil }
        return job.exhaustedAttempts(of: claimStore.occurrence(ofClaim: slot), under: terms)
    }

    // MARK: Runs

    /// Records the success or the failure of a holder that ends, if it is the run of a job.
    mutating func recordRun(of slot: ClaimSlot, _ end: TenureEnd) {
        let (claim, details) = (claimStore.claims[slot], claimStore.details(ofClaim: slot))
        guard details.isRun, !isRestored(claim.id), end.reason.endsRun else { return }
        let hasSucceeded = end.note == .succeeded
        claimStore.work += Work.jobRun
        // The acquire has made room for a new job.
        var job =
            jobStore.job(named: claimStore.name(ofLease: claim.lease))
            ?? Job(
                name: claimStore.name(ofLease: claim.lease).array, owner: claimStore.identity(ofClaim: slot).array,
                awaitedSince: logTime, lastRunAt: logTime)
        let run = JobRun(endingRun(of: slot), reason: end.reason, isForced: details.job.isForced, details: end.details)
        marks.hit(!hasSucceeded ? .jobFailureRecorded : run.isForced ? .forcedSuccessRecorded : .completionRecorded)
        record(run, of: slot, hasSucceeded: hasSucceeded, in: &job)
        jobStore.store(job)
    }

    private func endingRun(of slot: ClaimSlot) -> Completion {
        let claim = claimStore.claims[slot]
        return Completion(
            of: Text.string(claimStore.occurrence(ofClaim: slot)), claimID: claim.id, token: claim.token,
            holder: Text.string(claimStore.holder(ofClaim: slot)), startedAt: claim.grantedAtWallTime, endedAt: wallTime
        )
    }

    /// Makes room for the job of a new run, unless it is known. Returns false if there is none.
    ///
    /// Jobs may take half of the state, and of an identity's half, so that they cannot crowd out leases. Every run
    /// counts as a job, because it may become one. An identity that has used up its share replaces only its own jobs.
    mutating func makeRoomForJob(named name: RawSpan, of identity: RawSpan) -> Bool {
        guard jobStore.job(named: name) == nil else { return true }
        for evictionCount in 0...Limits.evictionsPerJob {
            let own = jobStore.identityUsage.usage(of: identity).count + claimStore.runUsage.usage(of: identity).count
            let isShareUsed = identity.byteCount > 0 && own >= jobLimits.share
            guard isShareUsed || jobStore.count + claimStore.runCount >= jobLimits.total else { return true }
            guard evictionCount < Limits.evictionsPerJob,
                let evicted = jobStore.firstToEvict(of: isShareUsed ? identity.array : nil),
                evicted.evictableAt <= logTime
            else { break }
            marks.hit(.jobEvicted)
            claimStore.work += Work.jobRun
            unsafe jobStore.remove(named: evicted.name.span.bytes)
        }
        marks.hit(.jobRefused)
        return false
    }

    private var jobLimits: (total: Int, share: Int) {
        let fitting = stateLimit / 2 / StateWeight.job(nameBytes: Limits.nameBytes, ownerBytes: Limits.identityBytes)
        return (
            min(max(1, fitting), Int(settings.jobs)),
            min(max(1, fitting / 2), Int(Limits.identityShare(of: settings.jobs)))
        )
    }

    /// About how many jobs a new one evicts. Each run beyond the limit costs one more.
    var expectedEvictionCount: Int {
        min(max(1, jobStore.count + claimStore.runCount + 1 - jobLimits.total), Limits.evictionsPerJob)
    }

    /// Removes a job. It is no longer overdue, and all its occurrences can run again.
    mutating func forgetJob(named name: RawSpan) -> Outcome {
        claimStore.work += Work.jobRun
        let wasKnown = jobStore.remove(named: name)
        if wasKnown { marks.hit(.jobForgotten) }
        return .jobForgotten(wasKnown: wasKnown)
    }
}
