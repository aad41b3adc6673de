import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// The random operations of a client.
extension SimulatedClient {
    func performWork(_ world: World, _ now: MonotonicTime) {
        performLateWrites(world, now)
        performLateRenewals(world, now)
        for index in manualClaims.indices where manualClaims[index].random.chance(1, in: 4) {
            guard case .held = manualClaims[index].validity.status(now: steadyNow(world)) else { continue }
            accessResource(manualClaims[index].claim.name, manualClaims[index].token, isHeld: true, world)
        }
        for tenure in heldTenures where tenure.releaseAt <= now && !transferToWaiter(tenure, world, now) {
            release(tenure, world, now)
        }
        maintainManualClaims(world, now)
        runWorker(world, now)
        cancelProbeWait(now)
        continueProbe(world, now)
        continueSnapshotSave(world, now)
        guard acceptsNewWork, !isStopping, now >= nextOperationAt else { return }
        if !world.faultEngine.hasStopped { changeSettings(world, now) }
        continueUpgrade(world)
        changeMembers(world, now)
        changeRights(world, now)
        changeCredentials(world, now)
        operationCount += 1
        if randomSource(.save, operationCount).startsSnapshotSave { beginSnapshotSave(world) }
        reseed(.operation, operationCount)
        nextOperationAt = now + random.duration(in: workload.operationInterval)
        let hasRoom =
            callsInFlight.count < 4 || callsInFlight.count < 12 && callsInFlight.count { !isQueued($0) } < 4
        if !hasRoom {
            if random.chance(1, in: 3) { abandonRequest(now) }
        } else if usesRecords(world) {
            performRecordOperation(world, now)
        } else if !performAdministration(world, now), !manageJobs(world, now) {
            performRandomOperation(world, now)
        }
    }

    /// Accesses the resource that a lease protects: an exclusive holder writes, and others read. Services have no such
    /// resource.
    func accessResource(_ name: String, _ token: FencingToken, isHeld: Bool, _ world: World) {
        let capacity = world.checks.claims.capacity(of: token, name)
        guard capacity != Limits.unlimited else { return }
        let tenure = world.checks.claims.tenureNumber(of: token, name)
        let isReliablyHeld = isHeld && world.exclusion.isReliablyHeld(name, token, by: processIndex)
        if capacity == 1 {
            world.fencedResources.write(name, token, tenure: tenure, isHeld: isReliablyHeld, label, &world.findings)
        } else {
            world.fencedResources.read(name, token, tenure: tenure, isHeld: isReliablyHeld, label, &world.findings)
        }
    }

    /// Simulates a client that was paused between checking its lease and writing: it writes with an old token.
    private func performLateWrites(_ world: World, _ now: MonotonicTime) {
        for late in lateWrites where late.at <= now { accessResource(late.name, late.token, isHeld: false, world) }
        lateWrites.removeAll { $0.at <= now }
    }

    /// Renews claims that have just expired. Near the deadline, the cluster's decision must be final.
    private func performLateRenewals(_ world: World, _ now: MonotonicTime) {
        let late = lateRenewals.filter { $0.at <= now }
        guard !late.isEmpty else { return }
        lateRenewals.removeAll { $0.at <= now }
        guard acceptsNewWork, callsInFlight.count < 8 else { return }
        let items = late.map { Renewal(claimID: $0.claim.id, name: $0.claim.name) }
        let timeout = randomTimeout()
        submitRecorded(.renew(items), .renew(items.map(\.claimID)), world) { core throws(SubmissionError) in
            try core.renew(items, timeout: timeout, now: now)
        }
    }

    private func performRandomOperation(_ world: World, _ now: MonotonicTime) {
        switch random.below(45) {
        case 42...: queryLease(world, now)
        case 40: requestStatus(world, now)
        case 41: requestSettings(world, now)
        case 0..<6: readLease(world, now, isStale: false)
        case 6, 7: readLease(world, now, isStale: true)
        case 8, 9: listLeases(world, now, isStale: false)
        case 10: listLeases(world, now, isStale: true)
        case 11..<14: update(world, now)
        case 14..<18: renewManualClaims(world, now)
        case 18, 19: releaseEndedClaim(world, now)
        case 20, 21: cancelAcquire(world, now)
        case 22: abandonRequest(now)
        case 23..<29: acquire(randomName(), isManaged: false, world, now)
        default: acquire(randomName(), isManaged: true, world, now)
        }
    }

    func randomName() -> String { "name-\(random.below(UInt64(workload.names)))" }

    func randomTimeout() -> Nanoseconds { random.duration(in: .milliseconds(200)...(.seconds(8))) }

    /// A value that no other request uses.
    func uniqueValue() -> [UInt8] {
        valueCount += 1
        return [UInt8(truncatingIfNeeded: number)] + (0..<3).map { UInt8(truncatingIfNeeded: valueCount >> (8 * $0)) }
    }

    /// Lets claims expire, or releases them.
    private func maintainManualClaims(_ world: World, _ now: MonotonicTime) {
        for index in manualClaims.indices.reversed() {
            if case .ended = manualClaims[index].validity.status(now: steadyNow(world)) {
                let (claim, token) = (manualClaims[index].claim, manualClaims[index].token)
                var random = manualClaims[index].random
                forgetManualClaim(index, world)
                let at = now + random.duration(in: .milliseconds(10)...(.seconds(3)))
                lateWrites.append((claim.name, token, at))
                if random.chance(1, in: 2) {
                    lateRenewals.append((claim, now + random.duration(in: .zero...(.milliseconds(60)))))
                }
            } else if manualClaims[index].releaseAt <= now, manualClaims[index].random.chance(2, in: 3) {
                let claim = manualClaims[index].claim
                forgetManualClaim(index, world)
                submitRecorded(.release(claim), .other, world) { core throws(SubmissionError) in
                    try core.release(claim, now: now)
                }
            } else if manualClaims[index].releaseAt <= now {
                manualClaims[index].releaseAt = .never
            }
        }
    }

    // MARK: Requests

    private func acquire(_ name: String, isManaged: Bool, _ world: World, _ now: MonotonicTime) {
        guard !heldTenures.contains(where: { $0.name == name }) else { return }
        // Claims with the same label are still different claims (trap 64).
        let holder = random.chance(1, in: 4) ? label : "\(label) #\(valueCount)"
        var ttl = random.duration(in: workload.ttl)
        // A round TTL, as people choose: claims that are renewed together then expire together.
        if random.chance(1, in: 2) { ttl = max(workload.ttl.lowerBound, .seconds(ttl.rawValue / 1_000_000_000)) }
        var expected = addContention(
            to: Acquire(name: name, holder: holder, ttl: ttl, value: random.chance(1, in: 2) ? uniqueValue() : []),
            world)
        expected.wantsRecord = world.plan.records != nil
        let timeout = randomTimeout()
        let nextRunAt = drawNextRun(of: expected, now: now)
        // A member of a service first tries to resume its expired registration.
        let former =
            isManaged && expected.capacity == Limits.unlimited ? lapsedRegistrations.lastIndex { $0.name == name } : nil
        let resumed = former.map { lapsedRegistrations.remove(at: $0) }
        let request = submitRecorded(.acquire(expected, isManaged: isManaged), .acquire(name: name), world) {
            core throws(SubmissionError) in
            try core.acquire(
                expected, isManaged: isManaged, resuming: resumed, nextRunAt: nextRunAt, timeout: timeout, now: now)
        }
        if request != nil, let resumed, let number = callsInFlight.last?.historyIndex {
            world.history.setResumedClaim(of: number, resumed.claim)
        }
    }

    /// Checks a token, or requests the history or the queue of a lease.
    private func queryLease(_ world: World, _ now: MonotonicTime) {
        let timeout = randomTimeout()
        // Current tokens and some old ones.
        var tokens = heldTenures.map { ($0.name, $0.token) } + manualClaims.map { ($0.claim.name, $0.token) }
        tokens += lateWrites.map { ($0.name, $0.token) }
        let (isOfToken, index) = (random.chance(1, in: 2), random.below(UInt64(max(1, tokens.count))))
        guard isOfToken, !tokens.isEmpty else {
            let (name, isQueueQuery) = (randomName(), random.chance(1, in: 2))
            let purpose = Purpose.leaseQuery(name: name, token: FencingToken(0), invokedAt: world.now)
            submit(isQueueQuery ? "queue of \(name)" : "history of \(name)", purpose) { core throws(SubmissionError) in
                isQueueQuery
                    ? try core.getQueue(of: name, timeout: timeout, now: now)
                    : try core.getHistory(of: name, timeout: timeout, now: now)
            }
            return
        }
        let (name, token) = tokens[Int(index)]
        submit("check \(token) of \(name)", .leaseQuery(name: name, token: token, invokedAt: world.now)) {
            core throws(SubmissionError) in
            try core.check(token, of: name, timeout: timeout, now: now)
        }
    }

    private func readLease(_ world: World, _ now: MonotonicTime, isStale: Bool) {
        let name = randomName()
        let timeout = randomTimeout()
        let purpose = Purpose.get(
            name: name, isStale: isStale, committed: world.checks.committedIndex, sent: world.now)
        submitRecorded(.get(name: name, isStale: isStale), purpose, world) { core throws(SubmissionError) in
            try core.get(name: name, stale: isStale, timeout: timeout, now: now)
        }
    }

    private func listLeases(_ world: World, _ now: MonotonicTime, isStale: Bool) {
        let prefix = random.chance(2, in: 3) ? "name-" : randomName()
        let after = random.chance(1, in: 3) ? randomName() : ""
        let limit = random.chance(1, in: 3) ? random.integer(in: 1...3) : 100
        let timeout = randomTimeout()
        let input = Operation.Input.list(prefix: prefix, after: after, limit: limit, isStale: isStale)
        submitRecorded(input, .other, world) { core throws(SubmissionError) in
            try core.list(prefix: prefix, after: after, limit: limit, stale: isStale, timeout: timeout, now: now)
        }
    }

    /// One of the client's claims, or sometimes an ended one.
    func randomClaim() -> ClaimReference? {
        var claims = manualClaims.map(\.claim) + heldTenures.map(\.claim)
        if claims.isEmpty || random.chance(1, in: 4) { claims = endedClaims }
        guard !claims.isEmpty else { return nil }
        return claims[Int(random.below(UInt64(claims.count)))]
    }

    private func update(_ world: World, _ now: MonotonicTime) {
        guard let claim = randomClaim() else { return acquire(randomName(), isManaged: true, world, now) }
        let update = Update(claim: claim, value: uniqueValue())
        let timeout = randomTimeout()
        submitRecorded(.update(update), .other, world) { core throws(SubmissionError) in
            try core.submit(.update(update), timeout: timeout, now: now)
        }
    }

    /// Renews the client's claims, together with ended and unknown ones.
    private func renewManualClaims(_ world: World, _ now: MonotonicTime) {
        var items = manualClaims.map {
            Renewal(claimID: $0.claim.id, name: random.chance(1, in: 4) ? "" : $0.claim.name)
        }
        for claim in endedClaims where random.chance(1, in: 4) {
            items.append(Renewal(claimID: claim.id, name: claim.name))
        }
        if random.chance(1, in: 8) {
            // Higher than any log index. A lower ID might belong to a real claim.
            items.append(Renewal(claimID: ClaimID(1 << 40 + random.below(1_000_000)), name: randomName()))
        }
        guard !items.isEmpty else { return acquire(randomName(), isManaged: false, world, now) }
        let timeout = randomTimeout()
        submitRecorded(.renew(items), .renew(items.map(\.claimID)), world) { core throws(SubmissionError) in
            try core.renew(items, timeout: timeout, now: now)
        }
    }

    /// Releases an ended claim, or uses the wrong name. This must have no effect.
    private func releaseEndedClaim(_ world: World, _ now: MonotonicTime) {
        guard var claim = endedClaims.last else { return acquire(randomName(), isManaged: true, world, now) }
        if random.chance(1, in: 4) { claim.name = randomName() }
        // A client does not resume a registration that it has released.
        lapsedRegistrations.removeAll { $0.claim == claim.id }
        let timeout = randomTimeout()
        submitRecorded(.release(claim), .other, world) { core throws(SubmissionError) in
            try core.release(
                claim, failureReason: claim.id.rawValue % 3 == 0 ? "exit status 3" : "", timeout: timeout, now: now)
        }
    }

    /// Cancels a recent acquire, or one in flight. From now on the client ignores its grant.
    private func cancelAcquire(_ world: World, _ now: MonotonicTime) {
        var acquires = recentAcquires
        for call in callsInFlight {
            guard case .acquire(let name) = call.purpose, let request = core?.requestID(of: call.handle) else {
                continue
            }
            acquires.append((request, name))
        }
        guard !acquires.isEmpty else { return acquire(randomName(), isManaged: true, world, now) }
        let (request, name) = acquires[Int(random.below(UInt64(acquires.count)))]
        let cancel = Cancel(target: request, name: name)
        // A client does not resume a registration that it has cancelled.
        lapsedRegistrations.removeAll { $0.requestID == request }
        if let index = manualClaims.firstIndex(where: { $0.request == request }) { forgetManualClaim(index, world) }
        let timeout = randomTimeout()
        submitRecorded(.cancel(cancel), .other, world) { core throws(SubmissionError) in
            try core.cancel(cancel, timeout: timeout, now: now)
        }
        processEffects(world, now)
    }

    /// Stops waiting for a random request.
    private func abandonRequest(_ now: MonotonicTime) {
        guard !callsInFlight.isEmpty else { return }
        let index = Int(random.below(UInt64(callsInFlight.count)))
        let request = callsInFlight[index].handle
        switch callsInFlight[index].purpose {
        case .release(_, isAwaited: false): break
        case .release(let claim, isAwaited: true):
            // The release continues in the background.
            tenureManager.abandonWait(for: request)
            callsInFlight[index].purpose = .release(claim, isAwaited: false)
        default: core?.abandon(request, now: now)
        }
    }

    /// Acquires the leases with these numbers once.
    func acquireNames(_ numbers: Range<Int>, _ world: World) {
        let now = reading(at: world.now).monotonic
        for number in numbers {
            // A lock-delay may keep a slot occupied for a while.
            let name = "name-\(number)"
            let expected = Acquire(
                name: name, holder: label, ttl: max(.seconds(2), workload.ttl.lowerBound),
                capacity: workload.capacity(of: name),
                wait: workload.contention == nil ? .none : .forever)
            submitRecorded(.acquire(expected, isManaged: true), .acquire(name: expected.name), world) {
                core throws(SubmissionError) in
                try core.acquire(expected, isManaged: true, timeout: RecoveryPhase.timeLimit, now: now)
            }
        }
        world.scheduleTurn(self)
    }
}
