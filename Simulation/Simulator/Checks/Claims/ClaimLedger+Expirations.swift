import LeaseModel
import LeaseholdBase

/// Checks that abandoned claims end in time, and that waiters are then granted (property 16).
extension ClaimLedger {
    /// Reports claims that should have ended, and waiters that should have been granted. Called while a majority is
    /// healthy.
    ///
    /// The log clock has to reach the deadline, starting from the last renewal or from the moment at which the majority
    /// became healthy. It stands still until a leader is elected (`electionAllowance`). Each new leader continues at
    /// the time of its last entry, which loses up to one pulse and the duration of the election
    /// (`leaderChangeAllowance`). Otherwise the clock is at most ρ too slow. The pulse that is then due must be
    /// committed within `commitAllowance`.
    ///
    /// - Parameters:
    ///   - since: True time since which a majority has been healthy without interruption.
    ///   - logTimeThen: Log time of the last committed entry at that moment.
    ///   - changes: Number of leaders elected since a given true time.
    func checkExpirationDelays(
        healthySince: UInt64, logTimeAtStart: UInt64, bounds: DelayBounds, _ findings: inout Findings,
        leaderChanges: (UInt64) -> UInt64
    ) {
        let time = HealthyPeriod(since: healthySince, logTimeAtStart: logTimeAtStart, bounds: bounds)
        if healthyPeriod != time { pendingDeadlines.removeAll() }
        healthyPeriod = time
        let open = pendingDeadlines.count
        pendingDeadlines.removeAll { $0 < findings.now }
        if pendingDeadlines.count < open { findings.countEvaluation(of: .abandonedLeasesBecomeFree) }
        checkedExpirations += UInt64(open - pendingDeadlines.count)
        for leaseIndex in leases.indices {
            for tracked in leases[leaseIndex].claims {
                let limit = latestEnd(of: tracked, in: time)
                guard findings.now > limit else { continue }
                let changes = leaderChanges(max(healthySince, tracked.renewedAt))
                let due = limit + changes * bounds.leaderChangeAllowance
                guard findings.now > due else { continue }
                findings.add(
                    .abandonedLeasesBecomeFree, by: "claim \(tracked.claim)",
                    "still \(tracked.isWaiting ? "waits for" : "holds") \(leases[leaseIndex].name)",
                    "it was last renewed at \(seconds(tracked.renewedAt)) with a TTL of "
                        + "\(seconds(tracked.ttl)), and a majority is "
                        + "healthy since \(seconds(healthySince)) with \(changes) elections, so it had to "
                        + "end by \(seconds(due))"
                )
            }
            checkQueueHead(leaseIndex, healthySince: healthySince, bounds, &findings, leaderChanges: leaderChanges)
        }
    }

    /// Reports a first waiter that is not granted although a slot is free.
    private func checkQueueHead(
        _ leaseIndex: Int, healthySince: UInt64, _ bounds: DelayBounds, _ findings: inout Findings,
        leaderChanges: (UInt64) -> UInt64
    ) {
        let lease = leases[leaseIndex]
        let waiting = lease.claims.first { $0.isWaiting && $0.endsAt > logTime }
        let taken = waiting == nil ? [] : lease.takenSlots(at: logTime)
        guard let waiting, !waiting.hasBudget, taken.count < Int(taken.reduce(waiting.capacity, min)),
            !isPaused(lease.name)
        else {
            leases[leaseIndex].grantableSince = nil
            return
        }
        let openSince = lease.grantableSince ?? findings.now
        leases[leaseIndex].grantableSince = openSince
        let start = max(openSince, healthySince)
        let limit = start + bounds.electionAllowance + bounds.commitAllowance
        guard findings.now > limit else { return }
        let due = limit + leaderChanges(start) * bounds.leaderChangeAllowance
        guard findings.now > due else { return }
        findings.add(
            .abandonedLeasesBecomeFree, by: "claim \(waiting.claim)", "still waits for \(lease.name)",
            "the capacities allow more than \(taken.count) taken slots since \(seconds(openSince)), so it had to be "
                + "granted by \(seconds(due))"
        )
    }

    /// Called when no majority is healthy any more: nothing has to happen in time.
    func stopDelayChecks() {
        healthyPeriod = nil
        pendingDeadlines.removeAll()
    }

    /// The latest true time at which a claim may end if nobody renews it, not counting leader changes.
    func latestEnd(of tracked: TrackedClaim, in time: HealthyPeriod) -> UInt64 {
        let isRenewedSince = tracked.renewedAt >= time.since
        let start = isRenewedSince ? tracked.renewedAt : time.since
        let clock = isRenewedSince ? tracked.renewedAtLogTime : time.logTimeAtStart
        let left = tracked.endsAt > clock ? tracked.endsAt - clock : 0
        // A client that renewed after this allowance has already found a leader.
        let settling =
            tracked.renewedAt >= time.since + time.bounds.electionAllowance ? 0 : time.bounds.electionAllowance
        return start + left + left / 1_000_000 * 2 * Self.maxDriftPPM + settling + time.bounds.commitAllowance
    }

    /// A period in which a majority is healthy without interruption.
    struct HealthyPeriod: Hashable {
        /// True time of its start.
        var since: UInt64
        /// Log time of the last committed entry at the start.
        var logTimeAtStart: UInt64
        var bounds: DelayBounds
    }

    /// Time limits that do not depend on log time, in nanoseconds.
    struct DelayBounds: Hashable {
        /// To elect a leader once a majority is healthy.
        var electionAllowance: UInt64 = 6_000_000_000
        /// Per leader change: one pulse and one election.
        var leaderChangeAllowance: UInt64 = 3_500_000_000
        /// To commit and apply a pulse once it is due.
        var commitAllowance: UInt64 = 1_000_000_000

        /// Nodes in distant regions need some election timeouts and round trips more. A member of the majority may
        /// first need a snapshot.
        init(_ plan: Plan? = nil, snapshotBytes: Int = 0) {
            if let plan { electionAllowance += UInt64(plan.transferTime(snapshotBytes: snapshotBytes).rawValue) }
            guard let plan, let distance = plan.network.distance else { return }
            let (timeout, roundTrip) = (
                UInt64(plan.process.longestElectionTimeout) * 1_000_000, UInt64(max(0, distance)) * 2_000
            )
            electionAllowance += 4 * timeout
            leaderChangeAllowance += 4 * timeout
            commitAllowance += 4 * roundTrip
        }
    }
}
