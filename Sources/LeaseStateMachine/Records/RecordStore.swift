internal import LeaseModel
internal import LeaseholdBase

/// All records, with indexes by name, expiration time and session.
///
/// A copy shares its memory with the original. The first change after a copy takes O(records) for the references, about
/// 5 ms at the limit.
struct RecordStore: Sendable {
    /// A record with the state that clients do not see.
    struct Entry: Sendable {
        var record: StoredRecord
        /// The name in UTF-8.
        var key: [UInt8]
        /// The identity that created the record. The record counts against its share.
        var owner: [UInt8]
        /// When the TTL has passed, unless the lease has a holder then.
        var expiresAt = LogTime.never
        /// The session that has locked the key, or zero. The ID of the key's claim is the record's token.
        var session = ClaimID(0)
        var deletesWithSession = false
    }

    private var entries: [Entry?] = []
    private var freeSlots: [RecordSlot] = []
    private(set) var nameOrder = NameIndex<Entry>()
    /// Records with a TTL, by expiration time.
    private(set) var expirations = TimeIndex<Entry>()
    /// The claims of each session's keys, in ascending order. Never iterated.
    private var keysBySession: [ClaimID: [ClaimID]] = [:]
    private(set) var identityUsage: IdentityUsage
    /// The sum of the hashes of all entries.
    private(set) var digest: UInt128 = 0

    init(hash: SeededHash) { identityUsage = IdentityUsage(hash: hash) }

    var count: Int { nameOrder.count }
    var isEmpty: Bool { nameOrder.count == 0 }
    /// Whether any session has locked a key.
    var hasLockedKeys: Bool { !keysBySession.isEmpty }

    // MARK: Lookups

    subscript(slot: RecordSlot) -> Entry {
        guard let entry = entries[slot.index] else { preconditionFailure("the slot is in use") }
        return entry
    }

    /// - Complexity: O(log records).
    func slot(named name: RawSpan) -> RecordSlot? {
        guard let slot = nameOrder.closest(to: name) else { return nil }
        return difference(between: name, andNameOf: slot) == nil ? slot : nil
    }

    func entry(named name: RawSpan) -> Entry? { slot(named: name).map { self[$0] } }

    /// The claims of the keys that a session has locked, oldest first.
    func keys(ofSession session: ClaimID) -> [ClaimID] { keysBySession[session] ?? [] }

    /// Calls the closure for the records whose names begin with `prefix` and come after `after`, in byte order, until
    /// it returns false.
    func visit(prefix: RawSpan, after: RawSpan = RawSpan(), _ body: (Entry) -> Bool) {
        let startsAfter = after.byteCount > 0 && !after.precedes(prefix)
        let start = startsAfter ? after : prefix
        let difference = nameOrder.closest(to: start).flatMap { self.difference(between: start, andNameOf: $0) }
        var cursor = nameOrder.cursor(from: start, strictly: startsAfter, difference: difference)
        while let slot = nameOrder.next(&cursor) {
            let entry = self[slot]
            guard unsafe entry.key.span.bytes.hasPrefix(prefix), body(entry) else { return }
        }
    }

    private func difference(between name: RawSpan, andNameOf slot: RecordSlot) -> CriticalBit? {
        let key = self[slot].key
        return unsafe CriticalBit(between: name, and: key.span.bytes)
    }

    // MARK: Changes

    /// Adds an entry, or replaces the one with the same name.
    mutating func store(_ entry: Entry) {
        let name = unsafe entry.key.span.bytes
        let slot: RecordSlot
        if let existing = self.slot(named: name) {
            slot = existing
            unindex(slot)
        } else {
            if freeSlots.isEmpty {
                freeSlots.append(RecordSlot(UInt32(entries.count)))
                entries.append(nil)
            }
            slot = freeSlots.removeLast()
            let path = nameOrder.path(to: name)
            let difference = path.slot.flatMap { self.difference(between: name, andNameOf: RecordSlot($0)) }
            nameOrder.insert(slot, key: name, difference: difference, at: path)
        }
        entries[slot.index] = entry
        index(slot)
    }

    /// Changes when the record in a slot expires. The record must have a TTL.
    mutating func setExpiration(of slot: RecordSlot, to time: LogTime) {
        digest &-= self[slot].expirationDigest
        entries[slot.index]?.expiresAt = time
        digest &+= self[slot].expirationDigest
        expirations.update(slot, key: time.rawValue)
    }

    /// Removes the record with a name, if there is one.
    mutating func remove(named name: RawSpan) {
        guard let slot = slot(named: name) else { return }
        unindex(slot)
        nameOrder.remove(slot, key: name)
        entries[slot.index] = nil
        freeSlots.append(slot)
    }

    private mutating func index(_ slot: RecordSlot) {
        let entry = self[slot]
        digest &+= entry.digest
        unsafe identityUsage.add(count: 1, bytes: entry.weight, for: entry.owner.span.bytes)
        // An entry creates at most one record, so the index orders records that expire together.
        if entry.record.ttl > .zero {
            expirations.insert(slot, key: entry.expiresAt.rawValue, tie: entry.record.createdIndex)
        }
        guard entry.session.rawValue > 0 else { return }
        let claim = ClaimID(entry.record.token.rawValue)
        let position = keys(ofSession: entry.session).firstIndex { $0 > claim } ?? keys(ofSession: entry.session).count
        keysBySession[entry.session, default: []].insert(claim, at: position)
    }

    private mutating func unindex(_ slot: RecordSlot) {
        let entry = self[slot]
        digest &-= entry.digest
        unsafe identityUsage.add(count: -1, bytes: -entry.weight, for: entry.owner.span.bytes)
        expirations.remove(slot)
        guard entry.session.rawValue > 0 else { return }
        keysBySession[entry.session]?.removeAll { $0.rawValue == entry.record.token.rawValue }
        if keys(ofSession: entry.session).isEmpty { keysBySession[entry.session] = nil }
    }

    /// Returns a description of each violated invariant.
    func violations() -> [String] {
        var violations = expirations.violations()
        var (sum, bytes, visited, expiring): (UInt128, Int, Int, Int) = (0, 0, 0, 0)
        visit(prefix: RawSpan()) { entry in
            (sum, bytes, visited) = (sum &+ entry.digest, bytes + entry.weight, visited + 1)
            if entry.record.ttl > .zero { expiring += 1 }
            return true
        }
        if sum != digest { violations.append("the digest of the records is wrong") }
        if bytes != identityUsage.totalBytes { violations.append("the weight of the records is wrong") }
        if visited + freeSlots.count != entries.count { violations.append("a record is not found by its name") }
        if expiring != expirations.count { violations.append("a record with a TTL does not expire") }
        return violations
    }
}

extension RecordStore.Entry {
    var weight: Int {
        StateWeight.record(nameBytes: key.count, ownerBytes: owner.count, contentBytes: record.content.count)
    }

    var digest: UInt128 {
        var hash = StateHash(.record)
        hash.add(record.version)
        hash.add(record.createdIndex)
        hash.add(UInt64(bitPattern: record.ttl.rawValue))
        hash.add(record.flags)
        hash.add(record.token.rawValue)
        hash.add(UInt64(bitPattern: record.holderTTL.rawValue))
        hash.add(session.rawValue)
        hash.add(deletesWithSession ? 1 : 0)
        for bytes in [key, owner, Array(record.holder.utf8), record.content] { unsafe hash.add(bytes.span.bytes) }
        return hash.value &+ expirationDigest
    }

    /// A separate fact, so that the end of a tenure need not hash the content.
    fileprivate var expirationDigest: UInt128 {
        var hash = StateHash(.record)
        hash.add(record.createdIndex)
        hash.add(expiresAt.rawValue)
        return hash.value
    }
}
