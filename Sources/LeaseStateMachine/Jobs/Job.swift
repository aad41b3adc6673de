internal import LeaseModel
internal import LeaseholdBase

/// What the cluster remembers about a scheduled job. It outlives the lease.
struct Job: Sendable {
    /// The name of the lease, in UTF-8.
    let name: [UInt8]
    /// The identity of the first run. The job counts against its share.
    let owner: [UInt8]
    /// See ``JobView/period``.
    var period = Nanoseconds.zero
    /// When the last success ended. Without a success, when the first failure ended.
    var awaitedSince: LogTime
    /// When the last run ended, with or without success.
    var lastRunAt: LogTime
    var lastSuccess: JobRun?
    var lastFailure: JobRun?
    /// The runs that have completed the latest occurrences, newest first.
    var completions: [Completion] = []
    /// The latest occurrences that have only failed, newest first. They are separate, so that they evict no success.
    var failures: [FailedAttempts] = []

    /// The additional quarter of the period is for runs that start late, or take longer than the previous one.
    var overdueAt: LogTime { period == .zero ? .never : awaitedSince + period / 4 * 5 }

    /// From this time on, a new job may take the place of this one. Before, its last occurrence may still be started.
    var evictableAt: LogTime { lastRunAt + (period == .zero ? Limits.jobPeriod.upperBound : period / 4 * 5) }

    func completion(of occurrence: RawSpan) -> Completion? {
        #if PLANTED_BUGS
        if planted(.onlyLastOccurrenceDone) {
            return completions.prefix(1).first { occurrence.equals(text: $0.occurrence) }
        }
        #endif
        return completions.first { occurrence.equals(text: $0.occurrence) }
    }

    /// The failures of an occurrence, if they allow no further run with these terms.
    func exhaustedAttempts(of occurrence: RawSpan, under terms: JobTerms) -> FailedAttempts? {
        guard terms.maxAttempts > 0, !terms.isForced else { return nil }
        return failures.first { $0.count >= terms.maxAttempts && occurrence.equals(text: $0.occurrence) }
    }

    /// Adds a run that ends now.
    /// - Parameter period: The period that the run has named, or zero.
    mutating func record(_ run: JobRun, hasSucceeded: Bool, period: Nanoseconds, at time: LogTime) {
        lastRunAt = time
        if hasSucceeded { (lastSuccess, awaitedSince) = (run, time) } else { lastFailure = run }
        if period > .zero, self.period == .zero || hasSucceeded && !run.isForced { self.period = period }
        #if PLANTED_BUGS
        if planted(.forcedRunCompletes) { return recordAttempt(run.tenure, hasSucceeded: hasSucceeded) }
        if planted(.expiredAttemptIgnored), run.reason == .expired { return }
        #endif
        if !run.isForced { recordAttempt(run.tenure, hasSucceeded: hasSucceeded) }
    }

    private mutating func recordAttempt(_ run: Completion, hasSucceeded: Bool) {
        let earlier = failures.firstIndex { $0.occurrence == run.occurrence }.map { failures.remove(at: $0) }
        if hasSucceeded {
            completions = [run] + completions.prefix(Limits.occurrencesPerJob - 1)
        } else {
            let attempts = FailedAttempts(run.occurrence, count: UInt16(clamping: Int(earlier?.count ?? 0) + 1))
            failures = [attempts] + failures.prefix(Limits.occurrencesPerJob - 1)
        }
    }

    var weight: Int { StateWeight.job(nameBytes: name.count, ownerBytes: owner.count) }

    var digest: UInt128 {
        var hash = StateHash(.job)
        unsafe hash.add(name.span.bytes)
        unsafe hash.add(owner.span.bytes)
        hash.add(UInt64(bitPattern: period.rawValue))
        hash.add(awaitedSince.rawValue)
        hash.add(lastRunAt.rawValue)
        for run in [lastSuccess, lastFailure] {
            hash.add(UInt64(run?.reason.rawValue ?? 0))
            guard let run else { continue }
            hash.add(run.isForced ? 1 : 0)
            hash.add(run: run.tenure)
        }
        hash.add(UInt64(completions.count))
        for run in completions { hash.add(run: run) }
        for attempts in failures {
            hash.add(UInt64(attempts.count))
            attempts.occurrence.withBytes { hash.add($0) }
        }
        return hash.value
    }
}

extension StateHash {
    fileprivate mutating func add(run: Completion) {
        add(run.claimID.rawValue)
        add(run.token.rawValue)
        run.holder.withBytes { add($0) }
        run.occurrence.withBytes { add($0) }
    }
}
