internal import LeaseModel
internal import LeaseholdBase

/// The rules of jobs at levels 1 and 2.
///
/// **This code is frozen.** Stored logs are replayed by it, and `Tests/StoredFormats` has their digests. If a new level changes
/// a function that is called here, copy its present form into this directory first.
extension Job {
    /// Adds a run that ends now. A backfill counts like a scheduled run, and a forced run never changes a period.
    mutating func recordBelowLevel3(
        _ run: JobRun, hasSucceeded: Bool, terms: JobTerms, at time: LogTime, hasLevel2: Bool
    ) {
        if hasLevel2, ledger == nil { beginLedger() }
        lastRunAt = time
        if terms.period > .zero, period == .zero || (hasSucceeded && !run.isForced) { period = terms.period }
        if hasSucceeded {
            lastSuccess = run
            awaitedSince = time
            if terms.isScheduled { ledger?.scheduledSuccess = run.tenure.token }
            repairFailuresAtLevel2(by: run.tenure, terms: terms)
        } else {
            lastFailure = run
            addFailure(UnrepairedFailure(run.tenure.occurrence), isScheduled: terms.isScheduled)
        }
        if !run.isForced { recordAttempt(run.tenure, hasSucceeded: hasSucceeded) }
    }

    /// Level 2 takes names that begin with a year for dates, and compares their bytes.
    private mutating func repairFailuresAtLevel2(by run: Completion, terms: JobTerms) {
        func hasYear(_ text: String) -> Bool {
            text.utf8.prefix(4).allSatisfy(\.isDigit) && text.utf8.dropFirst(4).first == UInt8(ascii: "-")
        }
        let isJudgedByLastRun = period == .zero
        ledger?.unrepaired.removeAll { failure in
            if isJudgedByLastRun || failure.occurrence == run.occurrence { return true }
            let areDates = hasYear(failure.occurrence) && hasYear(run.occurrence)
            let isLater = areDates && run.occurrence.utf8.lexicographicallyPrecedes(failure.occurrence.utf8)
            return terms.isForced || (terms.isScheduled && !isLater)
        }
    }

    /// The failed occurrence of a job without a ledger. At level 1, only the last run counts.
    var unrepairedAtLevel1: [String] {
        guard let lastFailure else { return [] }
        if let lastSuccess, lastSuccess.tenure.token >= lastFailure.tenure.token { return [] }
        return [lastFailure.tenure.occurrence]
    }

    /// Gives a job its ledger. Level 1 does not mark scheduled runs, so the newest success counts as one.
    mutating func beginLedger() {
        let scheduled = period == .zero ? nil : completions.first?.token
        ledger = Ledger(
            scheduledSuccess: scheduled ?? FencingToken(0), unrepaired: unrepaired.map { UnrepairedFailure($0) })
    }
}
