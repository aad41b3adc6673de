import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// What schedulers and operators do with scheduled jobs.
extension SimulatedClient {
    /// Makes some acquires runs of a job. Most are for the current occurrence, and the others catch up on earlier ones.
    func drawJob(_ world: World) -> JobRequest? {
        var random = randomSource(.period, operationCount)
        guard random.below(100) < UInt64(workload.contention?.oncePer ?? 0) else { return nil }
        let lag = random.chance(1, in: 3) ? random.below(12) : 0
        let minute = (world.now / 10_000_000_000 + 12 - lag) % 60
        // Names of different forms and offsets do not sort by their times.
        let names = [
            "2027-10-31T02:\(minute)+02:00", "2027-10-31T02:\(minute)+01:00", "2027-Q\(minute)", "day-\(minute)",
        ]
        return JobRequest(
            names[random.chance(1, in: 4) ? Int(random.below(4)) : 0],
            period: random.chance(1, in: 4) ? .zero : random.duration(in: .seconds(60)...(.seconds(90))),
            maxAttempts: UInt16(random.below(3)), isForced: random.chance(1, in: 5))
    }

    /// Lets most runs state a next run. Some are already due.
    func drawNextRun(of acquire: Acquire, now: MonotonicTime) -> MonotonicTime? {
        var random = randomSource(.period, operationCount | 1 << 40)
        guard acquire.job != nil, random.chance(2, in: 3) else { return nil }
        return random.chance(1, in: 4) ? now : now + random.duration(in: .zero...(.seconds(90)))
    }

    /// Occasionally reads or forgets jobs, or changes their limit. Returns whether it did.
    func manageJobs(_ world: World, _ now: MonotonicTime) -> Bool {
        var random = randomSource(.jobs, operationCount)
        guard workload.contention?.oncePer != nil, random.chance(1, in: 12) else { return false }
        let name = "name-\(random.below(UInt64(workload.names)))"
        switch random.below(12) {
        case 0:
            submit("forget the job \(name)", .other) { core throws(SubmissionError) in
                try core.submit(.forgetJob(name: name), now: now)
            }
        case 1:
            // The limit refuses only runs of new jobs, so the default need not be restored after the faults.
            let changes = [SettingChange(.jobs, 1 + random.below(8))]
            submitRecorded(.changeSettings(changes), .settingsChange, world) { core throws(SubmissionError) in
                try core.submit(.settings(changes), timeout: .seconds(5), now: now)
            }
        default:
            let after = random.chance(1, in: 4) ? name : ""
            submit("jobs after '\(after)'", .leaseQuery(name: after, token: FencingToken(0), invokedAt: world.now)) {
                core throws(SubmissionError) in
                try core.listJobs(prefix: "", after: after, limit: LeaseQuery.jobsPerPage, now: now)
            }
        }
        return true
    }
}
