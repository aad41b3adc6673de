import LeaseModel
import LeaseStateMachine
import LeaseholdBase

/// Checks renewals and ends of claims.
extension ClaimLedger {
    func locate(_ claim: ClaimID) -> (lease: Int, claimIndex: Int)? {
        guard let lease = leaseIndexByClaim[claim.rawValue],
            let claimIndex = leases[lease].claims.firstIndex(where: { $0.claim == claim })
        else { return nil }
        return (lease, claimIndex)
    }

    /// Records that an administrator ended a claim. It then ends at its deadline or after its grace period, whichever
    /// is later.
    ///
    /// Returns the lease name, or nil if the end was set before.
    @discardableResult
    func recordAdministrativeEnd(of claim: ClaimID, _ end: ForcedEndMode, _ entry: StampedEntry) -> String? {
        guard let (lease, claimIndex) = locate(claim), !leases[lease].claims[claimIndex].isRevoked else {
            return nil
        }
        let name = leases[lease].name
        leases[lease].claims[claimIndex].isRevoked = true
        guard case .afterGrace(let grace) = end else { return name }
        let graceEnd = entry.logTime + UInt64(max(0, grace.rawValue))
        guard graceEnd > leases[lease].claims[claimIndex].deadline else { return name }
        leases[lease].claims[claimIndex].deadline = graceEnd
        leases[lease].claims[claimIndex].renewedAt = entry.stampedAt
        leases[lease].claims[claimIndex].renewedAtLogTime = entry.logTime
        return name
    }

    /// Only an immediate revocation ends a lock-delay early.
    func endRevokedLockDelay(_ entry: StampedEntry, _ command: Command?, _ findings: inout Findings) {
        guard case .forceEnd(let end) = command?.operation, end.mode == .now, case .endForced = output.outcome,
            let lease = leases.firstIndex(where: { $0.delayedSlots.contains { $0.claim == end.claim.id } })
        else { return }
        checkRight(of: command?.header.identity, .manage, leases[lease].name, entry, "ends a lock-delay", &findings)
        leases[lease].delayedSlots.removeAll { $0.claim == end.claim.id }
    }

    func checkRenewal(
        _ item: Renewal, _ status: ClaimStatus, _ entry: StampedEntry, _ findings: inout Findings
    ) {
        let found = locate(item.claimID)
        let tracked = found.map { leases[$0.lease].claims[$0.claimIndex] }
        let name = found.map { leases[$0.lease].name }
        let isNamed = name == nil || item.name.isEmpty || name == item.name
        switch status {
        case .holding, .waiting, .ending:
            guard let (lease, claimIndex) = found, let tracked, tracked.endsAt > entry.logTime else {
                let end = tracked.map { "it expired at \(seconds($0.endsAt)) of log time, and now it is " }
                return findings.add(
                    .endedClaimsStayEnded, by: entry.label, "renews claim \(item.claimID)",
                    end.map { $0 + seconds(entry.logTime) } ?? "that claim has ended or never existed")
            }
            findings.countEvaluation(of: .endedClaimsStayEnded)
            guard isNamed else {
                return findings.add(
                    .endedClaimsStayEnded, by: entry.label, "renews claim \(item.claimID) of \(item.name)",
                    "that claim belongs to \(leases[lease].name)")
            }
            if case .ending = status {
                guard !tracked.isRevoked,
                    !rights.deniesHolding(leases[lease].name, by: tracked.identity)
                else { return }
                return findings.add(
                    .endedClaimsStayEnded, by: entry.label, "refuses to renew claim \(item.claimID)",
                    "no administrator has ended it")
            }
            guard !tracked.isRevoked else {
                return findings.add(
                    .endedClaimsStayEnded, by: entry.label, "renews claim \(item.claimID)",
                    "an administrator has set its end")
            }
            checkOwner(of: tracked, item.identity, entry, "renews", &findings)
            if rights.deniesHolding(leases[lease].name, by: tracked.identity) {
                checkRight(
                    of: tracked.identity, .hold, leases[lease].name, entry, "renews claim \(item.claimID)", &findings)
            }
            let ttl = tracked.isWaiting ? tracked.ttl : max(tracked.ttl, tracked.fullTTL)
            if tracked.deadline < entry.logTime + ttl { extendKeys(of: tracked.claim, to: entry.logTime + ttl, entry) }
            leases[lease].claims[claimIndex].ttl = ttl
            if !tracked.isWaiting { leases[lease].claims[claimIndex].fullTTL = 0 }
            leases[lease].claims[claimIndex].deadline = entry.logTime + ttl
            leases[lease].claims[claimIndex].renewedAt = entry.stampedAt
            leases[lease].claims[claimIndex].renewedAtLogTime = entry.logTime
        case .ended, .unknown:
            guard let tracked, isNamed, item.identity == tracked.identity else { return }
            // A later entry records the expiration.
            if case .ended = status, tracked.endsAt <= entry.logTime { return }
            findings.add(
                .endedClaimsStayEnded, by: entry.label, "refuses to renew claim \(item.claimID)",
                "it is valid until \(seconds(tracked.endsAt)) of log time, and now it is \(seconds(entry.logTime))")
        }
    }

    func checkEnd(
        _ claim: ClaimID, _ reason: EndReason, _ entry: StampedEntry, _ command: Command?, _ findings: inout Findings
    ) {
        guard let (lease, claimIndex) = locate(claim) else {
            return findings.add(
                .endedClaimsStayEnded, by: entry.label, "ends claim \(claim)", "it ended before or never existed")
        }
        leaseIndexByClaim[claim.rawValue] = nil
        let tracked = leases[lease].claims.remove(at: claimIndex)
        let name = leases[lease].name
        endedRuns.record(tracked, on: name)
        if [.released, .transferred].contains(reason) {
            checkOwner(of: tracked, command?.header.identity, entry, "ends", &findings)
        }
        if isEndedByRecord(tracked, reason, entry, command, &findings) { return }
        switch reason {
        case .expired: checkExpiration(tracked, entry, &findings)
        case .released:
            if case .release(let released) = command?.operation, released.id == claim,
                released.name.isEmpty || released.name == name
            {
                return
            }
            if case .complete(let completed) = command?.operation, completed.id == claim { return }
            findings.add(
                .endedClaimsStayEnded, by: entry.label, "ends claim \(claim) as released",
                "the command does not release that claim")
        case .cancelled:
            if case .cancel(let cancel) = command?.operation, cancel.target == tracked.request { return }
            if tracked.isWaiting, tracked.waitsUntil <= entry.logTime { return }
            if case .complete = command?.operation, endedRuns.mayComplete(tracked) { return }
            if endedRuns.mayExhaustAttempts(of: tracked, on: name) { return }
            findings.add(
                .endedClaimsStayEnded, by: entry.label, "ends claim \(claim) as cancelled",
                "the command does not cancel that acquire")
        case .revoked:
            if case .forceEnd(let forcedEnd) = command?.operation, forcedEnd.claim.id == claim,
                tracked.isWaiting || forcedEnd.mode == .now
            {
                checkRight(of: command?.header.identity, .manage, name, entry, "ends claim \(claim)", &findings)
                if !tracked.isWaiting { revokedNow.append(LeaseToken(token: tracked.token, name: name)) }
                return
            }
            // A waiter that has lost its right leaves the queue.
            if tracked.isWaiting, rights.deniesHolding(name, by: tracked.identity) { return }
            // Only revoked credentials: those of clients that wait never expire.
            if tracked.isWaiting, credentials[tracked.credential]?.revocation != nil { return }
            guard tracked.isRevoked else {
                return findings.add(
                    .endedClaimsStayEnded, by: entry.label, "ends claim \(claim) as \(reason)",
                    "no administrator requested that")
            }
            checkExpiration(tracked, entry, &findings)
        case .transferred:
            if let header = command?.header, case .transfer(let transfer) = command?.operation,
                transfer.claim.id == claim
            {
                return checkRight(of: header.identity, .hold, name, entry, "transfers claim \(claim)", &findings)
            }
            findings.add(
                .endedClaimsStayEnded, by: entry.label, "ends claim \(claim) as transferred",
                "its holder did not request that")
        case .restored: break
        }
    }

    /// Checks a claim that ended because its deadline passed or its wait timed out.
    private func checkExpiration(_ tracked: TrackedClaim, _ entry: StampedEntry, _ findings: inout Findings) {
        if !tracked.isWaiting {
            expirations += 1
            if let healthyPeriod { pendingDeadlines.append(latestEnd(of: tracked, in: healthyPeriod)) }
            if tracked.lockDelay > 0, tracked.capacity != Limits.unlimited {
                let delay = TrackedClaim.minTrueTime(for: tracked.lockDelay, drift: Self.maxDriftPPM)
                leases[tracked.leaseIndex].delayedSlots.append(
                    DelayedSlot(
                        claim: tracked.claim, capacity: tracked.capacity, until: tracked.deadline + tracked.lockDelay,
                        earliestEnd: tracked.earliestEnd(drift: Self.maxDriftPPM) + delay, renewedAt: tracked.renewedAt)
                )
            }
        }
        let name = leases[tracked.leaseIndex].name
        if entry.logTime < tracked.endsAt {
            findings.add(
                .noEarlyExpiration, by: entry.label,
                "ends claim \(tracked.claim) of \(name) at \(seconds(entry.logTime)) of log time",
                "its deadline is \(seconds(tracked.endsAt))")
        }
        guard clocksWrongUntil == 0 || tracked.renewedAt > clocksWrongUntil else { return }
        let end = tracked.earliestEnd(drift: Self.maxDriftPPM)
        findings.countEvaluation(of: .noEarlyExpiration)
        guard entry.stampedAt < end else { return }
        let lifetime = tracked.endsAt - min(tracked.endsAt, tracked.renewedAtLogTime)
        findings.add(
            .noEarlyExpiration, by: entry.label,
            "ends claim \(tracked.claim) of \(name) with an entry stamped \(seconds(entry.stampedAt))",
            "it is valid from \(seconds(tracked.renewedAt)) for \(seconds(lifetime)), so at least until \(seconds(end))"
        )
    }
}
