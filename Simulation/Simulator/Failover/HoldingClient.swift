import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// A client that keeps one lease, and acquires it again after a loss: the production core, configured as the SDK does.
///
/// It records no history, so that a run can have very many.
final class HoldingClient: CoreProcess {
    private unowned let scene: FailoverScene
    private var nextAcquireAt = MonotonicTime.zero
    private var pacer: RetryPacer
    /// The first client of a large fleet makes room for the others.
    private var raisesStateLimit: Bool
    private var heldUntil = MonotonicTime.zero
    /// Dials since the scene has last reset this.
    var dialCount = 0

    /// - Parameters:
    ///   - index: The number of holders that were added before.
    ///   - grace: Makes the client stop its work as early as `leasehold run` does with this grace.
    init(
        _ index: Int, in scene: FailoverScene, loneEndpoint: LoneEndpoint? = nil, grace: Nanoseconds? = nil,
        _ world: World
    ) {
        self.scene = scene
        pacer = RetryPacer(seed: world.plan.seed &+ UInt64(index))
        raisesStateLimit = index == 0 && scene.plan.clients > 50_000
        let ttl = Nanoseconds.milliseconds(Int64(scene.plan.ttl))
        let stopMargin = grace.map { CommandDeadlines.stopMargin(ttl: ttl, grace: $0) } ?? .zero
        super.init(
            label: "holder \(index + 1)", loneEndpoint: loneEndpoint, stopMargin: stopMargin, world)
    }

    override var deadline: MonotonicTime { min(nextAcquireAt, core.deadline) }

    private var leaseName: String { "holders/\(processIndex)" }

    /// The coverage marks of the core.
    var marks: MarkSet<ClientMark> { core.marks }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        guard now >= nextAcquireAt else { return }
        nextAcquireAt = .never
        if exchange(&raisesStateLimit, with: false) {
            _ = try core.submit(.settings([SettingChange(.stateBytes, 1 << 30)]), now: now)
            return
        }
        var acquire = Acquire(name: leaseName, holder: label, ttl: .milliseconds(Int64(scene.plan.ttl)))
        acquire.wait = .forever
        _ = try core.acquire(acquire, isManaged: true, now: now)
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        switch effect {
        case .dial:
            dialCount += 1
            scene.figures.recordDial(ofClientWith: dialCount)
        case .completed(_, .done(.acquired(let claim))) where claim.lease != nil:
            if heldUntil == .zero { scene.everGranted += 1 }
            heldUntil = claim.heldUntil
            pacer.recordSuccess()
            if case .holding(let token, _) = claim.status {
                world.record(.holds, processIndex, value: token.rawValue) { leaseName }
            }
            world.statistics.tenures += 1
            scene.figures.holders += 1
        case .completed: nextAcquireAt = now + pacer.nextDelay()
        case .leaseChanged(_, .held(let until)):
            if heldUntil > .zero, until > heldUntil { scene.figures.recordRenewal(margin: heldUntil - now) }
            if now >= heldUntil - configuration.stopMargin {
                world.record(.log, processIndex) { "has stopped its command before this renewal" }
                scene.figures.losses += 1
            }
            heldUntil = until
        case .leaseChanged(_, .lost(let reason)):
            world.record(.endsHold, processIndex) { leaseName }
            world.record(.log, processIndex) { "loses its lease: \(reason)" }
            scene.figures.holders -= 1
            scene.figures.losses += 1
            nextAcquireAt = now + pacer.nextDelay()
        default: break
        }
    }
}
