internal import LeaseModel
internal import LeaseholdBase

/// What the position record states about the rest of the snapshot.
struct SnapshotManifest: Sendable {
    var position: SnapshotPosition
    var digest: UInt128
    var counts: [Int]

    func matches(_ machine: StateMachine) -> Bool {
        machine.digest.rawValue == digest
            && counts == [
                machine.leaseCount, machine.claimCount, machine.instanceCount, machine.requestCount,
                machine.endedClaimCount, machine.tenureCount,
            ]
    }
}

/// Reads records, and checks each against the limits and the records before it.
extension SnapshotLoader {
    @_lifetime(body: copy body)
    mutating func read(_ kind: SnapshotRecordKind, in section: SnapshotSection, _ body: inout ByteReader) throws {
        switch (kind, section) {
        case (.position, .position): try readPosition(&body)
        case (.setting, .settings): try readSetting(&body)
        case (.lease, .leases): try readLease(&body)
        case (.claim, .leases): try readClaim(&body)
        case (.instance, .instances): try readInstance(&body)
        case (.request, .instances): try readRequest(&body)
        case (.endedClaim, .endedClaims): try readEndedClaim(&body)
        case (.tenure, .tenures): try readTenure(&body)
        case (.quota, .settings): try readQuota(&body)
        case (.completion, .tenures): try readCompletion(&body)
        case (.storedRecord, .tenures): try readStoredRecord(&body)
        case (.rights, .settings): rules.version = try body.uint64()
        case (.rule, .settings):
            guard rules.list.count < Limits.rules else { throw SnapshotRecordError("too many rules") }
            rules.list.append(try RightsRule(decoding: &body))
        case (.block, .settings):
            let principal = try body.slice(body.remaining)
            guard Principal.Kind(of: principal) != nil, !machine.rights.isBlocked(principal),
                machine.rights.setBlocked(principal, true)
            else { throw SnapshotRecordError("invalid block") }
        case (.bearerToken, .settings):
            let hash = try BearerTokenHash(decoding: &body)
            let token = try BearerToken(decoding: &body)
            guard token.isValid, token.id.rawValue <= machine.appliedIndex.rawValue,
                machine.bearerTokens.add(token, hash: hash)
            else { throw SnapshotRecordError("invalid bearer token") }
        default: throw SnapshotRecordError("record is in the wrong section")
        }
    }

    @_lifetime(body: copy body)
    private mutating func readPosition(_ body: inout ByteReader) throws {
        guard manifest == nil else { throw SnapshotRecordError("second position record") }
        machine.appliedIndex = LogIndex(try body.uint64())
        machine.logTime = LogTime(try body.uint64())
        machine.retentionFloor = LogTime(try body.uint64())
        machine.wallTime = WallTime(try body.uint64())
        let low = UInt128(try body.uint64())
        let digest = UInt128(try body.uint64()) << 64 | low
        machine.restoredThrough = ClaimID(try body.uint64())
        machine.quarantineUntil = LogTime(try body.uint64())
        var counts: [Int] = []
        for _ in 0..<6 { counts.append(Int(clamping: try body.uint64())) }
        machine.longestHold = try readLongestHold(&body)
        guard machine.retentionFloor <= machine.logTime else {
            throw SnapshotRecordError("retention floor is in the future")
        }
        guard machine.restoredThrough.rawValue <= machine.appliedIndex.rawValue,
            machine.quarantineUntil <= machine.logTime + Limits.ttl.upperBound
        else { throw SnapshotRecordError("invalid restore") }
        manifest = SnapshotManifest(
            position: SnapshotPosition(
                index: machine.appliedIndex, logTime: machine.logTime, wallTime: machine.wallTime),
            digest: digest, counts: counts)
    }

    @_lifetime(body: copy body)
    private func readLongestHold(_ body: inout ByteReader) throws -> LongestHold {
        let longestHold = LongestHold(
            current: Nanoseconds(Int64(clamping: try body.uint64())),
            previous: Nanoseconds(Int64(clamping: try body.uint64())), since: LogTime(try body.uint64()))
        guard longestHold.since <= machine.logTime, longestHold.longest <= Limits.ttl.upperBound * 2 else {
            throw SnapshotRecordError("invalid longest hold time")
        }
        return longestHold
    }

    @_lifetime(body: copy body)
    private mutating func readSetting(_ body: inout ByteReader) throws {
        let number = try body.uint16()
        let value = try body.uint64()
        guard number > lastSetting else { throw SnapshotRecordError("settings are out of order") }
        lastSetting = number
        guard let key = SettingKey(rawValue: number) else { throw ByteDecodingError.unsupported }
        if key == .level, value > machine.knownLevel {
            throw UnsupportedCommandError(level: value, known: machine.knownLevel)
        }
        machine.settings[key] = value
    }

    @_lifetime(body: copy body)
    private mutating func readQuota(_ body: inout ByteReader) throws {
        let limit = try body.uint64()
        let isCounting = try body.byte()
        let previous = try body.slice(Int(try body.byte()))
        let prefix = try body.slice(Int(try body.byte()))
        let before = machine.quotaStore.quotas.last?.bytes ?? []
        guard prefix.leaseNameError == nil, before.precedes(prefix),
            machine.quotaStore.setQuota(
                prefix: prefix, maxClaims: limit, records: RecordStore(hash: machine.claimStore.hash)),
            isCounting <= 1,
            isCounting == 1 || previous.byteCount == 0
        else { throw SnapshotRecordError("invalid quota") }
        let index = machine.quotaStore.quotas.count - 1
        machine.quotaStore.quotas[index].countedThrough = isCounting == 1 ? previous.array : nil
    }

    // MARK: Leases

    @_lifetime(body: copy body)
    private mutating func readLease(_ body: inout ByteReader) throws {
        try finishLease()
        let capacity = try body.uint32()
        let name = try body.slice(Int(try body.byte()))
        guard capacity > 0 else { throw ByteDecodingError.unsupported }
        guard name.leaseNameError == nil else { throw SnapshotRecordError("invalid lease name") }
        let isNext = unsafe CriticalBit(between: lastName.span.bytes, and: name)?.isSet(in: name)
        guard isNext == true else { throw SnapshotRecordError("leases are out of order") }
        lastClaim = ClaimID(0)
        lastName.removeAll(keepingCapacity: true)
        lastName.append(bytes: name)
        lease = machine.claimStore.addLease(named: name, capacity: capacity, hash: machine.claimStore.hash(name))
    }

    mutating func finishLease() throws(SnapshotRecordError) {
        guard lease != noSlot else { return }
        guard machine.claimStore.claimCount(ofLease: lease) > 0 else {
            throw SnapshotRecordError("lease without claims")
        }
        machine.claimStore.updatePendingGrant(ofLease: lease)
    }

    @_lifetime(body: copy body)
    private mutating func readClaim(_ body: inout ByteReader) throws {
        guard lease != noSlot else { throw SnapshotRecordError("claim without a lease") }
        let id = ClaimID(try body.uint64())
        let token = FencingToken(try body.uint64())
        let deadline = LogTime(try body.uint64())
        let ttl = Nanoseconds(Int64(clamping: try body.uint64()))
        let request = RequestID(
            instance: ClientInstance(try body.uint64()), sequence: RequestSequence(try body.uint64()))
        var claim = ClaimRecord(id: id, token: token, deadline: deadline, ttl: ttl, request: request)
        claim.grantedAt = LogTime(try body.uint64())
        claim.grantedAtWallTime = WallTime(try body.uint64())
        let holderBytes = Int(try body.byte())
        let principalBytes = Int(try body.byte())
        let valueBytes = Int(try body.uint16())
        let hasDetails = try body.byte() > 0
        let details = hasDetails ? try readDetails(&body) : ClaimDetails()
        let kind = hasDetails ? try body.byte() : 0
        let budget = kind > 0 ? try PackedBudgetRule(kind, &body) : nil
        let service = budget == nil ? RawSpan() : try body.slice(Int(try body.uint16()))
        let holder = try body.slice(holderBytes)
        let principal = try body.slice(principalBytes)
        let value = try body.slice(valueBytes)
        guard !hasDetails || !details.isEmpty || budget != nil else {
            throw SnapshotRecordError("claim with empty details")
        }
        if let budget {
            guard budget.isValid, service.leaseNameError == nil,
                !service.hasSameBytes(as: machine.claimStore.name(ofLease: lease)),
                machine.claimStore.budgetStore.count(ofService: service) < Limits.budgetsPerService
            else { throw SnapshotRecordError("invalid disruption budget") }
        }
        guard claim.phase == .waiting || machine.claimStore.hasFreeSlot(lease) else {
            throw SnapshotRecordError("lease has more holders than slots")
        }
        guard lastClaim < id, id.rawValue <= machine.appliedIndex.rawValue, machine.claimStore.claim(id) == nil,
            token.rawValue == 0 || token.rawValue >= id.rawValue, token.rawValue <= machine.appliedIndex.rawValue
        else { throw SnapshotRecordError("invalid claim ID") }
        // A forced end or a lock-delay may last longer than the claim's TTL.
        let isBoundedByTTL = claim.phase != .lockDelayed && details.forcedEndReason == 0
        guard claim.phase == .lockDelayed || Limits.ttl.contains(ttl),
            deadline <= machine.logTime + (isBoundedByTTL ? ttl : Limits.ttl.upperBound),
            claim.grantedAt <= machine.logTime
        else { throw SnapshotRecordError("invalid deadline of a claim") }
        guard holderBytes > 0, holder.isPrintableText, principal.isPrintableText, valueBytes <= Limits.valueBytes,
            request.instance.rawValue > 0, request.sequence.rawValue > 0
        else { throw SnapshotRecordError("claim exceeds a limit") }
        lastClaim = id
        let slot = machine.claimStore.add(
            claim, to: lease, holder: holder, principal: principal, value: value, details: details)
        if let budget { machine.claimStore.setBudget(of: slot, budget, service: service) }
        if claim.phase != .lockDelayed { machine.quotaStore.add(slot, of: machine.claimStore) }
    }

    @_lifetime(body: copy body)
    private mutating func readDetails(_ body: inout ByteReader) throws -> ClaimDetails {
        var details = ClaimDetails(
            lockDelay: Nanoseconds(Int64(clamping: try body.uint64())), waitDeadline: LogTime(try body.uint64()))
        try readPeriod(&body, into: &details)
        details.forcedEndReason = try body.byte()
        let note = try body.slice(Int(try body.uint16()))
        guard details.lockDelay <= Limits.ttl.upperBound, note.byteCount <= Limits.storedNoteBytes,
            details.forcedEndReason == 0
                ? note.byteCount == 0 : [.revoked, .broken].contains(EndReason(rawValue: details.forcedEndReason))
        else { throw SnapshotRecordError("invalid details of a claim") }
        details.noteSlot = machine.claimStore.texts.insert(note)
        details.noteLength = UInt16(truncatingIfNeeded: note.byteCount)
        return details
    }

    /// Reads the period in which a claim's work needs to succeed once.
    @_lifetime(body: copy body)
    private func readPeriod(_ body: inout ByteReader, into details: inout ClaimDetails) throws {
        details.oncePer = Nanoseconds(Int64(clamping: try body.uint64()))
        details.requestedAt = LogTime(try body.uint64())
        if details.oncePer == .zero, details.requestedAt == .zero { return }
        guard Limits.oncePer.contains(details.oncePer), details.requestedAt <= machine.logTime,
            machine.claimStore.leases[lease].capacity == 1
        else { throw SnapshotRecordError("invalid period of a claim") }
    }

    // MARK: Instances

    @_lifetime(body: copy body)
    private mutating func readInstance(_ body: inout ByteReader) throws {
        let number = ClientInstance(try body.uint64())
        let lowestUnanswered = RequestSequence(try body.uint64())
        let lastContact = LogTime(try body.uint64())
        let principal = try body.slice(Int(try body.byte()))
        let mostRecent = machine.requestStore.mostRecent
        guard number.rawValue > 0, machine.requestStore.instance(number, of: principal) == nil,
            principal.isPrintableText
        else { throw SnapshotRecordError("invalid client instance") }
        guard lastContact <= machine.logTime,
            mostRecent == noSlot || machine.requestStore.instances[mostRecent].lastContact <= lastContact
        else { throw SnapshotRecordError("instances are out of order") }
        instance = machine.requestStore.addInstance(number, of: principal, at: lastContact)
        machine.requestStore.recordContact(with: instance, at: lastContact, lowestUnanswered: lowestUnanswered)
        lastSequence = RequestSequence(0)
    }

    @_lifetime(body: copy body)
    private mutating func readRequest(_ body: inout ByteReader) throws {
        let sequence = RequestSequence(try body.uint64())
        let contentHash = try body.uint64()
        let claim = ClaimID(try body.uint64())
        let kind = RequestRecord.Kind(rawValue: try body.byte())
        let answer = try body.slice(Int(try body.uint16()))
        guard instance != noSlot else { throw SnapshotRecordError("request without a client instance") }
        let owner = machine.requestStore.instances[instance]
        guard sequence > lastSequence, sequence >= owner.lowestUnanswered else {
            throw SnapshotRecordError("requests are out of order")
        }
        guard UInt64(owner.requestCount) < SettingKey.requestsPerInstance.range.upperBound + Limits.operatorReserve
        else {
            throw SnapshotRecordError("instance has more requests than any setting allows")
        }
        guard let kind else { throw ByteDecodingError.unsupported }
        switch kind {
        case .acquired:
            guard answer.byteCount == 0, claim.rawValue > 0 else {
                throw SnapshotRecordError("acquire without a claim")
            }
        case .cancelledInAdvance:
            guard answer.byteCount == 0, claim.rawValue == 0, contentHash == 0 else {
                throw SnapshotRecordError("cancelled request with an outcome")
            }
        case .answered:
            guard claim.rawValue == 0, answer.byteCount <= ByteArena.maximumLength else {
                throw SnapshotRecordError("invalid outcome of a request")
            }
            var reader = ByteReader(answer)
            _ = try Outcome(decoding: &reader, statuses: &statuses)
            try reader.expectEnd()
        }
        lastSequence = sequence
        machine.requestStore.add(
            sequence, of: instance, kind: kind, contentHash: contentHash, claimID: claim, answer: answer)
    }

    // MARK: Records of leases

    @_lifetime(body: copy body)
    private mutating func readStoredRecord(_ body: inout ByteReader) throws {
        let record = try StoredRecord(decoding: &body)
        var entry = RecordStore.Entry(record: record, key: Array(record.name.utf8), owner: [])
        entry.expiresAt = LogTime(try body.uint64())
        entry.session = ClaimID(try body.uint64())
        entry.deletesWithSession = try body.byte() != 0
        let owner = try body.slice(Int(try body.uint16()))
        entry.owner = owner.array
        let key = entry.key
        let name = unsafe key.span.bytes
        guard name.leaseNameError == nil, lastRecordName.precedes(name) else {
            throw SnapshotRecordError("records are out of order")
        }
        guard record.byteCount == record.content.count, record.byteCount <= Limits.recordBytes,
            record.holder.utf8.count <= Limits.holderBytes, owner.byteCount <= Limits.principalBytes,
            machine.recordStore.count < Limits.records,
            machine.recordStore.keys(ofSession: entry.session).count < Limits.keysPerSession
        else { throw SnapshotRecordError("record exceeds a limit") }
        guard 0 < record.createdIndex, record.createdIndex <= record.version,
            record.version <= machine.appliedIndex.rawValue,
            record.ttl == .zero ? entry.expiresAt == .never : Limits.recordTTL.contains(record.ttl),
            record.ttl == .zero || entry.session.rawValue == 0, machine.hasValidSession(entry)
        else { throw SnapshotRecordError("invalid record of a lease") }
        lastRecordName = key
        machine.recordStore.store(entry)
        machine.quotaStore.countRecord(named: name, by: 1)
    }

    // MARK: Ended claims

    @_lifetime(body: copy body)
    private mutating func readEndedClaim(_ body: inout ByteReader) throws {
        let id = ClaimID(try body.uint64())
        let endedAt = LogTime(try body.uint64())
        let nameTag = try body.uint32()
        let principalTag = try body.uint32()
        guard let reason = EndReason(rawValue: try body.byte()) else { throw ByteDecodingError.unsupported }
        let note = try EndNote?(decoding: &body)
        let previous = machine.endedClaimStore.last
        guard endedAt <= machine.logTime,
            previous == noSlot || machine.endedClaimStore.endedClaims[previous].endedAt <= endedAt
        else {
            throw SnapshotRecordError("ended claims are out of order")
        }
        guard id.rawValue > 0, id.rawValue <= machine.appliedIndex.rawValue, machine.claimStore.claim(id) == nil,
            machine.endedClaimStore.reason(of: id) == nil
        else { throw SnapshotRecordError("invalid claim ID of an ended claim") }
        machine.endedClaimStore.append(
            id, reason, note: note, at: endedAt, nameTag: nameTag, principalTag: principalTag)
    }
}
