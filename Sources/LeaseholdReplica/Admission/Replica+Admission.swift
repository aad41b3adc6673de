internal import LeaseholdBase
internal import LeaseholdWire

extension Replica {
    /// Takes units of an identity's share for a request, or refuses the request as `overloaded`.
    /// - Returns: The ticket, which the caller must release. Nil if the request was refused.
    mutating func admit(
        _ requester: Requester, as identity: RawSpan, to resource: Admission.Resource, units: Int, isUrgent: Bool,
        scope: Refusal.Scope = .node
    ) -> Admission.Ticket? {
        let units = resource == .proposals ? configuration.admissionLimits.charge(units, isUrgent: isUrgent) : units
        let ticket = Admission.Ticket(
            owner: admission.owner(identity), units: units, resource: resource, isUrgent: isUrgent)
        guard admission.admits(ticket) else {
            output.hit(.shareUsedUp)
            admission.throttled.record(ticket, of: identity)
            let message = "this client has used its share of the requests that may wait at this node"
            refuseRequest(requester, with: Refusal(.overloaded, scope: scope, retryAfter: retryDelay, message: message))
            return nil
        }
        admission.take(ticket)
        return ticket
    }

    /// Refuses a request for a new claim, and returns false, while this node is behind with renewals.
    mutating func admitNewClaim(_ requester: Requester, as identity: RawSpan, now: MonotonicTime) -> Bool {
        if holders.load.admitsNewClaim(of: identity, now: now), httpLoad.admitsNewClaim(of: identity, now: now) {
            return true
        }
        let refusal = Refusal(
            .overloaded, retryAfter: HolderPriority.retryDelay, message: HolderPriority.refusalMessage)
        refuseRequest(requester, with: refusal)
        return false
    }

    /// Names the identity that is throttled most, at a limited rate.
    mutating func logThrottledIdentity(now: TimeReading) {
        if let line = admission.throttled.takeLogLine(now: now.monotonic) { log(.warning, "throttled", line) }
    }

    /// The invariants that do not hold. O(1).
    var admissionViolations: [String] {
        let queues: InlineArray<4, (Admission.Resource, Int)> = [
            (.proposals, proposals.pendingCount + proposals.renewals.requests.count),
            (.reads, reads.count), (.forwarding, forwarded.count), (.deferredRefusals, pendingRefusals.watchCount),
        ]
        for position in queues.indices where queues[position].1 == 0 && admission.used(queues[position].0) != 0 {
            return ["no \(queues[position].0.name) wait, and their tickets are not released"]
        }
        return []
    }
}
