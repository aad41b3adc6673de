internal import LeaseModel
internal import LeaseholdBase

/// The claims of a lease by phase.
extension ClaimStore {
    /// The claims of a lease in one phase.
    subscript(phase: ClaimPhase, lease: LeaseSlot) -> ClaimList {
        get {
            if phase == .holding { return leases[lease].holders }
            let queue = leases[lease].queue
            guard queue != .none else { return ClaimList() }
            return phase == .waiting ? queues[queue].waiters : queues[queue].lockDelayed
        }
        set {
            switch phase {
            case .holding: leases[lease].holders = newValue
            case .waiting: queues[queue(ofLease: lease)].waiters = newValue
            case .lockDelayed: queues[queue(ofLease: lease)].lockDelayed = newValue
            }
        }
    }

    /// The queue row of a lease, created if necessary.
    private mutating func queue(ofLease lease: LeaseSlot) -> QueueSlot {
        if leases[lease].queue == .none { leases[lease].queue = queues.insert(QueueRow()) }
        return leases[lease].queue
    }

    /// The number of claims of a lease, including those in their lock-delay.
    func claimCount(ofLease lease: LeaseSlot) -> Int {
        takenSlotCount(ofLease: lease) + Int(self[.waiting, lease].count)
    }

    /// The number of taken slots of a lease.
    func takenSlotCount(ofLease lease: LeaseSlot) -> Int {
        Int(leases[lease].holders.count) + Int(self[.lockDelayed, lease].count)
    }

    /// The claim with the highest ID among the lock-delays of a lease, or ``Slot/none``.
    /// - Complexity: O(lock-delays of the lease).
    mutating func newestLockDelayed(ofLease lease: LeaseSlot) -> ClaimSlot {
        var newest = self[.lockDelayed, lease].first
        var next = newest
        while next != .none {
            if claims[next].id > claims[newest].id { newest = next }
            next = claims[next].next
            work += Work.visit
        }
        return newest
    }

    /// Inserts a claim into the list of its phase. Holders and waiters are in the order of their IDs. Lock-delays are
    /// not ordered, because holders fail in any order.
    /// - Complexity: O(1) amortized. A transfer, and the next grant after it, take O(holders).
    mutating func link(_ slot: ClaimSlot) {
        if claims[slot].details != .none {
            if let capacity = countedCapacity(of: claims[slot]) {
                capacityCounts.add(capacity: capacity, onLease: claims[slot].lease)
            }
            indexRunningJob(claims[slot], isRunning: true)
        }
        if claims[slot].phase == .holding, leases[claims[slot].lease].holders.count == 0 {
            // The usual case: the only holder.
            leases[claims[slot].lease].holders = ClaimList(first: slot, last: slot, count: 1)
            claims[slot].previous = .none
            claims[slot].next = .none
            return markServicesChanged(byClaim: slot)
        }
        let claim = claims[slot]
        var list = self[claim.phase, claim.lease]
        if claim.phase == .waiting { waiterCount += 1 }
        let predecessor = predecessor(of: claim, in: list)
        let successor = predecessor == .none ? list.first : claims[predecessor].next
        claims[slot].previous = predecessor
        claims[slot].next = successor
        if predecessor == .none { list.first = slot } else { claims[predecessor].next = slot }
        if successor == .none { list.last = slot } else { claims[successor].previous = slot }
        list.count += 1
        self[claim.phase, claim.lease] = list
        if claim.phase == .lockDelayed { lockDelayedByID.insert(slot, hash: hash(claim.id.rawValue)) }
        // A single holder needs no queue row.
        if claim.phase == .holding { queues[queue(ofLease: claim.lease)].latestHolder = slot }
        markServicesChanged(byClaim: slot)
    }

    /// The claim after which a claim belongs in the list of its phase.
    private mutating func predecessor(of claim: ClaimRow, in list: ClaimList) -> ClaimSlot {
        var predecessor = list.last
        guard predecessor != .none, claim.phase == .holding, claims[predecessor].id > claim.id else {
            return predecessor
        }
        // Transfers have let later waiters pass. The others are granted in the order of their IDs, so each search
        // continues where the previous holder was inserted.
        let queue = leases[claim.lease].queue
        if queue != .none, queues[queue].latestHolder != .none { predecessor = queues[queue].latestHolder }
        while claims[predecessor].next != .none, claims[claims[predecessor].next].id < claim.id {
            predecessor = claims[predecessor].next
            work += Work.visit
        }
        while predecessor != .none, claims[predecessor].id > claim.id {
            predecessor = claims[predecessor].previous
            work += Work.visit
        }
        return predecessor
    }

    mutating func unlink(_ slot: ClaimSlot) {
        let claim = claims[slot]
        if claim.details != .none {
            if let capacity = countedCapacity(of: claim) {
                capacityCounts.remove(capacity: capacity, onLease: claim.lease)
            }
            indexRunningJob(claim, isRunning: false)
        }
        var list = self[claim.phase, claim.lease]
        if claim.previous == .none { list.first = claim.next } else { claims[claim.previous].next = claim.next }
        if claim.next == .none { list.last = claim.previous } else { claims[claim.next].previous = claim.previous }
        list.count -= 1
        if claim.phase == .waiting { waiterCount -= 1 }
        self[claim.phase, claim.lease] = list
        // The new first waiter has to be checked again.
        if claim.phase == .waiting, claim.previous == .none {
            queues[leases[claim.lease].queue].hasPendingGrant = false
        }
        if claim.phase == .lockDelayed { lockDelayedByID.remove(slot, hash: hash(claim.id.rawValue)) }
        let queue = leases[claim.lease].queue
        if queue != .none, queues[queue].latestHolder == slot {
            queues[queue].latestHolder = claim.previous == .none ? claim.next : claim.previous
        }
        markServicesChanged(byClaim: slot)
    }

    // MARK: Phase changes

    /// Makes a waiter a holder. Its deadline does not change.
    mutating func grant(_ slot: ClaimSlot, _ token: FencingToken, at stamp: EntryStamp) {
        updateClaim(slot) { claim in
            claim.token = token
            claim.grantedAt = stamp.logTime
            claim.grantedAtWallTime = stamp.wallTime
        }
        updateDetails(of: slot) { $0.waitDeadline = .never }
        recordInGroup(.granted, ofClaim: slot)
        let queue = queue(ofLease: claims[slot].lease)
        queues[queue].lastGrant = stamp.index
        queues[queue].hasPendingGrant = false
    }

    /// Ends a holder and begins its lock-delay. It still counts as a drain, because the disruption that it was granted
    /// may not be over.
    mutating func beginLockDelay(of slot: ClaimSlot, until time: LogTime) {
        setValue(slot, to: RawSpan())
        removeFromIndexes(slot)
        updateClaim(slot) { claim in
            claim.ttl = .zero
            claim.deadline = time
        }
        let previous = details(ofClaim: slot)
        if previous.isRun { countRun(claims[slot], by: -1) }
        updateDetails(of: slot) {
            $0 = ClaimDetails(lockDelay: previous.lockDelay, budget: previous.budget, capacity: previous.capacity)
        }
        removeTexts(of: previous)
        dueHeap.update(slot, key: time.rawValue)
        recordDueTime(time, onLease: claims[slot].lease)
        recordUnreplacedMember(slot)
    }

    /// Changes the TTL of a waiting or holding claim.
    mutating func setTTL(of slot: ClaimSlot, to ttl: Nanoseconds) {
        guard claims[slot].ttl != ttl else { return }
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        digest &-= hashOfClaim(slot)
        claims[slot].ttl = ttl
        recordInGroup(.updated, ofClaim: slot)
        digest &+= hashOfClaim(slot)
    }

    /// Whether a claim holds its lease, and still has its waiting TTL.
    func awaitsFullTTL(_ slot: ClaimSlot) -> Bool {
        let claim = claims[slot]
        return claim.details != .none && claim.phase == .holding && details[claim.details].fullTTL > .zero
    }

    /// Replaces the waiting TTL of a holder, and returns its TTL.
    mutating func giveFullTTL(to slot: ClaimSlot) -> Nanoseconds {
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        let ttl = longestTTL(ofClaim: slot)
        setTTL(of: slot, to: ttl)
        updateDetails(of: slot) { $0.fullTTL = .zero }
        return ttl
    }

    mutating func forgetCredential(of slot: ClaimSlot) {
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        updateDetails(of: slot) { $0.credential = CredentialID(0) }
    }

    /// The most by which a renewal can ever extend a claim.
    func longestTTL(ofClaim slot: ClaimSlot) -> Nanoseconds { max(claims[slot].ttl, details(ofClaim: slot).fullTTL) }

    private mutating func updateClaim(_ slot: ClaimSlot, _ body: (inout ClaimRow) -> Void) {
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        unlink(slot)
        digest &-= hashOfClaim(slot) &+ Self.hash(of: claims[slot].id, deadline: claims[slot].deadline)
        body(&claims[slot])
        digest &+= hashOfClaim(slot) &+ Self.hash(of: claims[slot].id, deadline: claims[slot].deadline)
        link(slot)
    }

    // MARK: Details

    func details(ofClaim slot: ClaimSlot) -> ClaimDetails {
        claims[slot].details == .none ? ClaimDetails() : details[claims[slot].details]
    }

    /// Empty unless the claim is the run of a job.
    @_lifetime(borrow self)
    func occurrence(ofClaim slot: ClaimSlot) -> RawSpan {
        let details = details(ofClaim: slot)
        return texts.bytes(details.occurrenceSlot, length: Int(details.occurrenceLength))
    }

    /// Stores the occurrence for a claim that is about to be added.
    mutating func addRun(of occurrence: RawSpan, _ terms: JobTerms, to details: inout ClaimDetails) {
        details.occurrenceSlot = texts.insert(occurrence)
        details.occurrenceLength = UInt8(truncatingIfNeeded: occurrence.byteCount)
        details.job = terms
    }

    /// The reason of a forced end, if an administrator has ended the claim.
    func forcedEndReason(ofClaim slot: ClaimSlot) -> EndReason? {
        claims[slot].details == .none || details[claims[slot].details].revocation == .none ? nil : .revoked
    }

    /// The administrator's note on a forced end.
    func note(ofClaim slot: ClaimSlot) -> EndNote? {
        let details = details(ofClaim: slot)
        return EndNote.stored(texts.bytes(details.noteSlot, length: Int(details.noteLength)))
    }

    /// Makes a claim end at its deadline for an administrator's reason.
    mutating func setForcedEnd(of slot: ClaimSlot, _ revocation: Revocation, note: EndNote) {
        if capture.isActive { saveLeaseForSnapshot(claims[slot].lease) }
        var bytes: [UInt8] = []
        (note as EndNote?).encode(into: &bytes)
        let text = unsafe texts.insert(bytes.span.bytes)
        updateDetails(of: slot) { details in
            details.revocation = revocation
            details.noteSlot = text
            details.noteLength = UInt16(truncatingIfNeeded: bytes.count)
        }
    }

    mutating func updateDetails(of slot: ClaimSlot, _ body: (inout ClaimDetails) -> Void) {
        digest &-= hashOfDetails(slot)
        let previousWeight = weight(of: claims[slot])
        var changed = details(ofClaim: slot)
        body(&changed)
        if claims[slot].details != .none { details.remove(claims[slot].details) }
        claims[slot].details = changed.isEmpty ? .none : details.insert(changed)
        recordUsage(of: claims[slot], count: 0, bytes: weight(of: claims[slot]) - previousWeight)
        digest &+= hashOfDetails(slot)
    }

    mutating func removeDetails(of slot: ClaimSlot) {
        guard claims[slot].details != .none else { return }
        let removed = details[claims[slot].details]
        if removed.budget != .none { budgetStore.remove(removed.budget) }
        removeTexts(of: removed)
        details.remove(claims[slot].details)
        claims[slot].details = .none
    }

    private mutating func removeTexts(of details: ClaimDetails) {
        texts.remove(details.noteSlot, length: Int(details.noteLength))
        texts.remove(details.occurrenceSlot, length: Int(details.occurrenceLength))
    }

    func queueViolations(ofLease slot: LeaseSlot) -> [String] {
        var violations: [String] = []
        if claimCount(ofLease: slot) == 0 { violations.append("lease \(slot) has no claims") }
        guard leases[slot].queue != .none else { return violations }
        if leases[slot].isService {
            var copy = self
            let first = lockDelays(ofLease: slot).filter({ budget(ofClaim: $0.slot) == nil }).min { $0.precedes($1) }
            if copy.popFirstUnreplacedMember(ofLease: slot) != first?.slot {
                violations.append("a new member of lease \(slot) would replace the wrong one")
            }
        }
        let queue = queues[leases[slot].queue]
        let isPending =
            hasSlotForFirstWaiter(ofLease: slot) && recountedBudgetAllowsGrant(to: queue.waiters.first)
        if queue.hasPendingGrant != isPending {
            violations.append("lease \(slot) has a pending grant that is not scheduled, or none that is")
        }
        if isPending, dueHeap.entry(of: queue.waiters.first)?.key != 0 {
            violations.append("the pending grant of lease \(slot) is not due immediately")
        }
        return violations
    }
}
