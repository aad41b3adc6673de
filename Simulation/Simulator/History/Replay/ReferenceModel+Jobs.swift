import LeaseModel
import LeaseholdBase

/// Scheduled jobs: work that must succeed once for each occurrence.
extension ReferenceModel {
    /// What is remembered about a job.
    struct Job {
        var name: String
        var owner: String
        var period: Nanoseconds?
        /// The end of the last success, or else of the first failure.
        var since: LogTime
        var lastRun = LogTime.zero
        var success: JobRun?
        var failure: JobRun?
        /// The successes that are remembered in full, oldest first. None of them was forced.
        var completions: [Completion] = []
        /// The occurrences that have left that list at level 2, oldest first. Only the last 400 count.
        var older: [String] = []
        var hasRunAtLevel2 = false
        /// The claim of the newest success of a scheduled run at level 2, or else of the last success before.
        var scheduledSuccess: ClaimID?
        /// The failed occurrences that keep the job failing.
        var unrepaired: [String] = []
        /// The occurrence of each failure that still counts, oldest first.
        var attempts: [String] = []
        /// Each failure since its occurrence has become unrepaired. Those below level 3 have the claim zero and a period.
        var failedRuns: [(occurrence: String, claim: ClaimID, hasPeriod: Bool)] = []
        /// The request that has stated the next run.
        var next: (occurrence: String, due: LogTime, wallTime: WallTime)?

        var hasRun: Bool { success != nil || failure != nil }

        fileprivate var occurrencesWithResults: [String] {
            let lastRuns = [success, failure].compactMap { $0?.tenure.occurrence }
            return lastRuns + completions.map(\.occurrence) + older.suffix(400) + attempts + unrepaired
        }

        fileprivate var evictableAt: LogTime {
            let inactive = lastRun + (period.map { $0 / 4 * 5 } ?? .seconds(366 * 86_400))
            return max(inactive, next.map { $0.due + .seconds(86_400) } ?? .zero)
        }

        /// At level 2, the newest success from before counts as a scheduled one.
        fileprivate mutating func enterLevel2() {
            guard !exchange(&hasRunAtLevel2, with: true), period != nil else { return }
            scheduledSuccess = completions.last?.claimID
        }
    }

    /// Why a run may not start.
    func refusal(ofRun asked: JobRequest?, on name: String) -> LeaseError? {
        guard let asked, !asked.terms.isForced, let job = jobs.first(where: { $0.name == name }) else { return nil }
        if let success = job.completions.first(where: { $0.occurrence == asked.occurrence }) {
            return .alreadyDone(success)
        }
        if job.older.suffix(400).contains(asked.occurrence) {
            return .alreadyDone(Completion(ofOlder: asked.occurrence))
        }
        let count = UInt16(clamping: job.attempts.count { $0 == asked.occurrence })
        guard asked.terms.maxAttempts > 0, count >= asked.terms.maxAttempts else { return nil }
        return .attemptsExhausted(FailedAttempts(asked.occurrence, count: count))
    }

    /// Nil unless the claim holds the lease for a job.
    func endingRun(of claim: Claim) -> Completion? {
        guard let job = claim.job, let grant = claim.grant else { return nil }
        return Completion(
            of: job.occurrence, claimID: claim.id, token: grant.token, holder: claim.holder, startedAt: grant.wallTime,
            endedAt: wallTime)
    }

    /// Records the end of a tenure, if it was a run of a job.
    mutating func recordRun(of claim: Claim, _ reason: EndReason, hasSucceeded: Bool, details: EndDetails) {
        guard let asked = claim.job?.terms, let tenure = endingRun(of: claim), claim.id > restoredThrough,
            [.released, .expired, .revoked].contains(reason)
        else { return }
        if !jobs.contains(where: { $0.name == claim.name }) {
            jobs.append(Job(name: claim.name, owner: claim.identity, since: logTime))
        }
        guard let position = jobs.firstIndex(where: { $0.name == claim.name }) else { return }
        var job = jobs[position]
        defer { jobs[position] = job }
        let isLevel3 = settings.level >= 3
        if settings.level >= 2 { job.enterLevel2() }
        if isLevel3, !job.hasRun, let grant = claim.grant { job.since = grant.at }
        defer {
            if !hasSucceeded {
                job.failedRuns.append(
                    (tenure.occurrence, isLevel3 ? claim.id : ClaimID(0), asked.period > .zero || !isLevel3))
            }
            let unrepaired = job.unrepaired
            job.failedRuns = job.failedRuns.filter { unrepaired.contains($0.occurrence) }
            if job.period == nil { job.failedRuns = job.failedRuns.suffix(1) }
        }
        let run = JobRun(tenure, reason: reason, isForced: asked.isForced, details: details)
        let period = asked.period == .zero ? nil : asked.period
        (job.period, job.lastRun) = (job.period ?? period, logTime)
        if hasSucceeded { job.success = run } else { job.failure = run }
        if hasSucceeded, !isLevel3 || period != nil || job.period == nil { job.since = logTime }
        let isScheduled = period != nil && !asked.isForced
        let isDone = (job.completions.map(\.occurrence) + job.older.suffix(400)).contains(tenure.occurrence)
        if settings.level < 2 || job.period == nil || (asked.isForced && hasSucceeded && !isLevel3) {
            job.unrepaired = hasSucceeded ? [] : [tenure.occurrence]
        } else if hasSucceeded, isLevel3 {
            let remaining = job.failedRuns.filter { failed in
                failed.claim > claim.id || (period == nil && (failed.hasPeriod || !asked.isForced))
            }
            job.unrepaired.removeAll { name in
                name == tenure.occurrence || !remaining.contains { $0.occurrence == name }
            }
        } else if hasSucceeded, isScheduled {
            let dated = tenure.occurrence.beginsWithYear ? job.unrepaired.filter(\.beginsWithYear) : []
            job.unrepaired = dated.filter { tenure.occurrence.precedes($0) }
        } else if hasSucceeded {
            job.unrepaired.removeAll { $0 == tenure.occurrence }
        } else if !job.unrepaired.contains(tenure.occurrence), !isDone {
            let all = job.unrepaired + [tenure.occurrence]
            job.unrepaired = Array(isScheduled ? all.suffix(8) : all.prefix(8))
        }
        if hasSucceeded, job.next?.occurrence == tenure.occurrence { job.period = period ?? job.period }
        if asked.isForced { return }
        if hasSucceeded {
            job.period = period ?? job.period
            job.completions.append(tenure)
            if settings.level >= 2, isScheduled { job.scheduledSuccess = claim.id }
            if job.completions.count > 8 {
                let oldest = job.completions.remove(at: job.completions[0].claimID == job.scheduledSuccess ? 1 : 0)
                if settings.level >= 2 { job.older.append(oldest.occurrence) }
            }
            job.attempts.removeAll { $0 == tenure.occurrence }
        } else {
            job.attempts.append(tenure.occurrence)
            var latest: Set<String> = []
            for occurrence in job.attempts.reversed() where latest.count < 8 { latest.insert(occurrence) }
            job.attempts.removeAll { !latest.contains($0) }
        }
    }

    /// Follows an acquire at level 3, whatever its outcome was.
    mutating func recordNextRun(in time: Nanoseconds?, of acquire: Acquire, by identity: String, _ outcome: Outcome) {
        guard settings.level >= 3, let asked = acquire.job, asked.terms.period > .zero else { return }
        if time != nil, case .acquired = outcome, !jobs.contains(where: { $0.name == acquire.name }) {
            jobs.append(
                Job(name: acquire.name, owner: identity, period: asked.terms.period, since: logTime, lastRun: logTime))
        }
        guard let position = jobs.firstIndex(where: { $0.name == acquire.name }) else { return }
        let stated = jobs[position].next
        if let time, time > .zero || (stated?.due ?? .zero) <= logTime {
            jobs[position].enterLevel2()
            jobs[position].next = (
                asked.occurrence, logTime + time, WallTime(wallTime.rawValue + UInt64(time.rawValue))
            )
        } else if time == nil, !asked.terms.isForced, stated?.occurrence != asked.occurrence {
            jobs[position].next = nil
        }
    }

    /// At a limit, removes up to 64 jobs that no longer run. An identity that has used up its share can only remove its
    /// own. Runs count as jobs.
    mutating func makeRoomForJob(_ name: String, of identity: String) -> Bool {
        if jobs.contains(where: { $0.name == name }) { return true }
        let fitting = max(1, stateLimit / 2 / (6_400 + 255 + 255))
        let runs = claims.filter { $0.job != nil }.map(\.identity)
        for removed in 0...64 {
            let owners = runs + jobs.map(\.owner)
            let ownLimit = min(max(1, fitting / 2), share(of: settings.jobs, for: identity))
            let isShareUsed = !identity.isEmpty && owners.count { $0 == identity } >= ownLimit
            if !isShareUsed, owners.count < min(fitting, Int(settings.jobs)) { return true }
            let candidates = jobs.filter { $0.evictableAt <= logTime && (!isShareUsed || $0.owner == identity) }
            let oldest = candidates.min { left, right in
                let times = (left.evictableAt, right.evictableAt)
                return times.0 == times.1 ? left.name.precedes(right.name) : times.0 < times.1
            }
            guard removed < 64, let oldest else { break }
            jobs.removeAll { $0.name == oldest.name }
        }
        return false
    }

    mutating func forgetJob(_ name: String) -> Outcome {
        guard !name.isEmpty, isValid(name: name) else { return .refused(.nameInvalid) }
        defer { jobs.removeAll { $0.name == name } }
        return .jobForgotten(wasKnown: jobs.contains { $0.name == name })
    }

    /// A page of jobs in byte order of their names.
    func jobPage(prefix: String = "", after: String, limit: Int) -> JobViewPage {
        let asking = claims.filter { $0.job != nil && isAlive($0) && $0.id > restoredThrough }
        let runs = asking.filter { $0.grant != nil }
        let firstRuns = runs.filter { run in !jobs.contains { $0.name == run.name } }.map { run in
            let period = run.job?.terms.period
            return Job(name: run.name, owner: run.identity, period: period == .zero ? nil : period, since: logTime)
        }
        let found = (jobs + firstRuns).filter { $0.name.hasUTF8Prefix(prefix) && after.precedes($0.name) }
            .sorted { $0.name.precedes($1.name) }
        let views = found.prefix(limit).map { job in
            var view = JobView(
                name: job.name, period: job.period ?? .zero, lastSuccess: job.success, lastFailure: job.failure,
                done: job.completions.reversed().map(\.occurrence),
                overdueIn: job.period.map { $0 / 4 * 5 - (logTime - job.since) } ?? .zero)
            view.unrepaired = job.unrepaired
            view.nextRun = job.next.map { next in
                let isAsked = asking.contains { $0.name == job.name }
                let isLongDue = max(logTime - next.due, wallTime - next.wallTime) >= .seconds(900)
                let isFrequent = job.period.map { $0 <= .seconds(900) } ?? false
                let isLost = !isFrequent && !job.occurrencesWithResults.contains(next.occurrence)
                return NextRunView(dueAt: next.wallTime, isMissed: !isAsked && (isLongDue || isLost))
            }
            if let run = runs.first(where: { $0.name == job.name }), let grant = run.grant {
                let asked = run.job?.terms.period ?? .zero
                let period = asked == .zero && !job.hasRun ? view.period : asked
                if settings.level >= 3, period > .zero {
                    let left = period / 4 * 5 - (logTime - grant.at)
                    view.overdueIn = job.hasRun && job.period != nil ? min(view.overdueIn, left) : left
                    view.period = job.period ?? period
                }
                let occurrence = run.job?.occurrence ?? ""
                view.isInFirstRetry = job.unrepaired == [occurrence] && job.attempts.count { $0 == occurrence } == 1
                view.running = RunningJob(
                    claimID: run.id, token: grant.token, holder: run.holder, isForced: run.job?.terms.isForced == true,
                    details: details(ofHolder: run))
            }
            return view
        }
        return JobViewPage(jobs: views, hasMore: found.count > limit)
    }
}

extension String {
    fileprivate var beginsWithYear: Bool {
        let bytes = Array(utf8)
        return bytes.count > 4 && bytes[..<4].allSatisfy(\.isDigit) && bytes[4] == UInt8(ascii: "-")
    }
}
