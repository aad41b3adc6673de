/// The minimum activity of a meaningful run (property 26).
extension RunStatistics {
    /// Descriptions of what happened too rarely, or an empty array.
    ///
    /// Every run must elect a leader and grant a lease. In a run of at least a minute with many tenures, some leases
    /// must expire, and some writes with old tokens must be refused. Other requirements depend on the profile and the
    /// plan: retries and lost packets if the network fails, restarts if nodes stop, failed disk operations, detected
    /// damage, wrong clocks. Without faults, claims and terms must have been checked most of the time. Short or gentle
    /// runs are exempt, because they may miss each of these by chance.
    package func missing(in plan: Plan) -> [String] {
        var missingItems: [String] = []
        if elections == 0 { missingItems.append("elections") }
        if plan.clients > 0, tenures == 0 { missingItems.append("tenures") }
        if let failover = plan.failover, plan.faultDuration >= failover.settledAt {
            if tenures < failover.clients { missingItems.append("lease for every client") }
            if elections <= plan.faults.count(where: \.stopsProcesses) {
                missingItems.append("election for every kill")
            }
        }
        guard plan.faultDuration >= 60_000, plan.clients > 1 else { return missingItems }
        if tenures >= 100 {
            // In some plans, hardly any client fails.
            if expirations == 0, tenures >= 500 { missingItems.append("expirations") }
            // Only exclusive holders write.
            let isExclusive =
                plan.work.contention.map { $0.mixedCapacities == nil && $0.capacities.allSatisfy { $0 == 1 } } ?? true
            if rejectedStaleWrites == 0, isExclusive { missingItems.append("rejected stale writes") }
        }
        func planned(_ isCounted: (FaultKind) -> Bool) -> Int { plan.faults.count { isCounted($0.kind) } }
        // A single node loses a request only if it fails just then. Beside HTTP clients, native ones send few requests.
        let expectsRetries = (plan.founders ?? plan.nodes) > 1 && plan.http == nil
        let disruptions = planned { ["packets", "partitions", "crashes"].contains($0.category) }
        let lossy = plan.faults.count { $0.losesPackets }
        let expected: [(isEnough: Bool, seen: UInt64, what: String)] = [
            (disruptions >= 40 && expectsRetries, retries, "retries"),
            (lossy >= 10, lostPackets, "lost packets"),
            (planned { [.crash, .powerLoss, .gracefulStop].contains($0) } >= 10, comparedStarts, "compared restarts"),
            (planned { [.writeError, .syncError].contains($0) } >= 20, diskFailures, "disk errors"),
            (planned(\.violatesClockAssumptions) >= 10, wrongClocks, "wrong clocks"),
            (plan.http?.checksProgress == true, httpTenures, "tenures of HTTP clients"),
            (plan.profile == .quiet, termWatchTime / UInt64(plan.faultDuration / 2), "time with checked terms"),
            (plan.profile == .quiet && expirations >= 10, checkedExpirations, "checked expirations"),
            (plan.profile == .quiet && tenures >= 50, expirationWatchTime, "time with checked expirations"),
        ]
        missingItems += expected.filter { $0.isEnough && $0.seen == 0 }.map(\.what)
        return missingItems
    }

    /// Whether leases expired, but none of them while the deadline was checked. Then the run cannot show that leases
    /// expire in time.
    package var lacksCheckedExpirations: Bool { expirations > 0 && checkedExpirations == 0 }

    /// Among this many expirations, at least one is expected to be checked.
    package static let minExpirations: UInt64 = 100

    /// Descriptions of what happened too rarely in many runs of all profiles together.
    package func missing(overall seeds: Int) -> [String] {
        guard seeds >= Self.minSeeds else { return [] }
        let tenth = simulatedMilliseconds / 10
        let expected: [(isThere: Bool, what: String)] = [
            (expirationWatchTime >= tenth, "time with checked expirations"),
            (termWatchTime >= tenth, "time with checked terms"),
            (comparedStarts > 0, "compared restarts"),
            (diskFailures > 0, "disk errors"),
            (detectedDamage > 0, "detected damage"),
            (excusedOverlaps > 0, "overlapping holds because of a wrong clock"),
            (rejectedStaleWrites > 0, "rejected stale writes"),
            (queuedGrants > 0, "grants to waiting clients"),
            (watchEvents > 0, "watch events"),
            (watchResyncs > 0, "resynchronized watches"),
        ]
        return expected.filter { !$0.isThere }.map(\.what)
    }

    /// From this number of seeds on, every kind of event is expected.
    package static let minSeeds = 1_000
}
