/// How much happened in a run or a fleet. This shows that a fleet was not vacuous (property 26).
package struct RunStatistics: Codable, Hashable, Sendable {
    /// Simulated time in milliseconds.
    package var simulatedMilliseconds: UInt64 = 0
    /// Processed events.
    package var events: UInt64 = 0
    /// Sent packets.
    package var packets: UInt64 = 0
    /// Lost packets.
    package var lostPackets: UInt64 = 0
    /// Writes that only partly fit into a socket buffer, because the peer did not read.
    package var shortWrites: UInt64 = 0
    /// Connections closed because their output queue was full.
    package var overflows: UInt64 = 0
    /// Started faults.
    package var faults: UInt64 = 0
    /// Elected leaders.
    package var elections: UInt64 = 0
    /// Committed entries.
    package var entries: UInt64 = 0
    /// Granted claims.
    package var tenures: UInt64 = 0
    /// Leases granted to waiting clients.
    package var queuedGrants: UInt64 = 0
    /// Tenures that expired.
    package var expirations: UInt64 = 0
    /// Writes that fenced resources accepted.
    package var acceptedWrites: UInt64 = 0
    /// Writes that fenced resources rejected because of an old token.
    package var rejectedStaleWrites: UInt64 = 0
    /// Answered reads.
    package var reads: UInt64 = 0
    /// Watch events that clients received.
    package var watchEvents: UInt64 = 0
    /// Watches that had to start over.
    package var watchResyncs: UInt64 = 0
    /// Tenures of HTTP clients.
    package var httpTenures: UInt64 = 0
    /// Requests that were sent again.
    package var retries: UInt64 = 0
    /// Clients that were stopped gracefully.
    package var clientStops: UInt64 = 0
    /// Releases of these clients that had to wait for earlier ones.
    package var delayedReleases: UInt64 = 0
    /// Releases of these clients that failed.
    package var failedReleases: UInt64 = 0
    /// Promises that were compared with durable data.
    package var durabilityChecks: UInt64 = 0
    /// Operations that the linearizability search has ordered.
    package var checkedOperations: UInt64 = 0
    /// Leases on which the search gave up.
    package var undecidedNames: UInt64 = 0
    /// Leases with several slots, which are only checked against the log.
    package var sharedNames: UInt64 = 0

    /// Time in milliseconds during which claims were required to expire in time (property 16).
    package var expirationWatchTime: UInt64 = 0
    /// Tenures that expired during that time.
    package var checkedExpirations: UInt64 = 0
    /// Time in milliseconds during which terms were required to stay the same (property 23).
    package var termWatchTime: UInt64 = 0

    /// For each run, the milliseconds from healing to the first linearizable read of the probe client.
    package var recoveryTimes: [UInt64] = []

    /// Committed memberships.
    package var memberships: UInt64 = 0
    /// Completed snapshots with different indices.
    package var snapshots: UInt64 = 0
    /// Snapshots that were compared with another node's at the same index.
    package var comparedSnapshots: UInt64 = 0
    /// Clusters that were restored from a node's backup.
    package var backups: UInt64 = 0
    /// Cluster snapshots that clients saved and compared.
    package var saves: UInt64 = 0

    /// Starts at which the disk was compared with the node's promises.
    package var comparedStarts: UInt64 = 0
    /// Nodes that stopped or did not start because of a disk error.
    package var diskFailures: UInt64 = 0
    /// Nodes that detected damage on their disks.
    package var detectedDamage: UInt64 = 0
    /// Clocks that violated the configured bounds.
    package var wrongClocks: UInt64 = 0
    /// Detected clock deviations that were compared with the real clocks.
    package var checkedClockEvidence: UInt64 = 0
    /// Longest time in milliseconds during which a leader with a wrong clock was required to step down.
    package var driftingLeaderWatchTime: UInt64 = 0
    /// Overlapping holds that a wrong clock explains.
    package var excusedOverlaps: UInt64 = 0
    /// Runs that lost a guarantee in a case that the manual lists as not guaranteed.
    package var excusedMistakes: UInt64 = 0
    /// Runs of mistakes that ended with a healthy majority, whose service was checked.
    package var servedMistakes: UInt64 = 0

    /// How often each of ``Property/counters`` was evaluated, by its number.
    package var evaluations = [UInt64](repeating: 0, count: Property.counterCount)
    /// The number of runs with such an evaluation.
    package var evaluatingRuns = [UInt64](repeating: 0, count: Property.counterCount)

    /// Creates empty statistics.
    package init() {}

    /// Adds the statistics of another run.
    package mutating func add(_ other: RunStatistics) {
        simulatedMilliseconds += other.simulatedMilliseconds
        evaluations = zip(evaluations, other.evaluations).map(+)
        evaluatingRuns = zip(evaluatingRuns, other.evaluatingRuns).map(+)
        events += other.events
        packets += other.packets
        lostPackets += other.lostPackets
        shortWrites += other.shortWrites
        overflows += other.overflows
        faults += other.faults
        elections += other.elections
        entries += other.entries
        tenures += other.tenures
        expirations += other.expirations
        acceptedWrites += other.acceptedWrites
        rejectedStaleWrites += other.rejectedStaleWrites
        reads += other.reads
        watchEvents += other.watchEvents
        watchResyncs += other.watchResyncs
        httpTenures += other.httpTenures
        retries += other.retries
        clientStops += other.clientStops
        delayedReleases += other.delayedReleases
        failedReleases += other.failedReleases
        durabilityChecks += other.durabilityChecks
        checkedOperations += other.checkedOperations
        undecidedNames += other.undecidedNames
        sharedNames += other.sharedNames
        queuedGrants += other.queuedGrants
        expirationWatchTime += other.expirationWatchTime
        checkedExpirations += other.checkedExpirations
        termWatchTime += other.termWatchTime
        recoveryTimes += other.recoveryTimes
        memberships += other.memberships
        snapshots += other.snapshots
        comparedSnapshots += other.comparedSnapshots
        backups += other.backups
        saves += other.saves
        comparedStarts += other.comparedStarts
        diskFailures += other.diskFailures
        detectedDamage += other.detectedDamage
        wrongClocks += other.wrongClocks
        checkedClockEvidence += other.checkedClockEvidence
        driftingLeaderWatchTime = max(driftingLeaderWatchTime, other.driftingLeaderWatchTime)
        excusedOverlaps += other.excusedOverlaps
        excusedMistakes += other.excusedMistakes
        servedMistakes += other.servedMistakes
    }
}
