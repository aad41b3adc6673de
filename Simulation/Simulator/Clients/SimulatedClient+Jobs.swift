import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// What operators do with scheduled jobs.
extension SimulatedClient {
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
            // The limit refuses no command, so the default need not be restored after the faults.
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
