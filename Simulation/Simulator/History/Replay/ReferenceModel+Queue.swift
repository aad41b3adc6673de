import LeaseModel
import LeaseholdBase

/// Slots, queues and expiration.
extension ReferenceModel {
    // MARK: Expiration

    /// When a claim ends without further commands. A waiting claim may reach its wait limit before its deadline.
    func expiration(of claim: Claim) -> LogTime {
        claim.grant == nil ? min(claim.deadline, claim.waitDeadline ?? .never) : claim.deadline
    }

    /// The reason for the end of an expired claim: its TTL or an administrator's reason, or only its wait limit.
    func endReason(of claim: Claim) -> EndReason {
        claim.deadline <= logTime ? claim.scheduledEnd?.reason ?? .expired : .cancelled
    }

    func isAlive(_ claim: Claim) -> Bool { expiration(of: claim) > logTime }

    /// The active waiters of a lease in queue order.
    func queue(for name: String) -> [Claim] { claims.filter { $0.name == name && $0.grant == nil && isAlive($0) } }

    /// The capacities of the claims that take a slot of the lease, based on recorded ends.
    func takenSlots(of name: String) -> [UInt32] {
        claims.filter { $0.name == name && $0.grant != nil }.map(\.capacity)
            + lockDelays.filter { $0.name == name }.map(\.capacity)
    }

    /// Whether a claim with this capacity, and all claims that take a slot, allow one more.
    func hasFreeSlot(_ name: String, for capacity: UInt32) -> Bool {
        let slots = takenSlots(of: name) + [capacity]
        return slots.allSatisfy { slots.count <= Int($0) }
    }

    /// Whether the claims of a lease are members of a service, or nil if it has neither claims nor blocked slots.
    func isService(_ name: String) -> Bool? {
        let capacity = claims.first { $0.name == name }?.capacity ?? lockDelays.first { $0.name == name }?.capacity
        return capacity.map { $0 == Limits.unlimited }
    }

    // MARK: Grants

    /// Every entry that names a lease first records its expirations and then grants a free slot to the next waiter.
    mutating func expireAndGrant(_ name: String) {
        recordExpirations(of: name)
        grantNextWaiter(of: name)
    }

    mutating func recordExpirations(of name: String) {
        let over = claims.filter { $0.name == name && !isAlive($0) }
        for claim in over where claim.grant != nil { endClaim(claim, endReason(of: claim)) }
        for claim in over where claim.grant == nil { endClaim(claim, endReason(of: claim)) }
        lockDelays.removeAll { $0.name == name && $0.until <= logTime }
    }

    /// The same for the lease of a claim.
    mutating func expireAndGrant(leaseOf id: ClaimID) {
        guard let claim = claims.first(where: { $0.id == id }) else { return }
        expireAndGrant(claim.name)
    }

    /// Grants a free slot to the next waiter, unless this entry has granted this lease already or the budget is
    /// exhausted. If the waiter has expired, only that is recorded. Waiters that may not hold the lease end instead.
    mutating func grantNextWaiter(of name: String) {
        guard !grantedByEntry.contains(name), !isPaused(name) else { return }
        while let first = claims.first(where: { $0.name == name && $0.grant == nil }), isAlive(first) {
            guard hasFreeSlot(name, for: first.capacity) else { return }
            if let budget = first.budget { expireService(budget.service) }
            guard allows(first.budget) else { return }
            guard let (reason, note) = refusal(ofWaiter: first) else { return grant(first.id) }
            // The next entry continues.
            guard refusedWaiters < Int(settings.expirationsPerEntry) else { return }
            refusedWaiters += 1
            endClaim(first, reason, note: note, freesSlot: true)
        }
    }

    /// How a waiter ends that may not hold the lease.
    func refusal(ofWaiter claim: Claim) -> (EndReason, EndNote)? {
        if hasLostRight(claim) { return (.revoked, Self.lostRightNote) }
        if hasEndedCredential(claim) { return (.revoked, EndNote(by: "rules", note: "its credential has ended")) }
        guard case .attemptsExhausted(let attempts) = refusal(ofRun: claim.job, on: claim.name) else { return nil }
        return (.cancelled, .attemptsExhausted(attempts))
    }

    /// Grants the claim. The index of this entry is its token, and its deadline does not change.
    mutating func grant(_ id: ClaimID) {
        guard let position = claims.firstIndex(where: { $0.id == id }) else { return }
        claims[position].grant = Grant(token: FencingToken(index.rawValue), at: logTime, wallTime: wallTime)
        grantedByEntry.insert(claims[position].name)
        recordEvent(.granted, claims[position])
        clearMissingMember(at: position)
        replaceMissingMember(with: claims[position])
    }

    // MARK: Ends

    /// Records the end of a claim. After an involuntary end the slot stays blocked for the lock-delay, counted from the
    /// actual end and not from this entry.
    mutating func endClaim(
        _ claim: Claim, _ reason: EndReason, note: EndNote? = nil, freesSlot: Bool = false, failureReason: String = ""
    ) {
        let reason = reason == .expired && claim.id <= restoredThrough ? .restored : reason
        let note = note ?? (reason == claim.scheduledEnd?.reason ? claim.scheduledEnd?.note : nil)
        claims.removeAll { $0.id == claim.id }
        recordEvent(.ended(reason), claim, note)
        // Remove two records for each new one while there are too many.
        for _ in 0..<2 where UInt64(endedClaims.count) >= settings.endedClaims && !endedClaims.isEmpty {
            endedClaims.removeFirst()
        }
        endedClaims.append(
            EndedClaim(
                id: claim.id, reason: reason, note: note, at: logTime, name: claim.name, identity: claim.identity))
        endedClaims.removeFirst(evictionCount(endedClaims, part: 16) { weight(of: $0) })
        guard let grant = claim.grant else { return }
        let during = outages.filter { $0.index >= grant.token.rawValue && $0.at < claim.deadline }
        var tenure = TenureView(
            claimID: claim.id, token: grant.token, holder: claim.holder,
            logTimes: grant.at..<min(claim.deadline, logTime),
            grantedAt: grant.wallTime, endedAt: wallTime, reason: reason, note: note,
            identity: claim.identity, renewedAt: lastRenewal(of: claim),
            timeWithoutLeader: during.reduce(Nanoseconds.zero) { $0 + $1.duration })
        if settings.level >= 2 { addDetails(to: &tenure, of: claim, failureReason: failureReason) }
        recordPastTenure(tenure, of: claim.name)
        recordRun(of: claim, tenure.reason, hasSucceeded: note == .succeeded, details: tenure.details)
        if !records.isEmpty { updateRecords(afterEndOf: claim, reason) }
        let isInvoluntary = [.expired, .revoked, .restored].contains(reason) && !freesSlot
        let from = min(claim.deadline, logTime)
        let until = from + claim.lockDelay
        guard isInvoluntary, until > logTime else { return }
        lockDelays.append(
            LockDelay(
                claim: claim.id, token: grant.token, name: claim.name, holder: claim.holder, identity: claim.identity,
                capacity: claim.capacity,
                budget: claim.budget, from: from, until: until))
    }

    /// A revocation is kept however the claim ends. A holder that obeys it counts as revoked.
    private func addDetails(to tenure: inout TenureView, of claim: Claim, failureReason: String) {
        tenure.details.failureReason = failureReason
        if claim.id > restoredThrough, let job = claim.job { tenure.details.occurrence = job.occurrence }
        if let pending = claim.scheduledEnd?.note {
            tenure.details.revocation = pending
            if tenure.reason == .released, tenure.note == nil { (tenure.reason, tenure.note) = (.revoked, pending) }
        }
        if tenure.reason == .revoked, claim.scheduledEnd != nil || !tenure.details.occurrence.isEmpty {
            tenure.details.revocation = tenure.note
        }
    }

    /// The last renewal by the wall clock, counted back from now. A grace period and a restore hide it.
    private func lastRenewal(of claim: Claim) -> WallTime? {
        guard claim.scheduledEnd?.hasMovedDeadline != true, claim.id > restoredThrough else { return nil }
        let renewal: LogTime = claim.deadline - claim.ttl
        var age: Nanoseconds = logTime - renewal
        for outage in outages where outage.index >= claim.id.rawValue && outage.at >= renewal {
            age = age + outage.duration
        }
        let time: WallTime = wallTime - age
        return time == .zero ? nil : time
    }

    /// Keeps a past tenure and drops the oldest ones beyond the limits.
    private mutating func recordPastTenure(_ tenure: TenureView, of name: String) {
        // Remove at most two tenures of the lease and two others, even if a limit was lowered.
        for _ in 0..<2 {
            if pastTenures.count(where: { $0.name == name }) >= max(1, Int(settings.tenuresPerLease)),
                let oldest = pastTenures.firstIndex(where: { $0.name == name })
            {
                pastTenures.remove(at: oldest)
            }
            if pastTenures.count >= max(1, Int(settings.tenures)) { pastTenures.removeFirst() }
        }
        guard settings.tenuresPerLease > 0, settings.tenures > 0 else { return }
        pastTenures.append((name, tenure))
        pastTenures.removeFirst(evictionCount(pastTenures, part: 8) { weight(of: $0) })
    }

    mutating func recordEvent(_ kind: EventKind, _ claim: Claim, _ note: EndNote? = nil) {
        events.append(
            Event(
                kind: kind, claim: claim.id, token: claim.grant?.token ?? FencingToken(0), name: claim.name,
                holder: claim.holder, note: note))
    }

    // MARK: Maintenance

    /// Expired claims count toward limits until they are recorded. Before a limit causes an error, an entry records
    /// expirations once. Returns whether there were any.
    mutating func recordExpirationsForCapacity() -> Bool {
        guard recordedExpirations == 0 else { return false }
        recordDueExpirations()
        return recordedExpirations > 0
    }

    /// Records expirations in the order of (deadline, claim), up to a limit per entry, and grants free slots to the
    /// next waiters.
    ///
    /// First it handles waiters at the front of leases with a free slot: either the previous entry could not grant them
    /// because it had granted another claim of that lease, or they have expired and block those behind them. Waiters
    /// that become grantable because a budget recovers come last.
    mutating func recordDueExpirations() {
        var next = grantableWaiters
        var items = claims.indices.filter { !isAlive(claims[$0]) }
            .map { (at: expiration(of: claims[$0]), claim: claims[$0].id) }
        items += lockDelays.filter { $0.until <= logTime }.map { (at: $0.until, claim: $0.claim) }
        items.sort { ($0.at, $0.claim) > ($1.at, $1.claim) }
        while recordedExpirations < Int(settings.expirationsPerEntry) {
            if next.isEmpty, items.isEmpty { next = grantableWaiters }
            guard let id = next.min() ?? items.popLast()?.claim else { return }
            next.removeAll { $0 == id }
            guard let name = recordExpiration(of: id) else { continue }
            recordedExpirations += 1
            grantNextWaiter(of: name)
            if let first = claims.first(where: { $0.name == name && isGrantable($0) }) { next.append(first.id) }
        }
    }

    /// Waiters at the front of leases with a free slot that this entry may grant.
    private var grantableWaiters: [ClaimID] {
        // Check indices first to avoid copying claims that hold.
        claims.indices.filter { claims[$0].grant == nil && isGrantable(claims[$0]) }.map { claims[$0].id }
    }

    /// Whether this entry may grant the claim: it is first in the queue of a lease with a free slot.
    private func isGrantable(_ claim: Claim) -> Bool {
        claim.grant == nil && !grantedByEntry.contains(claim.name) && !isPaused(claim.name)
            && claims.first { $0.name == claim.name && $0.grant == nil }?.id == claim.id
            && hasFreeSlot(claim.name, for: claim.capacity) && allows(claim.budget)
    }

    /// Records that a claim or a lock-delay has expired. Returns the lease name, or nil if there was nothing to record.
    private mutating func recordExpiration(of id: ClaimID) -> String? {
        if let position = lockDelays.firstIndex(where: { $0.claim == id }) {
            return lockDelays[position].until <= logTime ? lockDelays.remove(at: position).name : nil
        }
        guard let claim = claims.first(where: { $0.id == id }) else { return nil }
        if !isAlive(claim) { endClaim(claim, endReason(of: claim)) }
        return claim.name
    }
}
