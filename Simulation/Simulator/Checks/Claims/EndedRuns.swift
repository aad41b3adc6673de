import LeaseModel
import LeaseholdBase

/// The runs of jobs that have ended. A waiter may end only because of runs of its own occurrence (property 15).
struct EndedRuns {
    /// By the name of the lease and the occurrence, without forced runs.
    private var counts: [[String]: Int] = [:]
    private var lastOccurrence: String?

    mutating func record(_ claim: TrackedClaim, on name: String) {
        guard !claim.isWaiting, let job = claim.job else { return }
        lastOccurrence = job.terms.isForced ? nil : job.occurrence
        if !job.terms.isForced { counts[[name, job.occurrence], default: 0] += 1 }
    }

    /// Whether a success of the last run would end a claim.
    func mayComplete(_ claim: TrackedClaim) -> Bool {
        guard claim.isWaiting, let job = claim.job, !job.terms.isForced else { return false }
        return lastOccurrence == job.occurrence
    }

    func mayExhaustAttempts(of claim: TrackedClaim, on name: String) -> Bool {
        guard claim.isWaiting, let job = claim.job, !job.terms.isForced, job.terms.maxAttempts > 0 else { return false }
        return counts[[name, job.occurrence], default: 0] >= job.terms.maxAttempts
    }
}
