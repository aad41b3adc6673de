import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// One request of each kind, on a lease that nothing else touches (property 22). Each must eventually succeed and have
/// the expected effect. "Unknown" and "not done" count as failures.
struct RecoveryProbe {
    /// The steps, in order. A read comes first, because the retention of requests may have been very short. The cluster
    /// refuses a client that has not heard from it for longer than the retention (trap 24).
    enum Step: String, CaseIterable {
        case readFirst, acquire, wait, get, list, renew, release
    }

    /// The steps that also work while leases are refused because disk space is low.
    static let stepsWithoutGrants = Step.allCases.filter { $0 != .acquire && $0 != .wait }
    /// The lease of an abandoned probe must expire within the time limit.
    static let ttl = RecoveryPhase.timeLimit / 2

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
    /// The true time of the last successful step.
    var succeededAt: UInt64 = 0

    /// The claim to renew and release. Without a lease, one that cannot exist: the first entry is the bootstrap.
    var claim: ClaimReference { heldClaim ?? ClaimReference(id: ClaimID(1), name: name) }

    var isFinished: Bool { remainingSteps.isEmpty || failure != nil }
}

extension SimulatedClient {
    /// Starts a probe, and abandons the previous one.
    func startProbe(_ steps: [RecoveryProbe.Step], _ world: World) {
        if let request = probe?.requestInFlight { core?.abandon(request, now: steadyNow(world)) }
        // No name is a prefix of another.
        probe = RecoveryProbe(name: "probes/\(number)/\(world.eventCount)/lease", remainingSteps: steps)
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
            let expected = Acquire(name: name, holder: label, ttl: RecoveryProbe.ttl)
            handle = submitRecorded(.acquire(expected, isManaged: false), .acquire(name: name), world) {
                core throws(SubmissionError) in
                try core.acquire(expected, isManaged: false, timeout: RecoveryPhase.timeLimit, now: now)
            }
        case .wait:
            // The client waits for the lease that it holds itself, and then cancels.
            let expected = Acquire(name: name, holder: label, ttl: RecoveryProbe.ttl, wait: .forever)
            handle = submitRecorded(.acquire(expected, isManaged: false), .acquire(name: name), world) {
                core throws(SubmissionError) in
                try core.acquire(expected, isManaged: false, timeout: RecoveryPhase.timeLimit, now: now)
            }
        case .readFirst, .get:
            let purpose = Purpose.get(
                name: name, isStale: false, committed: world.checks.committedIndex, sent: world.now)
            handle = submitRecorded(.get(name: name, isStale: false), purpose, world) { core throws(SubmissionError) in
                try core.get(name: name, stale: false, timeout: RecoveryPhase.timeLimit, now: now)
            }
        case .list:
            let input = Operation.Input.list(prefix: name, after: "", limit: 100, isStale: false)
            handle = submitRecorded(input, .other, world) { core throws(SubmissionError) in
                try core.list(
                    prefix: name, after: "", limit: 100, stale: false, timeout: RecoveryPhase.timeLimit, now: now)
            }
        case .renew:
            let items = [Renewal(claimID: claim.id, name: claim.name)]
            handle = submitRecorded(.renew(items), .renew([claim.id]), world) { core throws(SubmissionError) in
                try core.renew(items, timeout: RecoveryPhase.timeLimit, now: now)
            }
        case .release:
            if let index = manualClaims.firstIndex(where: { $0.claim == claim }) { forgetManualClaim(index, world) }
            handle = submitRecorded(.release(claim), .other, world) { core throws(SubmissionError) in
                try core.release(claim, timeout: RecoveryPhase.timeLimit, now: now)
            }
        }
        self.probe?.requestInFlight = handle
        // Cancelled requests occupy their slots until the cluster has confirmed the cancellation.
        self.probe?.isStepDue = handle == nil
        self.probe?.retryAt = now + .milliseconds(100)
    }

    /// Evaluates the result of the current step.
    func handleProbeResult(_ result: RequestResult, _ world: World) {
        probe?.requestInFlight = nil
        guard let probe, let step = probe.remainingSteps.first else { return }
        if step == .get, case .done(.lease(let answer)) = result, answer.lease.waiterCount > 0 {
            // The cancelled claim is removed asynchronously. Read again until it is gone.
            self.probe?.isStepDue = true
            return
        }
        guard isExpected(step, result, probe) else {
            self.probe?.failure = "\(label) tried to \(step.rawValue) \(probe.name): \(Self.describe(result))"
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
        self.probe?.succeededAt = world.now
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
