import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// Handles the results of requests.
extension SimulatedClient {
    func handleCompletion(_ handle: RequestHandle, _ result: RequestResult, _ world: World) {
        checkRollbackAlarm(result, world)
        guard let position = callsInFlight.firstIndex(where: { $0.handle == handle }) else {
            return handleSnapshotResult(handle, result, world)
        }
        let call = callsInFlight.remove(at: position)
        world.record(.client, self.processIndex, value: 0) { "\(call.description): \(Self.describe(result))" }
        recordResult(result, of: call, world)
        recordRights(learnedFrom: result, of: call, world)
        if case .rightsChange(let change, let invokedAt, let isRestore) = call.purpose {
            handleRightsResult(change, invokedAt: invokedAt, isRestore: isRestore, result, world)
        }
        if case .acquire(let name) = call.purpose, let request = requestID(of: call, world) {
            recentAcquires.append((request, name))
            if recentAcquires.count > 6 { recentAcquires.removeFirst() }
        }
        if case .records(let kind, let invokedAt) = call.purpose {
            handleRecordResult(result, of: kind, invokedAt: invokedAt, world)
        }
        if case .keyedAcquire(let httpCall) = call.purpose { handleKeyedResult(result, of: handle, httpCall, world) }
        if case .settingsRestore = call.purpose { handleRestoreResult(result, world) }
        if case .levelRaise = call.purpose { handleRaiseResult(result, world) }
        tenureManager.handleCompletion(of: handle, result)
        if case .release(let claim, let isAwaited) = call.purpose {
            handleReleaseResult(claim, isAwaited: isAwaited, result)
        }
        if case .transfer(let claim) = call.purpose { handleTransferResult(claim) }
        handleReleaseFailures()
        if case .done = result { counters.completed += 1 }
        defer { if probe?.requestInFlight == handle { handleProbeResult(result, world) } }
        defer { handleWorkerResult(result, of: call, world) }
        switch result {
        case .unknown: counters.outcomeUnknown += 1
        case .notDone: counters.notDone += 1
        case .done(.acquired(let acquired)): handleGrant(acquired, call, world)
        case .done(.renewed(let range)): handleRenewal(range, call, world)
        case .done(.outcome(.refused(.held))): counters.foundHeld += 1
        case .done(.outcome(.released)): counters.released += 1
        case .done(.lease(let answer)):
            counters.reads += 1
            checkRead(answer, call, world)
        case .done(.page): counters.reads += 1
        case .done(.status(let status)):
            guard case .status(let node, let before) = call.purpose else { break }
            world.checks.checkStatus(status, requestedNode: node, before: before, by: label, &world.findings)
        case .done(.settings(let answer)):
            guard case .settings(let invokedAt) = call.purpose else { break }
            world.settingsRead.append(
                LogReplayChecker.SettingsRead(
                    client: number, invokedAt: invokedAt, completedAt: world.now, settings: answer.settings))
        case .done(.members(let list)):
            world.checks.memberships.checkMemberList(list, reportedTo: label, &world.findings)
        case .done(.token(let answer)):
            recordLeaseQuery(call, answer.metadata.index, world) { .tokenStatus(answer.validity, of: $0) }
        case .done(.history(let answer)):
            recordLeaseQuery(call, answer.metadata.index, world) { _ in .history(answer.tenures) }
        case .done(.queue(let answer)):
            recordLeaseQuery(call, answer.metadata.index, world) { _ in .queue(answer.waiters) }
        case .done(.jobs(let answer)): recordLeaseQuery(call, answer.metadata.index, world) { _ in .jobs(answer.page) }
        case .done: break
        }
    }

    /// Keeps an answer about tokens, past tenures or queues. It is checked at the end of the run.
    private func recordLeaseQuery(
        _ call: Call, _ index: LogIndex, _ world: World, _ answer: (FencingToken) -> LeaseQuery.Answer
    ) {
        guard case .leaseQuery(let name, let token, let invokedAt) = call.purpose else { return }
        counters.reads += 1
        world.leaseQueries.append(
            LeaseQuery(
                client: number, invokedAt: invokedAt, completedAt: world.now, name: name, index: index,
                answer: answer(token)))
    }

    private func handleGrant(_ acquired: AcquiredClaim, _ call: Call, _ world: World) {
        guard case .acquire(let name) = call.purpose else { return }
        observeRecord(of: acquired, call, world)
        let reference = ClaimReference(id: acquired.claim, name: name)
        // A claim may be found again after it was considered lost.
        endedClaims.removeAll { $0.id == acquired.claim }
        // The caller reads the clock itself, like the SDK's user.
        let now = steadyNow(world)
        if acquired.lease != nil, let core {
            guard case .held(let lease, let facts) = AcquireOutcome(acquired, in: core) else {
                return rememberEndedClaim(reference)
            }
            var requested: Acquire?
            if let number = call.historyIndex, case .acquire(let acquire, _) = world.history.operations[number].input {
                requested = acquire
            }
            let isOfWorker = workerClaimIndex(of: call.handle) != nil
            guard beginTenure(lease, facts, from: requested, isOfWorker: isOfWorker, world) else { return }
        }
        guard case .holding(let token, _) = acquired.status, acquired.heldUntil > now else {
            return rememberEndedClaim(reference)
        }
        if acquired.lease == nil {
            tenureCount += 1
            var random = randomSource(.tenure, tenureCount)
            let releaseAt = now + random.duration(in: workload.hold)
            manualClaims.append(
                ManualClaim(
                    claim: reference, token: token, request: requestID(of: call, world),
                    validity: TenureValidity(heldUntil: acquired.heldUntil, now: now), releaseAt: releaseAt,
                    random: random)
            )
        }
        counters.granted += 1
        let until = trueTime(of: acquired.heldUntil, world)
        world.exclusion.recordGrant(
            name, token, of: self.processIndex, label, until: until,
            capacity: world.checks.claims.capacity(of: token, name),
            &world.findings)
    }

    private func requestID(of call: Call, _ world: World) -> RequestID? {
        call.historyIndex.flatMap { world.history.operations[$0].requestID }
    }

    /// Handles the renewal of claims that the client manages itself.
    private func handleRenewal(_ range: Range<Int>, _ call: Call, _ world: World) {
        guard case .renew(let claims) = call.purpose, let renewals = core?.renewedClaims[range] else { return }
        let now = steadyNow(world)
        for (claim, renewal) in zip(claims, renewals) {
            guard let position = manualClaims.firstIndex(where: { $0.claim.id == claim }) else { continue }
            switch renewal.status {
            // A claim that an administrator has ended is valid until its end.
            case .holding, .ending:
                guard manualClaims[position].validity.extend(until: renewal.heldUntil, now: now) else {
                    forgetManualClaim(position, world)
                    continue
                }
                let until = trueTime(of: manualClaims[position].validity.heldUntil, world)
                let name = manualClaims[position].claim.name
                world.exclusion.recordExtension(
                    name, manualClaims[position].token, of: self.processIndex, label, until: until,
                    capacity: world.checks.claims.capacity(of: manualClaims[position].token, name), &world.findings)
            case .waiting, .ended, .unknown:
                var isTakenAway = false
                if case .held = manualClaims[position].validity.status(now: now) { isTakenAway = true }
                forgetManualClaim(position, world, isRevoked: isTakenAway)
            }
        }
    }

    /// Checks that a linearizable read is up to date.
    private func checkRead(_ answer: LeaseResponse, _ call: Call, _ world: World) {
        guard case .get(let name, false, let committed, let sent) = call.purpose else { return }
        ReadCheck.checkFreshness(
            name, readAt: answer.metadata.index, committedAtRequest: committed, by: label, &world.findings)
        let heldToken = world.exclusion.token(of: name, heldFrom: sent, to: world.now)
        ReadCheck.checkHolders(
            name, observed: answer.lease.holders.map(\.token), expected: heldToken, by: label, &world.findings)
    }

    /// The first true time at which the client's clock shows the given reading.
    func trueTime(of until: MonotonicTime, _ world: World) -> UInt64 { clock.trueTime(of: until, after: world.now) }

    /// Stops managing a claim that has ended or is about to.
    func forgetManualClaim(_ position: Int, _ world: World, isRevoked: Bool = false) {
        let former = manualClaims.remove(at: position)
        rememberEndedClaim(former.claim)
        world.exclusion.recordEnd(
            former.claim.name, former.token, of: self.processIndex, label, isRevoked: isRevoked, &world.findings)
    }

    /// Keeps the latest ended claims, for requests that must have no effect.
    func rememberEndedClaim(_ claim: ClaimReference) {
        endedClaims.append(claim)
        if endedClaims.count > 6 { endedClaims.removeFirst() }
    }
}
