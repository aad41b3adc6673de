internal import LeaseModel
internal import LeaseholdBase

/// From when on a job needs attention while no run holds its lease or waits for it. This is derived from the job, and is
/// neither stored nor part of the digest.
struct JobDeadlines: Hashable, Sendable {
    /// For a free slot.
    static let none = JobDeadlines()

    private(set) var isFailing = false
    private var overdueAt = LogTime.never
    private var missedAt = LogTime.never
    /// Log time stands still in an outage, whereas the wall clock does not. The wall clock can be wrong, so it only adds
    /// to the rule in log time.
    private var missedAtWallTime = WallTime(.max)

    private init() {}

    init(_ job: Job) {
        isFailing = !job.unrepaired.isEmpty
        overdueAt = job.overdueAt
        guard let nextRun = job.nextRun else { return }
        missedAt = job.lacksLatestRun ? .zero : nextRun.dueAt + NextRun.allowedDelay
        missedAtWallTime = nextRun.dueAtWallTime + NextRun.allowedDelay
    }

    func isMissed(at logTime: LogTime, _ wallTime: WallTime) -> Bool {
        missedAt <= logTime || missedAtWallTime <= wallTime
    }

    func needsAttention(at logTime: LogTime, _ wallTime: WallTime) -> Bool {
        isFailing || overdueAt <= logTime || isMissed(at: logTime, wallTime)
    }
}

extension Job {
    /// Whether the occurrence that has stated the next run has neither succeeded nor failed. Its request has moved the due
    /// time, so nothing else would report a run that gave up waiting. A frequent job is exempt, because it becomes overdue
    /// as soon, and its next run makes up for the lost one.
    fileprivate var lacksLatestRun: Bool {
        let isFrequent = period > .zero && period <= NextRun.allowedDelay
        guard let nextRun, !isFrequent else { return false }
        return !hasResult(forOccurrenceWithHash: nextRun.occurrenceHash)
    }

    private func hasResult(forOccurrenceWithHash hash: UInt64) -> Bool {
        func matches(_ occurrence: String) -> Bool { occurrence.withBytes { Ledger.hash(of: $0) } == hash }
        // A forced run leaves its occurrence only here.
        for run in [lastSuccess, lastFailure] { if let run, matches(run.tenure.occurrence) { return true } }
        return completions.contains { matches($0.occurrence) } || failures.contains { matches($0.occurrence) }
            || unrepaired.contains(where: matches) || ledger?.olderCompletions.contains(hash) == true
    }
}
