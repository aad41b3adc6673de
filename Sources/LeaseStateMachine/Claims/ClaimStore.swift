internal import LeaseModel
internal import LeaseholdBase

/// All leases and claims, with indexes by name, claim ID, request, name order and due time.
///
/// A held lease with a name of 25 bytes and a label of 20 bytes takes about 270 bytes.
struct ClaimStore: Sendable {
    /// Makes the type address-only. Swift otherwise copies its 1,000 bytes to the stack for each call that borrows it.
    private let addressOnlyMarker: (any Sendable)? = nil
    var leases = Table<LeaseRow>()
    var queues = Table<QueueRow>()
    var claims = Table<ClaimRow>()
    var details = Table<ClaimDetails>()
    var texts = TextArena()
    /// The values. Their owners are the slots of their claims.
    private(set) var values = CompactArena()
    var leaseByName = HashIndex<LeaseRow>()
    /// Waiting and holding claims, without those in their lock-delay.
    var claimByID = HashIndex<ClaimRow>()
    /// The claims in their lock-delay.
    var lockDelayedByID = HashIndex<ClaimRow>(segmentBits: 8)
    /// Waiting and holding claims by request ID.
    private(set) var claimByRequest = HashIndex<ClaimRow>()
    /// Leases in the byte order of their names.
    var nameOrder = NameIndex<LeaseRow>()
    /// The leases that the run of a job holds, in the byte order of their names.
    var runningJobs = NameIndex<LeaseRow>()
    /// Claims by (due time, claim ID). Renewals do not update the key, so it may be too early, but never too late.
    /// Correct its key before you use the first claim.
    var dueHeap = TimeIndex<ClaimRow>()
    /// The sorted missing members by lease, the next one to be replaced last; see
    /// ``popFirstUnreplacedMember(ofLease:)``.
    var replacementOrder: [LeaseSlot: [UnreplacedMember]] = [:]
    /// The capacities of the claims that take slots; see ``hasFreeSlot(_:forCapacity:)``.
    var capacityCounts: CapacityCounts
    var waiterCount = 0
    /// The claims of each identity, including those in their lock-delay, and their weight.
    private(set) var identityUsage: IdentityUsage
    /// The runs of jobs of each identity, without a weight, and their total number.
    private(set) var runUsage: IdentityUsage
    private(set) var runCount = 0
    /// The sum of the hashes of the contents.
    var digest: UInt128 = 0
    /// The state of the snapshot in progress.
    var capture = ClaimCapture()
    var budgetStore: BudgetStore
    var groupStore = GroupStore()
    var quotaStore = QuotaStore()
    var pauseStore = PauseStore()
    /// Claims up to this ID are from a cluster whose backup was restored.
    var restoredThrough = ClaimID(0)
    /// The ``Work`` of the current entry.
    var work = 0
    let hash: SeededHash

    init(hash: SeededHash) {
        self.hash = hash
        budgetStore = BudgetStore(hash: hash)
        capacityCounts = CapacityCounts(hash: hash)
        identityUsage = IdentityUsage(hash: hash)
        runUsage = IdentityUsage(hash: hash)
    }

    // MARK: Lookups

    func lease(named name: RawSpan) -> LeaseSlot? { lease(named: name, hash: hash(name)) }

    /// Finds a lease by its name, with a precomputed hash.
    func lease(named name: RawSpan, hash: UInt64) -> LeaseSlot? {
        var probe = leaseByName.probe(hash)
        while let slot = leaseByName.next(&probe) {
            if self.name(ofLease: slot).hasSameBytes(as: name) { return slot }
        }
        return nil
    }

    func claim(_ id: ClaimID) -> ClaimSlot? {
        var probe = claimByID.probe(hash(id.rawValue))
        while let slot = claimByID.next(&probe) {
            if claims[slot].id == id { return slot }
        }
        return nil
    }

    /// Finds a claim of a lease that is in its lock-delay.
    func lockDelayedClaim(_ id: ClaimID, ofLease lease: LeaseSlot) -> ClaimSlot? {
        lockDelayedClaim(id).flatMap { claims[$0].lease == lease ? $0 : nil }
    }

    /// Finds a claim that is in its lock-delay.
    func lockDelayedClaim(_ id: ClaimID) -> ClaimSlot? {
        var probe = lockDelayedByID.probe(hash(id.rawValue))
        while let slot = lockDelayedByID.next(&probe) {
            if claims[slot].id == id { return slot }
        }
        return nil
    }

    /// Finds the live claim that a request made on a lease. Returns the oldest one if a client has reused the sequence
    /// number after the request was removed.
    func claim(of request: RequestID, inLease lease: LeaseSlot, identity: RawSpan) -> ClaimID? {
        var oldest: ClaimID?
        var probe = claimByRequest.probe(hash(request.instance.rawValue, request.sequence.rawValue))
        while let slot = claimByRequest.next(&probe) {
            let claim = claims[slot]
            guard claim.request == request, claim.lease == lease,
                self.identity(ofClaim: slot).hasSameBytes(as: identity)
            else { continue }
            oldest = min(oldest ?? claim.id, claim.id)
        }
        return oldest
    }

    /// The first slot with a matching hash, or ``Slot/none``. Does not access the claim.
    func candidateSlot(of id: ClaimID) -> ClaimSlot {
        var probe = claimByID.probe(hash(id.rawValue))
        return claimByID.next(&probe) ?? .none
    }

    /// Whether the slot contains this claim and the claim waits or holds.
    func isActive(_ id: ClaimID, atSlot candidate: ClaimSlot) -> Bool {
        candidate != .none && id.rawValue > 0 && claims[candidate].id == id && claims[candidate].ttl > .zero
    }

    @_lifetime(borrow self)
    func name(ofLease slot: LeaseSlot) -> RawSpan {
        texts.bytes(leases[slot].nameSlot, length: Int(leases[slot].nameLength))
    }

    @_lifetime(borrow self)
    func holder(ofClaim slot: ClaimSlot) -> RawSpan {
        let length = Int(claims[slot].holderLength) + Int(claims[slot].identityLength)
        return texts.bytes(claims[slot].textSlot, length: length).extracting(0..<Int(claims[slot].holderLength))
    }

    @_lifetime(borrow self)
    func identity(ofClaim slot: ClaimSlot) -> RawSpan {
        if claims[slot].identityLength == 0 { return RawSpan() }
        let length = Int(claims[slot].holderLength) + Int(claims[slot].identityLength)
        return texts.bytes(claims[slot].textSlot, length: length).extracting(Int(claims[slot].holderLength)..<length)
    }

    @_lifetime(borrow self)
    func value(ofClaim slot: ClaimSlot) -> RawSpan {
        values.bytes(claims[slot].valueSlot, length: Int(claims[slot].valueLength))
    }

    /// Whether a claim belongs to the identity and to the named lease. An empty name matches any lease.
    func matches(_ slot: ClaimSlot, name: RawSpan, identity: RawSpan) -> Bool {
        let claim = claims[slot]
        if Int(claim.identityLength) != identity.byteCount { return false }
        if identity.byteCount > 0, !self.identity(ofClaim: slot).hasSameBytes(as: identity) { return false }
        return belongs(slot, toLeaseNamed: name)
    }

    /// Whether a claim belongs to the named lease. An empty name matches any lease.
    func belongs(_ slot: ClaimSlot, toLeaseNamed name: RawSpan) -> Bool {
        name.byteCount == 0 || self.name(ofLease: claims[slot].lease).hasSameBytes(as: name)
    }

    /// A cursor over the lease names that come after `after` or, if that is earlier, begin at `prefix`. Nil if there
    /// cannot be any.
    func nameCursor(prefix: RawSpan, after: RawSpan) -> OrderedIndex.Cursor? {
        cursor(in: nameOrder, prefix: prefix, after: after)
    }

    /// The same for any index of leases by name.
    func cursor(in order: borrowing NameIndex<LeaseRow>, prefix: RawSpan, after: RawSpan) -> OrderedIndex.Cursor? {
        let startsAfter = after.byteCount > 0 && !after.precedes(prefix)
        let start = startsAfter ? after : prefix
        guard start.byteCount <= Int(UInt16.max) else { return nil }
        let difference = order.closest(to: start).flatMap { CriticalBit(between: start, and: name(ofLease: $0)) }
        return order.cursor(from: start, strictly: startsAfter, difference: difference)
    }

    // MARK: Changes

    /// Adds a claim to a lease. The store fills in the fields of the row that refer to texts and other rows.
    mutating func add(
        _ claim: ClaimRow, to lease: LeaseSlot, holder: RawSpan, identity: RawSpan, value: RawSpan,
        details: ClaimDetails = ClaimDetails()
    ) -> ClaimSlot {
        var claim = claim
        claim.textSlot = texts.insert(holder, suffix: identity)
        claim.lease = lease
        claim.valueLength = UInt16(truncatingIfNeeded: value.byteCount)
        claim.holderLength = UInt8(truncatingIfNeeded: holder.byteCount)
        claim.identityLength = UInt8(truncatingIfNeeded: identity.byteCount)
        if !details.isEmpty { claim.details = self.details.insert(details) }
        let slot = claims.insert(claim)
        if value.byteCount > 0 { claims[slot].valueSlot = values.insert(value, owner: slot.rawValue) }
        link(slot)
        if claim.details != .none { recordInGroup(.added(isHolder: claim.phase == .holding), ofClaim: slot) }
        if claim.phase != .lockDelayed {
            claimByID.insert(slot, hash: hash(claim.id.rawValue))
            claimByRequest.insert(
                slot, hash: hash(claim.request.instance.rawValue, claim.request.sequence.rawValue))
        }
        recordUsage(of: claim, count: 1, bytes: weight(of: claim))
        let time = dueTime(of: slot)
        dueHeap.insert(slot, key: time.rawValue, tie: claim.id.rawValue)
        recordDueTime(time, onLease: lease)
        digest &+= hashOfClaim(slot) &+ hashOfValue(slot) &+ hashOfDetails(slot)
        digest &+= Self.hash(of: claim.id, deadline: claim.deadline)
        return slot
    }

    /// Removes a claim, and the lease with its last claim.
    mutating func remove(_ slot: ClaimSlot) {
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        let claim = claims[slot]
        digest &-= hashOfClaim(slot) &+ hashOfValue(slot) &+ hashOfDetails(slot)
        digest &-= Self.hash(of: claim.id, deadline: claim.deadline)
        dueHeap.remove(slot)
        if claim.phase == .lockDelayed { work += Work.claimChange } else { removeFromIndexes(slot) }
        recordUsage(of: claim, count: -1, bytes: -weight(of: claim))
        if claim.details != .none { recordInGroup(.removed(isHolder: claim.phase == .holding), ofClaim: slot) }
        unlink(slot)
        texts.remove(claim.textSlot, length: Int(claim.holderLength) + Int(claim.identityLength))
        removeValue(of: claim)
        removeDetails(of: slot)
        claims[slot].id = ClaimID(0)
        claims.remove(slot)
        if claimCount(ofLease: claim.lease) == 0 { removeLease(claim.lease) }
    }

    /// Removes a claim that is about to end from the lookup tables.
    mutating func removeFromIndexes(_ slot: ClaimSlot) {
        let claim = claims[slot]
        claimByID.remove(slot, hash: hash(claim.id.rawValue))
        claimByRequest.remove(slot, hash: hash(claim.request.instance.rawValue, claim.request.sequence.rawValue))
    }

    /// Extends the deadline of a claim. An earlier deadline has no effect.
    mutating func extendDeadline(of slot: ClaimSlot, to deadline: LogTime) {
        let claim = claims[slot]
        guard deadline > claim.deadline else { return }
        if capture.isActive { saveDeadlineForSnapshot(of: slot, claim) }
        digest &-= Self.hash(of: claim.id, deadline: claim.deadline)
        digest &+= Self.hash(of: claim.id, deadline: deadline)
        if claim.details != .none { recordRenewalInGroup(ofClaim: slot) }
        claims[slot].deadline = deadline
    }

    mutating func setValue(_ slot: ClaimSlot, to value: RawSpan) {
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        digest &-= hashOfValue(slot)
        groupStore.declinedCount -= declinedPartitions(ofClaim: slot).count
        removeValue(of: claims[slot])
        recordUsage(of: claims[slot], count: 0, bytes: weightChange(of: slot, withValue: value))
        claims[slot].valueSlot = values.insert(value, owner: slot.rawValue)
        claims[slot].valueLength = UInt16(truncatingIfNeeded: value.byteCount)
        digest &+= hashOfValue(slot)
        groupStore.declinedCount += declinedPartitions(ofClaim: slot).count
        recordInGroup(.updated, ofClaim: slot)
    }

    /// How much more a claim weighs with another value.
    func weightChange(of slot: ClaimSlot, withValue value: RawSpan) -> Int {
        weight(of: claims[slot], valueBytes: value.byteCount) - weight(of: claims[slot])
    }

    private mutating func removeValue(of claim: ClaimRow) {
        guard claim.valueLength > 0, let moved = values.remove(claim.valueSlot, length: Int(claim.valueLength)) else {
            return
        }
        claims[ClaimSlot(moved)].valueSlot = claim.valueSlot
    }

    /// Counts claims and their weight, for the quotas and the identity of a claim.
    mutating func recordUsage(of claim: ClaimRow, count: Int, bytes: Int) {
        if count != 0, !quotaStore.quotas.isEmpty {
            quotaStore.countClaim(onLease: leases[claim.lease], in: texts, by: count)
        }
        let identity = Int(claim.holderLength)..<Int(claim.holderLength) + Int(claim.identityLength)
        identityUsage.add(count: count, bytes: bytes, for: identity, ofText: claim.textSlot, in: texts)
        if count != 0, claim.details != .none, details[claim.details].isRun { countRun(claim, by: count) }
    }

    mutating func countRun(_ claim: ClaimRow, by count: Int) {
        let identity = Int(claim.holderLength)..<Int(claim.holderLength) + Int(claim.identityLength)
        runUsage.add(count: count, bytes: 0, for: identity, ofText: claim.textSlot, in: texts)
        runCount += count
    }

    /// Adds the lease of a run that holds it to ``runningJobs``, or removes it. Ignores other claims.
    mutating func indexRunningJob(_ claim: ClaimRow, isRunning: Bool) {
        guard claim.phase == .holding, details[claim.details].isRun else { return }
        let bytes = name(ofLease: claim.lease).array
        let key = unsafe bytes.span.bytes
        guard isRunning else { return runningJobs.remove(claim.lease, key: key) }
        let path = runningJobs.path(to: key)
        let difference = path.slot.flatMap { CriticalBit(between: key, and: name(ofLease: LeaseSlot($0))) }
        runningJobs.insert(claim.lease, key: key, difference: difference, at: path)
    }

    mutating func addLease(named name: RawSpan, isService: Bool, hash: UInt64) -> LeaseSlot {
        let slot = leases.insert(
            LeaseRow(
                nameSlot: texts.insert(name), nameLength: UInt8(truncatingIfNeeded: name.byteCount),
                isService: isService, captureNumber: capture.number))
        leaseByName.insert(slot, hash: hash)
        let path = nameOrder.path(to: name)
        let difference = path.slot.flatMap { CriticalBit(between: name, and: self.name(ofLease: LeaseSlot($0))) }
        nameOrder.insert(slot, key: name, difference: difference, at: path)
        digest &+= hashOfLease(slot)
        return slot
    }

    private mutating func removeLease(_ slot: LeaseSlot) {
        digest &-= hashOfLease(slot)
        leaseByName.remove(slot, hash: hash(name(ofLease: slot)))
        let lease = leases[slot]
        Self.remove(slot, named: lease.nameSlot, length: Int(lease.nameLength), in: texts, from: &nameOrder)
        texts.remove(lease.nameSlot, length: Int(lease.nameLength))
        if lease.queue != .none { queues.remove(lease.queue) }
        if !replacementOrder.isEmpty { replacementOrder[slot] = nil }
        // Callers that still use the slot must find a lease without claims.
        leases[slot].queue = .none
        leases.remove(slot)
    }

    /// A static function, because it reads one property of the store while it changes another.
    private static func remove(
        _ slot: LeaseSlot, named nameSlot: UInt32, length: Int, in texts: borrowing TextArena,
        from order: inout NameIndex<LeaseRow>
    ) {
        order.remove(slot, key: texts.bytes(nameSlot, length: length))
    }
}
