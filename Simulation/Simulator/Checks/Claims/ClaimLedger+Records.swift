import LeaseModel
import LeaseStateMachine
import LeaseholdBase

/// Checks that only the right clients write records (property 35), and that keys follow their sessions (36).
extension ClaimLedger {
    /// Checks a write that has succeeded, before the ledger has seen what it did to claims.
    func checkWrite(_ write: RecordWrite, _ header: RequestHeader, _ entry: StampedEntry, _ findings: inout Findings) {
        let action = "writes the record of \(write.name)"
        checkRight(of: header.identity, .hold, write.name, entry, action, &findings)
        let version = recordVersions[write.name] ?? 0
        // An expiration in the same entry may have deleted a key.
        let mayBeDeleted = write.version == 0 && write.name.hasPrefix("consul/") && output.events.count > 1
        findings.countEvaluation(of: .recordsAreFencedAndVersioned)
        if let expected = write.version, expected != version, !mayBeDeleted {
            findings.add(
                .recordsAreFencedAndVersioned, by: entry.label, "\(action) as version \(expected)",
                "it has version \(version)")
        }
    }

    /// The number of events in the entry that precede a write. The deletion of a missing record has no event of its own.
    func position(of write: RecordWrite) -> Int {
        let change = output.events.lastIndex {
            if case .record = $0.kind { output.name(of: $0) == write.name } else { false }
        }
        let release = output.events.firstIndex { $0.kind == .ended(.released) && $0.claimID == write.namedClaim?.id }
        return change ?? release ?? output.events.count
    }

    /// Checks that the writer may change the record, at the position of the change among the events of its entry.
    func checkWriter(_ write: RecordWrite, _ header: RequestHeader, _ entry: StampedEntry, _ findings: inout Findings) {
        let action = "writes the record of \(write.name)"
        findings.countEvaluation(of: .recordWriters)
        if let named = write.namedClaim {
            guard let (lease, claimIndex) = locate(named.id), leases[lease].name == named.name,
                case let claim = leases[lease].claims[claimIndex], claim.deadline > entry.logTime,
                !claim.isWaiting
            else {
                return findings.add(
                    .recordsAreFencedAndVersioned, by: entry.label, "\(action) for claim \(named.id)",
                    "it is not a holder")
            }
            return checkOwner(of: claim, header.identity, entry, "\(action) for", &findings)
        }
        guard !write.name.hasPrefix("k8s/"), !write.name.hasPrefix("consul/"),
            let holder = leases[leaseIndex(of: write.name)].claims.first(where: {
                !$0.isWaiting && $0.deadline > entry.logTime && $0.claim.rawValue != entry.index.rawValue
            })
        else { return }
        findings.add(
            .recordsAreFencedAndVersioned, by: entry.label, "\(action) without a claim",
            "claim \(holder.claim) holds the lease")
    }

    /// Records how a write has extended claims.
    func recordExtensions(by write: RecordWrite, of claim: ClaimID, _ entry: StampedEntry) {
        guard let named = write.namedClaim, let (lease, claimIndex) = locate(named.id) else { return }
        let former = leases[lease].claims[claimIndex]
        var ttl = former.ttl
        switch write.claim {
        case .renew(_, let new):
            ttl = new.rawValue.magnitude
            leases[lease].claims[claimIndex].ttl = max(ttl, former.deadline - entry.logTime)
        case .lock:
            if !keysBySession[named.id, default: []].contains(claim) {
                keysBySession[named.id, default: []].append(claim)
            }
        case .none, .keep, .release, .complete, .acquire, .vacate: return
        }
        leases[lease].claims[claimIndex].extend(to: entry.logTime + ttl, by: entry)
        extendKeys(of: named.id, to: entry.logTime + ttl, entry)
    }

    /// Extends the keys of a session, except those that were revoked or that their owner may no longer hold.
    func extendKeys(of session: ClaimID, to deadline: UInt64, _ entry: StampedEntry) {
        for key in keysBySession[session] ?? [] {
            guard let (lease, claimIndex) = locate(key), case let claim = leases[lease].claims[claimIndex],
                !claim.isRevoked, claim.deadline > entry.logTime,
                !rights.deniesHolding(leases[lease].name, by: claim.identity)
            else { continue }
            leases[lease].claims[claimIndex].extend(to: deadline, by: entry)
        }
    }

    /// Checks that sessions which have ended in this entry have no keys left.
    func checkKeysOfEndedSessions(_ entry: StampedEntry, _ findings: inout Findings) {
        for event in output.events {
            guard case .ended = event.kind, let keys = keysBySession.removeValue(forKey: event.claimID) else {
                continue
            }
            findings.countEvaluation(of: .keysEndWithTheirSession)
            for key in keys {
                guard let (lease, claimIndex) = locate(key), !leases[lease].claims[claimIndex].isRevoked
                else {
                    continue
                }
                findings.add(
                    .keysEndWithTheirSession, by: entry.label, "ends session \(event.claimID)",
                    "it still holds \(leases[lease].name)")
            }
        }
    }

    /// Whether a write or the end of a session explains the end of a claim. Records the lock-delay of such a key.
    func isEndedByRecord(
        _ claim: TrackedClaim, _ reason: EndReason, _ entry: StampedEntry, _ command: Command?,
        _ findings: inout Findings
    ) -> Bool {
        let name = leases[claim.leaseIndex].name
        if reason == .revoked, let session = claim.session, !claim.isRevoked, locate(session) == nil {
            let delay = TrackedClaim.minTrueTime(for: claim.lockDelay, drift: Self.maxDriftPPM)
            leases[claim.leaseIndex].delayedSlots.append(
                DelayedSlot(
                    claim: claim.claim, until: entry.logTime + claim.lockDelay, earliestEnd: entry.stampedAt + delay,
                    renewedAt: entry.stampedAt))
            return true
        }
        guard let header = command?.header, case .writeRecord(let write) = command?.operation, write.name == name else {
            return false
        }
        if write.claim == .release(claim.claim) || write.claim == .complete(claim.claim) { return reason == .released }
        if case .complete = write.claim { return reason == .cancelled && endedRuns.mayComplete(claim) }
        guard write.content == nil, claim.session != nil, !claim.isRevoked else { return false }
        if reason == .revoked {
            checkRight(of: header.identity, .manage, name, entry, "deletes a locked key", &findings)
        }
        return reason == .revoked || reason == .released
    }

    /// The acquire that a command is or contains, and the session that it is for.
    func acquire(in command: Command?) -> (header: RequestHeader, acquire: Acquire, session: ClaimID?)? {
        guard let header = command?.header else { return nil }
        if case .acquire(let acquire) = command?.operation { return (header, acquire, nil) }
        guard case .writeRecord(let write) = command?.operation else { return nil }
        if case .acquire(let holder, let ttl) = write.claim {
            return (header, Acquire(name: write.name, holder: holder, ttl: ttl), nil)
        }
        guard case .lock(let session, let delay, _) = write.claim, let (lease, claimIndex) = locate(session.id) else {
            return nil
        }
        let ttl = Nanoseconds(Int64(leases[lease].claims[claimIndex].ttl))
        return (header, Acquire(name: write.name, holder: session.name, ttl: ttl, lockDelay: delay), session.id)
    }
}

extension TrackedClaim {
    /// Moves the deadline forward, never back.
    fileprivate mutating func extend(to time: UInt64, by entry: ClaimLedger.StampedEntry) {
        if time > deadline { (deadline, renewedAt, renewedAtLogTime) = (time, entry.stampedAt, entry.logTime) }
    }
}
