internal import LeaseModel
internal import LeaseholdBase

/// The point-in-time state of all leases for a snapshot, while entries continue to be applied.
///
/// Leases are written in name order, a limited number of bytes per turn, directly from the store. Whatever changes
/// before it is written is saved first: the old deadline for a renewal, and the whole lease for an end or a new value.
/// Newer leases and claims are recognized by their capture number or ID, and skipped.
///
/// Memory: 16 bytes for each claim renewed before it is written, and about 130 bytes for each lease with an ended
/// claim. Each is saved at most once.
struct ClaimCapture: Sendable {
    struct SavedDeadline: BitwiseCopyable, Sendable {
        var slot: ClaimSlot
        var deadline: LogTime
    }

    fileprivate(set) var isActive = false
    /// Increases with every snapshot. A lease with this number has been written or saved, or is newer than the
    /// snapshot.
    fileprivate(set) var number: UInt32 = 0
    /// Claims with a higher ID are newer than the snapshot.
    fileprivate var index = LogIndex.zero
    /// The old deadlines, as a sparse set over the claim slots (Briggs and Torczon), which needs no clearing. A slot is
    /// in the set if the item at its claim's `savedDeadlineIndex` names the slot.
    fileprivate var savedDeadlines = ChunkedTable<SavedDeadline>()
    fileprivate var savedLeases = SavedItems()
    /// The saved leases in name order.
    fileprivate var order = OrderedIndex()
    /// The name of the last lease written.
    fileprivate var lastName: [UInt8] = []
    fileprivate var scratch: [UInt8] = []
    /// The sum of the hashes of the items that were encoded.
    fileprivate(set) var digest: UInt128 = 0

    /// The allocated size, for measurements.
    var reservedBytes: Int { savedLeases.reservedBytes + savedDeadlines.capacity * MemoryLayout<SavedDeadline>.stride }
    /// The number of saved deadlines and leases.
    var savedCounts: (deadlines: Int, leases: Int) { (savedDeadlines.count, savedLeases.count) }
}

extension ClaimStore {
    /// Starts to save whatever changes from now on.
    /// - Complexity: O(1).
    mutating func beginCapture(at index: LogIndex) {
        endCapture()
        capture.isActive = true
        capture.number += 1
        capture.index = index
    }

    mutating func endCapture() {
        let number = capture.number
        capture = ClaimCapture()
        capture.number = number
    }

    /// Saves the deadline of a claim that is about to be renewed.
    mutating func saveDeadlineForSnapshot(of slot: ClaimSlot, _ claim: ClaimRow) {
        guard claim.id.rawValue <= capture.index.rawValue, !hasSavedDeadline(slot, claim) else { return }
        claims[slot].savedDeadlineIndex = UInt32(truncatingIfNeeded: capture.savedDeadlines.count)
        capture.savedDeadlines.append(ClaimCapture.SavedDeadline(slot: slot, deadline: claim.deadline))
    }

    private func hasSavedDeadline(_ slot: ClaimSlot, _ claim: ClaimRow) -> Bool {
        Int(claim.savedDeadlineIndex) < capture.savedDeadlines.count
            && capture.savedDeadlines[Int(claim.savedDeadlineIndex)].slot == slot
    }

    /// Saves a lease before one of its claims ends or changes.
    mutating func saveLeaseForSnapshot(_ lease: LeaseSlot) {
        guard leases[lease].captureNumber != capture.number else { return }
        leases[lease].captureNumber = capture.number
        var scratch: [UInt8] = []
        swap(&scratch, &capture.scratch)
        scratch.removeAll(keepingCapacity: true)
        let digest = encode(lease, into: &scratch)
        capture.digest &+= digest
        work += scratch.count
        let count = Int(leases[lease].nameLength)
        let number = capture.savedLeases.add(scratch, nameCount: count)
        Self.insertName(of: number, in: capture.savedLeases, into: &capture.order)
        swap(&scratch, &capture.scratch)
    }

    private static func insertName(of number: UInt32, in saved: borrowing SavedItems, into order: inout OrderedIndex) {
        let name = saved.name(number)
        let path = order.path(to: name)
        let difference = path.slot.flatMap { CriticalBit(between: name, and: saved.name($0)) }
        order.insert(number, key: name, difference: difference, at: path)
    }

    /// Appends a lease as it was when the snapshot began, and returns its part of the digest.
    private func encode(_ lease: LeaseSlot, into bytes: inout [UInt8]) -> UInt128 {
        var digest = hashOfLease(lease)
        let start = SnapshotFormat.beginItem(.lease, in: &bytes)
        bytes.append(leases[lease].isService ? 1 : 0)
        bytes.append(leases[lease].nameLength)
        bytes.append(bytes: name(ofLease: lease))
        SnapshotFormat.endItem(start, in: &bytes)
        // Claims of all phases are merged in the order of their IDs.
        var holder = leases[lease].holders.first
        var waiter = self[.waiting, lease].first
        var lockDelayed = lockDelays(ofLease: lease)
        lockDelayed.sort { $0.id > $1.id }
        while true {
            let next = claimWithLowerID(holder, claimWithLowerID(waiter, lockDelayed.last?.slot ?? .none))
            guard next != .none, claims[next].id.rawValue <= capture.index.rawValue else { return digest }
            let following = encode(claim: next, into: &bytes, &digest)
            if next == holder {
                holder = following
            } else if next == waiter {
                waiter = following
            } else {
                lockDelayed.removeLast()
            }
        }
    }

    /// The claim with the lower ID, or the only one.
    private func claimWithLowerID(_ left: ClaimSlot, _ right: ClaimSlot) -> ClaimSlot {
        if left == .none || right == .none { return left == .none ? right : left }
        return claims[left].id < claims[right].id ? left : right
    }

    /// Appends a claim, and returns the next one in its list.
    private func encode(claim slot: ClaimSlot, into bytes: inout [UInt8], _ digest: inout UInt128) -> ClaimSlot {
        let claim = claims[slot]
        let start = SnapshotFormat.beginItem(.claim, in: &bytes)
        bytes.append(uint64: claim.id.rawValue)
        bytes.append(uint64: claim.token.rawValue)
        let deadline =
            hasSavedDeadline(slot, claim)
            ? capture.savedDeadlines[Int(claim.savedDeadlineIndex)].deadline : claim.deadline
        digest &+= hashOfClaim(slot) &+ hashOfValue(slot) &+ hashOfDetails(slot)
        digest &+= Self.hash(of: claim.id, deadline: deadline)
        bytes.append(uint64: deadline.rawValue)
        bytes.append(uint64: UInt64(bitPattern: claim.ttl.rawValue))
        bytes.append(uint64: claim.request.instance.rawValue)
        bytes.append(uint64: claim.request.sequence.rawValue)
        bytes.append(uint64: claim.grantedAt.rawValue)
        bytes.append(uint64: claim.grantedAtWallTime.rawValue)
        bytes.append(claim.holderLength)
        bytes.append(claim.identityLength)
        bytes.append(uint16: claim.valueLength)
        bytes.append(claim.details == .none ? 0 : 1)
        if claim.details != .none {
            let details = details[claim.details]
            bytes.append(uint64: UInt64(bitPattern: details.lockDelay.rawValue))
            bytes.append(uint64: details.waitDeadline.rawValue)
            bytes.append(uint64: UInt64(bitPattern: details.fullTTL.rawValue))
            bytes.append(uint64: details.credential.rawValue)
            bytes.append(shortBytes: occurrence(ofClaim: slot))
            if details.isRun { details.job.encode(into: &bytes) }
            bytes.append(uint32: details.capacity)
            details.worker.encode(into: &bytes)
            bytes.append(details.revocation.rawValue)
            bytes.append(uint16: details.noteLength)
            bytes.append(bytes: texts.bytes(details.noteSlot, length: Int(details.noteLength)))
            if details.budget == .none {
                bytes.append(0)
            } else {
                let budget = budgetStore.budgets[details.budget]
                bytes.append(budget.rule.kind.rawValue)
                budget.rule.encodeAmountAndMember(into: &bytes)
                bytes.append(shortBytes: budgetStore.name(budget.service))
            }
        }
        bytes.append(bytes: texts.bytes(claim.textSlot, length: Int(claim.holderLength) + Int(claim.identityLength)))
        bytes.append(bytes: value(ofClaim: slot))
        SnapshotFormat.endItem(start, in: &bytes)
        return claim.next
    }

    /// Writes leases until the limit of this turn is reached. Returns whether all are written.
    mutating func writeLeases(into chunks: inout SnapshotChunkWriter) -> Bool {
        var scratch: [UInt8] = []
        var lastName: [UInt8] = []
        swap(&scratch, &capture.scratch)
        swap(&lastName, &capture.lastName)
        defer {
            swap(&scratch, &capture.scratch)
            swap(&lastName, &capture.lastName)
        }
        var cursor = unsafe nameCursor(after: lastName.span.bytes)
        var next = nextLease(&cursor, &chunks, &lastName)
        while !chunks.hasReachedTurnLimit {
            if let saved = capture.order.first, next.map({ isSavedLease(saved, before: $0) }) ?? true {
                chunks.add(capture.savedLeases.items(saved), to: .leases)
                Self.remove(saved, in: capture.savedLeases, from: &capture.order, to: &lastName)
                capture.savedLeases.remove(saved)
            } else if let lease = next {
                scratch.removeAll(keepingCapacity: true)
                let digest = encode(lease, into: &scratch)
                capture.digest &+= digest
                unsafe chunks.add(scratch.span.bytes, to: .leases)
                leases[lease].captureNumber = capture.number
                Self.copy(name(ofLease: lease), to: &lastName)
                next = nextLease(&cursor, &chunks, &lastName)
            } else {
                return true
            }
        }
        return false
    }

    /// Removes a lease that is being written from the saved ones, and remembers its name as the last one written.
    private static func remove(
        _ number: UInt32, in saved: borrowing SavedItems, from order: inout OrderedIndex, to lastName: inout [UInt8]
    ) {
        copy(saved.name(number), to: &lastName)
        order.remove(number, key: saved.name(number))
    }

    private static func copy(_ name: RawSpan, to bytes: inout [UInt8]) {
        bytes.removeAll(keepingCapacity: true)
        bytes.append(bytes: name)
    }

    private func nameCursor(after name: RawSpan) -> OrderedIndex.Cursor {
        let difference = nameOrder.closest(to: name).flatMap { CriticalBit(between: name, and: self.name(ofLease: $0)) }
        return nameOrder.cursor(from: name, strictly: true, difference: difference)
    }

    /// The next lease to write from the store. Skipped leases count towards the limit of the turn, because there may be
    /// many.
    private func nextLease(
        _ cursor: inout OrderedIndex.Cursor, _ chunks: inout SnapshotChunkWriter, _ lastName: inout [UInt8]
    ) -> LeaseSlot? {
        while let lease = nameOrder.next(&cursor) {
            guard leases[lease].captureNumber == capture.number else { return lease }
            chunks.countSkippedItem()
            guard !chunks.hasReachedTurnLimit else {
                Self.copy(name(ofLease: lease), to: &lastName)
                return nil
            }
        }
        return nil
    }

    private func isSavedLease(_ saved: UInt32, before lease: LeaseSlot) -> Bool {
        !name(ofLease: lease).precedes(capture.savedLeases.name(saved))
    }
}

extension SnapshotLoader {
    mutating func readLease(_ body: inout ByteReader) throws {
        try finishLease()
        let kind = try body.byte()
        let name = try body.slice(Int(try body.byte()))
        guard kind <= 1 else { throw ByteDecodingError.unsupported }
        guard name.leaseNameError == nil else { throw SnapshotItemError("invalid lease name") }
        let isNext = unsafe CriticalBit(between: lastName.span.bytes, and: name)?.isSet(in: name)
        guard isNext == true else { throw SnapshotItemError("leases are out of order") }
        lastClaim = ClaimID(0)
        lastName.removeAll(keepingCapacity: true)
        lastName.append(bytes: name)
        lease = machine.claimStore.addLease(named: name, isService: kind == 1, hash: machine.claimStore.hash(name))
    }

    mutating func finishLease() throws(SnapshotItemError) {
        guard lease != .none else { return }
        guard machine.claimStore.claimCount(ofLease: lease) > 0 else {
            throw SnapshotItemError("lease without claims")
        }
        machine.claimStore.updatePendingGrant(ofLease: lease)
    }

    mutating func readClaim(_ body: inout ByteReader) throws {
        guard lease != .none else { throw SnapshotItemError("claim without a lease") }
        let id = ClaimID(try body.uint64())
        let token = FencingToken(try body.uint64())
        let deadline = LogTime(try body.uint64())
        let ttl = Nanoseconds(Int64(clamping: try body.uint64()))
        let request = RequestID(
            instance: ClientInstance(try body.uint64()), sequence: RequestSequence(try body.uint64()))
        var claim = ClaimRow(id: id, token: token, deadline: deadline, ttl: ttl, request: request)
        claim.grantedAt = LogTime(try body.uint64())
        claim.grantedAtWallTime = WallTime(try body.uint64())
        let holderBytes = Int(try body.byte())
        let identityBytes = Int(try body.byte())
        let valueBytes = Int(try body.uint16())
        let hasDetails = try body.byte() > 0
        let details = hasDetails ? try readDetails(&body) : ClaimDetails()
        let kind = hasDetails ? try body.byte() : 0
        let budget = kind > 0 ? try PackedBudgetRule(kind, &body) : nil
        let service = budget == nil ? RawSpan() : try body.slice(Int(try body.uint16()))
        let holder = try body.slice(holderBytes)
        let identity = try body.slice(identityBytes)
        let value = try body.slice(valueBytes)
        guard !hasDetails || !details.isEmpty || budget != nil else {
            throw SnapshotItemError("claim with empty details")
        }
        if let budget {
            guard budget.isValid, service.leaseNameError == nil,
                !service.hasSameBytes(as: machine.claimStore.name(ofLease: lease)),
                machine.claimStore.budgetStore.count(ofService: service) < Limits.budgetsPerService
            else { throw SnapshotItemError("invalid disruption budget") }
        }
        let capacity = machine.claimStore.leases[lease].isService ? Limits.unlimited : details.capacity
        guard claim.phase == .waiting || machine.claimStore.hasFreeSlot(lease, forCapacity: capacity) else {
            throw SnapshotItemError("lease has more holders than slots")
        }
        guard lastClaim < id, id.rawValue <= machine.appliedIndex.rawValue, machine.claimStore.claim(id) == nil,
            token.rawValue == 0 || token.rawValue >= id.rawValue, token.rawValue <= machine.appliedIndex.rawValue
        else { throw SnapshotItemError("invalid claim ID") }
        // A forced end or a lock-delay may last longer than the claim's TTL.
        let isBoundedByTTL = claim.phase != .lockDelayed && details.revocation == .none
        guard claim.phase == .lockDelayed || Limits.ttl.contains(ttl),
            deadline <= machine.logTime + (isBoundedByTTL ? ttl : Limits.ttl.upperBound),
            claim.grantedAt <= machine.logTime
        else { throw SnapshotItemError("invalid deadline of a claim") }
        guard holderBytes > 0, holder.isPrintableText, identity.isPrintableText, valueBytes <= Limits.valueBytes,
            request.instance.rawValue > 0, request.sequence.rawValue > 0
        else { throw SnapshotItemError("claim exceeds a limit") }
        if details.worker != ClaimDetails().worker {
            let name = machine.claimStore.name(ofLease: lease)
            guard details.worker.mayClaim(name, capacity: capacity),
                details.lockDelay == .zero, claim.phase != .lockDelayed,
                machine.claimStore.groupStore.refusal(ofClaimOn: name, by: details.worker) == nil
            else { throw SnapshotItemError("invalid worker of a claim") }
        }
        lastClaim = id
        let slot = machine.claimStore.add(
            claim, to: lease, holder: holder, identity: identity, value: value, details: details)
        if let budget { machine.claimStore.setBudget(of: slot, budget, service: service) }
    }

    private mutating func readDetails(_ body: inout ByteReader) throws -> ClaimDetails {
        var details = ClaimDetails(
            lockDelay: Nanoseconds(Int64(clamping: try body.uint64())), waitDeadline: LogTime(try body.uint64()))
        details.fullTTL = Nanoseconds(Int64(clamping: try body.uint64()))
        details.credential = CredentialID(try body.uint64())
        try readRun(&body, into: &details)
        try readCapacity(&body, into: &details)
        details.worker = try GroupWorker(decoding: &body)
        guard let revocation = Revocation(rawValue: try body.byte()) else { throw ByteDecodingError.unsupported }
        details.revocation = revocation
        let note = try body.slice(Int(try body.uint16()))
        guard details.lockDelay <= Limits.ttl.upperBound, note.byteCount <= Limits.storedNoteBytes,
            revocation != .none || note.byteCount == 0, details.fullTTL == .zero || Limits.ttl.contains(details.fullTTL)
        else { throw SnapshotItemError("invalid details of a claim") }
        details.noteSlot = machine.claimStore.texts.insert(note)
        details.noteLength = UInt16(truncatingIfNeeded: note.byteCount)
        return details
    }

    private func readCapacity(_ body: inout ByteReader, into details: inout ClaimDetails) throws {
        details.capacity = try body.uint32()
        let mayDiffer = !details.isRun && !machine.claimStore.leases[lease].isService
        guard (1...(mayDiffer ? Limits.shared : 1)).contains(details.capacity) else {
            throw SnapshotItemError("invalid capacity of a claim")
        }
    }

    private mutating func readRun(_ body: inout ByteReader, into details: inout ClaimDetails) throws {
        let occurrence = try body.slice(Int(try body.uint16()))
        guard occurrence.byteCount > 0 else { return }
        let terms = try JobTerms(decoding: &body)
        guard occurrence.isOccurrence, terms.isValid, !machine.claimStore.leases[lease].isService else {
            throw SnapshotItemError("invalid job of a claim")
        }
        machine.claimStore.addRun(of: occurrence, terms, to: &details)
    }
}
