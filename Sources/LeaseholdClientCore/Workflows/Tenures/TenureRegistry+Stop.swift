package import LeaseholdBase

/// The steps by which a client stops.
extension TenureRegistry {
    /// Begins to stop the client: stops all acquires, and asks the work under each tenure to stop.
    /// - Returns: What the driver does with each tenure, such as cancelling its work, or finishing and releasing it.
    ///   Dropped leases, and those of hung or overdue work, are omitted, because their work may still run.
    package mutating func stop(
        _ core: inout ClientCore, now: MonotonicTime
    ) -> [(tenure: Tenure, action: TenureValidity.StopAction)] {
        isStopping = true
        core.stopAcquiring(now: now)
        // The client does not wait for leases that are lost.
        for request in lateReleases { core.abandon(request, now: now) }
        lateReleases = []
        unawaitedLeases = all.filter { !$0.isAwaited }.map { $0.lease }
        return all.filter { $0.isAwaited }.map { tenure in
            let action = tenure.withValidity { validity, now in validity.stopForClose(now: now) }
            if action == .leaveToExpire {
                core.limitRenewal(of: tenure.lease, until: now, now: now)
                unawaitedLeases.append(tenure.lease)
            }
            updateWorkDeadline(of: tenure, &core, now: now)
            return (tenure, action)
        }
    }

    /// Sends queued releases while the core has room for them.
    @discardableResult
    package mutating func sendQueuedReleases(_ core: inout ClientCore, now: MonotonicTime) -> [SentRelease] {
        var sent: [SentRelease] = []
        // If the core has no room for a release, the call puts it back and returns nil, which ends the loop.
        while let tenure = queuedReleases.popLast(), let release = releaseUnawaited(tenure, &core, now: now) {
            sent.append(release)
        }
        return sent
    }

    /// The latest time until which work may still run in a stopping client. This is the end of the last lease, not
    /// counting leases that the client does not wait for, or whose release is queued.
    /// - Complexity: O(leases)
    package var lastWorkDeadline: MonotonicTime {
        let queued = Set(queuedReleases.map { $0.lease.slot })
        var last = MonotonicTime.zero
        for case .some(let tenure) in tenures where tenure.isAwaited && !queued.contains(tenure.lease.slot) {
            last = Swift.max(last, tenure.withValidity { validity, _ in validity.heldUntil })
        }
        return last
    }

    /// Whether the client has nothing left to send or to wait for.
    package func isDone(_ core: borrowing ClientCore) -> Bool {
        guard queuedReleases.isEmpty, core.requestsInFlight == 0 else { return false }
        var remainingCount = core.managedLeaseCount
        for lease in unawaitedLeases where core.lease(lease) != nil { remainingCount -= 1 }
        return remainingCount == 0
    }

    /// Ends the wait of a stopping client. Work that still runs is overdue from now on, and dropped leases expire.
    /// - Returns: The tenures whose work has become overdue. The driver treats them as after ``takeOverruns(_:now:)``.
    package mutating func close(_ core: inout ClientCore, now: MonotonicTime) -> [Tenure] {
        var overdue: [Tenure] = []
        for tenure in all {
            if tenure.withValidity({ validity, _ in validity.isDropped }) {
                core.limitRenewal(of: tenure.lease, until: now, now: now)
            }
            guard tenure.withValidity({ validity, now in validity.markOverdueAtClose(now: now) }) else { continue }
            overdue.append(tenure)
            unawaitedLeases.append(tenure.lease)
            updateWorkDeadline(of: tenure, &core, now: now)
        }
        return overdue
    }

    /// Whether a closed client must keep running: for the lease of overdue work, or for a lease without a scope that the
    /// program can still save under or release.
    package var hasLeasesInUse: Bool {
        unawaitedLeases.contains { lease in
            self[lease]?.withValidity { validity, _ in
                (validity.overdue != nil || validity.isLeftAtClose) && !validity.isHung && !validity.isDropped
            } ?? false
        }
    }

    /// Fails all releases that were not answered, after the core was shut down. Returns the tenures that are still
    /// held, which the driver finishes.
    package mutating func shutDown() -> [Tenure] {
        for case .some(let release) in releases { recordFailure(of: release, .unknown) }
        for tenure in queuedReleases { recordFailure(of: tenure, .neverSent) }
        defer { (tenures, releases, queuedReleases) = ([], [], []) }
        return all
    }
}

extension ManagedTenure {
    /// Whether a stopping client waits for the release of this tenure.
    var isAwaited: Bool {
        withValidity { validity, _ in
            !validity.isDropped && !validity.isLeftAtClose && !validity.isHung && validity.overdue == nil
        }
    }
}
