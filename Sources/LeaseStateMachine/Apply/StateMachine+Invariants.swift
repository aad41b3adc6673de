internal import LeaseModel
internal import LeaseholdBase

/// Invariants that hold between any two entries. Tests and the simulator check them after every step.
extension StateMachine {
    /// Returns a description of each violated invariant. Recomputes all digests, indexes, lists and heaps.
    /// - Complexity: O(n log n) in the size of the state.
    package func violations() -> [String] {
        claimStore.violations() + requestStore.violations() + endedClaimStore.violations() + historyStore.violations()
            + limitViolations()
            + quotaViolations() + completionStore.violations() + bearerTokens.violations() + recordViolations()
    }

    private func recordViolations() -> [String] {
        var violations = recordStore.violations()
        var counts = [Int](repeating: 0, count: quotaStore.quotas.count)
        recordStore.visit(prefix: RawSpan()) { entry in
            if !hasValidSession(entry) { violations.append("the session or the claim of \(entry.record.name) is gone") }
            for (index, quota) in quotaStore.quotas.enumerated() where entry.key.starts(with: quota.bytes) {
                counts[index] += 1
            }
            return true
        }
        if counts != quotaStore.quotas.map(\.recordCount) { violations.append("a quota counts its records wrongly") }
        return violations
    }

    private func limitViolations() -> [String] {
        var violations: [String] = []
        if !settings.areValid { violations.append("setting out of range") }
        if hasPendingDeadlines != (leaseCount > 0 || logTime < quarantineUntil) {
            violations.append("pending deadlines do not match the claims")
        }
        return violations
    }
}

extension StateMachine {
    /// Recounts the claims under each quota.
    private func quotaViolations() -> [String] {
        var counts = [UInt64](repeating: 0, count: quotaStore.quotas.count)
        var anonymous: UInt64 = 0
        for slot in 0..<UInt32(claimStore.claims.slotCount)
        where claimStore.claims[slot].id.rawValue > 0 && claimStore.claims[slot].phase != .lockDelayed {
            let name = claimStore.name(ofLease: claimStore.claims[slot].lease)
            if claimStore.claims[slot].principalLength == 0 { anonymous += 1 }
            for (index, quota) in quotaStore.quotas.enumerated() where quota.includesClaims(named: name) {
                counts[index] += 1
            }
        }
        var violations: [String] = []
        if counts != quotaStore.quotas.map(\.count) { violations.append("the number of claims under a quota is wrong") }
        if anonymous != quotaStore.count(of: RawSpan()) {
            violations.append("the number of claims without a principal is wrong")
        }
        return violations
    }
}

extension HistoryStore {
    fileprivate func violations() -> [String] {
        var violations: [String] = []
        var sum: UInt128 = 0
        var count = 0
        var previous = noSlot
        var next = earliest
        while next != noSlot, count <= tenures.count {
            let tenure = tenures[next]
            count += 1
            sum &+= hashOfTenure(next)
            if tenure.earlier != previous { violations.append("tenure \(tenure.token) has a wrong neighbor") }
            if history(named: name(tenure.history)) != tenure.history {
                violations.append("a history is not found by its name")
            }
            let newer = tenure.newer == noSlot ? histories[tenure.history].newest : tenures[tenure.newer].older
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

extension ClaimStore {
    fileprivate func violations() -> [String] {
        var violations = dueHeap.violations()
        var sum: UInt128 = 0
        var (claimsSeen, leasesSeen, endedSeen, queuesSeen) = (0, 0, 0, 0)
        var isFree = [Bool](repeating: false, count: leases.slotCount)
        for slot in leases.freeSlots { isFree[Int(slot)] = true }
        for slot in 0..<UInt32(leases.slotCount) where !isFree[Int(slot)] {
            leasesSeen += 1
            sum &+= hashOfLease(slot)
            if lease(named: name(ofLease: slot)) != slot { violations.append("lease \(slot) is not found by its name") }
            claimsSeen += claimCount(ofLease: slot)
            endedSeen += Int(self[.lockDelayed, slot].count)
            if leases[slot].queue != noSlot { queuesSeen += 1 }
            for phase in [ClaimPhase.holding, .waiting, .lockDelayed] {
                sum &+= visit(phase, ofLease: slot, &violations)
            }
            violations += queueViolations(ofLease: slot)
        }
        if leasesSeen != leases.count { violations.append("\(leasesSeen) of \(leases.count) leases are in use") }
        if queuesSeen != queues.count { violations.append("\(queuesSeen) of \(queues.count) queue records are in use") }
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
        return violations + orderViolations() + budgetViolations() + countViolations()
    }

    /// Recounts the waiters and the size of all values.
    private func countViolations() -> [String] {
        var sum: UInt64 = 0
        var waiters = 0
        for slot in 0..<UInt32(claims.slotCount) where claims[slot].id.rawValue > 0 {
            sum += UInt64(claims[slot].valueLength)
            if claims[slot].phase == .waiting { waiters += 1 }
        }
        if waiters != waiterCount { return ["\(waiters) claims wait instead of \(waiterCount)"] }
        return sum == valueBytes ? [] : ["the values have \(sum) bytes instead of \(valueBytes)"]
    }

    /// Checks that the budget of every claim is in the list of its service, and that all counts are correct.
    private func budgetViolations() -> [String] {
        var violations: [String] = []
        var seen = 0
        for slot in 0..<UInt32(claims.slotCount) where claims[slot].id.rawValue > 0 {
            guard let budget = budget(ofClaim: slot) else { continue }
            seen += 1
            let record = budgetStore.budgets[budget]
            let name = budgetStore.name(record.service)
            if record.claim != slot { violations.append("claim \(claims[slot].id) has the budget of another claim") }
            guard budgetStore.service(named: name) == record.service else {
                violations.append("a service is not found by its name")
                continue
            }
            let availability = budgetStore.services[record.service].availability
            if let availability, availability != countAvailability(ofServiceNamed: name) {
                violations.append("the availability of a service is wrong")
            }
            var (count, next) = (0, budgetStore.services[record.service].firstBudget)
            while next != noSlot, count <= Limits.budgetsPerService {
                count += 1
                next = budgetStore.budgets[next].next
            }
            if count != budgetStore.count(ofService: name) {
                violations.append("the number of budgets of a service is wrong")
            }
        }
        if seen != budgetStore.budgets.count {
            violations.append("\(seen) of \(budgetStore.budgets.count) budgets belong to a claim")
        }
        if budgetStore.hasChangedServices {
            violations.append("waiters were not checked after a service changed")
        }
        return violations
    }

    private func queueViolations(ofLease slot: UInt32) -> [String] {
        var violations: [String] = []
        if claimCount(ofLease: slot) == 0 { violations.append("lease \(slot) has no claims") }
        if takenSlotCount(ofLease: slot) > Int(leases[slot].capacity) {
            violations.append("lease \(slot) has more holders than slots")
        }
        guard leases[slot].queue != noSlot else { return violations }
        if leases[slot].capacity == Limits.unlimited {
            var copy = self
            let first = lockDelays(ofLease: slot).filter({ budget(ofClaim: $0.slot) == nil }).min { $0.precedes($1) }
            if copy.popFirstUnreplacedMember(ofLease: slot) != first?.slot {
                violations.append("a new member of lease \(slot) would replace the wrong one")
            }
        }
        let queue = queues[leases[slot].queue]
        let isPending =
            queue.waiters.count > 0 && hasFreeSlot(slot) && recountedBudgetAllowsGrant(to: queue.waiters.first)
        if queue.hasPendingGrant != isPending {
            violations.append("lease \(slot) has a pending grant that is not scheduled, or none that is")
        }
        if isPending, dueHeap.entry(of: queue.waiters.first)?.key != 0 {
            violations.append("the pending grant of lease \(slot) is not due immediately")
        }
        return violations
    }

    private func visit(_ phase: ClaimPhase, ofLease slot: UInt32, _ violations: inout [String]) -> UInt128 {
        let list = self[phase, slot]
        var sum: UInt128 = 0
        var count: UInt32 = 0
        var previous = noSlot
        var next = list.first
        while next != noSlot, count <= list.count {
            let record = claims[next]
            count += 1
            sum &+= hashOfClaim(next) &+ hashOfValue(next) &+ hashOfDetails(next)
            sum &+= Self.hash(of: record.id, deadline: record.deadline)
            if record.lease != slot || record.phase != phase {
                violations.append("claim \(record.id) is in the wrong list")
            }
            if record.previous != previous { violations.append("claim \(record.id) has a wrong neighbor") }
            let isDelayed = phase == .lockDelayed
            if !isDelayed, previous != noSlot, claims[previous].id >= record.id {
                violations.append("claims out of order")
            }
            if claim(record.id) != (isDelayed ? nil : next)
                || lockDelayedClaim(record.id, ofLease: slot) != (isDelayed ? next : nil)
            {
                violations.append("claim \(record.id) is not found by its ID")
            }
            if phase != .lockDelayed,
                claim(of: record.request, inLease: slot, principal: principal(ofClaim: next)) == nil
            {
                violations.append("claim \(record.id) is not found by its request")
            }
            if let entry = dueHeap.entry(of: next) {
                if entry.key > dueTime(of: next).rawValue || entry.tie != Self.tieBreaker(of: record.id) {
                    violations.append("claim \(record.id) would be due too late or in the wrong order")
                }
            } else {
                violations.append("claim \(record.id) has no due time")
            }
            if hasNothingDue(onLease: slot, at: dueTime(of: next)) {
                violations.append("lease \(slot) would be checked too late")
            }
            previous = next
            next = record.next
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
        var previous: UInt32?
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

extension EndedClaimStore {
    fileprivate func violations() -> [String] {
        var violations: [String] = []
        var sum: UInt128 = 0
        var count = 0
        var time = LogTime.zero
        var next = first
        while next != noSlot, count <= endedClaims.count {
            let endedClaim = endedClaims[next]
            count += 1
            sum &+= hashOfEndedClaim(next)
            if endedClaim.endedAt < time { violations.append("ended claims are out of order") }
            if reason(of: endedClaim.id) != endedClaim.reason {
                violations.append("ended claim \(endedClaim.id) is not found")
            }
            if endedClaim.next == noSlot, last != next {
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

extension RequestStore {
    fileprivate func violations() -> [String] {
        var violations: [String] = []
        var sum: UInt128 = 0
        var count = 0
        var requestsSeen = 0
        var previous = noSlot
        var next = leastRecent
        while next != noSlot, count <= instances.count {
            let record = instances[next]
            count += 1
            sum &+= hashOfInstance(next)
            if instance(record.instance, of: principal(of: next)) != next {
                violations.append("instance \(record.instance) is not found")
            }
            if record.earlier != previous { violations.append("instance \(record.instance) has a wrong neighbor") }
            if previous != noSlot, instances[previous].lastContact > record.lastContact {
                violations.append("instances are out of order")
            }
            sum &+= visitRequests(of: next, &requestsSeen, &violations)
            previous = next
            next = record.later
        }
        if mostRecent != previous { violations.append("the most recent instance is not the end of the list") }
        violations += ownerViolations()
        if count != instances.count || instanceByNumber.count != count {
            violations.append("\(count) of \(instances.count) instances are in the list")
        }
        if requestsSeen != requests.count || requestByID.count != requestsSeen {
            violations.append("\(requestsSeen) of \(requests.count) requests belong to an instance")
        }
        if sum != digest { violations.append("the digest of the requests is wrong") }
        return violations
    }

    /// Recounts the instances and requests of each principal.
    private func ownerViolations() -> [String] {
        var counts: [[UInt8]: (instances: UInt64, requests: UInt64)] = [:]
        var next = leastRecent
        for _ in 0..<instances.count where next != noSlot {
            let name = principal(of: next).array
            counts[name, default: (0, 0)].instances += 1
            counts[name, default: (0, 0)].requests += UInt64(instances[next].requestCount)
            next = instances[next].later
        }
        let isWrong = counts.contains { name, count in
            guard !name.isEmpty else { return false }
            return unsafe instanceCount(of: name.span.bytes) != count.instances
                || requestCount(of: name.span.bytes) != count.requests
        }
        return isWrong ? ["the number of instances or requests of a principal is wrong"] : []
    }

    private func visitRequests(of owner: UInt32, _ seen: inout Int, _ violations: inout [String]) -> UInt128 {
        var sum: UInt128 = 0
        var count: UInt32 = 0
        var previous = noSlot
        var next = instances[owner].firstRequest
        while next != noSlot, count <= instances[owner].requestCount {
            let record = requests[next]
            count += 1
            seen += 1
            sum &+= hashOfRequest(next)
            let id = RequestID(instance: instances[owner].instance, sequence: record.sequence)
            if record.owner != owner || record.previous != previous {
                violations.append("request \(id) is in the wrong place of a list")
            }
            if record.sequence < instances[owner].lowestUnanswered {
                violations.append("request \(id) is below the lowest unanswered one")
            }
            if request(record.sequence, of: owner) != next { violations.append("request \(id) is not found") }
            previous = next
            next = record.next
        }
        if count != instances[owner].requestCount {
            violations.append("instance \(owner) has a broken list of requests")
        }
        return sum
    }
}
