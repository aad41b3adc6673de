import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Work under leases, as in the SDK: the core reports changes, the work checks its lease, and the same
/// ``TenureRegistry`` and ``TenureValidity`` decide in between. Work runs on threads of its own and may look at the
/// clock in the middle of a turn of the core.
extension SimulatedClient {
    /// Some work needs longer than this to stop.
    private static var workGrace: Nanoseconds { .milliseconds(600) }

    /// A tenure that the core renews, with the work that it protects.
    final class SimulatedTenure: ManagedTenure {
        let lease: LeaseHandle
        let details: HeldLease
        /// Decides whether the work may continue, with the SDK's own code.
        var validity: TenureValidity
        /// When the work ends and the lease is released.
        var releaseAt = MonotonicTime.never
        /// When the work stalls. After that it neither checks its lease nor reports progress.
        var workStallsAt = MonotonicTime.never
        /// When the client has begun its orderly stop.
        var askedToStopAt = MonotonicTime.never
        /// When the work began, or last checked its lease with success.
        var progressedAt = MonotonicTime.zero
        /// True if the work has to succeed only once for its occurrence.
        var isJobRun = false
        /// Whether the lease has unlimited capacity. Only such a claim may be resumed after its loss.
        var isRegistration = false
        /// Whether the work has noticed that it should stop.
        var isCancelled = false
        var hasAttemptedTransfer = false
        /// True while a transfer is in flight. The client does not consider itself the holder then.
        var isTransferring = false
        var random: RandomSource
        private let clock: () -> MonotonicTime

        init(
            _ lease: LeaseHandle, _ facts: HeldLease, _ holding: TenureValidity, _ random: RandomSource,
            clock: @escaping () -> MonotonicTime
        ) {
            (self.lease, self.details, self.validity, self.random, self.clock) = (lease, facts, holding, random, clock)
        }

        var name: String { details.name }
        var token: FencingToken { details.token }
        var claim: ClaimReference { ClaimReference(id: details.claim, name: details.name) }

        func withValidity<Answer>(_ body: (inout TenureValidity, MonotonicTime) -> Answer) -> Answer {
            body(&validity, clock())
        }
    }

    /// A lease that the client considers itself the holder of, for traces.
    struct HeldLeaseName: Hashable {
        var name: String
        var token: FencingToken
        /// On the client's clock.
        var validUntil: MonotonicTime
    }

    var holdings: [HeldLeaseName] {
        heldTenures.filter { !$0.isTransferring }.map {
            HeldLeaseName(name: $0.name, token: $0.token, validUntil: $0.validity.heldUntil)
        }
            + manualClaims.map {
                HeldLeaseName(name: $0.claim.name, token: $0.token, validUntil: $0.validity.heldUntil)
            }
    }

    /// The current reading of the client's steady clock.
    func steadyNow(_ world: World) -> MonotonicTime { reading(at: world.now).monotonic }

    /// Starts work under a lease. Returns false if the lease is useless by now.
    /// - Parameter isOfWorker: Whether the work runs until the worker of a partition group stops it.
    func beginTenure(
        _ lease: LeaseHandle, _ facts: HeldLease, from acquire: Acquire?, isOfWorker: Bool, _ world: World
    ) -> Bool {
        let holdsUntilStopped = holdsUntilStopped || isOfWorker
        tenureCount += 1
        var random = randomSource(.tenure, tenureCount)
        let now = steadyNow(world)
        let releaseAt = now + random.duration(in: workload.hold)
        // Some work must report progress. Some of that stalls, and some other work too.
        let checkpoint: Nanoseconds? =
            random.chance(1, in: 3) ? random.duration(in: .milliseconds(100)...(.seconds(2))) : nil
        let hangs = random.chance(1, in: 6) ? random.duration(in: .zero...workload.hold.upperBound) : nil
        let holding = TenureValidity(
            heldUntil: facts.heldUntil, progressTimeout: holdsUntilStopped ? nil : checkpoint,
            isScoped: random.chance(1, in: 2) || holdsUntilStopped, now: now)
        let tenure = SimulatedTenure(lease, facts, holding, random) { [unowned self, unowned world] in steadyNow(world)
        }
        tenure.progressedAt = now
        tenure.isJobRun = acquire?.job != nil
        tenure.isRegistration = acquire?.capacity == Limits.unlimited
        tenure.hasAttemptedTransfer = isOfWorker
        if !holdsUntilStopped {
            tenure.validity.limitWork(grace: Self.workGrace, progressTimeout: checkpoint, now: now)
            tenure.validity.finishesInGrace = tenure.random.chance(1, in: 2)
        }
        // Stalled work does not end by itself.
        if !holdsUntilStopped, hangs == nil || checkpoint == nil { tenure.releaseAt = releaseAt }
        if !holdsUntilStopped, let hangs { tenure.workStallsAt = now + hangs }
        tenureOutcomes.recordStart(facts.claim)
        let isOfUse = core?.mutate { core in tenureManager.add(tenure, isAbandoned: false, &core, now: turn.now) }
        guard isOfUse == true else {
            _ = tenure.validity.finish(.released, isReleased: true)
            releaseInBackground(tenure, world, turn.now)
            rememberEndedClaim(tenure.claim)
            return false
        }
        heldTenures.append(tenure)
        scheduleWorkStep(tenure, after: .milliseconds(1), world)
        return true
    }

    /// Handles a change of a lease that the core reports.
    func handleLeaseState(_ lease: LeaseHandle, _ state: LeaseState, _ world: World) {
        let now = steadyNow(world)
        // The cluster must not end a lease while it is valid by the client's clock (property 12).
        var isTakenAway = state.isEndedByCluster
        if let tenure = heldTenures.first(where: { $0.lease == lease }) {
            recordNotification(state, of: tenure, world, now)
            if case .lost = state, case .ended = tenure.validity.status(now: now) { isTakenAway = false }
        }
        let change = core?.mutate { core in tenureManager.handleChange(of: lease, to: state, &core, now: turn.now) }
        guard let (tenure, transition) = change ?? nil else { return }
        switch transition {
        case .atRisk: break
        case .renewed, .ending, .endingLater:
            tenure.isTransferring = false
            world.exclusion.recordExtension(
                tenure.name, tenure.token, of: processIndex, label,
                until: trueTime(of: tenure.validity.heldUntil, world),
                capacity: world.checks.claims.capacity(of: tenure.token, tenure.name), &world.findings)
            // A grace period is not a renewal.
            if tenure.validity.pendingEndReason == nil { checkWorkLimit(tenure, world) }
            if isClosed, tenure.validity.overdue != nil { counters.renewedAfterClose += 1 }
        case .expired:
            if endTenure(tenure, .expiredLocally, isRevoked: false, world) { counters.renewedAfterExpiration += 1 }
        case .lost(let reason):
            let wasHeld = endTenure(tenure, reason, isRevoked: isTakenAway, world)
            if wasHeld, reason == .hung { counters.lostToStalledWork += 1 }
        }
    }

    /// Interrupts work at the end of its grace, and ends the tenures whose work hangs. Their leases expire.
    func handleOverruns(_ world: World, _ now: MonotonicTime) {
        let overruns = core?.mutate { core in tenureManager.takeOverruns(&core, now: now) } ?? []
        for (tenure, overrun) in overruns {
            switch overrun {
            case .interrupted, .revocationGraceEnded, .addedTimeEnded: cancelWork(tenure, world)
            case .overdue: checkOverdue(tenure, world)
            case .stillOverdue: break
            case .hung:
                checkHang(tenure, world)
                if endTenure(tenure, .hung, isRevoked: false, world) { counters.lostToStalledWork += 1 }
            }
        }
    }

    /// Only its progress timeout gives up on running work. Otherwise the work would run beside the next holder.
    private func checkHang(_ tenure: SimulatedTenure, _ world: World) {
        let now = steadyNow(world)
        if let timeout = tenure.validity.progressTimeout, now >= tenure.progressedAt + timeout { return }
        world.violate(
            .mutualExclusion, by: label, "has given up \(tenure.name) as hung at \(seconds(now)) of its clock",
            "its work still runs, and has missed no progress timeout since \(seconds(tenure.progressedAt))")
    }

    /// Work with a grace is overdue no earlier than a second after the end of that grace.
    private func checkOverdue(_ tenure: SimulatedTenure, _ world: World) {
        let now = steadyNow(world)
        guard tenure.validity.finishesInGrace else { return }
        guard now < tenure.askedToStopAt + Self.workGrace + .seconds(1) else { return }
        world.violate(
            .abandonedLeasesBecomeFree, by: label,
            "counts the work under \(tenure.name) as overdue at \(seconds(now)) of its clock",
            "its work was asked to stop at \(seconds(tenure.askedToStopAt)), with a grace of \(Self.workGrace)")
    }

    /// Ends a tenure on the client's side. Returns false if it had ended before.
    @discardableResult
    func endTenure(_ tenure: SimulatedTenure, _ reason: LossReason, isRevoked: Bool, _ world: World) -> Bool {
        guard let position = heldTenures.firstIndex(where: { $0 === tenure }) else { return false }
        heldTenures.remove(at: position)
        if partitions.worker != nil { world.scheduleTurn(self) }
        _ = tenure.validity.finish(reason, isReleased: reason == .released)
        if acceptsNewWork, tenure.random.chance(1, in: 2) {
            let at = steadyNow(world) + tenure.random.duration(in: .milliseconds(10)...(.seconds(6)))
            lateWrites.append((tenure.name, tenure.token, at))
        }
        if reason != .released {
            counters.lost += 1
            tenureOutcomes.recordEnd(tenure.details.claim)
            if reason.isLocalExpiration, tenure.isRegistration {
                lapsedRegistrations.append(tenure.details)
                if lapsedRegistrations.count > 4 { lapsedRegistrations.removeFirst() }
            }
        }
        rememberEndedClaim(tenure.claim)
        world.exclusion.recordEnd(
            tenure.name, tenure.token, of: processIndex, label, isRevoked: isRevoked, &world.findings)
        return true
    }

    /// Releases a lease after its work has ended. From now on the client does not consider itself the holder.
    func release(_ tenure: SimulatedTenure, _ world: World, _ now: MonotonicTime) {
        // A lease that was lost before the work ended is released nevertheless, as in `withLease`.
        endTenure(tenure, .released, isRevoked: false, world)
        let claim = tenure.details.claim
        // Some work fails, so that another client has to repeat it.
        var period = randomSource(.period, claim.rawValue << 32)
        if tenure.isJobRun, period.chance(2, in: 3) { tenure.validity.recordsSuccess = true }
        let input: Operation.Input =
            tenure.validity.recordsSuccess ? .complete(tenure.claim) : .release(tenure.claim)
        let request = submitRecorded(input, .release(claim, isAwaited: true), world) {
            core throws(SubmissionError) in
            try tenureManager.release(tenure, timeout: nil, &core, now: now)
        }
        if request == nil { recordReleaseFailure(claim) }
        processEffects(world, now)
    }

    // MARK: Work

    /// Schedules the next step of the work.
    private func scheduleWorkStep(_ tenure: SimulatedTenure, after delay: Nanoseconds, _ world: World) {
        let expectedStartCount = startCount
        world.schedule(after: delay) { [unowned self, unowned world] in
            guard isUp, self.startCount == expectedStartCount else { return }
            performWorkStep(tenure, world)
        }
    }

    /// One step of the work: it checks its lease, reports progress and accesses the resource.
    private func performWorkStep(_ tenure: SimulatedTenure, _ world: World) {
        guard heldTenures.contains(where: { $0 === tenure }) else { return }
        guard !isPaused(at: world.now) else {
            return scheduleWorkStep(tenure, after: Nanoseconds(Int64(pausedUntil - world.now) + 1), world)
        }
        let now = steadyNow(world)
        guard now < tenure.workStallsAt else { return }
        // The work starts. The client may be stopping already.
        if tenure.validity.isScoped, !tenure.validity.isWorking, tenure.validity.beginWork(now: now) {
            cancelWork(tenure, world)
        }
        let (status, mustNotify) = tenure.validity.recordCheck(now: now)
        // The work sees that its lease has ended and stops. The core finds out by itself.
        guard case .held = status else {
            // Work that has outlasted its grace may still write once, so its lease must be held.
            if tenure.validity.beginLateSave(now: now) {
                accessResource(tenure.name, tenure.token, isHeld: true, world)
            }
            return
        }
        tenure.progressedAt = now
        if mustNotify {
            tenuresWithProgress.append(tenure)
            world.scheduleTurn(self)
        }
        accessResource(tenure.name, tenure.token, isHeld: true, world)
        let interval = tenure.validity.progressTimeout.map { max($0 / 3, .milliseconds(20)) } ?? .milliseconds(500)
        scheduleWorkStep(tenure, after: tenure.random.duration(in: .milliseconds(1)...interval), world)
    }

    /// Tells work to stop. It ends after a while, unless it has stalled.
    func cancelWork(_ tenure: SimulatedTenure, _ world: World) {
        let now = steadyNow(world)
        guard now < tenure.workStallsAt else { return }
        if tenure.isCancelled { return }
        tenure.isCancelled = true
        // Some work is in a long step, which outlasts its grace and often its TTL.
        if !holdsUntilStopped, tenure.random.chance(1, in: 3) {
            tenure.releaseAt = now + tenure.random.duration(in: .seconds(1)...(.seconds(6)))
        } else {
            tenure.releaseAt = min(tenure.releaseAt, now + tenure.random.duration(in: .zero...(.milliseconds(800))))
        }
        world.scheduleTurn(self)
    }

    /// Stalled work does not keep its lease (trap 52): a renewal extends the lease by no more than its TTL beyond the
    /// time covered by the last progress report.
    private func checkWorkLimit(_ tenure: SimulatedTenure, _ world: World) {
        guard let limit = tenure.validity.renewalLimit, tenure.validity.heldUntil > limit + tenure.details.ttl else {
            return
        }
        world.violate(
            .abandonedLeasesBecomeFree, by: label,
            "holds \(tenure.name) with token \(tenure.token) until \(seconds(tenure.validity.heldUntil)) of its clock",
            "its work was last active at \(seconds(limit)) including the TTL of \(tenure.details.ttl)")
    }
}

extension LeaseState {
    /// True if the cluster has ended the claim.
    fileprivate var isEndedByCluster: Bool {
        switch self {
        case .lost(.expired), .lost(.claimUnknown), .lost(.revoked): true
        default: false
        }
    }
}
