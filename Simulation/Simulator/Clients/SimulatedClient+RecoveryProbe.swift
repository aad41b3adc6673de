import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// The requests that every client must complete once a majority is healed (property 22). Each must succeed within its
/// timeout and have the expected effect. "Unknown" and "not done" count as failures.
struct RecoveryProbe {
    /// The steps, in order. A read comes first, because the retention of requests may have been very short. The cluster
    /// refuses a client that has not heard from it for longer than the retention (trap 24).
    enum Step: String, CaseIterable {
        case readFirst, acquire, wait, get, list, renew, release
    }

    /// Timeout per request. Most take less than 200 ms. A client without a connection waits up to one second between
    /// attempts and avoids a failed endpoint for up to five.
    static let requestTimeout = Nanoseconds.seconds(8)

    /// A lease that only this client uses.
    let name: String
    /// The steps that are not complete. The first one is in flight, or due next.
    var remainingSteps: [Step]
    /// True if the first remaining step has to be started.
    var isStepDue = true
    /// When to retry the step. Nil before the first attempt.
    var retryAt: MonotonicTime?
    var requestInFlight: RequestHandle?
    var heldClaim: ClaimReference?
    /// The first error.
    var failure: String?
    /// True if refusals because of low disk space can explain the failure.
    var mayBeCausedByLowDisk = false
    /// Start of the current step, on the client's clock.
    var startedAt = MonotonicTime.zero
    /// Duration of the slowest request.
    var longestRequest = Nanoseconds.zero

    /// - Parameter allowsGrants: False if leases are refused because disk space is low. The other steps still work
    ///   then.
    init(of client: String, allowsGrants: Bool) {
        // The name is sent to the nodes and therefore part of the hash of every seed. No client's name is a prefix of
        // another's.
        name = "\(client)'s probe"
        remainingSteps = Step.allCases.filter { allowsGrants || $0 != .acquire && $0 != .wait }
    }

    /// The claim to renew and release. Without a lease, one that cannot exist: the first entry is the bootstrap.
    var claim: ClaimReference { heldClaim ?? ClaimReference(id: ClaimID(1), name: name) }

    /// The failure, unless low disk space explains it.
    func failure(isDiskLow: Bool) -> String? { isDiskLow && mayBeCausedByLowDisk ? nil : failure }

    var isFinished: Bool { remainingSteps.isEmpty || failure != nil }
}

extension SimulatedClient {
    func startProbe(_ probe: RecoveryProbe, _ world: World) {
        self.probe = probe
        world.scheduleTurn(self)
    }

    /// Cancels waiting once the claim is in the queue. A later step checks that the claim disappears.
    func cancelProbeWait(_ now: MonotonicTime) {
        guard let probe, !probe.isStepDue, probe.remainingSteps.first == .wait, let handle = probe.requestInFlight,
            core?.queuePosition(of: handle) != nil
        else { return }
        core?.abandon(handle, now: now)
    }

    /// Starts the next step if it is due.
    func continueProbe(_ world: World, _ now: MonotonicTime) {
        guard let probe, probe.isStepDue, now >= probe.retryAt ?? .zero, let step = probe.remainingSteps.first else {
            return
        }
        let (name, claim) = (probe.name, probe.claim)
        let handle: RequestHandle?
        switch step {
        case .acquire:
            let expected = Acquire(name: name, holder: label, ttl: .seconds(60))
            handle = submitRecorded(.acquire(expected, isManaged: false), .acquire(name: name), world) {
                core throws(SubmissionError) in
                try core.acquire(expected, isManaged: false, timeout: RecoveryProbe.requestTimeout, now: now)
            }
        case .wait:
            // The client waits for the lease that it holds itself, and then cancels.
            let expected = Acquire(name: name, holder: label, ttl: .seconds(60), wait: .forever)
            handle = submitRecorded(.acquire(expected, isManaged: false), .acquire(name: name), world) {
                core throws(SubmissionError) in
                try core.acquire(expected, isManaged: false, timeout: RecoveryProbe.requestTimeout, now: now)
            }
        case .readFirst, .get:
            let purpose = Purpose.get(
                name: name, isStale: false, committed: world.checks.committedIndex, sent: world.now)
            handle = submitRecorded(.get(name: name, isStale: false), purpose, world) { core throws(SubmissionError) in
                try core.get(name: name, stale: false, timeout: RecoveryProbe.requestTimeout, now: now)
            }
        case .list:
            let input = Operation.Input.list(prefix: name, after: "", limit: 100, isStale: false)
            handle = submitRecorded(input, .other, world) { core throws(SubmissionError) in
                try core.list(
                    prefix: name, after: "", limit: 100, stale: false, timeout: RecoveryProbe.requestTimeout, now: now)
            }
        case .renew:
            let items = [Renewal(claimID: claim.id, name: claim.name)]
            handle = submitRecorded(.renew(items), .renew([claim.id]), world) { core throws(SubmissionError) in
                try core.renew(items, timeout: RecoveryProbe.requestTimeout, now: now)
            }
        case .release:
            if let index = manualClaims.firstIndex(where: { $0.claim == claim }) { forgetManualClaim(index, world) }
            handle = submitRecorded(.release(claim), .other, world) { core throws(SubmissionError) in
                try core.release(claim, timeout: RecoveryProbe.requestTimeout, now: now)
            }
        }
        self.probe?.isStepDue = false
        self.probe?.requestInFlight = handle
        if probe.retryAt == nil { self.probe?.startedAt = now }
        guard handle == nil else { return }
        // Cancelled requests occupy their slots until the cluster has confirmed the cancellation.
        if probe.retryAt != nil, now - probe.startedAt > RecoveryProbe.requestTimeout {
            self.probe?.failure = "\(label) cannot \(step.rawValue): too many requests"
        } else {
            self.probe?.isStepDue = true
            self.probe?.retryAt = now + .milliseconds(100)
        }
    }

    /// Evaluates the result of the current step.
    func handleProbeResult(_ result: RequestResult, _ now: MonotonicTime) {
        guard let probe, let step = probe.remainingSteps.first else { return }
        if step == .get, case .done(.lease(let answer)) = result, answer.lease.waiterCount > 0 {
            // The cancelled claim is removed asynchronously. Read again until it is gone.
            let isLate = now - probe.startedAt > RecoveryProbe.requestTimeout
            if isLate { self.probe?.failure = "\(label) stops waiting for \(probe.name)" }
            self.probe?.isStepDue = !isLate
            self.probe?.retryAt = now + .milliseconds(100)
            return
        }
        self.probe?.longestRequest = max(probe.longestRequest, now - probe.startedAt)
        guard isExpected(step, result, probe) else {
            self.probe?.failure = "\(label) tried to \(step.rawValue) \(probe.name): \(Self.describe(result))"
            if case .notDone(.refused(let refusal)) = result {
                self.probe?.mayBeCausedByLowDisk = refusal.code == .diskLow
            }
            // If one attempt was lost, later refusals leave the outcome unknown.
            if step == .acquire, result == .unknown { self.probe?.mayBeCausedByLowDisk = true }
            return
        }
        if step == .acquire, case .done(.acquired(let acquired)) = result {
            let claim = ClaimReference(id: acquired.claim, name: probe.name)
            self.probe?.heldClaim = claim
            // The last step releases the lease.
            if let index = manualClaims.firstIndex(where: { $0.claim == claim }) {
                manualClaims[index].releaseAt = .never
            }
        }
        self.probe?.remainingSteps.removeFirst()
        self.probe?.retryAt = nil
        self.probe?.isStepDue = probe.remainingSteps.count > 1
    }

    /// True if the result is the expected one.
    private func isExpected(_ step: RecoveryProbe.Step, _ result: RequestResult, _ probe: RecoveryProbe) -> Bool {
        // The client cancelled while it waited, so the outcome is unknown.
        if step == .wait { return result == .unknown }
        guard case .done(let answer) = result else { return false }
        switch (step, answer) {
        case (.acquire, .acquired(let acquired)):
            if case .holding = acquired.status { return true }
            return false
        case (.readFirst, .lease(let answer)), (.get, .lease(let answer)):
            return answer.lease.holders.map(\.claimID) == (probe.heldClaim.map { [$0.id] } ?? [])
        case (.list, .page(let answer)):
            return answer.page.leases.map(\.name) == (probe.heldClaim == nil ? [] : [probe.name])
        case (.renew, .renewed(let range)):
            guard let status = core?.renewedClaims[range].first?.status else { return false }
            if case .holding = status { return probe.heldClaim != nil }
            return probe.heldClaim == nil
        case (.release, .outcome(.released)): return probe.heldClaim != nil
        case (.release, .outcome(.refused)): return probe.heldClaim == nil
        default: return false
        }
    }
}
