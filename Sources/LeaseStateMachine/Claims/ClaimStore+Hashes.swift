internal import LeaseModel
internal import LeaseholdBase

/// The hashes that make up the digest.
extension ClaimStore {
    static func hash(of id: ClaimID, deadline: LogTime) -> UInt128 {
        var hash = StateHash(.deadline)
        hash.add(id.rawValue)
        hash.add(deadline.rawValue)
        return hash.value
    }

    func hashOfClaim(_ slot: ClaimSlot) -> UInt128 {
        var hash = StateHash(.claim)
        hash.add(claims[slot].id.rawValue)
        hash.add(claims[slot].token.rawValue)
        hash.add(UInt64(bitPattern: claims[slot].ttl.rawValue))
        hash.add(claims[slot].request.instance.rawValue)
        hash.add(claims[slot].request.sequence.rawValue)
        hash.add(claims[slot].grantedAt.rawValue)
        hash.add(name(ofLease: claims[slot].lease))
        hash.add(holder(ofClaim: slot))
        hash.add(identity(ofClaim: slot))
        return hash.value
    }

    func hashOfValue(_ slot: ClaimSlot) -> UInt128 {
        guard claims[slot].valueLength > 0 else { return 0 }
        var hash = StateHash(.value)
        hash.add(claims[slot].id.rawValue)
        hash.add(value(ofClaim: slot))
        return hash.value
    }

    func hashOfDetails(_ slot: ClaimSlot) -> UInt128 {
        guard claims[slot].details != .none else { return 0 }
        let details = details[claims[slot].details]
        var hash = StateHash(.claimDetails)
        hash.add(claims[slot].id.rawValue)
        hash.add(UInt64(bitPattern: details.lockDelay.rawValue))
        hash.add(details.waitDeadline.rawValue)
        hash.add(UInt64(bitPattern: details.fullTTL.rawValue))
        hash.add(details.credential.rawValue)
        hash.add(UInt64(details.capacity) << 8 | UInt64(details.revocation.rawValue))
        hash.add(texts.bytes(details.noteSlot, length: Int(details.noteLength)))
        if details.budget != .none {
            let budget = budgetStore.budgets[details.budget]
            hash.add(UInt64(budget.rule.kind.rawValue) << 32 | UInt64(budget.rule.amount))
            hash.add(budget.rule.member.rawValue)
            hash.add(budgetStore.name(budget.service))
        }
        if details.isRun {
            hash.add(occurrence(ofClaim: slot))
            hash.add(UInt64(bitPattern: details.job.period.rawValue))
            hash.add(UInt64(details.job.maxAttempts) << 1 | (details.job.isForced ? 1 : 0))
        }
        hash.add(details.worker.id.rawValue)
        hash.add(UInt64(details.worker.partitionCount))
        return hash.value
    }

    func hashOfLease(_ slot: LeaseSlot) -> UInt128 {
        var hash = StateHash(.lease)
        hash.add(UInt64(leases[slot].isService ? 1 : 0))
        hash.add(name(ofLease: slot))
        return hash.value
    }
}
