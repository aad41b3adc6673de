import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Graceful shutdown, like the SDK's `close()`. The client cancels acquires, tells its work to stop and releases its
/// leases, as many at once as there are request slots. Releases that do not complete in time are reported as failed.
extension SimulatedClient {
    /// How the tenures of a client process ended. Each must be reported exactly once: as lost, as released, or as a
    /// failed release.
    struct TenureOutcomes {
        /// Tenures without a reported end.
        private(set) var pending: [ClaimID] = []
        /// Tenures that the cluster has ended.
        private(set) var released: [ClaimID] = []
        /// Tenures whose end was reported twice.
        private(set) var reportedTwice: [ClaimID] = []

        mutating func recordStart(_ claim: ClaimID) { pending.append(claim) }

        /// The tenure was lost without a release.
        mutating func recordEnd(_ claim: ClaimID) {
            if let index = pending.firstIndex(of: claim) {
                pending.remove(at: index)
            } else {
                reportedTwice.append(claim)
            }
        }

        /// The release completed.
        mutating func recordRelease(_ claim: ClaimID) {
            recordEnd(claim)
            released.append(claim)
            // More than any client holds at once.
            if released.count > 64 { released.removeFirst() }
        }

        mutating func recordReleaseFailure(_ claim: ClaimID) { recordEnd(claim) }
    }

    /// The lease of ``acquireUntilStopped(_:)``.
    var lastLeaseName: String { "\(label)'s last" }

    /// Requests a graceful shutdown.
    func stop(_ world: World) {
        guard isUp, !isStopping else { return }
        isStopping = true
        world.scheduleTurn(self)
    }

    func beginStop(_ world: World, _ now: MonotonicTime) {
        guard isStopping, stopDeadline == nil else { return }
        reseed(.stop, 0)
        // Some clients have little time, and some work takes long.
        let longest: Nanoseconds = random.chance(1, in: 3) ? .milliseconds(20) : .seconds(6)
        stopDeadline = now + (holdsUntilStopped ? RecoveryPhase.timeLimit : random.duration(in: .zero...longest))
        // At the end of a run this would be wrong: releases that find no slot are dropped, and the leases expire.
        if !holdsUntilStopped, random.chance(2, in: 3) { exhaustRequestSlots(world, now) }
        let orders = core?.mutate { core in tenureManager.stop(&core, now: now) } ?? []
        for (tenure, order) in orders {
            tenure.askedToStopAt = now
            switch order {
            case .cancelWork, .awaitWork: cancelWork(tenure, world)
            case .leaveToOwner: break
            // Other leases without a scope are released at once, as the SDK releases its registrations.
            case .leaveToExpire where tenure.random.chance(1, in: 2): cancelWork(tenure, world)
            case .release, .leaveToExpire:
                if !endTenure(tenure, .released, isRevoked: false, world) {
                    tenureOutcomes.recordStart(tenure.details.claim)
                }
                releaseInBackground(tenure, world, now)
            }
        }
        processEffects(world, now)
    }

    /// Sends so many requests that few slots are left.
    private func exhaustRequestSlots(_ world: World, _ now: MonotonicTime) {
        for _ in 0..<Self.minConcurrentRequests {
            let handle = submitRecorded(.get(name: "name-0", isStale: true), .other, world) {
                core throws(SubmissionError) in
                try core.get(name: "name-0", stale: true, timeout: .seconds(2), now: now)
            }
            if handle == nil { return }
        }
    }

    /// Releases a lease without waiting for the result.
    func releaseInBackground(_ tenure: SimulatedTenure, _ world: World, _ now: MonotonicTime) {
        let release = core?.mutate { core in tenureManager.releaseUnawaited(tenure, &core, now: now) }
        if let release = release ?? nil { recordSentRelease(release, world) }
        handleReleaseFailures()
    }

    /// Sends more releases as slots become free. Returns whether it sent any.
    @discardableResult
    func sendPendingReleases(_ world: World, _ now: MonotonicTime) -> Bool {
        guard isStopping else { return false }
        let sent = core?.mutate { core in tenureManager.sendQueuedReleases(&core, now: now) } ?? []
        for release in sent { recordSentRelease(release, world) }
        counters.delayedReleases += sent.count
        handleReleaseFailures()
        return !sent.isEmpty
    }

    private func recordSentRelease(_ release: TenureRegistry<SimulatedTenure>.SentRelease, _ world: World) {
        let input = Operation.Input.release(release.tenure.claim)
        let number = world.history.recordInvocation(input, by: number, at: world.now)
        let purpose = Purpose.release(release.tenure.details.claim, isAwaited: false)
        callsInFlight.append(
            Call(handle: release.request, purpose: purpose, historyIndex: number, description: "\(input)"))
    }

    /// Records failures of releases that nobody waits for.
    func handleReleaseFailures() {
        for failed in tenureManager.takeFailures() {
            lastReleaseFailure = failed.failure
            recordReleaseFailure(failed.tenure.details.claim)
        }
    }

    func recordReleaseFailure(_ claim: ClaimID) {
        tenureOutcomes.recordReleaseFailure(claim)
        if stopDeadline != nil { counters.failedReleases += 1 }
    }

    func handleReleaseResult(_ claim: ClaimID, isAwaited: Bool, _ result: RequestResult) {
        if ReleaseFailure(result) == nil {
            tenureOutcomes.recordRelease(claim)
        } else if isAwaited {
            recordReleaseFailure(claim)
        }
    }

    /// Closes the client when all releases are done or the time is over. Ends the process, unless it waits for work
    /// that is overdue or has no scope.
    func finishStop(_ world: World) {
        guard let limit = stopDeadline, let core else { return }
        let now = steadyNow(world)
        if isClosed {
            guard !tenureManager.hasLeasesInUse else { return }
        } else {
            guard tenureManager.isDone(core) || now >= limit else { return }
            for tenure in self.core?.mutate({ core in tenureManager.close(&core, now: now) }) ?? [] {
                cancelWork(tenure, world)
            }
            // Some programs exit as soon as `close` has returned.
            isClosed = tenureManager.hasLeasesInUse && random.chance(3, in: 4)
            if isClosed { return world.scheduleTurn(self) }
        }
        self.core?.shutDown(now: now)
        processEffects(world, now)
        for tenure in tenureManager.shutDown() { endTenure(tenure, .shutDown, isRevoked: false, world) }
        handleReleaseFailures()
        checkStop(world)
        counters.stops += 1
        world.crash(self)
    }

    /// Checks that every tenure ended as reported.
    private func checkStop(_ world: World) {
        for claim in tenureOutcomes.pending {
            world.violate(
                .abandonedLeasesBecomeFree, by: label, "has stopped",
                "it never learned the result of its release of claim \(claim)")
        }
        for claim in tenureOutcomes.reportedTwice {
            world.violate(
                .abandonedLeasesBecomeFree, by: label, "has stopped", "it received two results for its claim \(claim)")
        }
        for (name, tracked) in world.checks.claims.activeClaims where tenureOutcomes.released.contains(tracked.claim) {
            world.violate(
                .abandonedLeasesBecomeFree, by: label,
                "has stopped after the confirmed release of its claim \(tracked.claim) of \(name)",
                "it is valid until \(tracked.deadline) of log time")
        }
    }

    /// Acquires a lease and holds it until the client is stopped.
    func acquireUntilStopped(_ world: World) {
        holdsUntilStopped = true
        let now = steadyNow(world)
        let expected = Acquire(name: lastLeaseName, holder: label, ttl: .seconds(60))
        submitRecorded(.acquire(expected, isManaged: true), .acquire(name: expected.name), world) {
            core throws(SubmissionError) in
            try core.acquire(expected, isManaged: true, timeout: RecoveryPhase.timeLimit, now: now)
        }
        world.scheduleTurn(self)
    }
}

extension ClientCore {
    /// Gives access to the core inside an optional chain.
    mutating func mutate<Answer>(_ body: (inout ClientCore) -> Answer) -> Answer { body(&self) }
}
