import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// A worker on the production client core. It waits for its lease, works while it holds it, and waits again after a loss.
///
/// Each step checks the lease, computes for a while, and then writes to a resource that checks fencing tokens. So a pause
/// always falls between a check and a write.
final class ScenarioClient: CoreProcess {
    private static let stepTime = Nanoseconds.milliseconds(250)

    let plan: Scenario.Client
    private unowned let scene: ScenarioScene
    private var pacer: RetryPacer
    private var acquire: RequestHandle?
    private var nextAcquireAt = MonotonicTime.zero
    private var lease: HeldLease?
    private var heldUntil = MonotonicTime.zero
    private var nextWriteAt = MonotonicTime.never
    /// A lost lease that is not released yet. The libraries release it too, so that the next holder need not wait.
    private var lostClaim: ClaimReference?
    private var hasRefusedWrite = false

    init(_ plan: Scenario.Client, in scene: ScenarioScene, _ world: World) {
        self.plan = plan
        self.scene = scene
        pacer = RetryPacer(seed: world.plan.seed &+ UInt64(world.processes.count))
        super.init(label: plan.name, world)
    }

    /// The token under which the client holds its lease, by its own clock.
    func token(at time: UInt64) -> FencingToken? { reading(at: time).monotonic < heldUntil ? lease?.token : nil }

    override var deadline: MonotonicTime { min(nextAcquireAt, nextWriteAt, core.deadline) }

    override func terminate(_ world: World) {
        guard isUp else { return }
        endTenure(world)
        lostClaim = nil
        nextAcquireAt = .zero
        super.terminate(world)
    }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        if now >= nextWriteAt, let lease { write(under: lease.token, now, world) }
        guard now >= nextAcquireAt else { return }
        nextAcquireAt = .never
        if let claim = lostClaim.take() { _ = try core.release(claim, now: now) }
        let request = Acquire(name: plan.lease, holder: label, ttl: .milliseconds(Int64(plan.ttl)), wait: .forever)
        acquire = try core.acquire(request, isManaged: true, now: now)
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        switch effect {
        case .completed(let request, let result) where request == acquire:
            if case .done(.acquired(let claim)) = result, case .held(_, let lease) = AcquireOutcome(claim, in: core) {
                beginTenure(lease, now, world)
            } else {
                nextAcquireAt = now + pacer.nextDelay()
            }
        case .leaseChanged(_, .held(let until)):
            guard let lease else { return }
            heldUntil = until
            world.exclusion.recordExtension(
                plan.lease, lease.token, of: processIndex, label, until: traceValidity(world), &world.findings)
        case .leaseChanged(_, .lost(let reason)):
            guard let lease else { return }
            scene.tell("\(label) loses \(plan.lease): \(Self.describe(reason))")
            lostClaim = ClaimReference(id: lease.claim, name: plan.lease)
            endTenure(world, isTakenAway: !reason.isLocalExpiration && now < heldUntil)
            nextAcquireAt = now + pacer.nextDelay()
        default: break
        }
    }

    /// Records until which true time the client relies on its lease, at the present speed of its clock.
    @discardableResult
    func traceValidity(_ world: World) -> UInt64 {
        let end = clock.trueTime(of: heldUntil, after: world.now)
        if token(at: world.now) != nil { world.record(.extendsHold, processIndex, value: end) { plan.lease } }
        return end
    }

    private func beginTenure(_ lease: HeldLease, _ now: MonotonicTime, _ world: World) {
        self.lease = lease
        heldUntil = lease.heldUntil
        nextWriteAt = now + Self.stepTime
        hasRefusedWrite = false
        pacer.recordSuccess()
        world.record(.holds, processIndex, value: lease.token.rawValue) { plan.lease }
        world.exclusion.recordGrant(
            plan.lease, lease.token, of: processIndex, label, until: traceValidity(world), &world.findings)
        scene.recordGrant(to: self, lease.token)
    }

    private func endTenure(_ world: World, isTakenAway: Bool = false) {
        guard let ended = lease.take() else { return }
        nextWriteAt = .never
        world.record(.endsHold, processIndex) { plan.lease }
        world.exclusion.recordEnd(
            plan.lease, ended.token, of: processIndex, label, isRevoked: isTakenAway, &world.findings)
    }

    private func write(under token: FencingToken, _ now: MonotonicTime, _ world: World) {
        let isHeld = now < heldUntil
        nextWriteAt = isHeld ? now + Self.stepTime : .never
        let rejectedBefore = world.fencedResources.rejectedWrites
        world.fencedResources.write(
            plan.lease, token, tenure: world.checks.claims.tenureNumber(of: token, plan.lease),
            isHeld: isHeld && world.exclusion.isReliablyHeld(plan.lease, token, by: processIndex), label,
            &world.findings)
        guard world.fencedResources.rejectedWrites > rejectedBefore else { return }
        world.record(.refusedWrite, processIndex, value: token.rawValue) { plan.lease }
        scene.countRefusedWrite(to: plan.lease)
        guard !exchange(&hasRefusedWrite, with: true) else { return }
        scene.tell("the resource refuses a write of \(label) with the old token \(token)")
    }

    private static func describe(_ reason: LossReason) -> String {
        switch reason {
        case .expiredLocally: "no renewal was confirmed in time"
        case .processPaused: "it has expired during the pause"
        case .expired: "the cluster says that it has expired"
        default: "\(reason)"
        }
    }
}
