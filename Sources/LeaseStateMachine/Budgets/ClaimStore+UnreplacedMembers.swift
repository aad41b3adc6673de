internal import LeaseholdBase

/// A service member that ended without a release and has not been replaced.
struct UnreplacedMember: BitwiseCopyable, Sendable {
    /// The deadline at which it ended.
    var endedAt: LogTime
    var id: ClaimID
    var slot: ClaimSlot

    func precedes(_ other: UnreplacedMember) -> Bool { (endedAt, id) < (other.endedAt, other.id) }
}

/// The missing members of a service, in the order in which they failed.
///
/// All members of a service may fail at once and return one by one. Each replaces the first one that is still missing,
/// and must not scan all of them to find it. The missing members are therefore sorted when the first one returns, and
/// again after all of these have been replaced. Members that fail in between belong at the end, or cause a new sort.
/// All of this is derived from the claims.
extension ClaimStore {
    /// Returns the missing member that the next new member replaces: the one that failed first. The caller removes its
    /// claim.
    /// - Complexity: O(1) amortized over as many new members as there are missing ones.
    mutating func popFirstUnreplacedMember(ofLease lease: LeaseSlot) -> ClaimSlot? {
        while true {
            while let next = replacementOrder[lease]?.popLast() {
                // The member may have been replaced under a drain, or its lock-delay may have ended.
                if claims[next.slot].id == next.id { return next.slot }
            }
            var missing = lockDelays(ofLease: lease).filter { budget(ofClaim: $0.slot) == nil }
            work += Int(self[.lockDelayed, lease].count) * Work.visit + missing.count * Work.reorder
            guard !missing.isEmpty else {
                replacementOrder[lease] = nil
                return nil
            }
            missing.sort { $1.precedes($0) }
            replacementOrder[lease] = missing
        }
    }

    /// Whether a new member would replace a missing one.
    /// - Complexity: O(claims with a budget among the lock-delays of the lease).
    func hasUnreplacedMembers(ofLease lease: LeaseSlot) -> Bool {
        var next = self[.lockDelayed, lease].first
        while next != .none {
            if budget(ofClaim: next) == nil { return true }
            next = claims[next].next
        }
        return false
    }

    /// Discards the sorted order if a newly failed member does not belong at its end.
    mutating func recordUnreplacedMember(_ slot: ClaimSlot) {
        let lease = claims[slot].lease
        guard let last = replacementOrder[lease]?.first, unreplacedMember(slot).precedes(last) else { return }
        replacementOrder[lease] = nil
    }

    /// The claims of a lease that are in their lock-delay, in no particular order. Those with a disruption budget are
    /// drains and cannot be replaced.
    func lockDelays(ofLease lease: LeaseSlot) -> [UnreplacedMember] {
        var members: [UnreplacedMember] = []
        var next = self[.lockDelayed, lease].first
        while next != .none {
            members.append(unreplacedMember(next))
            next = claims[next].next
        }
        return members
    }

    private func unreplacedMember(_ slot: ClaimSlot) -> UnreplacedMember {
        let claim = claims[slot]
        return UnreplacedMember(endedAt: claim.deadline - details(ofClaim: slot).lockDelay, id: claim.id, slot: slot)
    }
}
