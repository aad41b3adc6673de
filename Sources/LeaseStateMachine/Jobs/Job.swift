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
    /// When the last success ended that was no backfill. Before any success: when the first run was granted. Before any
    /// run has ended: when the first one was requested.
    var awaitedSince: LogTime
    /// When the last run ended, with or without success. Without a run, when the first one was requested.
    var lastRunAt: LogTime
    var lastSuccess: JobRun?
    var lastFailure: JobRun?
    /// The runs that have completed the latest occurrences, newest first.
    var completions: [Completion] = []
    /// The latest occurrences that have only failed, newest first. They are separate, so that they evict no success.
    var failures: [FailedAttempts] = []
    /// Nil until the first run at level 2.
    var ledger: Ledger?
    /// Only from level 3 on, and only with a ``ledger``.
    var nextRun: NextRun?

    /// What a job remembers from level 2 on, so that catching up on old occurrences misleads nobody.
    struct Ledger: Sendable {
        /// The token of the newest success of a scheduled run, or zero. It never leaves ``Job/completions``.
        var scheduledSuccess = FencingToken(0)
        /// See ``Job/unrepaired``.
        var unrepaired: [UnrepairedFailure] = []
        /// The hashes of the occurrences that have left ``Job/completions``, oldest first.
        var olderCompletions: [UInt64] = []

        static func hash(of occurrence: RawSpan) -> UInt64 {
            var hash = StateHash(.occurrence)
            hash.add(occurrence)
            return hash.value64
        }
    }

    /// False for a job whose first run has only been requested.
    var hasEndedRun: Bool { lastSuccess != nil || lastFailure != nil }

    /// The additional quarter of the period is for runs that start late, or take longer than the previous one.
    static func timeUntilOverdue(period: Nanoseconds) -> Nanoseconds { period / 4 * 5 }

    /// When the job is overdue while no run holds its lease. `EarlierLevels` relies on this rule.
    var overdueAt: LogTime { period == .zero ? .never : awaitedSince + Self.timeUntilOverdue(period: period) }

    /// From this time on, a new job may take the place of this one. Before, its last occurrence may still be started.
    var evictableAt: LogTime {
        let inactiveAt = lastRunAt + (period == .zero ? Limits.jobPeriod.upperBound : period / 4 * 5)
        return nextRun.map { max(inactiveAt, $0.dueAt + NextRun.retention) } ?? inactiveAt
    }

    func completion(of occurrence: RawSpan) -> Completion? {
        if let run = completions.first(where: { occurrence.equals(text: $0.occurrence) }) { return run }
        guard let ledger, ledger.olderCompletions.contains(Ledger.hash(of: occurrence)) else { return nil }
        return Completion(ofOlder: Text.string(occurrence))
    }

    /// The failures of an occurrence, if they allow no further run with these terms.
    func exhaustedAttempts(of occurrence: RawSpan, under terms: JobTerms) -> FailedAttempts? {
        guard terms.maxAttempts > 0, !terms.isForced else { return nil }
        return failures.first { $0.count >= terms.maxAttempts && occurrence.equals(text: $0.occurrence) }
    }

    /// Adds a run that ends now.
    mutating func record(_ run: JobRun, hasSucceeded: Bool, terms: JobTerms, grantedAt: LogTime, at time: LogTime) {
        if ledger == nil { beginLedger() }
        if !hasEndedRun { awaitedSince = grantedAt }
        lastRunAt = time
        if hasSucceeded { lastSuccess = run } else { lastFailure = run }
        let isBackfill = period > .zero && terms.period == .zero
        if hasSucceeded, !isBackfill { awaitedSince = time }
        // The period of a forced run counts if it comes from a schedule. A forced success on Friday must get the weekend.
        let isPeriodTrusted = !run.isForced || run.tenure.occurrence.withBytes { nextRun?.isStated(by: $0) == true }
        if terms.period > .zero, period == .zero || (hasSucceeded && isPeriodTrusted) { period = terms.period }
        if terms.isScheduled, hasSucceeded { ledger?.scheduledSuccess = run.tenure.token }
        if hasSucceeded {
            repairFailures(by: run.tenure, terms: terms)
        } else {
            addFailure(UnrepairedFailure(of: run.tenure, terms: terms), isScheduled: terms.isScheduled)
        }
        if !run.isForced { recordAttempt(run.tenure, hasSucceeded: hasSucceeded) }
    }

    /// Makes room in ``completions``. The oldest one leaves, unless it is the newest scheduled success.
    private mutating func retireOldestCompletion() {
        guard let position = completions.lastIndex(where: { $0.token != ledger?.scheduledSuccess }) else { return }
        let hash = completions.remove(at: position).occurrence.withBytes { Ledger.hash(of: $0) }
        guard let kept = ledger?.olderCompletions.suffix(Limits.hashedOccurrencesPerJob - 1) else { return }
        // An array that grows by itself doubles its capacity, which the job's weight does not cover.
        var hashes: [UInt64] = []
        hashes.reserveCapacity(kept.count + 1)
        hashes += kept
        hashes.append(hash)
        ledger?.olderCompletions = hashes
    }

    /// `EarlierLevels` calls it too, so copy it there before you change it.
    mutating func recordAttempt(_ run: Completion, hasSucceeded: Bool) {
        let earlier = failures.firstIndex { $0.occurrence == run.occurrence }.map { failures.remove(at: $0) }
        if hasSucceeded {
            if completions.count == Limits.occurrencesPerJob { retireOldestCompletion() }
            completions = [run] + completions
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
        let additions = encodedLedger
        if !additions.isEmpty { unsafe hash.add(additions.span.bytes) }
        return hash.value
    }

    /// All that levels 2 and 3 add to a job, as a snapshot stores it. Empty without a ledger.
    var encodedLedger: [UInt8] {
        guard let ledger else { return [] }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(256 + 8 * ledger.olderCompletions.count)
        lastSuccess?.details.encode(into: &bytes)
        lastFailure?.details.encode(into: &bytes)
        bytes.append(uint64: ledger.scheduledSuccess.rawValue)
        bytes.append(occurrences: unrepaired)
        bytes.append(uint16: UInt16(ledger.olderCompletions.count))
        for hash in ledger.olderCompletions { bytes.append(uint64: hash) }
        guard nextRun != nil || ledger.unrepaired.contains(where: { $0.request.rawValue > 0 }) else { return bytes }
        for failure in ledger.unrepaired {
            bytes.append(uint64: failure.request.rawValue)
            bytes.append(failure.hasPeriod ? 1 : 0)
        }
        bytes.append(nextRun == nil ? 0 : 1)
        nextRun?.encode(into: &bytes)
        return bytes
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
