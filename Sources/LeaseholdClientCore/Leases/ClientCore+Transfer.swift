package import LeaseModel
package import LeaseholdBase

/// Transfers of a lease to a queued claim.
extension ClientCore {
    /// Transfers a managed lease to a queued claim. Returns nil if the lease is lost or already being transferred.
    ///
    /// From now on the lease is not held here. If the transfer succeeds, or its outcome is unknown, the lease is lost.
    /// If it fails, the request completes at once, and the lease is held again after a renewal has confirmed it.
    package mutating func transfer(
        _ lease: LeaseHandle, to successor: ClaimID, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle? {
        advance(to: now)
        guard let held = leases.index(of: lease), leases[held].isManaged,
            leases[held].details.heldUntil > context.now
        else { return nil }
        let remaining: Nanoseconds = leases[held].expiresAt - context.now
        let timeout = Swift.min(timeout ?? configuration.requestTimeout, remaining)
        let index = try submit(.transferLease, timeout: timeout, now: now)
        let claim = ClaimReference(id: leases[held].details.claim, name: leases[held].details.name)
        requests[index].command = .transfer(LeaseTransfer(claim: claim, successor: successor))
        requests[index].lease = lease
        leases[held].phase = .transferring(to: successor)
        leases[held].details.heldUntil = context.now
        return requests.handle(index)
    }

    /// Transfers a claim that the client does not manage. The caller has stopped its work under the claim before.
    package mutating func transfer(
        _ claim: ClaimReference, to successor: ClaimID, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard claim.name.utf8.count <= Limits.nameBytes else { throw .invalid(.nameInvalid) }
        let index = try submit(.transferLease, timeout: timeout, now: now)
        requests[index].command = .transfer(LeaseTransfer(claim: claim, successor: successor))
        return requests.handle(index)
    }

    /// Applies the result of a transfer to its lease.
    mutating func resolveTransfer(_ index: Int, _ result: RequestResult) {
        guard let lease = requests[index].lease.flatMap(leases.index),
            case .transferring(let successor) = leases[lease].phase
        else { return }
        requests[index].lease = nil
        let details = leases[lease].details
        switch result {
        case .done(.outcome(.transferred)): lose(lease, .transferred(to: successor))
        case .done(.outcome(.refused(.ended(let reason)))): lose(lease, LossReason(reason))
        case .done(.outcome(.refused(.claimUnknown))): lose(lease, .claimUnknown)
        case .unknown:
            lose(lease, .transferred(to: successor))
            // If the transfer failed, nobody uses the claim any more.
            release(details.claim, of: details.name, ttl: details.ttl)
        case .done, .notDone:
            context.marks.hit(.transferRefused)
            leases[lease].phase = .unconfirmed
            leases[lease].isRenewing = false
            leases.renewNow(lease, now: context.now)
        }
    }
}
