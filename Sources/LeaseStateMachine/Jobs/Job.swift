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
    /// Nil until the first run at level 2.
    var ledger: Ledger?

    /// What a job remembers from level 2 on, so that catching up on old occurrences misleads nobody.
    struct Ledger: Sendable {
        /// The token of the newest success of a scheduled run, or zero. It never leaves ``Job/completions``.
        var scheduledSuccess = FencingToken(0)
        /// See ``Job/unrepaired``.
        var unrepaired: [String] = []
        /// The hashes of the occurrences that have left ``Job/completions``, oldest first.
        var olderCompletions: [UInt64] = []

        static func hash(of occurrence: RawSpan) -> UInt64 {
            var hash = StateHash(.occurrence)
            hash.add(occurrence)
            return hash.value64
        }
    }

    /// The failed occurrences that keep the job failing, oldest first. At level 1, only the last run counts.
    var unrepaired: [String] {
        if let ledger { return ledger.unrepaired }
        guard let lastFailure, JobView.hasLastRunFailed(success: lastSuccess, failure: lastFailure) else { return [] }
        return [lastFailure.tenure.occurrence]
    }

    /// Whether the job fails only because of the first failure of this occurrence.
    func hasFailedOnlyOnce(at occurrence: String) -> Bool {
        unrepaired == [occurrence] && failures.contains(FailedAttempts(occurrence, count: 1))
    }

    /// The additional quarter of the period is for runs that start late, or take longer than the previous one.
    var overdueAt: LogTime { period == .zero ? .never : awaitedSince + period / 4 * 5 }

    /// From this time on, a new job may take the place of this one. Before, its last occurrence may still be started.
    var evictableAt: LogTime { lastRunAt + (period == .zero ? Limits.jobPeriod.upperBound : period / 4 * 5) }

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
    /// - Parameter period: The period that the run has named, or zero. A run with a period is *scheduled*, unless it is
    ///   forced.
    mutating func record(_ run: JobRun, hasSucceeded: Bool, period: Nanoseconds, at time: LogTime) {
        lastRunAt = time
        if hasSucceeded { (lastSuccess, awaitedSince) = (run, time) } else { lastFailure = run }
        if period > .zero, self.period == .zero || hasSucceeded && !run.isForced { self.period = period }
        updateLedger(after: run, hasSucceeded: hasSucceeded, isScheduled: period > .zero && !run.isForced)
        if !run.isForced { recordAttempt(run.tenure, hasSucceeded: hasSucceeded) }
    }

    /// A periodic job fails until the failed occurrence, a later scheduled run or a forced run has succeeded. A job
    /// without a period is judged by its last run.
    private mutating func updateLedger(after run: JobRun, hasSucceeded: Bool, isScheduled: Bool) {
        guard var ledger else { return }
        let occurrence = run.tenure.occurrence
        if isScheduled, hasSucceeded { ledger.scheduledSuccess = run.tenure.token }
        if period == .zero || (run.isForced && hasSucceeded) {
            ledger.unrepaired = hasSucceeded ? [] : [occurrence]
        } else if hasSucceeded {
            ledger.unrepaired.removeAll { $0 == occurrence || (isScheduled && !Self.isDate($0, after: occurrence)) }
        } else if !ledger.unrepaired.contains(occurrence), occurrence.withBytes({ completion(of: $0) }) == nil {
            // A finished occurrence, which only a forced run repeats, needs no repair. No catch-up displaces an entry.
            if ledger.unrepaired.count == Limits.occurrencesPerJob, isScheduled { ledger.unrepaired.removeFirst() }
            if ledger.unrepaired.count < Limits.occurrencesPerJob { ledger.unrepaired.append(occurrence) }
        }
        self.ledger = ledger
    }

    /// Whether both occurrences begin with a year, like those of schedules, and the first one is later. A run that has
    /// waited can end after the run of a later occurrence.
    private static func isDate(_ occurrence: String, after other: String) -> Bool {
        func hasYear(_ text: String) -> Bool {
            text.utf8.prefix(4).allSatisfy(\.isDigit) && text.utf8.dropFirst(4).first == UInt8(ascii: "-")
        }
        return hasYear(occurrence) && hasYear(other) && other.utf8.lexicographicallyPrecedes(occurrence.utf8)
    }

    /// Gives a job of level 1 its ledger. That level does not mark scheduled runs, so the newest success counts as one.
    mutating func beginLedger() {
        let scheduled = period == .zero ? nil : completions.first?.token
        ledger = Ledger(scheduledSuccess: scheduled ?? FencingToken(0), unrepaired: unrepaired)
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

    private mutating func recordAttempt(_ run: Completion, hasSucceeded: Bool) {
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

    /// All that level 2 adds to a job, as a snapshot stores it. Empty without a ledger.
    var encodedLedger: [UInt8] {
        guard let ledger else { return [] }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(256 + 8 * ledger.olderCompletions.count)
        lastSuccess?.details.encode(into: &bytes)
        lastFailure?.details.encode(into: &bytes)
        bytes.append(uint64: ledger.scheduledSuccess.rawValue)
        bytes.append(occurrences: ledger.unrepaired)
        bytes.append(uint16: UInt16(ledger.olderCompletions.count))
        for hash in ledger.olderCompletions { bytes.append(uint64: hash) }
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
