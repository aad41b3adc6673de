internal import LeaseModel
internal import LeaseholdBase

/// A claim that has ended.
struct EndedClaimRow: BitwiseCopyable, Sendable {
    var id: ClaimID
    var endedAt: LogTime
    /// Hashes of the lease's name and the identity, to recognize requests for other claims.
    var nameTag: UInt32
    var identityTag: UInt32
    var next: EndedClaimSlot
    /// The encoded ``EndNote``.
    var noteSlot: UInt32
    var noteLength: UInt16
    var reason: EndReason
}

/// Recently ended claims with their reasons. The settings limit their number and age; the oldest are removed first.
struct EndedClaimStore: Sendable {
    var endedClaims = Table<EndedClaimRow>()
    var notes = TextArena()
    var endedClaimByID = HashIndex<EndedClaimRow>(segmentBits: 10)
    var first = EndedClaimSlot.none
    var last = EndedClaimSlot.none
    /// The ``StateWeight`` of the contents.
    private(set) var weight = 0
    /// The sum of the hashes of the contents.
    var digest: UInt128 = 0
    /// The state of the snapshot in progress.
    var capture = EndedClaimCapture()
    let hash: SeededHash

    init(hash: SeededHash) { self.hash = hash }

    var count: Int { endedClaims.count }

    /// Why a claim ended. Nil if it is unknown, or belonged to another lease or identity.
    func reason(of id: ClaimID, name: RawSpan, identity: RawSpan) -> EndReason? {
        slot(of: id, name: name, identity: identity).map { endedClaims[$0].reason }
    }

    /// Why a claim of any identity ended. Nil if it is unknown or belonged to another lease.
    func reason(of id: ClaimID, name: RawSpan) -> EndReason? {
        guard let slot = slot(of: id), name.byteCount == 0 || endedClaims[slot].nameTag == Self.tag(name) else {
            return nil
        }
        return endedClaims[slot].reason
    }

    /// How a claim ended. Nil if it is unknown, or belonged to another lease or identity.
    func status(of id: ClaimID, name: RawSpan, identity: RawSpan) -> ClaimStatus? {
        slot(of: id, name: name, identity: identity).map { status($0) }
    }

    private func slot(of id: ClaimID, name: RawSpan, identity: RawSpan) -> EndedClaimSlot? {
        guard let slot = slot(of: id) else { return nil }
        let endedClaim = endedClaims[slot]
        guard name.byteCount == 0 || endedClaim.nameTag == Self.tag(name),
            endedClaim.identityTag == Self.tag(identity)
        else { return nil }
        return slot
    }

    private func status(_ slot: EndedClaimSlot) -> ClaimStatus {
        .ended(endedClaims[slot].reason, note: EndNote.stored(note(slot)))
    }

    func reason(of id: ClaimID) -> EndReason? { slot(of: id).map { endedClaims[$0].reason } }

    /// How a claim ended, or nil if it is unknown.
    func status(of id: ClaimID) -> ClaimStatus? { slot(of: id).map { status($0) } }

    /// The encoded note of an ended claim.
    @_lifetime(borrow self)
    func note(_ slot: EndedClaimSlot) -> RawSpan {
        notes.bytes(endedClaims[slot].noteSlot, length: Int(endedClaims[slot].noteLength))
    }

    private func slot(of id: ClaimID) -> EndedClaimSlot? {
        var probe = endedClaimByID.probe(hash(id.rawValue))
        while let slot = endedClaimByID.next(&probe) {
            if endedClaims[slot].id == id { return slot }
        }
        return nil
    }

    mutating func add(
        _ id: ClaimID, _ reason: EndReason, note: EndNote?, at time: LogTime, nameTag: UInt32, identityTag: UInt32,
        atMost limit: UInt64
    ) {
        // Removes two for each one added, so that a lowered limit is reached gradually.
        for _ in 0..<2 where UInt64(endedClaims.count) >= max(1, limit) { removeFirst() }
        append(id, reason, note: note, at: time, nameTag: nameTag, identityTag: identityTag)
    }

    mutating func append(
        _ id: ClaimID, _ reason: EndReason, note: EndNote?, at time: LogTime, nameTag: UInt32, identityTag: UInt32
    ) {
        var noteBytes: [UInt8] = []
        if note != nil { note.encode(into: &noteBytes) }
        let slot = endedClaims.insert(
            EndedClaimRow(
                id: id, endedAt: time, nameTag: nameTag, identityTag: identityTag, next: .none,
                noteSlot: unsafe notes.insert(noteBytes.span.bytes),
                noteLength: UInt16(truncatingIfNeeded: noteBytes.count),
                reason: reason))
        if last == .none { first = slot } else { endedClaims[last].next = slot }
        last = slot
        endedClaimByID.insert(slot, hash: hash(id.rawValue))
        weight += StateWeight.endedClaim(noteBytes: noteBytes.count)
        digest &+= hashOfEndedClaim(slot)
    }

    /// Removes up to `count` claims that ended before `time`. Returns whether there were any.
    mutating func removeEndedClaims(before time: LogTime, atMost count: Int) -> Bool {
        for removedCount in 0..<count {
            guard first != .none, endedClaims[first].endedAt < time else { return removedCount > 0 }
            removeFirst()
        }
        return count > 0
    }

    /// Removes some of the oldest claims while all weigh more than a limit. The newest one stays.
    mutating func evict(toWeight limit: Int) {
        for _ in 0..<Limits.evictionsByWeight {
            guard weight > limit, first != last else { return }
            removeFirst()
        }
    }

    private mutating func removeFirst() {
        guard first != .none else { return }
        let slot = first
        let endedClaim = endedClaims[slot]
        if capture.cursor == slot { saveFirstForSnapshot(endedClaim) }
        first = endedClaim.next
        if first == .none { last = .none }
        weight -= StateWeight.endedClaim(noteBytes: Int(endedClaim.noteLength))
        digest &-= hashOfEndedClaim(slot)
        notes.remove(endedClaim.noteSlot, length: Int(endedClaim.noteLength))
        endedClaimByID.remove(slot, hash: hash(endedClaim.id.rawValue))
        endedClaims.remove(slot)
    }

    func hashOfEndedClaim(_ slot: EndedClaimSlot) -> UInt128 {
        let endedClaim = endedClaims[slot]
        var hash = StateHash(.endedClaim)
        hash.add(endedClaim.id.rawValue)
        hash.add(endedClaim.endedAt.rawValue)
        hash.add(UInt64(endedClaim.nameTag) << 32 | UInt64(endedClaim.identityTag))
        hash.add(UInt64(endedClaim.reason.rawValue))
        if endedClaim.noteLength > 0 { hash.add(note(slot)) }
        return hash.value
    }

    static func tag(_ bytes: RawSpan) -> UInt32 {
        var hash = StateHash(.content)
        hash.add(bytes)
        return UInt32(truncatingIfNeeded: hash.value64)
    }

    func violations() -> [String] {
        var violations: [String] = []
        var sum: UInt128 = 0
        var count = 0
        var time = LogTime.zero
        var next = first
        while next != .none, count <= endedClaims.count {
            let endedClaim = endedClaims[next]
            count += 1
            sum &+= hashOfEndedClaim(next)
            if endedClaim.endedAt < time { violations.append("ended claims are out of order") }
            if reason(of: endedClaim.id) != endedClaim.reason {
                violations.append("ended claim \(endedClaim.id) is not found")
            }
            if endedClaim.next == .none, last != next {
                violations.append("the last ended claim is not the end of the list")
            }
            time = endedClaim.endedAt
            next = endedClaim.next
        }
        if count != endedClaims.count || endedClaimByID.count != count {
            violations.append("\(count) of \(endedClaims.count) ended claims are in the list")
        }
        if sum != digest { violations.append("the digest of the ended claims is wrong") }
        return violations
    }
}
