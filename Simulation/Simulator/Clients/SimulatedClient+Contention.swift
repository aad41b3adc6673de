import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Waiting, shared leases, transfers and administration. Each uses random choices of its own, so that switching one off
/// leaves the rest of the client's work unchanged.
extension SimulatedClient {
    /// Adds options for waiting, capacity, lock-delay, job and budget.
    func addContention(to acquire: Acquire, _ world: World) -> Acquire {
        guard let contention = workload.contention else { return acquire }
        var acquire = acquire
        var random = randomSource(.contention, operationCount)
        let waits = random.below(100) < UInt64(contention.waits)
        let (waitsForever, time) = (
            random.chance(1, in: 2),
            random.duration(in: .milliseconds(1)...(.milliseconds(Int64(contention.waitAtMost))))
        )
        let isDelayed = random.below(100) < UInt64(contention.lockDelays)
        let delay = random.duration(in: .zero...(.milliseconds(Int64(contention.lockDelayAtMost))))
        // Occasionally the client assumes another capacity. The cluster refuses that while a service has members.
        let (isMistaken, other) = (random.chance(1, in: 40), UInt32(1 + random.below(3)))
        acquire.capacity = isMistaken ? other : workload.capacity(of: acquire.name)
        var mixture = randomSource(.contention, operationCount | 1 << 40)
        if acquire.capacity != Limits.unlimited, mixture.below(100) < UInt64(contention.mixedCapacities ?? 0) {
            let capacities = ContentionPlan.capacitiesToMix
            acquire.capacity = capacities[Int(mixture.below(UInt64(capacities.count)))]
        }
        if waits { acquire.wait = waitsForever ? .forever : .upTo(time) }
        // Programs wait with at most 15 s, which simulated TTLs do not exceed.
        var shortening = randomSource(.contention, operationCount | 1 << 41)
        if waits, shortening.chance(1, in: 3) { acquire.waitingTTL = shortening.duration(in: workload.ttl) }
        if isDelayed { acquire.lockDelay = delay }
        if acquire.capacity == 1 { acquire.job = drawJob(world) }
        if random.below(100) < UInt64(contention.budgets) { acquire.budget = budget(for: acquire.name, &random, world) }
        return acquire
    }

    /// A disruption budget for another lease, whose holders count as members of a service.
    private func budget(for name: String, _ random: inout RandomSource, _ world: World) -> BudgetRule? {
        let service = "name-\(random.below(UInt64(workload.names)))"
        let amounts: [BudgetRule.Amount] = [
            .count(UInt32(1 + random.below(3))), .percentage(UInt8(1 + random.below(99))),
        ]
        let amount = amounts[Int(random.below(2))]
        let isOfTheDown = random.chance(1, in: 2)
        let members = world.checks.claims.activeClaims.filter { $0.name == service && !$0.tracked.isWaiting }
        let (isNamed, index) = (random.chance(1, in: 2), random.below(UInt64(max(1, members.count))))
        guard service != name else { return nil }
        return BudgetRule(
            of: service, isOfTheDown ? .maxUnavailable(amount) : .minAvailable(amount),
            member: isNamed && !members.isEmpty ? members[Int(index)].tracked.claim : nil)
    }

    /// True if the call is an acquire that waits in the queue.
    func isQueued(_ call: Call) -> Bool { core?.queuePosition(of: call.handle) != nil }

    /// Stops new operations and cancels waiting.
    func stopNewWork(_ world: World) {
        acceptsNewWork = false
        let now = reading(at: world.now).monotonic
        for call in callsInFlight {
            // An acquire without a response may still end up in the queue.
            if case .acquire = call.purpose { core?.abandon(call.handle, now: now) }
        }
        world.scheduleTurn(self)
    }

    // MARK: Transfers

    /// Once the work is done, the client may transfer the lease to a waiter of which it learned elsewhere. Returns
    /// whether it tries to.
    func transferToWaiter(_ tenure: SimulatedTenure, _ world: World, _ now: MonotonicTime) -> Bool {
        guard let contention = workload.contention, !isStopping, !tenure.hasAttemptedTransfer else { return false }
        var random = randomSource(.transfer, tenure.details.claim.rawValue)
        guard random.below(100) < UInt64(contention.transfers) else { return false }
        let waiting = world.checks.claims.waiters(for: tenure.name)
        // Occasionally the client names a waiter that does not exist.
        guard !waiting.isEmpty || random.chance(1, in: 8) else { return false }
        let isMistaken = waiting.isEmpty || random.chance(1, in: 16)
        let successor = isMistaken ? tenure.details.claim : waiting[Int(random.below(UInt64(waiting.count)))]
        tenure.hasAttemptedTransfer = true
        let transfer = LeaseTransfer(claim: tenure.claim, successor: successor)
        let request = submitRecorded(.transfer(transfer), .transfer(tenure.details.claim), world) {
            core throws(SubmissionError) in
            try tenureManager.transfer(tenure, to: successor, timeout: nil, &core, now: now)
        }
        guard request != nil else { return false }
        // From here on the client does not consider itself the holder, unless the transfer fails.
        if case .ended = tenure.validity.status(now: steadyNow(world)) {
            tenure.isTransferring = true
            world.exclusion.recordEnd(
                tenure.name, tenure.token, of: processIndex, label, isRevoked: false, &world.findings)
        }
        tenure.releaseAt = .never
        processEffects(world, now)
        return true
    }

    /// After a failed transfer the work is done nevertheless, so the lease is released.
    func handleTransferResult(_ claim: ClaimID) { heldTenures.first { $0.details.claim == claim }?.releaseAt = .zero }

    // MARK: Administrators

    /// Occasionally ends another client's claim, or changes a quota or a pause. Returns whether it did.
    func performAdministration(_ world: World, _ now: MonotonicTime) -> Bool {
        if changePause(world, now) { return true }
        guard let contention = workload.contention, contention.administrations + contention.quotas > 0 else {
            return false
        }
        var random = randomSource(.administration, operationCount)
        let draw = random.below(1_000)
        if draw >= 1_000 - UInt64(contention.quotas), !world.faultEngine.hasStopped {
            changeQuota(&random, now)
            return true
        }
        guard draw < UInt64(contention.administrations) else { return false }
        // The history contains neither the intruder's claims nor those that were made together with a record.
        let alive = world.checks.claims.activeClaims.filter {
            $0.tracked.identity != Intruder.identity && $0.name.hasPrefix("name-")
        }
        .map { ClaimReference(id: $0.tracked.claim, name: $0.name) }
        let delayed = world.checks.claims.leases.filter { $0.name.hasPrefix("name-") }.flatMap { lease in
            lease.delayedSlots.map { ClaimReference(id: $0.claim, name: lease.name) }
        }
        let blocking = alive + delayed
        let known = blocking.isEmpty || random.chance(1, in: 8) ? endedClaims : blocking
        guard !known.isEmpty else { return false }
        var claim = known[Int(random.below(UInt64(known.count)))]
        if random.chance(1, in: 4) { claim.name = "" }
        let grace = random.duration(in: .zero...(.seconds(8)))
        let ends: [ForcedEndMode] = [.afterGrace(.zero), .now, .afterGrace(grace)]
        let expected = ForcedEnd(
            claim: claim, mode: ends[Int(random.below(3))], by: label,
            note: random.chance(1, in: 2) ? "" : "maintenance \(operationCount)")
        let timeout = random.duration(in: .milliseconds(200)...(.seconds(8)))
        submitRecorded(.forceEnd(expected), .other, world) { core throws(SubmissionError) in
            try core.submit(.forceEnd(expected), timeout: timeout, now: now)
        }
        return true
    }

    /// Every pause ends by itself within seconds, so that a run recovers without an operator.
    private func changePause(_ world: World, _ now: MonotonicTime) -> Bool {
        guard let pauses = workload.contention?.pauses, !world.faultEngine.hasStopped else { return false }
        var random = randomSource(.administration, operationCount | 1 << 40)
        guard random.below(1_000) < UInt64(pauses) else { return false }
        let prefix = ContentionPlan.quotaPrefixes[Int(random.below(UInt64(ContentionPlan.quotaPrefixes.count)))]
        let request = PauseRequest(
            prefix: prefix, duration: random.duration(in: .seconds(1)...(.seconds(4))), by: label, note: "maintenance")
        let resumes = random.chance(1, in: 3)
        submit("\(resumes ? "resume" : "pause") \(prefix)", .settingsChange) { core throws(SubmissionError) in
            try core.submit(resumes ? .resume(prefix: prefix) : .pause(request), timeout: .seconds(5), now: now)
        }
        return true
    }

    private func changeQuota(_ random: inout RandomSource, _ now: MonotonicTime) {
        let prefix = ContentionPlan.quotaPrefixes[Int(random.below(UInt64(ContentionPlan.quotaPrefixes.count)))]
        let claims = random.chance(1, in: 3) ? nil : UInt32(1 + random.below(8))
        let quota = Quota(prefix: prefix, maxClaims: claims)
        submit("quota of \(prefix): \(claims?.description ?? "none")", .settingsChange) {
            core throws(SubmissionError) in
            try core.submit(.quota(quota), timeout: .seconds(5), now: now)
        }
    }
}

extension SimulatedClient.Workload {
    func capacity(of name: String) -> UInt32 {
        guard let contention, name.hasPrefix("name-"), let number = Int(name.dropFirst(5)) else { return 1 }
        return contention.capacity(of: number)
    }
}
