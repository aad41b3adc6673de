package import LeaseModel
internal import LeaseholdBase

/// Reads of scheduled jobs.
extension StateMachine {
    /// The last success of the job of a lease.
    package func completion(ofLeaseNamed name: RawSpan) -> Completion? {
        jobStore.job(named: name)?.lastSuccess?.tenure
    }

    /// When a job is overdue while a run holds its lease.
    ///
    /// The run's own period counts from its grant. The job gets that period only when the run ends, so a
    /// first run that hangs would raise no alert, and neither would one with a new schedule.
    func overdueTime(of job: Job?, withOwnPeriodOf run: ClaimSlot) -> LogTime {
        var period = claimStore.details(ofClaim: run).job.period
        if period == .zero, let job, !job.hasEndedRun { period = job.period }
        let ownTime = period == .zero ? .never : claimStore.claims[run].grantedAt + Job.timeUntilOverdue(period: period)
        guard let job, job.hasEndedRun else { return ownTime }
        return min(job.overdueAt, ownTime)
    }

    /// One page of the jobs whose names begin with `prefix` and come after `after`. A page ends after `limit` jobs or
    /// about `maxBytes` of their encoding.
    /// - Complexity: O(size of the page + log jobs).
    package func jobPage(prefix: RawSpan, after: RawSpan, limit: Int, maxBytes: Int) -> JobViewPage {
        var (page, bytes) = (JobViewPage(jobs: []), 0)
        guard var cursor = runningJobsCursor(prefix: prefix, after: after) else { return page }
        var nextRun = nextRunningJob(&cursor, prefix: prefix)

        func append(_ view: JobView) {
            page.hasMore = page.jobs.count >= min(max(limit, 1), Limits.leasesPerPage) || bytes >= maxBytes
            guard !page.hasMore else { return }
            bytes += view.encodedByteCount
            page.jobs.append(view)
        }
        /// Appends the first runs before a stored job, or all of them. Returns the run of that job.
        func advanceRuns(to job: Job?) -> ClaimSlot? {
            while !page.hasMore, let run = nextRun {
                let name = claimStore.name(ofLease: claimStore.claims[run].lease).array
                if job?.name.lexicographicallyPrecedes(name) == true { break }
                nextRun = nextRunningJob(&cursor, prefix: prefix)
                if job?.name == name { return run }
                append(view(ofFirstRun: run, named: name))
            }
            return nil
        }

        jobStore.visit(prefix: prefix, after: after) { job in
            let run = advanceRuns(to: job)
            if !page.hasMore { append(view(of: job, running: run)) }
            return !page.hasMore
        }
        _ = advanceRuns(to: nil)
        return page
    }

    func runningJobsCursor(prefix: RawSpan, after: RawSpan) -> OrderedIndex.Cursor? {
        claimStore.cursor(in: claimStore.runningJobs, prefix: prefix, after: after)
    }

    /// The next run that holds a lease with this prefix. Skips runs that have expired, and those from before a restore.
    func nextRunningJob(_ cursor: inout OrderedIndex.Cursor, prefix: RawSpan) -> ClaimSlot? {
        while let lease = claimStore.runningJobs.next(&cursor), claimStore.name(ofLease: lease).hasPrefix(prefix) {
            let run = claimStore.leases[lease].holders.first
            if isLiveRun(run) { return run }
        }
        return nil
    }

    private func view(ofFirstRun run: ClaimSlot, named name: [UInt8]) -> JobView {
        let period = claimStore.details(ofClaim: run).job.period
        return view(
            of: Job(name: name, owner: [], period: period, awaitedSince: logTime, lastRunAt: logTime), running: run)
    }

    private func view(of job: Job, running run: ClaimSlot?) -> JobView {
        let overdueAt = run.map { overdueTime(of: job, running: $0) } ?? job.overdueAt
        var period = job.period
        if period == .zero, let run { period = self.period(ofRunning: run) }
        var view = JobView(
            name: String(decoding: job.name, as: UTF8.self), period: period, lastSuccess: job.lastSuccess,
            lastFailure: job.lastFailure, done: job.completions.map(\.occurrence),
            overdueIn: period == .zero ? .zero : overdueAt - logTime)
        view.unrepaired = job.unrepaired
        if let nextRun = job.nextRun {
            let isMissed = unsafe run == nil && isMissed(job.name.span.bytes, JobDeadlines(job))
            view.nextRun = NextRunView(dueAt: nextRun.dueAtWallTime, isMissed: isMissed)
        }
        view.isInFirstRetry =
            run.map { job.hasFailedOnlyOnce(at: Text.string(claimStore.occurrence(ofClaim: $0))) } ?? false
        view.running = run.map { run in
            RunningJob(
                claimID: claimStore.claims[run].id, token: claimStore.claims[run].token,
                holder: Text.string(claimStore.holder(ofClaim: run)),
                isForced: claimStore.details(ofClaim: run).job.isForced, details: details(ofHolder: run))
        }
        return view
    }
}
