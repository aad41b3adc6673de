package import LeaseModel
package import LeaseholdBase

/// Transfers of a lease to a queued claim.
extension ClientCore {
    /// Transfers a managed lease to a queued claim. Returns nil if the lease is not held: it is lost, it is being
    /// transferred, or no renewal has confirmed it since a failed transfer.
    ///
    /// From now on the lease is not held here. If the transfer succeeds, or its outcome is unknown, the lease is lost.
    /// If it fails, the request completes at once, and the lease is held again after a renewal has confirmed it.
    package mutating func transfer(
        _ lease: LeaseHandle, to successor: ClaimID, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle? {
        advance(to: now)
        guard let held = leases.index(of: lease), let grant = leases[held].grant, grant.heldUntil > context.now else {
            return nil
        }
        let remaining: Nanoseconds = leases[held].expiresAt - context.now
        let timeout = Swift.min(timeout ?? configuration.requestTimeout, remaining)
        let transfer = LeaseTransfer(claim: leases[held].claim.reference, successor: successor)
        let request = try submit(.transferLease, .transfer(transfer), timeout: timeout, now: now)
        requests[request].transferredLease = lease
        leases.beginTransfer(of: held, to: successor, now: context.now)
        return requests.handle(request)
    }

    /// Transfers a claim that the client does not manage. The caller has stopped its work under the claim before.
    package mutating func transfer(
        _ claim: ClaimReference, to successor: ClaimID, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard claim.name.utf8.count <= Limits.nameBytes else { throw .invalid(.nameInvalid) }
        let transfer = LeaseTransfer(claim: claim, successor: successor)
        let request = try submit(.transferLease, .transfer(transfer), timeout: timeout, now: now)
        return requests.handle(request)
    }

    /// Applies the result of a transfer to its managed lease, if it has one.
    mutating func resolveTransfer(_ request: RequestIndex, _ result: RequestResult) {
        guard let lease = requests[request].transferredLease.flatMap(leases.index),
            let successor = leases[lease].successor
        else { return }
        switch result {
        case .done(.outcome(.transferred)): leases.lose(lease, .transferred(to: successor), &context)
        case .done(.outcome(.refused(.ended(let reason, let note)))):
            leases.lose(lease, LossReason(reason, note), &context)
        case .done(.outcome(.refused(.claimUnknown))): leases.lose(lease, .claimUnknown, &context)
        // The transfer may have failed. Then the claim would hold the lease, and nobody would use it.
        case .unknown: loseAndRelease(lease, .transferred(to: successor))
        case .done, .notDone:
            context.marks.hit(.transferRefused)
            leases.recordFailedTransfer(of: lease, now: context.now)
        }
    }
}
