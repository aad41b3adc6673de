import LeaseModel
import LeaseholdBase

/// Reads. Expired claims are never shown, even before their end is recorded.
extension ReferenceModel {
    /// A reader's view of a lease, with the holders after `claim`.
    func lease(_ name: String, after claim: ClaimID = ClaimID(0)) -> LeaseView {
        let version = records[name]?.shown.version ?? 0
        let unknown = LeaseView(name: name, capacity: 1, holders: [], waiterCount: 0, recordVersion: version)
        guard exists(name) else { return unknown }
        let holders = claims.filter { $0.name == name && $0.grant != nil && isAlive($0) }
        let shown = holders.filter { $0.id > claim }.prefix(Limits.holdersPerView)
        return LeaseView(
            name: name, capacity: isService(name) == true ? Limits.unlimited : shown.map(\.capacity).min() ?? 1,
            holders: shown.map { claim in
                LeaseView.Holder(
                    claimID: claim.id, token: claim.grant?.token ?? FencingToken(0), label: claim.holder,
                    value: claim.value, ttl: claim.ttl, remaining: claim.deadline - logTime, capacity: claim.capacity,
                    details: details(ofHolder: claim))
            }, holderCount: UInt32(holders.count), waiterCount: UInt32(queue(for: name).count), recordVersion: version,
            lockDelays: Array(runningLockDelays(of: name).prefix(Limits.lockDelaysPerView)))
    }

    func details(ofHolder claim: Claim) -> HolderDetails {
        let grantedAt = claim.grant?.wallTime ?? .zero
        return HolderDetails(
            grantedAt: grantedAt, duration: max(Nanoseconds.zero, wallTime - grantedAt), identity: claim.identity,
            occurrence: claim.job?.occurrence ?? "", revocation: claim.scheduledEnd?.note)
    }

    /// A lock-delay begins at the holder's deadline, whether or not its end is recorded.
    private func runningLockDelays(of name: String) -> [LeaseView.LockDelay] {
        var found: [LeaseView.LockDelay] = []
        for delay in lockDelays where delay.name == name && delay.until > logTime {
            found.append(
                .init(claimID: delay.claim, token: delay.token, label: delay.holder, remaining: delay.until - logTime))
        }
        for claim in claims where claim.name == name && !isAlive(claim) {
            let until = claim.deadline + claim.lockDelay
            guard let grant = claim.grant, until > logTime else { continue }
            found.append(.init(claimID: claim.id, token: grant.token, label: claim.holder, remaining: until - logTime))
        }
        return found.sorted { $0.claimID < $1.claimID }
    }

    /// Whether the lease has a holder, a waiter or a blocked slot.
    private func exists(_ name: String) -> Bool {
        claims.contains { $0.name == name && isAlive($0) } || !runningLockDelays(of: name).isEmpty
    }

    /// A page of leases in byte order of their names.
    func page(prefix: String, after: String, limit: Int) -> LeaseViewPage {
        let all = Set(claims.map(\.name) + lockDelays.map(\.name))
        let names = all.filter { $0.hasUTF8Prefix(prefix) && (after.isEmpty || after.precedes($0)) && exists($0) }
            .sorted { $0.precedes($1) }
        let size = min(max(limit, 1), Limits.leasesPerPage)
        return LeaseViewPage(leases: names.prefix(size).map { lease($0) }, hasMore: names.count > size, index: index)
    }

    /// Whether a fencing token is valid.
    func tokenStatus(of token: FencingToken, _ name: String) -> TokenValidity {
        let holders = claims.filter {
            $0.name == name && $0.grant != nil && isAlive($0) && $0.id > restoredThrough
        }
        if let holder = holders.first(where: { $0.grant?.token == token }) {
            return .current(validFor: holder.deadline - logTime, capacity: holder.capacity)
        }
        return .notCurrent(newest: holders.compactMap(\.grant?.token).max())
    }

    /// The waiters in queue order.
    func queueView(for name: String) -> [QueueView.Waiter] {
        queue(for: name).prefix(Limits.holdersPerView).map { claim in
            QueueView.Waiter(
                claimID: claim.id, label: claim.holder, remaining: claim.deadline - logTime, capacity: claim.capacity,
                waited: claim.queuedAt.flatMap { $0 == .zero ? nil : max(Nanoseconds.zero, wallTime - $0) })
        }
    }

    /// Past tenures, newest first.
    func history(of name: String) -> [TenureView] {
        pastTenures.filter { $0.name == name }.map(\.tenure).reversed()
    }
}
