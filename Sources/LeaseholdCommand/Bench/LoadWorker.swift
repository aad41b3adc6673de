internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// A worker of the load generator. It runs one operation at a time.
struct LoadWorker {
    /// What the worker is doing.
    enum Step {
        /// Waiting for its next operation.
        case idle
        /// Sending a first request, so that its client knows the leader before the measurement starts.
        case connecting
        /// Acquiring a lease that the workload needs.
        case preparing
        case acquiring
        case renewing
        case releasing
        case reading
    }

    /// A claim that the worker holds.
    struct HeldClaim {
        var name: String
        var claim: ClaimID
    }

    /// The index of its client.
    let core: Int
    var step = Step.idle
    /// The request in flight.
    var request: RequestHandle?
    /// When the operation started.
    var startedAt = MonotonicTime.zero
    /// The name of the requested lease.
    var name = ""
    /// The claims that it holds.
    var heldClaims: [HeldClaim] = []
    /// The same claims, as a renewal request lists them.
    var renewals: [Renewal] = []
    /// The index of the lease to read next.
    var cursor = 0

    init(core: Int) { self.core = core }

    mutating func add(_ holding: HeldClaim) {
        heldClaims.append(holding)
        renewals.append(Renewal(claimID: holding.claim, name: holding.name))
    }

    mutating func removeAllClaims() {
        heldClaims.removeAll(keepingCapacity: true)
        renewals.removeAll(keepingCapacity: true)
    }
}
