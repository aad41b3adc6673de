internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Work that runs once for each occurrence, with its last success and its last failure.
///
/// The cluster knows a job from its first run on, until ``LeaseAdministrator/forgetJob(_:timeout:)``.
public struct ScheduledJob: Hashable, Sendable {
    /// One run of a job.
    public struct Run: Hashable, Sendable {
        /// The occurrence for which it ran.
        public let occurrence: String
        /// The label of the client that ran the job.
        public let holder: String
        /// The fencing token of the run.
        public let token: Lease.Token
        /// When the lease was granted.
        public let grantedAt: WallClockTime
        /// When the cluster recorded the end of the run.
        public let endedAt: WallClockTime
        /// Why the tenure ended. In a failure, `released` means that the body threw or the command failed.
        public let reason: TenureEndReason
        /// Whether the run was forced, and so did not count for its occurrence.
        public let isForced: Bool
        /// Why the run has failed, as its holder has reported: for example the type of an error, or `exit status 3`.
        public let failureReason: String?
        /// Set if an administrator revoked the lease of the run.
        public let revocation: LeaseRevocation?

        init(_ run: JobRun) {
            occurrence = run.tenure.occurrence
            holder = run.tenure.holder
            token = Lease.Token(run.tenure.token)
            grantedAt = WallClockTime(run.tenure.startedAt)
            endedAt = WallClockTime(run.tenure.endedAt)
            reason = TenureEndReason(LossReason(run.reason, run.details.revocation))
            isForced = run.isForced
            failureReason = run.details.failureReason.nonEmpty
            revocation = run.details.revocation.map(LeaseRevocation.init)
        }
    }

    /// A run that holds the lease of its job now.
    public struct ActiveRun: Hashable, Sendable {
        /// The occurrence for which it runs.
        public let occurrence: String
        /// The label of the client that runs the job.
        public let holder: String
        /// The verified identity of that client. Nil without TLS.
        public let identity: String?
        /// The fencing token of the run.
        public let token: Lease.Token
        /// Identifies the claim, for administrators.
        public let claimID: Lease.ClaimID
        /// When the lease was granted.
        public let grantedAt: WallClockTime
        /// How long the lease has been held.
        public let duration: Duration
        /// Whether the run is forced, and so does not count for its occurrence.
        public let isForced: Bool
        /// Set if an administrator has revoked the lease, and the run has not released it yet.
        public let revocation: LeaseRevocation?

        init(_ run: RunningJob) {
            occurrence = run.details.occurrence
            holder = run.holder
            identity = run.details.identity.nonEmpty
            token = Lease.Token(run.token)
            claimID = Lease.ClaimID(run.claimID)
            grantedAt = WallClockTime(run.details.grantedAt)
            duration = Duration(run.details.duration)
            isForced = run.isForced
            revocation = run.details.revocation.map(LeaseRevocation.init)
        }
    }

    /// The name of the job's lease.
    public let name: String
    /// The time from the last scheduled success to the next occurrence. For ``JobPeriod/month``, it is 31 days. Nil if
    /// no run had a period: the job is never overdue.
    public let period: Duration?
    /// When the next run is due. Nil unless the job's runs state that, as those with a cron expression do.
    public let nextRunAt: WallClockTime?
    /// Whether the next run was due 15 minutes ago, and no client has asked for it.
    public let isMissed: Bool
    /// The last run that succeeded.
    public let lastSuccess: Run?
    /// The last run that failed or lost its lease. It stays after a later success.
    public let lastFailure: Run?
    /// The run that is in progress.
    public let running: ActiveRun?
    /// Whether a failure is not repaired yet. A periodic job fails until the failed occurrence, or a later run with a
    /// schedule, has succeeded. A job without a period is judged by its last run.
    public let isFailing: Bool
    /// The failed occurrences that keep the job failing, oldest first.
    public let unrepaired: [String]
    /// Whether a period and a quarter have passed since the last success that was no backfill. Without a success,
    /// the time counts from the grant of the first run.
    public let isOverdue: Bool
    /// Up to eight occurrences that have succeeded, newest first. Their runs are skipped, as are those of 400 older
    /// occurrences that the cluster remembers only as hashes.
    public let done: [String]
    /// The pauses that keep the job from starting.
    public let pauses: [LeasePause]

    init(_ job: JobView, pauses: [Pause]) {
        (name, period, done) = (job.name, job.period == .zero ? nil : Duration(job.period), job.done)
        (lastSuccess, lastFailure) = (job.lastSuccess.map(Run.init), job.lastFailure.map(Run.init))
        (isFailing, isOverdue) = (job.isFailing, job.isOverdue)
        nextRunAt = job.nextRun.map { WallClockTime($0.dueAt) }
        isMissed = job.isMissed
        running = job.running.map(ActiveRun.init)
        unrepaired = job.unrepaired
        self.pauses = [LeasePause](pauses, covering: job.name)
    }
}

/// A page of scheduled jobs, in the byte order of their names.
public struct JobPage: Hashable, Sendable {
    /// The jobs.
    public let jobs: [ScheduledJob]
    /// Whether there are more jobs after the last of this page.
    public let hasMore: Bool
}

extension LeaseClient {
    /// Reads a page of the scheduled jobs whose names begin with a prefix.
    ///
    /// ```swift
    /// let overdue = try await client.jobs(prefix: "reports/").jobs.filter(\.isOverdue)
    /// ```
    /// - Parameters:
    ///   - prefix: The beginning of the names, or an empty string for all jobs.
    ///   - after: The page begins after this name.
    ///   - limit: The most jobs in the page, at most 1,000. A page also ends at about 64 KiB.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func jobs(
        prefix: String = "", after: String = "", limit: Int = 1_000, timeout: Duration? = nil
    ) async throws -> JobPage {
        let request = CoreRequest<JobsResponse>(.jobs) { core, timeout, now throws(SubmissionError) in
            try core.listJobs(
                prefix: prefix, after: after, limit: min(max(limit, 1), 1_000), timeout: timeout, now: now)
        } answer: {
            if case .jobs(let response) = $0 { response } else { nil }
        }
        let response = try await thread.call(request, timeout: timeout)
        let jobs = response.page.jobs.map { ScheduledJob($0, pauses: response.pauses) }
        return JobPage(jobs: jobs, hasMore: response.page.hasMore)
    }
}

extension LeaseAdministrator {
    /// Forgets a scheduled job that was retired, so that it is no longer missed or overdue.
    ///
    /// A job that is still scheduled runs at its next request, even for an occurrence that has succeeded.
    /// - Parameters:
    ///   - name: The name of the job's lease.
    ///   - timeout: Limits the whole call. The default is ``LeaseClient/Configuration/requestTimeout``.
    /// - Returns: Whether the cluster knew the job.
    @discardableResult
    public func forgetJob(_ name: String, timeout: Duration? = nil) async throws -> Bool {
        let request = CoreRequest<Bool>(.forgetJob) { core, timeout, now throws(SubmissionError) in
            try core.submit(.forgetJob(name: name), timeout: timeout, now: now)
        } answer: {
            if case .outcome(.jobForgotten(let wasKnown)) = $0 { wasKnown } else { nil }
        }
        return try await client.thread.call(request, timeout: timeout)
    }
}

extension LeaseClient.Event.Request {
    /// Scheduled jobs were read.
    public static let jobs = Self("jobs")
    /// An administrator has asked to forget a scheduled job.
    public static let forgetJob = Self("forget_job")
}
