internal import LeaseModel
internal import LeaseholdBase

/// Writes of records, and what the ends of claims do to them.
extension StateMachine {
    // MARK: Writing

    /// Writes or deletes a record, and acts on a claim, if all conditions hold.
    mutating func writeRecord(
        _ write: borrowing RecordWriteView, _ header: borrowing RequestHeaderView, into output: inout ApplyOutput
    ) -> Outcome {
        let identity = header.identity
        // Expirations come first, because they can change the record.
        let claim = findClaim(for: write, by: identity, into: &output)
        if let lease = claimStore.lease(named: write.claim.name) {
            recordExpirationsAndGrant(onLease: lease, into: &output)
        }
        let existing = recordStore.entry(named: write.claim.name)
        if let error = fencingError(for: write, by: identity, claim) ?? versionError(for: write, existing)
            ?? lateWriteError(for: write, header, existing) ?? recordLimitError(for: write, by: identity, existing)
        {
            return .refused(error)
        }
        var entry = makeEntry(for: write, by: identity, replacing: existing)
        var claimID = write.claim.id
        switch (write.action, claim) {
        case (.acquire, _), (.lock, _):
            let outcome = acquire(for: &entry, write, header, session: claim, into: &output)
            guard case .acquired(let id, _) = outcome else { return outcome }
            claimID = id
        case (.renew, let slot?):
            renew(slot, by: write.claimTTL, into: &output)
            nameHolder(slot, in: &entry)
        case (.release, _), (.vacate, _): entry.clearHolder()
        default: break
        }
        if !write.deletes {
            store(entry, isNew: existing == nil, into: &output)
        } else if let existing {
            delete(existing, into: &output)
            if existing.session.rawValue > 0 { endKey(ofDeleted: existing, by: identity, into: &output) }
        }
        if write.action == .release { _ = release(write.claim, by: identity, into: &output) }
        if write.action == .complete { _ = complete(write.claim, by: identity, into: &output) }
        marks.hit(.recordWritten)
        return .recordWritten(version: appliedIndex.rawValue, claim: claimID, status(of: claimID))
    }

    /// The live claim that a write names. For a lock, that is the session.
    private mutating func findClaim(
        for write: borrowing RecordWriteView, by identity: RawSpan, into output: inout ApplyOutput
    ) -> ClaimSlot? {
        let name = write.action == .lock ? write.holder : write.claim.name
        return findLiveClaim(write.claim.id, name: name, identity: identity, into: &output)
    }

    /// Returns the error if a write does not come from a holder although it has to, or nil.
    private mutating func fencingError(for write: borrowing RecordWriteView, by identity: RawSpan, _ claim: ClaimSlot?)
        -> LeaseError?
    {
        let action = write.action
        switch action {
        case .acquire: return nil
        case .none, .vacate: return errorForWriteWithoutClaim(write, by: identity)
        case .keep, .renew, .release, .complete, .lock: break
        }
        guard let claim, claimStore.claims[claim].phase == .holding else {
            marks.hit(.recordFenced)
            let name = action == .lock ? write.holder : write.claim.name
            let reason = endedClaimStore.reason(of: write.claim.id, name: name, identity: identity)
            return reason.map { .ended($0) } ?? .claimUnknown
        }
        if isRestored(write.claim.id) { return .ended(.restored) }
        if action == .renew || action == .lock, let reason = claimStore.forcedEndReason(ofClaim: claim) {
            return .ended(reason)
        }
        if action == .lock { return authorizationError(for: identity, .hold, name: write.holder) }
        let isShared = claimStore.capacity(ofClaim: claim) > 1
        return isShared && write.version == nil ? .versionRequired : nil
    }

    private mutating func errorForWriteWithoutClaim(_ write: borrowing RecordWriteView, by identity: RawSpan)
        -> LeaseError?
    {
        guard let lease = claimStore.lease(named: write.claim.name), claimStore.leases[lease].holders.count > 0 else {
            return nil
        }
        guard ReservedNamespace(of: write.claim.name) != nil else {
            marks.hit(.recordFenced)
            return .held(currentHolder(ofLease: lease))
        }
        // Both changes take the lease from its holder.
        guard write.deletes || write.action == .vacate,
            !claimStore.matches(claimStore.leases[lease].holders.first, name: RawSpan(), identity: identity)
        else { return nil }
        return authorizationError(for: identity, .manage, name: write.claim.name)
    }

    private mutating func versionError(for write: borrowing RecordWriteView, _ existing: RecordStore.Entry?)
        -> LeaseError?
    {
        let current = existing?.record.version ?? 0
        guard let expected = write.version, expected != current else { return nil }
        marks.hit(.recordVersionMismatch)
        return .versionMismatch(current: current)
    }

    /// Refuses a write that a newer one of the same client and claim has overtaken. In reserved namespaces, one instance
    /// of a gateway acts for unrelated callers.
    private func lateWriteError(
        for write: borrowing RecordWriteView, _ header: borrowing RequestHeaderView, _ existing: RecordStore.Entry?
    ) -> LeaseError? {
        guard ReservedNamespace(of: write.claim.name) == nil,
            requestStore.hasWrite(of: .record(of: write.claim.id), after: header.request, by: header.identity)
        else { return nil }
        return .versionMismatch(current: existing?.record.version ?? 0)
    }

    /// Returns the error for the limit that a write would exceed, or nil. A record that does not grow is accepted.
    private func recordLimitError(
        for write: borrowing RecordWriteView, by identity: RawSpan, _ existing: RecordStore.Entry?
    ) -> LeaseError? {
        guard !write.deletes else { return nil }
        let owner = existing?.owner ?? identity.array
        let growth = write.content.byteCount - (existing?.record.byteCount ?? 0)
        let weight = StateWeight.record(
            nameBytes: write.claim.name.byteCount, ownerBytes: owner.count, contentBytes: write.content.byteCount)
        guard unsafe hasRoom(for: weight - (existing?.weight ?? 0), of: owner.span.bytes, contentGrowth: growth) else {
            return unsafe .stateFull(largestKind(for: owner.span.bytes))
        }
        guard existing == nil else { return nil }
        let isShareUsed = exceedsShare(
            recordStore.identityUsage.usage(of: identity).count + 1, of: UInt64(Limits.records), for: identity)
        if isShareUsed || recordStore.count >= Limits.records { return .recordQuotaExceeded(prefix: "") }
        return quotaStore.exceededRecordQuota(forName: write.claim.name).map { .recordQuotaExceeded(prefix: $0) }
    }

    private func makeEntry(
        for write: borrowing RecordWriteView, by identity: RawSpan, replacing existing: RecordStore.Entry?
    )
        -> RecordStore.Entry
    {
        var entry =
            existing
            ?? RecordStore.Entry(
                record: StoredRecord(
                    name: Text.string(write.claim.name), content: [], version: 0, createdIndex: appliedIndex.rawValue),
                key: write.claim.name.array, owner: identity.array)
        entry.record.content = write.content.array
        entry.record.byteCount = write.content.byteCount
        entry.record.flags = write.flags
        entry.record.ttl = write.ttl ?? entry.record.ttl
        entry.expiresAt = entry.record.ttl > .zero ? logTime + entry.record.ttl : .never
        return entry
    }

    /// Acquires the lease of a record, for a session if there is one.
    private mutating func acquire(
        for entry: inout RecordStore.Entry, _ write: borrowing RecordWriteView, _ header: borrowing RequestHeaderView,
        session: ClaimSlot?,
        into output: inout ApplyOutput
    ) -> Outcome {
        let outcome =
            if let session, write.action == .lock {
                lock(&entry, write, header, session: session, into: &output)
            } else {
                acquire(AcquireView(write), header, into: &output)
            }
        if case .acquired(let id, _) = outcome, let slot = claimStore.claim(id) { nameHolder(slot, in: &entry) }
        return outcome
    }

    /// Extends a claim by a new TTL. The deadline never moves back: the client may have missed this answer.
    private mutating func renew(_ slot: ClaimSlot, by ttl: Nanoseconds, into output: inout ApplyOutput) {
        let claim = claimStore.claims[slot]
        let remaining = claim.deadline - logTime
        output.renewalMargins.append(remaining)
        claimStore.setTTL(of: slot, to: max(ttl, remaining))
        claimStore.extendDeadline(of: slot, to: logTime + ttl)
        extendKeys(ofSession: slot)
        let (lockDelay, capacity) = (
            claimStore.details(ofClaim: slot).lockDelay, claimStore.capacity(ofClaim: slot)
        )
        longestHold.record(LongestHold.holdTime(ttl: ttl, lockDelay: lockDelay, capacity: capacity), at: logTime)
    }

    /// Makes a record in a reserved namespace name the holder of a claim.
    private func nameHolder(_ slot: ClaimSlot, in entry: inout RecordStore.Entry) {
        guard ReservedNamespace(of: claimStore.name(ofLease: claimStore.claims[slot].lease)) != nil else { return }
        entry.record.holder = Text.string(claimStore.holder(ofClaim: slot))
        entry.record.token = claimStore.claims[slot].token
        entry.record.holderTTL = claimStore.claims[slot].ttl
    }

    /// Stores a new version of a record.
    private mutating func store(_ entry: RecordStore.Entry, isNew: Bool = false, into output: inout ApplyOutput) {
        var entry = entry
        entry.record.version = appliedIndex.rawValue
        recordStore.store(entry)
        claimStore.work += Work.record
        if isNew { unsafe quotaStore.countRecord(named: entry.key.span.bytes, by: 1) }
        output.appendEvent(isNew ? .created : .written, entry.record)
    }

    private mutating func delete(_ entry: RecordStore.Entry, into output: inout ApplyOutput) {
        unsafe recordStore.remove(named: entry.key.span.bytes)
        claimStore.work += Work.record
        unsafe quotaStore.countRecord(named: entry.key.span.bytes, by: -1)
        var record = entry.record
        record.version = appliedIndex.rawValue
        output.appendEvent(.deleted, record)
    }

    // MARK: Ends of claims

    /// Updates the record of a lease whose holder ends: its TTL begins again, and a key of a session is unlocked.
    mutating func updateRecord(atEndOf claim: ClaimSlot, _ reason: EndReason, into output: inout ApplyOutput) {
        guard let slot = recordStore.slot(named: claimStore.name(ofLease: claimStore.claims[claim].lease)) else {
            return
        }
        let entry = recordStore[slot]
        if entry.record.ttl > .zero { recordStore.setExpiration(of: slot, to: logTime + entry.record.ttl) }
        if entry.session.rawValue > 0 { removeHolder(claim, mayDelete: reason != .released, into: &output) }
    }

    /// Removes a holder from the record that names it. Clients of reserved namespaces notice a loss only this way.
    /// - Parameter mayDelete: Whether to delete a key whose session has asked for that.
    mutating func removeHolder(_ claim: ClaimSlot, mayDelete: Bool, into output: inout ApplyOutput) {
        guard var entry = recordStore.entry(named: claimStore.name(ofLease: claimStore.claims[claim].lease)),
            !entry.record.holder.isEmpty, entry.record.token == claimStore.claims[claim].token
        else { return }
        marks.hit(.holderRemovedFromRecord)
        if mayDelete, entry.deletesWithSession { return delete(entry, into: &output) }
        entry.clearHolder()
        store(entry, into: &output)
    }

    /// Deletes up to `limit` records whose TTL has passed without a holder.
    mutating func deleteExpiredRecords(atMost limit: Int, into output: inout ApplyOutput) {
        for _ in 0..<limit {
            guard let next = recordStore.expirations.first, next.key <= logTime.rawValue else { return }
            let entry = recordStore[next.slot]
            let lease = unsafe claimStore.lease(named: entry.key.span.bytes)
            if let lease, claimStore.leases[lease].holders.count > 0 {
                recordStore.setExpiration(of: next.slot, to: logTime + entry.record.ttl)
            } else {
                marks.hit(.recordExpired)
                delete(entry, into: &output)
            }
        }
    }
}

extension RecordStore.Entry {
    fileprivate mutating func clearHolder() {
        (record.holder, record.holderTTL, session, deletesWithSession) = ("", .zero, ClaimID(0), false)
    }
}
