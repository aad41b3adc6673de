internal import LeaseModel
internal import LeaseholdBase

/// A session is one claim whose renewal extends the claims of all its keys, and whose end ends them.
///
/// It is the claim on a lease under ``ReservedNamespace/sessionPrefix``. So it expires, is revoked, counts
/// against quotas and belongs to an identity like any other claim. The record of each key names its session.
extension StateMachine {
    /// Acquires a key for a session, unless the session has it already. Renews the session, so that both have the same
    /// deadline.
    mutating func lock(
        _ entry: inout RecordStore.Entry, _ write: borrowing RecordWriteView, _ header: borrowing RequestHeaderView,
        session: ClaimSlot,
        into output: inout ApplyOutput
    ) -> Outcome {
        let (id, ttl) = (claimStore.claims[session].id, claimStore.claims[session].ttl)
        var outcome = Outcome.acquired(claim: ClaimID(entry.record.token.rawValue), .unknown)
        if entry.session != id {
            guard recordStore.keys(ofSession: id).count < Limits.keysPerSession else {
                return .refused(
                    .quotaExceeded(prefix: Text.string(write.holder), limit: UInt64(Limits.keysPerSession)))
            }
            var request = AcquireView(write)
            request.ttl = ttl
            outcome = acquire(request, header, into: &output)
            guard case .acquired = outcome else { return outcome }
            marks.hit(.keyLocked)
        }
        (entry.session, entry.deletesWithSession) = (id, write.deletesWithSession)
        claimStore.extendDeadline(of: session, to: logTime + ttl)
        extendKeys(ofSession: session)
        return outcome
    }

    /// Extends the keys of a session to its deadline, except those that its owner may no longer hold.
    /// - Complexity: O(keys of the session).
    mutating func extendKeys(ofSession slot: ClaimSlot) {
        let session = claimStore.claims[slot]
        for id in recordStore.keys(ofSession: session.id) {
            claimStore.work += keyRenewalWork
            guard let key = claimStore.claim(id), !claimStore.isExpired(key, at: logTime), !hasLostRight(key) else {
                continue
            }
            // No deadline is further away than its claim's TTL, and a session can get a longer one.
            if claimStore.claims[key].ttl < session.ttl { claimStore.setTTL(of: key, to: session.ttl) }
            claimStore.extendDeadline(of: key, to: min(session.deadline, logTime + session.ttl))
        }
    }

    /// Ends the keys of a session that has ended. Their lock-delays begin, even if the client has ended the session.
    mutating func endKeys(ofSession session: ClaimID, into output: inout ApplyOutput) {
        for id in recordStore.keys(ofSession: session) {
            guard let key = claimStore.claim(id) else { continue }
            marks.hit(.keyEndedWithSession)
            entryState.expirationsOnAccess += 1
            if claimStore.isExpired(key, at: logTime) {
                endClaim(key, .expired, into: &output)
            } else {
                endClaim(key, .revoked, note: EndNote(by: "session", note: "its session has ended"), into: &output)
            }
        }
    }

    /// Ends the claim of a locked key that was deleted.
    mutating func endKey(ofDeleted entry: RecordStore.Entry, by identity: RawSpan, into output: inout ApplyOutput) {
        guard let key = claimStore.claim(ClaimID(entry.record.token.rawValue)) else { return }
        if claimStore.matches(key, name: RawSpan(), identity: identity) {
            return endClaimAndGrantWaiters(key, .released, into: &output)
        }
        let note = EndNote(by: identity.byteCount > 0 ? Text.string(identity) : "anonymous", note: "deleted the key")
        endClaimAndGrantWaiters(key, .revoked, note: note, into: &output)
    }

    /// Whether the key of a record and its session are held, if the record names a session.
    func hasValidSession(_ entry: RecordStore.Entry) -> Bool {
        guard entry.session.rawValue > 0 else { return !entry.deletesWithSession }
        guard let session = claimStore.claim(entry.session),
            let key = claimStore.claim(ClaimID(entry.record.token.rawValue))
        else { return false }
        let name = unsafe entry.key.span.bytes
        return ReservedNamespace(of: name)?.rules.claimsHaveSession == true
            && claimStore.belongs(key, toLeaseNamed: name)
            && !entry.record.holder.isEmpty && claimStore.claims[key].token == entry.record.token
            && claimStore.claims[session].phase == .holding
            && claimStore.name(ofLease: claimStore.claims[session].lease).hasPrefix(
                text: ReservedNamespace.sessionPrefix)
    }
}
