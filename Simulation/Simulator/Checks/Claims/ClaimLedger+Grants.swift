import LeaseModel
import LeaseholdBase

/// Checks that leases are granted to the right claims at the right time.
extension ClaimLedger {
    /// Checks a claim that starts to wait.
    func checkQueued(
        _ claim: ClaimID, _ name: String, _ entry: StampedEntry, _ command: Command?, _ findings: inout Findings
    ) {
        let leasePosition = leaseIndex(of: name)
        guard let tracked = makeTrackedClaim(claim, name, leasePosition, entry, command, isQueued: true, &findings)
        else {
            return
        }
        leases[leasePosition].claims.append(tracked)
        leaseIndexByClaim[claim.rawValue] = leasePosition
    }

    /// Checks a grant, either to the claim of this entry or to a waiter.
    func checkGrant(
        _ claim: ClaimID, _ token: FencingToken, _ name: String, _ entry: StampedEntry, _ command: Command?,
        _ findings: inout Findings
    ) {
        let leasePosition = leaseIndex(of: name)
        grants += 1
        checkToken(token, of: name, leases[leasePosition].highestToken, entry, &findings)
        leases[leasePosition].highestToken = max(leases[leasePosition].highestToken, token)
        var tracked: TrackedClaim
        if let waiting = leases[leasePosition].claims.firstIndex(where: { $0.claim == claim && $0.isWaiting }) {
            tracked = leases[leasePosition].claims[waiting]
            checkRight(of: tracked.identity, .hold, name, entry, "grants \(name) to claim \(claim)", &findings)
            checkGrantOrder(of: tracked, leases[leasePosition], entry, command, &findings)
            queuedGrants += 1
            leases[leasePosition].claims.remove(at: waiting)
        } else {
            guard let new = makeTrackedClaim(claim, name, leasePosition, entry, command, isQueued: false, &findings)
            else {
                return
            }
            tracked = new
            checkGrantOrder(of: tracked, leases[leasePosition], entry, command, &findings)
        }
        checkCapacity(for: tracked, leasePosition, entry, &findings)
        leases[leasePosition].tenureCount += 1
        tracked.token = token
        tracked.tenureNumber = leases[leasePosition].tenureCount
        tenureNumbers[LeaseToken(token: token, name: name)] = tracked.tenureNumber
        capacities[LeaseToken(token: token, name: name)] = tracked.capacity
        let next = leases[leasePosition].claims.firstIndex { $0.claim > claim } ?? leases[leasePosition].claims.count
        leases[leasePosition].claims.insert(tracked, at: next)
        leaseIndexByClaim[claim.rawValue] = leasePosition
    }

    private func checkToken(
        _ token: FencingToken, of name: String, _ highest: FencingToken, _ entry: StampedEntry,
        _ findings: inout Findings
    ) {
        if highest.rawValue > 0 { findings.countEvaluation(of: .tokensIncrease) }
        if token <= highest {
            findings.add(
                .tokensIncrease, by: entry.label, "grants \(name) with token \(token)",
                "token \(highest) was granted before")
        }
        if token.rawValue != entry.index.rawValue {
            findings.add(
                .tokensIncrease, by: entry.label, "grants \(name) with token \(token)",
                "the token must be the index of the entry")
        }
    }

    /// Creates the record of the claim that the entry requests. Each request may create one claim.
    private func makeTrackedClaim(
        _ claim: ClaimID, _ name: String, _ leasePosition: Int, _ entry: StampedEntry, _ command: Command?,
        isQueued: Bool, _ findings: inout Findings
    ) -> TrackedClaim? {
        let action = isQueued ? "queues" : "grants"
        guard let (header, acquire, session) = acquire(in: command) else {
            findings.add(
                .endedClaimsStayEnded, by: entry.label, "\(action) \(name) to claim \(claim)",
                "the command does not acquire a lease")
            return nil
        }
        checkRight(toAcquire: acquire, as: header.identity, entry, &findings)
        // Identities may use the same request IDs. Keys and the intruder repeat old IDs in new requests, which the
        // cluster recognizes only for the retention time.
        let repeatsIDs = header.request.sequence >= .keyed || header.identity == Intruder.identity
        let owned = ReferenceModel.OwnedRequest(request: header.request, identity: header.identity)
        findings.countEvaluation(of: .requestsTakeEffectOnce)
        if let servedAt = servedRequests.updateValue(entry.logTime, forKey: owned),
            !repeatsIDs || servedAt >= retentionStart
        {
            findings.add(
                .requestsTakeEffectOnce, by: entry.label, "\(action) \(name) for request \(header.request)",
                "that request has a claim already")
        }
        func length(_ time: Nanoseconds) -> UInt64 { UInt64(max(0, time.rawValue)) }
        var tracked = TrackedClaim(
            claim: claim, token: FencingToken(0), leaseIndex: leasePosition, request: header.request,
            identity: header.identity,
            ttl: length(acquire.ttl), deadline: entry.logTime + length(acquire.ttl), renewedAt: entry.stampedAt,
            renewedAtLogTime: entry.logTime,
            lockDelay: length(acquire.lockDelay), hasBudget: acquire.budget != nil,
            job: acquire.job, capacity: acquire.capacity)
        (tracked.session, tracked.credential) = (session, command?.credential ?? CredentialID(0))
        if isQueued {
            (tracked.ttl, tracked.fullTTL) = (length(acquire.ttlInQueue), tracked.ttl)
            tracked.deadline = entry.logTime + tracked.ttl
        }
        if case .upTo(let time) = acquire.wait { tracked.waitsUntil = entry.logTime + length(time) }
        return tracked
    }

    /// Waiters are granted in the order of their claims, before newcomers; only a transfer may skip the order, and
    /// never a waiter with a smaller capacity. Expired waiters are never granted (property 25).
    private func checkGrantOrder(
        of tracked: TrackedClaim, _ lease: Lease, _ entry: StampedEntry, _ command: Command?, _ findings: inout Findings
    ) {
        let what = "grants \(lease.name) to claim \(tracked.claim)"
        if tracked.endsAt <= entry.logTime {
            findings.add(
                .waitersAreGrantedInOrder, by: entry.label, what,
                "it expired at \(seconds(tracked.endsAt)) of log time, and now it is \(seconds(entry.logTime))")
        }
        var isTransfer = false
        if case .transfer(let transfer) = command?.operation { isTransfer = transfer.successor == tracked.claim }
        let first = lease.claims.first {
            $0.isWaiting && $0.claim < tracked.claim && $0.endsAt > entry.logTime
                && (!isTransfer || $0.capacity < tracked.capacity)
        }
        if lease.claims.count(where: \.isWaiting) > 1 { findings.countEvaluation(of: .waitersAreGrantedInOrder) }
        guard let first, tracked.capacity != Limits.unlimited else { return }
        findings.add(
            .waitersAreGrantedInOrder, by: entry.label, what,
            "claim \(first.claim) is waiting for it since \(seconds(first.renewedAt))")
    }

    /// No claim holds beside more claims than its capacity allows. A slot stays occupied, with the capacity of its last
    /// holder, until the lock-delay is over (property 12).
    private func checkCapacity(
        for tracked: TrackedClaim, _ leasePosition: Int, _ entry: StampedEntry, _ findings: inout Findings
    ) {
        let lease = leases[leasePosition]
        let what = "grants \(lease.name) to claim \(tracked.claim)"
        for slot in lease.delayedSlots where slot.until <= entry.logTime {
            guard entry.stampedAt < slot.earliestEnd, clocksWrongUntil == 0 || slot.renewedAt > clocksWrongUntil else {
                continue
            }
            findings.add(
                .noEarlyExpiration, by: entry.label, what + " with an entry stamped \(seconds(entry.stampedAt))",
                "the lock-delay of claim \(slot.claim) lasts at least until \(seconds(slot.earliestEnd))")
        }
        leases[leasePosition].delayedSlots.removeAll { $0.until <= entry.logTime }
        let holders = lease.claims.filter { !$0.isWaiting }
        let taken = leases[leasePosition].delayedSlots
        let capacity = lease.takenSlots(at: entry.logTime).reduce(tracked.capacity, min)
        guard holders.count + taken.count >= Int(capacity) else { return }
        let other =
            holders.last.map { "claim \($0.claim) has not ended and is valid until \(seconds($0.deadline))" }
            ?? taken.last.map { "the lock-delay of claim \($0.claim) lasts until \(seconds($0.until))" }
            ?? "there is none"
        findings.add(
            .noEarlyExpiration, by: entry.label, what, "\(other) of log time, and the smallest capacity is \(capacity)")
    }
}
