package import LeaseModel
internal import LeaseholdBase

extension StateMachine {
    /// All quotas with their usage, in the byte order of their prefixes.
    package var quotas: [QuotaUsage] {
        quotaStore.quotas.map { prefix in
            let text = unsafe Text.string(prefix.bytes.span.bytes)
            return QuotaUsage(
                quota: Quota(prefix: text, maxClaims: UInt32(clamping: prefix.maxClaims)),
                claimCount: prefix.countedThrough == nil ? prefix.count : nil)
        }
    }

    mutating func setQuota(_ quota: borrowing QuotaView) -> Outcome {
        let isSet = claimStore.quotaStore.setQuota(
            prefix: quota.prefix, maxClaims: quota.maxClaims, records: recordStore)
        claimStore.work += recordStore.count * Work.reorder
        return isSet ? .quotaChanged : refuseOverloaded()
    }

    /// Returns the error for the limit that one more claim would exceed, or nil. A claim that is granted immediately
    /// and replaces a missing member does not count as an additional one.
    func limitError(for command: borrowing AcquireView, by identity: RawSpan, on lease: LeaseSlot?, isGranted: Bool)
        -> LeaseError?
    {
        if let lease, UInt64(claimStore.claimCount(ofLease: lease)) >= settings.claimsPerLease,
            !isGranted || !hasMemberToReplace(onLease: lease)
        {
            return .overloaded
        }
        if command.budget != nil, claimStore.budgetStore.count(ofService: command.service) >= Limits.budgetsPerService {
            return .overloaded
        }
        let weight = command.weight(ownerBytes: identity.byteCount)
        guard hasRoom(for: weight, of: identity, contentGrowth: command.value.byteCount) else {
            return .stateFull(largestKind(for: identity))
        }
        guard let quota = quotaStore.exceededQuota(forName: command.name) else { return nil }
        if isGranted, let lease, hasMemberToReplace(onLease: lease) { return nil }
        return unsafe .quotaExceeded(prefix: Text.string(quota.bytes.span.bytes), limit: quota.maxClaims)
    }

    /// Whether the next holder of the lease replaces a missing member.
    private func hasMemberToReplace(onLease lease: LeaseSlot) -> Bool {
        claimStore.leases[lease].isService && claimStore.hasUnreplacedMembers(ofLease: lease)
    }

    /// Whether an amount is more than one identity may use of a limit that all clients share.
    func exceedsShare(_ amount: Int, of limit: UInt64, for identity: RawSpan) -> Bool {
        identity.byteCount > 0 && UInt64(amount) > Limits.identityShare(of: limit)
    }

    /// Continues to count the existing claims under new quotas, up to `limit` leases per entry, so that no quota delays
    /// other commands.
    mutating func countClaimsUnderNewQuotas(atMost limit: Int) {
        guard let index = quotaStore.quotas.firstIndex(where: { $0.countedThrough != nil }) else { return }
        var prefix = quotaStore.quotas[index]
        let after = prefix.countedThrough ?? []
        let (count, last) = unsafe claimStore.countClaims(
            prefix: prefix.bytes.span.bytes, after: after.span.bytes, atMost: limit)
        prefix.count += count
        claimStore.work += limit * Work.reorder
        prefix.countedThrough = last
        quotaStore.quotas[index] = prefix
    }

    /// Recounts the claims under each quota.
    func quotaViolations() -> [String] {
        var counts = [UInt64](repeating: 0, count: quotaStore.quotas.count)
        for slot in claimStore.claims.allSlots where claimStore.claims[slot].id.rawValue > 0 {
            let name = claimStore.name(ofLease: claimStore.claims[slot].lease)
            for (index, quota) in quotaStore.quotas.enumerated() where quota.includesClaims(named: name) {
                counts[index] += 1
            }
        }
        return counts == quotaStore.quotas.map(\.count) ? [] : ["the number of claims under a quota is wrong"]
    }

    /// The number of quotas for name prefixes.
    package var quotaCount: Int { quotaStore.quotas.count }
}

extension ClaimStore {
    /// Counts the claims of up to `limit` leases whose names begin with `prefix` and come after `after`. Returns
    /// the count, and the name of the last lease counted or nil if there are no more.
    func countClaims(prefix: RawSpan, after: RawSpan, atMost limit: Int) -> (UInt64, [UInt8]?) {
        guard var cursor = nameCursor(prefix: prefix, after: after) else { return (0, nil) }
        var count: UInt64 = 0
        for number in 1...max(1, limit) {
            guard let lease = nameOrder.next(&cursor), name(ofLease: lease).hasPrefix(prefix) else {
                return (count, nil)
            }
            count += UInt64(claimCount(ofLease: lease))
            if number == limit { return (count, name(ofLease: lease).array) }
        }
        return (count, nil)
    }
}
