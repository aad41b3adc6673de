internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// The series of a scrape by name.
struct ScrapeResults: Sendable {
    enum Series: Int, CaseIterable {
        case prefixJobs, jobMissed, jobOverdue, jobFailing, jobPaused, jobLastSuccess, jobRunning
        case leaseHolders, leasePaused, leaseFailures
        case groupPartitions, groupUnowned, groupUnownedInPause, groupDeclined, groupPaused, groupFailures

        fileprivate var metric: (name: String, help: String) {
            switch self {
            case .prefixJobs: ("leasehold_prefix_jobs", "The scheduled jobs whose names begin with a selected prefix.")
            case .jobMissed: ("leasehold_job_missed", "Whether the latest run of the job has not started.")
            case .jobOverdue: ("leasehold_job_overdue", "Whether the job has not succeeded for a period and a quarter.")
            case .jobFailing:
                (
                    "leasehold_job_failing",
                    "Whether the job has an unrepaired failure, unless its first retry is running."
                )
            case .jobPaused: ("leasehold_job_paused", "Whether a pause covers the job.")
            case .jobLastSuccess:
                ("leasehold_job_last_success_timestamp_seconds", "When the last success ended. Absent without one.")
            case .jobRunning:
                ("leasehold_job_running_seconds", "How long the current run has lasted. Absent without one.")
            case .leaseHolders: ("leasehold_lease_holders", "The holders of a lease, or the members of a service.")
            case .leasePaused: ("leasehold_lease_paused", "Whether a pause covers the lease or service.")
            case .leaseFailures:
                ("leasehold_lease_recent_failures", "The tenures that have failed or expired in the last ten minutes.")
            case .groupPartitions: ("leasehold_group_partitions", "The partitions of a group, or 0 without workers.")
            case .groupUnowned:
                ("leasehold_group_partitions_unowned", "The partitions without an owner that no pause covers.")
            case .groupUnownedInPause:
                ("leasehold_group_partitions_paused", "The partitions without an owner that a pause covers.")
            case .groupDeclined:
                (
                    "leasehold_group_partitions_declined",
                    "Partitions whose work fails or hangs, once for each worker that reports it."
                )
            case .groupPaused: ("leasehold_group_paused", "Whether a pause keeps workers from joining the group.")
            case .groupFailures:
                (
                    "leasehold_group_recent_failures",
                    "The most tenures of one partition that have failed or expired in the last ten minutes."
                )
            }
        }
    }

    /// How long a failed tenure counts.
    private static let failureWindow = Nanoseconds.seconds(600)

    /// Whether jobs or partitions were left out at a limit.
    var isTruncated = false
    /// The lines of each series. They are written as the reads complete, so that no single step takes long.
    private var samples = Series.allCases.map { _ in MetricsPage() }

    mutating func add(_ series: Series, _ name: String, _ value: Int) {
        samples[series.rawValue].addSample(series.metric.name, (series == .prefixJobs ? "prefix" : "name", name), value)
    }

    mutating func add(_ job: JobView, pauses: [Pause]) {
        add(.jobMissed, job.name, job.isMissed ? 1 : 0)
        add(.jobOverdue, job.name, job.isOverdue ? 1 : 0)
        add(.jobFailing, job.name, job.isFailing && !job.isInFirstRetry ? 1 : 0)
        add(.jobPaused, job.name, pauses.contains { job.name.hasPrefix($0.prefix) } ? 1 : 0)
        if let success = job.lastSuccess {
            add(.jobLastSuccess, job.name, Int(success.tenure.endedAt.rawValue / 1_000_000_000))
        }
        if let run = job.running { add(.jobRunning, job.name, Int(run.details.duration.milliseconds / 1_000)) }
    }

    /// Counts the tenures that an alert is about. An operator who has ended a holder knows of that already.
    static func recentFailures(in tenures: [TenureView], now: LogTime) -> Int {
        tenures.count { tenure in
            let hasFailed = tenure.reason == .expired || tenure.result == .failed
            let wasEnded = tenure.revocation != nil || tenure.details.failureReason.hasSuffix(RunFailure.shutdownSuffix)
            return hasFailed && !wasEnded && tenure.logTimes.upperBound + failureWindow > now
        }
    }

    var text: String {
        var page = MetricsPage()
        page.addGauge(
            "leasehold_scrape_truncated", "Whether the scrape has left out jobs or partitions at its limit.",
            isTruncated ? 1 : 0)
        for (series, lines) in zip(Series.allCases, samples) where !lines.text.isEmpty {
            page.addGauges(series.metric.name, series.metric.help, samples: lines)
        }
        return page.text
    }
}
