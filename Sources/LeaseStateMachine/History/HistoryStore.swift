internal import LeaseModel
internal import LeaseholdBase

/// A past tenure.
struct TenureRow: BitwiseCopyable, Sendable {
    var claimID: ClaimID
    var token: FencingToken
    var grantedAt: LogTime
    var endedAt: LogTime
    var grantedAtWallTime: WallTime
    var endedAtWallTime: WallTime
    /// The lease's history, and the neighbors in it.
    var history: HistorySlot
    var older = TenureSlot.none
    var newer = TenureSlot.none
    /// The neighbors in the order of recording, across all leases.
    var earlier = TenureSlot.none
    var later = TenureSlot.none
    var holderSlot: UInt32 = 0
    /// The encoded ``EndNote``, followed by the ``EndDetails`` if there are any. Empty without both.
    var noteSlot: UInt32 = 0
    var noteLength: UInt16 = 0
    var holderLength: UInt8 = 0
    /// The identity follows the label in memory.
    var identityLength: UInt8 = 0
    var reason: EndReason
    /// Zero if it is unknown.
    var renewedAtWallTime = WallTime.zero
    var timeWithoutLeader = Nanoseconds.zero
}

/// The past tenures of one lease. They outlive the lease.
struct HistoryRow: BitwiseCopyable, Sendable {
    var nameSlot: UInt32
    var nameLength: UInt8
    var oldest = TenureSlot.none
    var newest = TenureSlot.none
    var count: UInt32 = 0
}

/// The last tenures of each lease. The settings limit their number per lease and in total; the oldest are removed
/// first. About 150 bytes per tenure.
struct HistoryStore: Sendable {
    var tenures = Table<TenureRow>()
    var histories = Table<HistoryRow>()
    var texts = TextArena()
    var historyByName = HashIndex<HistoryRow>(segmentBits: 10)
    /// The first and last tenure in the order of recording, across all leases.
    var earliest = TenureSlot.none
    var latest = TenureSlot.none
    var leaderlessPeriods = LeaderlessPeriods()
    /// The ``StateWeight`` of the contents.
    private(set) var weight = 0
    /// The sum of the hashes of the contents.
    var digest: UInt128 = 0
    let hash: SeededHash

    init(hash: SeededHash) { self.hash = hash }

    func history(named name: RawSpan) -> HistorySlot? {
        var probe = historyByName.probe(hash(name))
        while let slot = historyByName.next(&probe) {
            if self.name(slot).hasSameBytes(as: name) { return slot }
        }
        return nil
    }

    @_lifetime(borrow self)
    func name(_ history: HistorySlot) -> RawSpan {
        texts.bytes(histories[history].nameSlot, length: Int(histories[history].nameLength))
    }

    @_lifetime(borrow self)
    func holder(_ tenure: TenureSlot) -> RawSpan {
        holderAndIdentity(tenure).extracting(0..<Int(tenures[tenure].holderLength))
    }

    /// The identity of the holder; empty without one.
    @_lifetime(borrow self)
    func identity(_ tenure: TenureSlot) -> RawSpan {
        let texts = holderAndIdentity(tenure)
        return texts.extracting(Int(tenures[tenure].holderLength)..<texts.byteCount)
    }

    @_lifetime(borrow self)
    private func holderAndIdentity(_ tenure: TenureSlot) -> RawSpan {
        let row = tenures[tenure]
        return texts.bytes(row.holderSlot, length: Int(row.holderLength) + Int(row.identityLength))
    }

    @_lifetime(borrow self)
    func note(_ tenure: TenureSlot) -> RawSpan {
        texts.bytes(tenures[tenure].noteSlot, length: Int(tenures[tenure].noteLength))
    }

    func details(_ tenure: TenureSlot) -> EndDetails {
        var reader = ByteReader(note(tenure))
        do {
            _ = try reader.slice(Int(try reader.uint16()))
            return try EndDetails(decoding: &reader)
        } catch { return EndDetails() }
    }

    // MARK: Changes

    /// Removes the oldest tenures if the limits leave no room for another one. Removes up to two for each one added, so
    /// that a lowered limit is reached gradually.
    mutating func evictTenures(
        toAdd claim: ClaimSlot, of claimStore: borrowing ClaimStore, perLease: UInt64, total: UInt64
    ) {
        let name = claimStore.name(ofLease: claimStore.claims[claim].lease)
        for _ in 0..<2 {
            if let history = history(named: name), UInt64(histories[history].count) >= max(1, perLease) {
                remove(histories[history].oldest)
            }
            if UInt64(tenures.count) >= max(1, total) { remove(earliest) }
        }
    }

    /// Records the tenure of an ending claim. It ends at the claim's deadline if the expiration was recorded later.
    mutating func add(
        _ claim: ClaimSlot, of claimStore: borrowing ClaimStore, endedAt stamp: EntryStamp, _ reason: EndReason,
        _ note: EndNote?, _ details: EndDetails?
    ) {
        let row = claimStore.claims[claim]
        var noteBytes: [UInt8] = []
        if note != nil || details != nil { note.encode(into: &noteBytes) }
        details?.encode(into: &noteBytes)
        var tenure = TenureRow(
            claimID: row.id, token: row.token, grantedAt: row.grantedAt,
            endedAt: min(row.deadline, stamp.logTime), grantedAtWallTime: row.grantedAtWallTime,
            endedAtWallTime: stamp.wallTime, history: .none, reason: reason)
        tenure.timeWithoutLeader = leaderlessPeriods.duration(after: LogIndex(row.token.rawValue), until: row.deadline)
        // The deadline is a TTL after the last renewal, unless a grace period has moved it.
        if claimStore.details(ofClaim: claim).revocation != .afterGrace, row.id > claimStore.restoredThrough {
            let renewedAt: LogTime = row.deadline - row.ttl
            let age: Nanoseconds = stamp.logTime - renewedAt
            let uncounted = leaderlessPeriods.duration(after: LogIndex(row.id.rawValue), from: renewedAt)
            tenure.renewedAtWallTime = stamp.wallTime - (age + uncounted)
        }
        unsafe add(
            tenure, named: claimStore.name(ofLease: row.lease), holder: claimStore.holder(ofClaim: claim),
            identity: claimStore.identity(ofClaim: claim), note: noteBytes.span.bytes)
    }

    /// Appends a tenure. The store fills in the fields of the row that refer to texts, the history and neighbors.
    mutating func add(
        _ tenure: TenureRow, named name: RawSpan, holder: RawSpan, identity: RawSpan, note: RawSpan
    ) {
        let history = history(named: name) ?? addHistory(named: name)
        var tenure = tenure
        tenure.history = history
        tenure.older = histories[history].newest
        tenure.earlier = latest
        if identity.byteCount == 0 {
            tenure.holderSlot = texts.insert(holder)
        } else {
            var text = holder.array
            text.append(bytes: identity)
            tenure.holderSlot = unsafe texts.insert(text.span.bytes)
        }
        tenure.holderLength = UInt8(truncatingIfNeeded: holder.byteCount)
        tenure.identityLength = UInt8(truncatingIfNeeded: identity.byteCount)
        tenure.noteSlot = texts.insert(note)
        tenure.noteLength = UInt16(truncatingIfNeeded: note.byteCount)
        let slot = tenures.insert(tenure)
        if tenure.older == .none { histories[history].oldest = slot } else { tenures[tenure.older].newer = slot }
        histories[history].newest = slot
        histories[history].count += 1
        if latest == .none { earliest = slot } else { tenures[latest].later = slot }
        latest = slot
        weight += weightOfTenure(slot)
        digest &+= hashOfTenure(slot)
    }

    /// Removes some of the oldest tenures while all weigh more than a limit. The newest one stays.
    mutating func evict(toWeight limit: Int) {
        for _ in 0..<Limits.evictionsByWeight {
            guard weight > limit, earliest != latest else { return }
            remove(earliest)
        }
    }

    private func weightOfTenure(_ slot: TenureSlot) -> Int {
        let row = tenures[slot]
        let names = Int(histories[row.history].nameLength) + Int(row.holderLength) + Int(row.identityLength)
        return StateWeight.tenure(textBytes: names + Int(row.noteLength))
    }

    private mutating func addHistory(named name: RawSpan) -> HistorySlot {
        let slot = histories.insert(
            HistoryRow(nameSlot: texts.insert(name), nameLength: UInt8(truncatingIfNeeded: name.byteCount)))
        historyByName.insert(slot, hash: hash(name))
        return slot
    }

    private mutating func remove(_ slot: TenureSlot) {
        guard slot != .none else { return }
        weight -= weightOfTenure(slot)
        digest &-= hashOfTenure(slot)
        let tenure = tenures[slot]
        let history = tenure.history
        if tenure.older == .none {
            histories[history].oldest = tenure.newer
        } else {
            tenures[tenure.older].newer = tenure.newer
        }
        if tenure.newer == .none {
            histories[history].newest = tenure.older
        } else {
            tenures[tenure.newer].older = tenure.older
        }
        if tenure.earlier == .none { earliest = tenure.later } else { tenures[tenure.earlier].later = tenure.later }
        if tenure.later == .none { latest = tenure.earlier } else { tenures[tenure.later].earlier = tenure.earlier }
        texts.remove(tenure.holderSlot, length: Int(tenure.holderLength) + Int(tenure.identityLength))
        texts.remove(tenure.noteSlot, length: Int(tenure.noteLength))
        tenures.remove(slot)
        histories[history].count -= 1
        guard histories[history].count == 0 else { return }
        historyByName.remove(history, hash: hash(name(history)))
        texts.remove(histories[history].nameSlot, length: Int(histories[history].nameLength))
        histories.remove(history)
    }

    func hashOfTenure(_ slot: TenureSlot) -> UInt128 {
        let tenure = tenures[slot]
        var hash = StateHash(.tenure)
        hash.add(tenure.claimID.rawValue)
        hash.add(tenure.token.rawValue)
        hash.add(tenure.grantedAt.rawValue)
        hash.add(tenure.endedAt.rawValue)
        hash.add(UInt64(tenure.reason.rawValue))
        hash.add(name(tenure.history))
        hash.add(holder(slot))
        if tenure.noteLength > 0 { hash.add(note(slot)) }
        if tenure.identityLength > 0 { hash.add(identity(slot)) }
        return hash.value
    }

    func violations() -> [String] {
        var violations: [String] = []
        var sum: UInt128 = 0
        var count = 0
        var previous = TenureSlot.none
        var next = earliest
        while next != .none, count <= tenures.count {
            let tenure = tenures[next]
            count += 1
            sum &+= hashOfTenure(next)
            if tenure.earlier != previous { violations.append("tenure \(tenure.token) has a wrong neighbor") }
            if history(named: name(tenure.history)) != tenure.history {
                violations.append("a history is not found by its name")
            }
            let newer = tenure.newer == .none ? histories[tenure.history].newest : tenures[tenure.newer].older
            if newer != next { violations.append("tenure \(tenure.token) is not in its history") }
            previous = next
            next = tenure.later
        }
        if latest != previous || count != tenures.count {
            violations.append("\(count) of \(tenures.count) tenures are in the list")
        }
        if historyByName.count != histories.count {
            violations.append("\(historyByName.count) histories are indexed by name")
        }
        if sum != digest { violations.append("the digest of the tenures is wrong") }
        return violations
    }
}
