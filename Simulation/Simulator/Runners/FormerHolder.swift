import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Asks a restored cluster once to renew a runner's claim from the backup. The cluster must refuse (property 15).
final class FormerHolder: CoreProcess {
    private var claim: ClaimID?

    init(of claim: ClaimID, _ world: World) {
        self.claim = claim
        super.init(label: "the former holder of claim \(claim)", world)
    }

    override var deadline: MonotonicTime { claim == nil ? core.deadline : .zero }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        guard let claim = claim.take() else { return }
        _ = try core.renew([Renewal(claimID: claim, name: SimulatedRunner.leaseName)], now: now)
    }
}
