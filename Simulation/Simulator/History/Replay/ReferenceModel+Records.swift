import LeaseModel
import LeaseholdBase

/// Records, Lease objects of Kubernetes, and the sessions and keys of Consul.
extension ReferenceModel {
    /// A record with the state that clients do not see.
    struct Record {
        var shown: StoredRecord
        /// The identity that created it.
        var owner: String
        var expiresAt = LogTime.never
        /// The session that has locked the key.
        var session: ClaimID?
        var deletesWithSession = false

        mutating func clearHolder() {
            (shown.holder, shown.holderTTL, session, deletesWithSession) = ("", .zero, nil, false)
        }
    }

    /// Whether claims of a lease can only be made together with its record.
    func isReserved(_ name: String) -> Bool {
        name.hasPrefix("k8s/") || name.hasPrefix("consul/")
    }

    // MARK: Writes

    /// Changes a record and a claim together, or nothing.
    mutating func write(_ write: RecordWrite, _ header: RequestHeader) -> Outcome {
        if let error = validationError(of: write) { return .refused(error) }
        let claim = write.namedClaim
        if let claim { expireAndGrant(leaseOf: claim.id) }
        expireAndGrant(write.name)
        let former = records[write.name]
        if let error = fencingError(for: write, header.identity) { return .refused(error) }
        let current = former?.shown.version ?? 0
        guard write.version ?? current == current else { return .refused(.versionMismatch(current: current)) }
        for case .recordWritten(_, let id, _) in outcomes(after: header)
        where id == claim?.id && !isReserved(write.name) {
            return .refused(.versionMismatch(current: current))
        }
        if let error = limitError(for: write, header.identity) { return .refused(error) }
        var record = updatedRecord(for: write, header.identity)
        let outcome = actOnClaim(write, header, &record)
        guard case .acquired(let id, _) = outcome else { return outcome }
        records[write.name] = write.content == nil ? nil : record
        if write.content == nil, former?.session != nil, let key = claims.first(where: { $0.id == former?.keyClaim }) {
            let note = EndNote(by: header.identity.isEmpty ? "anonymous" : header.identity, note: "deleted the key")
            if key.identity == header.identity { end(key, .released) } else { end(key, .revoked, note: note) }
        }
        if let claim, case .release = write.claim { _ = release(claim, header) }
        if let claim, case .complete = write.claim { _ = complete(claim, header) }
        return .recordWritten(version: index.rawValue, claim: id, status(of: id))
    }

    /// Errors that do not depend on the state.
    func validationError(of write: RecordWrite) -> LeaseError? {
        guard !write.name.isEmpty, isValid(name: write.name) else { return .nameInvalid }
        guard write.content?.count ?? 0 <= Limits.recordBytes else { return .recordTooLong }
        let (isObject, isKey) = (write.name.hasPrefix("k8s/"), write.name.hasPrefix("consul/"))
        let (isNative, writes, ttl) = (!isObject && !isKey, write.content != nil, write.ttl ?? .zero)
        let isAllowed =
            switch write.claim {
            case .none: true
            case .keep, .complete: isNative
            case .release: !isKey || writes
            case .acquire, .renew: !isKey && writes
            case .lock: isKey && writes
            case .vacate: isObject && writes
            }
        guard isAllowed, isNative || ttl == .zero else { return isNative ? .malformed : .nameReserved }
        guard ttl == .zero || Limits.recordTTL.contains(ttl) else { return .malformed }
        if write.version == nil, write.claim == .none || isObject { return .versionRequired }
        switch write.claim {
        case .acquire(let holder, let ttl):
            return validationError(of: Acquire(name: write.name, holder: holder, ttl: ttl))
        case .renew(_, let ttl): return validationError(of: Acquire(name: write.name, holder: "any", ttl: ttl))
        case .lock(let session, _, _): return session.name.hasPrefix("consul-session/") ? nil : .malformed
        case .none, .keep, .release, .complete, .vacate: return nil
        }
    }

    /// While a lease is held, only a holder may write. In a reserved namespace, others may too, but they need a right
    /// to take the lease away.
    private func fencingError(for write: RecordWrite, _ identity: String) -> LeaseError? {
        func need(_ right: Right, _ name: String) -> LeaseError? {
            rights.allows(identity, right, name) ? nil : .denied(identity: identity, right, name: name)
        }
        if case .acquire = write.claim { return nil }
        guard let named = write.namedClaim else {
            guard let holder = claims.first(where: { $0.name == write.name && $0.grant != nil }) else { return nil }
            guard isReserved(write.name) else { return currentHolder(of: write.name).map { .held($0) } }
            let takesLease = write.content == nil || write.claim == .vacate
            return takesLease && holder.identity != identity ? need(.manage, write.name) : nil
        }
        guard let claim = activeClaimIndex(named.id, named.name, identity).map({ claims[$0] }), claim.grant != nil
        else { return endedClaim(named.id, named.name, identity).map { .ended($0.reason) } ?? .claimUnknown }
        if claim.id <= restoredThrough { return .ended(.restored) }
        switch (write.claim, claim.scheduledEnd) {
        case (.renew, let end?), (.lock, let end?): return .ended(end.reason)
        case (.lock, nil): return need(.hold, named.name)
        default: return claim.capacity > 1 && write.version == nil ? .versionRequired : nil
        }
    }

    private func limitError(for write: RecordWrite, _ identity: String) -> LeaseError? {
        guard let content = write.content else { return nil }
        let former = records[write.name]
        let owner = former?.owner ?? identity
        let growth = content.count - (former?.shown.content.count ?? 0)
        let added = former == nil ? weight(of: updatedRecord(for: write, identity)) : growth
        guard fits(added, of: owner, newContent: growth) else { return stateFull(for: owner) }
        guard former == nil else { return nil }
        return quotas.first { quota in
            write.name.hasUTF8Prefix(quota.prefix)
                && records.keys.count { $0.hasUTF8Prefix(quota.prefix) } >= Int(quota.limit)
        }.map { .recordQuotaExceeded(prefix: $0.prefix) }
    }

    private func updatedRecord(for write: RecordWrite, _ identity: String) -> Record {
        let new = StoredRecord(name: write.name, content: [], version: 0, createdIndex: index.rawValue)
        var record = records[write.name] ?? Record(shown: new, owner: identity)
        (record.shown.content, record.shown.byteCount) = (write.content ?? [], write.content?.count ?? 0)
        (record.shown.version, record.shown.flags) = (index.rawValue, write.flags)
        record.shown.ttl = write.ttl ?? record.shown.ttl
        record.expiresAt = record.shown.ttl > .zero ? logTime + record.shown.ttl : .never
        return record
    }

    /// Acquires or extends the claim of a write. Returns the claim that the answer reports, or a refusal.
    private mutating func actOnClaim(_ write: RecordWrite, _ header: RequestHeader, _ record: inout Record) -> Outcome {
        var outcome = Outcome.acquired(claim: write.namedClaim?.id ?? ClaimID(0), .unknown)
        switch write.claim {
        case .none, .keep, .complete: return outcome
        case .release, .vacate:
            record.clearHolder()
            return outcome
        case .acquire(let holder, let ttl):
            outcome = acquire(Acquire(name: write.name, holder: holder, ttl: ttl), header)
        case .renew(let id, let ttl):
            guard let position = claims.firstIndex(where: { $0.id == id }) else { return outcome }
            claims[position].ttl = max(ttl, claims[position].deadline - logTime)
            claims[position].deadline = max(claims[position].deadline, logTime + ttl)
            extendKeys(of: claims[position])
        case .lock(let session, let lockDelay, let deletesWithSession):
            guard let ttl = claims.first(where: { $0.id == session.id })?.ttl else { return outcome }
            let key = Acquire(name: write.name, holder: session.name, ttl: ttl, lockDelay: lockDelay)
            outcome = record.session == session.id ? .acquired(claim: record.keyClaim, .unknown) : acquire(key, header)
            guard case .acquired = outcome, let position = claims.firstIndex(where: { $0.id == session.id }) else {
                return outcome
            }
            (record.session, record.deletesWithSession) = (session.id, deletesWithSession)
            claims[position].deadline = max(claims[position].deadline, logTime + ttl)
            extendKeys(of: claims[position])
        }
        if isReserved(write.name), case .acquired(let id, _) = outcome, let claim = claims.first(where: { $0.id == id })
        {
            (record.shown.holder, record.shown.holderTTL) = (claim.holder, claim.ttl)
            record.shown.token = claim.grant?.token ?? FencingToken(0)
        }
        return outcome
    }

    // MARK: Sessions and ends

    private func keys(of session: ClaimID) -> [ClaimID] {
        records.values.filter { $0.session == session }.map(\.keyClaim).sorted()
    }

    /// Extends the keys of a session to its deadline.
    mutating func extendKeys(of session: Claim) {
        for id in keys(of: session.id) {
            guard let key = claims.firstIndex(where: { $0.id == id && isAlive($0) && !hasLostRight($0) }) else {
                continue
            }
            claims[key].ttl = max(claims[key].ttl, session.ttl)
            claims[key].deadline = max(claims[key].deadline, min(session.deadline, logTime + session.ttl))
        }
    }

    /// After the end of a tenure, the TTL of the record begins again, a key is unlocked, and a session ends its keys.
    mutating func updateRecords(afterEndOf claim: Claim, _ reason: EndReason) {
        if let record = records[claim.name] {
            if record.shown.ttl > .zero { records[claim.name]?.expiresAt = logTime + record.shown.ttl }
            if record.session != nil { removeHolder(claim, mayDelete: reason != .released) }
        }
        for id in keys(of: claim.id) {
            guard let key = claims.first(where: { $0.id == id }) else { continue }
            let note = EndNote(by: "session", note: "its session has ended")
            if isAlive(key) { endClaim(key, .revoked, note: note) } else { endClaim(key, .expired) }
        }
    }

    /// Removes a holder from the record that names it.
    mutating func removeHolder(_ claim: Claim, mayDelete: Bool) {
        guard var record = records[claim.name], !record.shown.holder.isEmpty, record.shown.token == claim.grant?.token
        else { return }
        let deletes = mayDelete && record.deletesWithSession
        record.clearHolder()
        record.shown.version = index.rawValue
        records[claim.name] = deletes ? nil : record
    }

    /// Deletes records whose TTL has passed, oldest first. The TTL of a held lease's record begins again.
    mutating func deleteExpiredRecords(max most: Int) {
        let due = records.values.filter { $0.expiresAt <= logTime }
            .sorted { ($0.expiresAt, $0.shown.createdIndex) < ($1.expiresAt, $1.shown.createdIndex) }
        for record in due.prefix(most).map(\.shown) {
            if claims.contains(where: { $0.name == record.name && $0.grant != nil }) {
                records[record.name]?.expiresAt = logTime + record.ttl
            } else {
                records[record.name] = nil
            }
        }
    }

    // MARK: Reads

    /// The answer to a read of one record, or of all under a prefix.
    func recordPage(_ name: String, isPrefix: Bool) -> RecordPage {
        guard !isPrefix else {
            let shown = records.values.map(\.shown).filter { $0.name.hasUTF8Prefix(name) }
            return RecordPage(records: shown.sorted { $0.name.precedes($1.name) })
        }
        let holder = claims.first { $0.name == name && $0.grant != nil && isAlive($0) }
        return RecordPage(
            records: records[name].map { [$0.shown] } ?? [],
            holder: holder.map { .init(claimID: $0.id, label: $0.holder) })
    }

    /// The record that the holder of a claim receives with its grant.
    func record(heldBy id: ClaimID) -> StoredRecord? {
        guard !records.isEmpty else { return nil }
        return claims.first { $0.id == id && !hasLostRight($0) }.flatMap { records[$0.name]?.shown }
    }
}

extension ReferenceModel.Record {
    /// A key is acquired without waiting, so its claim and its token are equal.
    fileprivate var keyClaim: ClaimID { ClaimID(shown.token.rawValue) }
}

extension RecordWrite {
    /// The claim that the write depends on.
    var namedClaim: ClaimReference? {
        switch claim {
        case .none, .acquire, .vacate: nil
        case .keep(let id), .renew(let id, _), .release(let id), .complete(let id): ClaimReference(id: id, name: name)
        case .lock(let session, _, _): session
        }
    }
}
