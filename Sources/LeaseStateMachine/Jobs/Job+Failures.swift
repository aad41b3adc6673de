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

    init(of run: Completion, terms: JobTerms) {
        occurrence = run.occurrence
        request = run.claimID
        hasPeriod = terms.period > .zero
    }
}

/// Which failures keep a job failing, and which successes repair them. A job without a period is judged by its last run.
extension Job {
    /// The failed occurrences that keep the job failing, oldest first.
    var unrepaired: [String] { ledger?.unrepaired.map(\.occurrence) ?? unrepairedAtLevel1 }

    /// Whether the job fails only because of the first failure of this occurrence.
    func hasFailedOnlyOnce(at occurrence: String) -> Bool {
        unrepaired == [occurrence] && failures.contains(FailedAttempts(occurrence, count: 1))
    }

    /// `EarlierLevels` calls it too, so copy it there before you change it.
    mutating func addFailure(_ failure: UnrepairedFailure, isScheduled: Bool) {
        guard var list = ledger?.unrepaired else { return }
        if period == .zero {
            list = [failure]
        } else if let position = list.firstIndex(where: { $0.occurrence == failure.occurrence }) {
            list[position].request = max(list[position].request, failure.request)
            if failure.hasPeriod { list[position].hasPeriod = true }
        } else if failure.occurrence.withBytes({ completion(of: $0) }) == nil {
            // A finished occurrence, which only a forced run repeats, needs no repair. No catch-up displaces an entry.
            if list.count == Limits.occurrencesPerJob, isScheduled { list.removeFirst() }
            if list.count < Limits.occurrencesPerJob { list.append(failure) }
        }
        ledger?.unrepaired = list
    }

    mutating func repairFailures(by run: Completion, terms: JobTerms) {
        let isJudgedByLastRun = period == .zero
        ledger?.unrepaired.removeAll { failure in
            if isJudgedByLastRun || failure.occurrence == run.occurrence { return true }
            // A backfill does the work of another time, so it says nothing about the scheduled runs.
            let mayRepair = terms.period > .zero || (terms.isForced && !failure.hasPeriod)
            return mayRepair && failure.request < run.claimID
        }
    }
}
