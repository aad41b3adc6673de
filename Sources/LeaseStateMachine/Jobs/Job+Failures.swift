internal import LeaseModel
internal import LeaseholdBase

/// A failed occurrence that keeps its job failing.
struct UnrepairedFailure: Sendable {
    let occurrence: String
    /// The claim of the latest run that has failed. Claim IDs have the order of requests. Zero below level 3.
    var request = ClaimID(0)
    /// False if only backfills have failed. Below level 3, that is unknown, and this is true.
    var hasPeriod = true

    init(_ occurrence: String) { self.occurrence = occurrence }
}

/// Which failures keep a job failing, and which successes repair them. A job without a period is judged by its last run.
extension Job {
    /// The failed occurrences that keep the job failing, oldest first. At level 1, only the last run counts.
    var unrepaired: [String] {
        if let ledger { return ledger.unrepaired.map(\.occurrence) }
        guard let lastFailure else { return [] }
        if let lastSuccess, lastSuccess.tenure.token >= lastFailure.tenure.token { return [] }
        return [lastFailure.tenure.occurrence]
    }

    /// Whether the job fails only because of the first failure of this occurrence.
    func hasFailedOnlyOnce(at occurrence: String) -> Bool {
        unrepaired == [occurrence] && failures.contains(FailedAttempts(occurrence, count: 1))
    }

    mutating func addFailure(of run: Completion, terms: JobTerms, hasLevel3: Bool) {
        guard var list = ledger?.unrepaired else { return }
        var failure = UnrepairedFailure(run.occurrence)
        if hasLevel3 {
            failure.request = run.claimID
            failure.hasPeriod = terms.period > .zero
        }
        if period == .zero {
            list = [failure]
        } else if let position = list.firstIndex(where: { $0.occurrence == run.occurrence }) {
            list[position].request = max(list[position].request, failure.request)
            if failure.hasPeriod { list[position].hasPeriod = true }
        } else if run.occurrence.withBytes({ completion(of: $0) }) == nil {
            // A finished occurrence, which only a forced run repeats, needs no repair. No catch-up displaces an entry.
            if list.count == Limits.occurrencesPerJob, terms.isScheduled { list.removeFirst() }
            if list.count < Limits.occurrencesPerJob { list.append(failure) }
        }
        ledger?.unrepaired = list
    }

    mutating func repairFailures(by run: Completion, terms: JobTerms, hasLevel3: Bool) {
        let isJudgedByLastRun = period == .zero
        ledger?.unrepaired.removeAll { failure in
            if isJudgedByLastRun || failure.occurrence == run.occurrence { return true }
            guard hasLevel3 else { return failure.isRepairedAtLevel2(by: run, terms: terms) }
            // A backfill does the work of another time, so it says nothing about the scheduled runs.
            let mayRepair = terms.period > .zero || (terms.isForced && !failure.hasPeriod)
            return mayRepair && failure.request < run.claimID
        }
    }
}

extension UnrepairedFailure {
    /// Level 2 takes names that begin with a year for dates, and compares their bytes.
    fileprivate func isRepairedAtLevel2(by run: Completion, terms: JobTerms) -> Bool {
        func hasYear(_ text: String) -> Bool {
            text.utf8.prefix(4).allSatisfy(\.isDigit) && text.utf8.dropFirst(4).first == UInt8(ascii: "-")
        }
        let areDates = hasYear(occurrence) && hasYear(run.occurrence)
        let isLater = areDates && run.occurrence.utf8.lexicographicallyPrecedes(occurrence.utf8)
        return terms.isForced || (terms.isScheduled && !isLater)
    }
}
