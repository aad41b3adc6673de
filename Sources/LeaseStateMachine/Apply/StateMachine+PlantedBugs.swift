#if PLANTED_BUGS
package import LeaseModel
package import LeaseholdBase

/// Inputs that a deterministic state machine must not use, kept for planted bugs: the node, its clock, wall-clock time,
/// the term, and a counter that restarts with the process.
package struct PlantedBugState: Sendable {
    /// The clock of this node, if an entry is applied while the node is running.
    package var steady: MonotonicTime?
    var wall = WallTime.zero
    package var term = Term.zero
    var grants: UInt64 = 0
    var claimLimit: UInt64 = .max
    private var firstReading: (localTime: UInt64, logTime: LogTime)?

    /// Resets the process-local state after recovery.
    package mutating func begin(at node: NodeID) {
        grants = 0
        claimLimit = node.rawValue
    }

    /// The time of an entry according to the clock that a planted bug uses, counted from the first entry.
    mutating func time(of stamp: EntryStamp) -> LogTime? {
        let localTime: UInt64
        if planted(.expiryByOwnClock), let steady {
            localTime = steady.rawValue
        } else if planted(.expiryByWallClock) {
            localTime = stamp.wallTime.rawValue
        } else {
            return nil
        }
        let (first, logTime) = firstReading ?? (localTime, stamp.logTime)
        firstReading = (first, logTime)
        return logTime + Nanoseconds(Int64(clamping: localTime) - Int64(clamping: first))
    }
}

extension StateMachine {
    mutating func renewWithPlantedBug(_ item: borrowing RenewalView, _ found: ClaimSlot?) -> ClaimStatus? {
        if planted(.renewalOfExpired), let expired = found,
            claimStore.matches(expired, name: item.name, identity: item.identity)
        {
            claimStore.extendDeadline(of: expired, to: logTime + claimStore.claims[expired].ttl)
            return status(ofLive: expired)
        }
        return nil
    }

    mutating func releaseWithPlantedBug(
        _ claim: borrowing ClaimView, by identity: RawSpan, into output: inout ApplyOutput
    ) -> Outcome? {
        if planted(.releaseByName), let lease = claimStore.lease(named: claim.name),
            claimStore.leases[lease].holders.first != .none
        {
            endClaim(claimStore.leases[lease].holders.first, .released, into: &output)
            return .released(claim: claim.id, .released)
        }
        if planted(.failureRecordsSuccess) { return complete(claim, by: identity, into: &output) }
        return nil
    }

    mutating func finishLoadingWithPlantedBug() {
        if planted(.requestsMissingFromSnapshot) { requestStore = RequestStore(hash: SeededHash(seed: 1)) }
        if planted(.waitersMissingFromSnapshot) { removeWaiters() }
        if planted(.successMissingFromSnapshot) { jobStore = JobStore(hash: SeededHash(seed: 1)) }
        if planted(.recordsMissingFromSnapshot) { recordStore = RecordStore(hash: SeededHash(seed: 1)) }
        if planted(.snapshotLosesLogTime) { logTime = .zero }
    }

    /// Records the term of an entry that is being applied.
    package mutating func recordTerm(_ term: Term, logTime: LogTime) {
        guard term > plantedBugState.term else { return }
        plantedBugState.term = term
        guard planted(.leaderRestartsTTLs) else { return }
        for slot in claimStore.claims.allSlots where claimStore.claims[slot].id != ClaimID(0) {
            claimStore.extendDeadline(of: slot, to: logTime + claimStore.claims[slot].ttl)
        }
    }

    /// Expires the first holder of a lease up to one pulse early.
    mutating func expireEarly(onLease lease: LeaseSlot, into output: inout ApplyOutput) {
        let first = claimStore.leases[lease].holders.first
        guard first != .none, claimStore.claims[first].deadline <= logTime + settings.pulse else { return }
        endClaim(first, .expired, into: &output)
    }

    /// Removes all waiting claims.
    mutating func removeWaiters() {
        for slot in claimStore.claims.allSlots
        where claimStore.claims[slot].id != ClaimID(0) && claimStore.claims[slot].phase == .waiting {
            claimStore.remove(slot)
        }
    }

    /// The wrong token that a planted bug gives to the claim being granted.
    mutating func plantedToken() -> FencingToken? {
        plantedBugState.grants += 1
        if planted(.tokenFromTerm) { return FencingToken(plantedBugState.term.rawValue) }
        if planted(.tokenFromClock) { return FencingToken(plantedBugState.wall.rawValue) }
        return planted(.tokenCounterForgotten) ? FencingToken(plantedBugState.grants) : nil
    }

    /// The stored outcome of an acquire as of the last applied entry.
    package func recordedOutcome(of payload: RawSpan) -> Outcome? {
        do {
            let command = try CommandView(payload)
            let identity = separatesRequestsByIdentity ? command.header.identity : RawSpan()
            guard let instance = requestStore.instance(command.header.request.instance, of: identity),
                let request = requestStore.request(command.header.request.sequence, of: instance)
            else { return nil }
            let row = requestStore.requests[request]
            guard row.kind == .acquired, row.contentHash == command.contentHash else { return nil }
            return .acquired(claim: row.claimID, status(of: row.claimID))
        } catch { return nil }
    }
}

extension ClaimStore {
    /// Whether a planted bug keeps an expired claim in the queue.
    func keepsExpiredWaiter(_ slot: ClaimSlot) -> Bool {
        (planted(.deadWaiterGranted) || planted(.waiterNeverEnds)) && claims[slot].phase == .waiting
    }

    mutating func setToken(_ slot: ClaimSlot, to token: FencingToken) {
        digest &-= hashOfClaim(slot)
        claims[slot].token = token
        digest &+= hashOfClaim(slot)
    }
}
#endif
