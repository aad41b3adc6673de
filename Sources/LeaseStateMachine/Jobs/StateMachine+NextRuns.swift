internal import LeaseModel
internal import LeaseholdBase

/// When the next run of a job is due. Clients compute that, because they have the zone data of their scheduler.
struct NextRun: Sendable {
    /// How late a run may be requested before its job is missed.
    static let allowedDelay = Nanoseconds.seconds(15 * 60)
    /// How long a job whose run is due cannot be evicted, so that somebody can see its alert.
    static let retention = Nanoseconds.seconds(86_400)

    let dueAt: LogTime
    /// See ``NextRunView/dueAt``.
    let dueAtWallTime: WallTime
    /// The hash of the occurrence whose request has stated the time.
    let occurrenceHash: UInt64

    func isStated(by occurrence: RawSpan) -> Bool { occurrenceHash == Job.Ledger.hash(of: occurrence) }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: dueAt.rawValue, dueAtWallTime.rawValue)
        bytes.append(uint64: occurrenceHash)
    }
}

/// The next runs of jobs. They raise alerts, but never refuse or skip a run.
extension StateMachine {
    /// Records the next run that an acquire states, even if the acquire was refused. The latest request wins.
    /// - Parameter nextRunIn: See ``Command/nextRunIn``.
    mutating func recordNextRun(
        in nextRunIn: Nanoseconds?, of command: borrowing AcquireView, by identity: RawSpan, outcome: Outcome
    ) {
        guard let terms = termsForNextRun(of: command), terms.period > .zero else { return }
        let known = jobStore.job(named: command.name)
        guard let nextRunIn else {
            // The job has another kind of schedule now, unless an old client or gateway asks for the same occurrence.
            guard terms.isScheduled, var job = known, job.nextRun?.isStated(by: command.occurrence) == false else {
                return
            }
            marks.hit(.nextRunCleared)
            job.nextRun = nil
            return store(rescheduled: job)
        }
        // Only an acquire that has created a claim has made room for a new job.
        let hasRoom = if case .acquired = outcome { true } else { false }
        guard known != nil || hasRoom else { return }
        // This run has waited beyond its successor's time. It knows nothing of what that successor has stated since.
        if nextRunIn == .zero, let stated = known?.nextRun, stated.dueAt > logTime { return }
        var job =
            known
            ?? Job(
                name: command.name.array, owner: identity.array, period: terms.period, awaitedSince: logTime,
                lastRunAt: logTime)
        if job.ledger == nil { job.beginLedger() }
        marks.hit(.nextRunStated)
        job.nextRun = NextRun(
            dueAt: logTime + nextRunIn, dueAtWallTime: WallTime(wallTime.rawValue &+ UInt64(nextRunIn.rawValue)),
            occurrenceHash: Job.Ledger.hash(of: command.occurrence))
        store(rescheduled: job)
    }

    private mutating func store(rescheduled job: Job) {
        claimStore.work += Work.jobRun
        jobStore.store(job)
    }

    /// Whether the latest run of a job has not started, and no run holds its lease or waits for it.
    func isMissed(_ name: RawSpan, _ deadlines: JobDeadlines) -> Bool {
        deadlines.isMissed(at: logTime, wallTime) && !hasLiveHoldingRun(ofLeaseNamed: name)
            && !hasLiveWaitingRun(ofLeaseNamed: name)
    }

    func hasLiveHoldingRun(ofLeaseNamed name: RawSpan) -> Bool {
        guard let lease = claimStore.lease(named: name) else { return false }
        let holder = claimStore.leases[lease].holders.first
        return holder != .none && isLiveRun(holder)
    }

    /// - Complexity: O(waiters before the first run).
    private func hasLiveWaitingRun(ofLeaseNamed name: RawSpan) -> Bool {
        guard let lease = claimStore.lease(named: name) else { return false }
        var waiter = claimStore[.waiting, lease].first
        while waiter != .none, !isLiveRun(waiter) { waiter = claimStore.claims[waiter].next }
        return waiter != .none
    }

    /// Whether a claim is the run of a job that has not expired, and is not from before a restore.
    func isLiveRun(_ slot: ClaimSlot) -> Bool {
        let claim = claimStore.claims[slot]
        return claimStore.details(ofClaim: slot).isRun && claim.deadline > logTime && !isRestored(claim.id)
    }
}
