internal import LeaseModel
internal import LeaseholdBase

/// How many jobs are in each state that needs attention.
package struct JobCounts: Hashable, Sendable {
    package fileprivate(set) var missed = 0
    /// The jobs that have not succeeded for a period and a quarter.
    package fileprivate(set) var overdue = 0
    /// The jobs with an unrepaired failure.
    ///
    /// A job does not count while the first retry of its failure runs: a long job that the next machine repairs would
    /// otherwise raise an alert. Later retries count, so that a job which fails again and again does raise it.
    package fileprivate(set) var failing = 0
}

extension StateMachine {
    /// Counts all jobs, and those that should raise an alert.
    ///
    /// A pause explains why a job does not run, but not why a run hangs. A job that is missed or failing would become
    /// overdue too, for the same cause.
    /// - Complexity: O(jobs) comparisons, and a lookup for each job that runs or needs attention.
    package var jobCounts: (all: JobCounts, alerting: JobCounts) {
        var all = JobCounts()
        var alerting = JobCounts()
        func count(named name: RawSpan, isMissed: Bool, isOverdue: Bool, isFailing: Bool, isRunning: Bool) {
            let isPaused = claimStore.pauseStore.covers(name)
            let isExplained = isMissed || (isPaused ? !isRunning : isFailing)
            if isMissed { all.missed += 1 }
            if isOverdue { all.overdue += 1 }
            if isFailing { all.failing += 1 }
            if isMissed, !isPaused { alerting.missed += 1 }
            if isOverdue, !isExplained { alerting.overdue += 1 }
            if isFailing, !isPaused { alerting.failing += 1 }
        }
        jobStore.visit(needingAttentionAt: logTime, wallTime) { job, deadlines in
            let name = unsafe job.name.span.bytes
            guard !hasLiveHoldingRun(ofLeaseNamed: name) else { return }
            count(
                named: name, isMissed: isMissed(name, deadlines), isOverdue: job.overdueAt <= logTime,
                isFailing: deadlines.isFailing, isRunning: false)
        }
        guard var cursor = runningJobsCursor(prefix: RawSpan(), after: RawSpan()) else { return (all, alerting) }
        while let run = nextRunningJob(&cursor, prefix: RawSpan()) {
            let name = claimStore.name(ofLease: claimStore.claims[run].lease)
            let job = jobStore.job(named: name)
            let hasFailed = job?.unrepaired.isEmpty == false
            let isFirstRetry =
                hasFailed && job?.hasFailedOnlyOnce(at: Text.string(claimStore.occurrence(ofClaim: run))) == true
            count(
                named: name, isMissed: false, isOverdue: overdueTime(of: job, running: run) <= logTime,
                isFailing: hasFailed && !isFirstRetry, isRunning: true)
        }
        return (all, alerting)
    }
}
