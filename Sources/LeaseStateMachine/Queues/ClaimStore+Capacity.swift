internal import LeaseModel
internal import LeaseholdBase

/// The rule of capacities: a claim takes a slot only while the number of taken slots is at most its own capacity.
/// Holders and lock-delays take slots.
extension ClaimStore {
    func capacity(ofClaim slot: ClaimSlot) -> UInt32 {
        if leases[claims[slot].lease].isService { return Limits.unlimited }
        return claims[slot].details == .none ? 1 : details[claims[slot].details].capacity
    }

    /// Whether a further claim with this capacity, and all claims that take a slot, allow one more slot to be taken.
    ///
    /// By the rule, no claim in a slot has a capacity below the number of taken slots. Only a capacity that equals this
    /// number forbids one more, so the smallest capacity need not be known.
    /// - Complexity: O(1).
    func hasFreeSlot(_ lease: LeaseSlot, forCapacity capacity: UInt32) -> Bool {
        let taken = takenSlotCount(ofLease: lease)
        guard taken < Int(capacity) else { return false }
        guard taken == 1 else {
            return taken == 0 || capacityCounts.count(ofCapacity: UInt32(taken), onLease: lease) == 0
        }
        let holder = leases[lease].holders.first
        return self.capacity(ofClaim: holder == .none ? self[.lockDelayed, lease].first : holder) > 1
    }

    /// Whether the lease has a waiter, the capacities allow the first one to hold, and no pause forbids that.
    func hasSlotForFirstWaiter(ofLease lease: LeaseSlot) -> Bool {
        let first = self[.waiting, lease].first
        return first != .none && hasFreeSlot(lease, forCapacity: capacity(ofClaim: first)) && !isPaused(lease)
    }

    /// Whether a waiter may take over the slot of a holder. It must allow the slots that are taken. It must not
    /// overtake a waiter with a smaller capacity: readers that pass their slots on would starve a writer.
    /// - Complexity: O(position of the waiter).
    mutating func capacitiesAllowTransfer(to waiter: ClaimSlot) -> Bool {
        let capacity = capacity(ofClaim: waiter)
        guard takenSlotCount(ofLease: claims[waiter].lease) <= Int(capacity) else { return false }
        var earlier = capacity > 1 ? claims[waiter].previous : .none
        while earlier != .none {
            work += Work.visit
            if self.capacity(ofClaim: earlier) < capacity { return false }
            earlier = claims[earlier].previous
        }
        return true
    }

    /// The capacity under which ``capacityCounts`` counts a claim, or nil. A claim with capacity 1 is alone, and
    /// readers never forbid a slot. So only semaphores need memory for counts.
    func countedCapacity(of claim: ClaimRow) -> UInt32? {
        guard claim.details != .none, claim.phase != .waiting else { return nil }
        let capacity = details[claim.details].capacity
        return capacity > 1 && capacity < Limits.shared ? capacity : nil
    }

    /// Checks the rule and the counts of all leases.
    func capacityViolations() -> [String] {
        var violations: [String] = []
        var recounted = CapacityCounts(hash: hash)
        let slots = Array(claims.allSlots).filter { claims[$0].id.rawValue > 0 && claims[$0].phase != .waiting }
        for slot in slots {
            let claim = claims[slot]
            if takenSlotCount(ofLease: claim.lease) > Int(capacity(ofClaim: slot)) {
                violations.append("more slots are taken than claim \(claim.id) allows")
            }
            if let capacity = countedCapacity(of: claim) { recounted.add(capacity: capacity, onLease: claim.lease) }
        }
        let isCorrect = slots.allSatisfy { slot in
            let (capacity, lease) = (capacity(ofClaim: slot), claims[slot].lease)
            return recounted.count(ofCapacity: capacity, onLease: lease)
                == capacityCounts.count(ofCapacity: capacity, onLease: lease)
        }
        if !isCorrect || recounted.pairCount != capacityCounts.pairCount {
            violations.append("the counts of capacities are wrong")
        }
        return violations
    }
}
