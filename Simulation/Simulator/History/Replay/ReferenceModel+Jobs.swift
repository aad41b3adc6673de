import LeaseModel
import LeaseholdBase

/// Scheduled jobs: work that must succeed once per period.
extension ReferenceModel {
    /// What an acquire with a period has asked for.
    struct Schedule {
        var period: Nanoseconds
        /// When the acquire was applied.
        var from: LogTime
        var isForced: Bool
    }

    /// What is remembered about a job.
    struct Job {
        var name: String
        var owner: String
        var period: Nanoseconds
        /// When the last success that was not forced had requested the lease.
        var requestedAt: LogTime?
        /// The end of the last success, or else of the first failure.
        var since: LogTime
        var success: JobRun?
        var failure: JobRun?

        fileprivate var doneUntil: LogTime { requestedAt.map { $0 + period / 4 * 3 } ?? .zero }
        fileprivate var evictableAt: LogTime { requestedAt == nil ? since : since + period / 4 * 5 }
    }

    /// The success that makes a request unnecessary. The shorter of the two periods counts, reduced to three quarters.
    func success(of name: String, satisfying asked: Schedule?) -> Completion? {
        guard let asked, !asked.isForced, let job = jobs.first(where: { $0.name == name }),
            let requestedAt = job.requestedAt, asked.from - requestedAt < min(asked.period, job.period) / 4 * 3
        else { return nil }
        return job.success?.tenure
    }

    /// The success of a claim that has just ended, if it makes a waiter's request unnecessary although its job is not
    /// remembered.
    func success(ofForgotten claim: Claim, satisfying asked: Schedule?) -> Completion? {
        guard let asked, let own = claim.oncePer, let grant = claim.grant, !asked.isForced, !own.isForced,
            !jobs.contains(where: { $0.name == claim.name }),
            asked.from - own.from < min(asked.period, own.period) / 4 * 3
        else { return nil }
        return Completion(
            claimID: claim.id, token: grant.token, holder: claim.holder, startedAt: grant.wallTime, endedAt: wallTime)
    }

    /// Records the end of a tenure, if it was a run of a job.
    mutating func recordRun(of claim: Claim, _ reason: EndReason, hasSucceeded: Bool) {
        guard let asked = claim.oncePer, let grant = claim.grant, claim.id > restoredThrough,
            [.released, .expired, .revoked, .broken].contains(reason)
        else { return }
        if !jobs.contains(where: { $0.name == claim.name }), makeRoomForJob(of: claim.principal) {
            jobs.append(Job(name: claim.name, owner: claim.principal, period: asked.period, since: logTime))
        }
        guard let position = jobs.firstIndex(where: { $0.name == claim.name }) else { return }
        let tenure = Completion(
            claimID: claim.id, token: grant.token, holder: claim.holder, startedAt: grant.wallTime, endedAt: wallTime)
        let run = JobRun(tenure, reason: reason, isForced: asked.isForced)
        guard hasSucceeded else { return jobs[position].failure = run }
        (jobs[position].success, jobs[position].since) = (run, logTime)
        if !asked.isForced { (jobs[position].period, jobs[position].requestedAt) = (asked.period, asked.from) }
    }

    /// At a limit, removes the job that has been overdue, or without a success, for the longest time. A principal that has used up its
    /// share can only remove its own.
    private mutating func makeRoomForJob(of principal: String) -> Bool {
        let own = jobs.filter { $0.owner == principal }
        let isShareUsed = !principal.isEmpty && own.count >= share(of: settings.jobs, for: principal)
        guard isShareUsed || jobs.count >= Int(settings.jobs) else { return true }
        let candidates = (isShareUsed ? own : jobs).filter { $0.evictableAt <= logTime }
        let oldest = candidates.min { left, right in
            let times = (left.evictableAt, right.evictableAt)
            return times.0 == times.1 ? left.name.precedes(right.name) : times.0 < times.1
        }
        jobs.removeAll { $0.name == oldest?.name }
        return oldest != nil
    }

    mutating func forgetJob(_ name: String) -> Outcome {
        guard !name.isEmpty, isValid(name: name) else { return .refused(.nameInvalid) }
        defer { jobs.removeAll { $0.name == name } }
        return .jobForgotten(wasKnown: jobs.contains { $0.name == name })
    }

    /// A page of jobs in byte order of their names.
    func jobPage(prefix: String = "", after: String, limit: Int) -> JobViewPage {
        let found = jobs.filter { $0.name.hasUTF8Prefix(prefix) && after.precedes($0.name) }
            .sorted { $0.name.precedes($1.name) }
        let views = found.prefix(limit).map { job in
            JobView(
                name: job.name, period: job.period, lastSuccess: job.success, lastFailure: job.failure,
                doneFor: max(.zero, job.doneUntil - logTime), overdueIn: job.period / 4 * 5 - (logTime - job.since))
        }
        return JobViewPage(jobs: views, hasMore: found.count > limit)
    }
}
