internal import LeaseModel
internal import LeaseholdBase

/// Chooses between today's rules of jobs and the frozen ones in `Job+EarlierLevels.swift`.
extension StateMachine {
    /// Adds the run of a claim that ends now to its job.
    func record(_ run: JobRun, of slot: ClaimSlot, hasSucceeded: Bool, in job: inout Job) {
        let terms = claimStore.details(ofClaim: slot).job
        guard settings.hasLevel3 else {
            return job.recordBelowLevel3(
                run, hasSucceeded: hasSucceeded, terms: terms, at: logTime, hasLevel2: settings.hasLevel2)
        }
        let grantedAt = claimStore.claims[slot].grantedAt
        job.record(run, hasSucceeded: hasSucceeded, terms: terms, grantedAt: grantedAt, at: logTime)
    }

    /// When a job is overdue while a run holds its lease. Below level 3, the run changes nothing.
    func overdueTime(of job: Job?, running run: ClaimSlot) -> LogTime {
        settings.hasLevel3 ? overdueTime(of: job, withOwnPeriodOf: run) : job?.overdueAt ?? .never
    }

    /// The period that a run has stated. Below level 3, it counts only once the run has ended.
    func period(ofRunning run: ClaimSlot) -> Nanoseconds {
        settings.hasLevel3 ? claimStore.details(ofClaim: run).job.period : .zero
    }

    /// The terms of an acquire that can state a next run. Levels 1 and 2 ignore next runs.
    func termsForNextRun(of command: borrowing AcquireView) -> JobTerms? { settings.hasLevel3 ? command.job : nil }
}
