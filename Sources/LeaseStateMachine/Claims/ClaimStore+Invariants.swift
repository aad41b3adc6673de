internal import LeaseholdBase

extension ClaimStore {
    func violations() -> [String] {
        var violations = dueHeap.violations()
        var sum: UInt128 = 0
        var (claimsSeen, leasesSeen, endedSeen, queuesSeen) = (0, 0, 0, 0)
        var isFree = [Bool](repeating: false, count: leases.slotCount)
        for slot in leases.freeSlots { isFree[slot.index] = true }
        for slot in leases.allSlots where !isFree[slot.index] {
            leasesSeen += 1
            sum &+= hashOfLease(slot)
            if lease(named: name(ofLease: slot)) != slot { violations.append("lease \(slot) is not found by its name") }
            claimsSeen += claimCount(ofLease: slot)
            endedSeen += Int(self[.lockDelayed, slot].count)
            if leases[slot].queue != .none { queuesSeen += 1 }
            for phase in [ClaimPhase.holding, .waiting, .lockDelayed] {
                sum &+= visit(phase, ofLease: slot, &violations)
            }
            violations += queueViolations(ofLease: slot)
        }
        if leasesSeen != leases.count { violations.append("\(leasesSeen) of \(leases.count) leases are in use") }
        if queuesSeen != queues.count { violations.append("\(queuesSeen) of \(queues.count) queue rows are in use") }
        if claimsSeen != claims.count { violations.append("\(claimsSeen) of \(claims.count) claims are in a list") }
        if leaseByName.count != leases.count { violations.append("\(leaseByName.count) leases are indexed by name") }
        if claimByID.count != claims.count - endedSeen {
            violations.append("\(claimByID.count) claims are indexed by ID")
        }
        if lockDelayedByID.count != endedSeen {
            violations.append("\(lockDelayedByID.count) lock-delays are indexed by ID")
        }
        if claimByRequest.count != claimByID.count {
            violations.append("\(claimByRequest.count) claims are indexed by request")
        }
        if dueHeap.count != claims.count {
            violations.append("\(dueHeap.count) of \(claims.count) claims have a due time")
        }
        if sum != digest { violations.append("the digest of the claims is wrong") }
        return violations + orderViolations() + budgetViolations() + countViolations() + capacityViolations()
            + groupViolations()
    }

    /// Recounts the waiters and the weight of all claims.
    private func countViolations() -> [String] {
        var sum = 0
        var (waiters, runs) = (0, 0)
        for slot in claims.allSlots where claims[slot].id.rawValue > 0 {
            sum += weight(of: claims[slot])
            if claims[slot].phase == .waiting { waiters += 1 }
            if details(ofClaim: slot).isRun { runs += 1 }
        }
        if runs != runCount { return ["\(runs) claims are runs instead of \(runCount)"] }
        if waiters != waiterCount { return ["\(waiters) claims wait instead of \(waiterCount)"] }
        return sum == identityUsage.totalBytes ? [] : ["the weight of the claims is wrong"]
    }

    private func visit(_ phase: ClaimPhase, ofLease slot: LeaseSlot, _ violations: inout [String]) -> UInt128 {
        let list = self[phase, slot]
        var sum: UInt128 = 0
        var count: UInt32 = 0
        var previous = ClaimSlot.none
        var next = list.first
        while next != .none, count <= list.count {
            let row = claims[next]
            count += 1
            sum &+= hashOfClaim(next) &+ hashOfValue(next) &+ hashOfDetails(next)
            sum &+= Self.hash(of: row.id, deadline: row.deadline)
            if row.lease != slot || row.phase != phase {
                violations.append("claim \(row.id) is in the wrong list")
            }
            if row.previous != previous { violations.append("claim \(row.id) has a wrong neighbor") }
            let isDelayed = phase == .lockDelayed
            if !isDelayed, previous != .none, claims[previous].id >= row.id {
                violations.append("claims out of order")
            }
            if claim(row.id) != (isDelayed ? nil : next)
                || lockDelayedClaim(row.id, ofLease: slot) != (isDelayed ? next : nil)
            {
                violations.append("claim \(row.id) is not found by its ID")
            }
            if phase != .lockDelayed,
                claim(of: row.request, inLease: slot, identity: identity(ofClaim: next)) == nil
            {
                violations.append("claim \(row.id) is not found by its request")
            }
            if let entry = dueHeap.entry(of: next) {
                if entry.key > dueTime(of: next).rawValue || entry.tie != row.id.rawValue {
                    violations.append("claim \(row.id) would be due too late or in the wrong order")
                }
            } else {
                violations.append("claim \(row.id) has no due time")
            }
            if hasNothingDue(onLease: slot, at: expirationTime(of: next)) {
                violations.append("lease \(slot) would be checked too late")
            }
            previous = next
            next = row.next
        }
        if count != list.count || list.last != previous {
            violations.append("lease \(slot) has a broken list of claims")
        }
        return sum
    }

    private func orderViolations() -> [String] {
        var violations: [String] = []
        let start = RawSpan()
        let difference = nameOrder.closest(to: start).flatMap {
            CriticalBit(between: start, and: name(ofLease: $0))
        }
        var cursor = nameOrder.cursor(from: start, strictly: false, difference: difference)
        var previous: LeaseSlot?
        var count = 0
        while let slot = nameOrder.next(&cursor) {
            if let previous {
                let bit = CriticalBit(between: name(ofLease: previous), and: name(ofLease: slot))
                if bit?.isSet(in: name(ofLease: slot)) != true {
                    violations.append("the name of lease \(slot) is out of order")
                }
            }
            previous = slot
            count += 1
        }
        if count != leases.count || nameOrder.count != count {
            violations.append("\(count) of \(leases.count) names are in the name order")
        }
        return violations
    }
}
