import LeaseholdBase
import LeaseholdClientCore

extension World {
    /// What the checks have seen of the current cluster.
    var clusterStatistics: RunStatistics {
        var sum = RunStatistics()
        sum.elections = UInt64(checks.electionCount)
        sum.entries = UInt64(committedLog.entries.count)
        sum.expirations = checks.claims.expirations
        sum.queuedGrants = checks.claims.queuedGrants
        sum.durabilityChecks = UInt64(durability.comparedCount) + checks.comparedCommits
        sum.expirationWatchTime = checks.checkedTime.delays / 1_000_000
        sum.checkedExpirations = checks.claims.checkedExpirations
        sum.termWatchTime = checks.checkedTime.terms / 1_000_000
        sum.memberships = UInt64(checks.memberships.changeCount)
        sum.snapshots = UInt64(checks.snapshots.count)
        sum.comparedSnapshots = UInt64(checks.snapshots.comparedCount)
        sum.comparedStarts = UInt64(checks.nodeHistories.comparedStarts)
        sum.checkedClockEvidence = checks.clockEvidence.comparedCount
        sum.driftingLeaderWatchTime = checks.clockDrift.longestWatch / 1_000_000
        return sum
    }

    /// Collects the statistics of the run (property 26).
    func collectStatistics() -> RunStatistics {
        var sum = statistics
        sum.add(clusterStatistics)
        sum.simulatedMilliseconds = now / 1_000_000
        sum.evaluations = findings.evaluations
        sum.evaluatingRuns = findings.evaluations.map { min($0, 1) }
        sum.events = eventCount
        sum.tenures += UInt64(exclusion.tenureCount)
        sum.acceptedWrites = fencedResources.acceptedWrites
        sum.rejectedStaleWrites = fencedResources.rejectedWrites
        sum.excusedOverlaps = exclusion.excusedOverlaps
        for client in clients {
            sum.reads += UInt64(client.counters.reads)
            sum.saves += UInt64(client.counters.saves)
            for watch in client.watches {
                sum.watchEvents += watch.check.deliveredCount
                sum.watchResyncs += watch.check.resyncCount
            }
            sum.clientStops += UInt64(client.counters.stops)
            sum.delayedReleases += UInt64(client.counters.delayedReleases)
            sum.failedReleases += UInt64(client.counters.failedReleases)
            sum.retries += UInt64(client.counters.retries + (client.core?.counts.retries ?? 0))
        }
        return sum
    }
}
