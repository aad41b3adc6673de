package import LeaseModel
package import LeaseholdBase

/// Reads. They reflect the state at ``StateMachine/appliedIndex`` and never show expired claims, even if their
/// expiration is not recorded yet.
extension StateMachine {
    /// The decoded result of ``encodeLease(named:after:into:details:)``. For tests.
    package func lease(named name: String, after claim: ClaimID = ClaimID(0)) -> LeaseView {
        let name = Array(name.utf8)
        var bytes: [UInt8] = []
        var details: [UInt8] = []
        unsafe encodeLease(named: name.span.bytes, after: claim, into: &bytes, details: &details)
        bytes += details
        var reader = unsafe ByteReader(bytes.span.bytes)
        do {
            var view = try LeaseView(decoding: &reader)
            try view.decodeDetails(from: &reader)
            return view
        } catch { preconditionFailure("an encoded view is valid") }
    }

    /// The TTL of a claim that waits in a queue and belongs to an identity. Nil for any other claim.
    /// - Complexity: O(1).
    package func ttl(ofWaiter claim: ClaimID, identity: RawSpan) -> Nanoseconds? {
        guard let slot = claimStore.claim(claim), claimStore.claims[slot].phase == .waiting,
            claimStore.matches(slot, name: RawSpan(), identity: identity)
        else { return nil }
        return claimStore.claims[slot].ttl
    }

    /// The token and TTL of a claim that holds its lease, belongs to an identity, and can be renewed. Nil for any other.
    /// - Complexity: O(1), and a check of the identity's rights.
    package func tenure(ofHolder claim: ClaimID, identity: RawSpan) -> (token: FencingToken, ttl: Nanoseconds)? {
        guard let slot = claimStore.claim(claim), claimStore.claims[slot].phase == .holding,
            claimStore.matches(slot, name: RawSpan(), identity: identity), !hasLostRight(slot),
            case .holding(let token, _) = status(of: claim)
        else { return nil }
        return (token, claimStore.claims[slot].ttl)
    }

    /// Whether a few milliseconds do not matter to a renewal: each claim holds its lease, was last renewed at least a
    /// second ago, and has at least half of its TTL left.
    /// - Complexity: O(claims of the renewal).
    package func isRoutine(_ renewals: borrowing RenewalsView, at time: LogTime) -> Bool {
        var reader = ByteReader(renewals.items)
        while reader.remaining > 0, let item = try? RenewalView(&reader) {
            guard let slot = claimStore.claim(item.claimID) else { return false }
            let claim = claimStore.claims[slot]
            guard claim.phase == .holding, claim.deadline >= time + claim.ttl / 2,
                claim.deadline <= time + (claim.ttl - .seconds(1)), !claimStore.awaitsFullTTL(slot)
            else { return false }
        }
        return true
    }

    /// Appends the encoded ``LeaseView`` of a lease. To read further holders, pass the last claim of the previous view.
    /// - Parameter details: Receives the ``HolderDetails`` of each holder.
    /// - Complexity: O(holders shown + lock-delays), or O(claims of the lease) if an expiration is due.
    package func encodeLease(
        named name: RawSpan, after claim: ClaimID = ClaimID(0), into bytes: inout [UInt8], details: inout [UInt8]
    ) {
        guard let slot = claimStore.lease(named: name), isVisible(slot) else {
            bytes.append(shortBytes: name)
            bytes.append(uint32: 1)
            for _ in 0..<2 { bytes.append(uint32: 0) }
            bytes.append(uint64: recordVersion(ofLeaseNamed: name))
            bytes.append(uint32: 0)
            return bytes.append(0)
        }
        _ = encodeLease(slot, after: claim, into: &bytes, details: &details)
    }

    /// The number of claims of a lease, which bounds the cost of reading it.
    package func claimCount(ofLeaseNamed name: RawSpan) -> Int {
        claimStore.lease(named: name).map { slot in claimStore.claimCount(ofLease: slot) } ?? 0
    }

    /// The approximate size of an encoded view of a lease.
    /// - Complexity: O(holders in the view).
    package func viewByteCount(ofLeaseNamed name: RawSpan) -> Int {
        guard let lease = claimStore.lease(named: name) else { return 0 }
        let delayCount = min(Int(claimStore[.lockDelayed, lease].count), Limits.lockDelaysPerView)
        return visitHolders(ofLease: lease, after: ClaimID(0)) { _, _ in } + delayCount * (26 + Limits.holderBytes)
    }

    /// Whether a fencing token belongs to a current holder, for resources that cannot store the highest token
    /// themselves. Holders from before a restore do not count, because the old cluster may have granted their lease
    /// again after the backup.
    /// - Complexity: O(holders).
    package func validity(of token: FencingToken, ofLeaseNamed name: RawSpan) -> TokenValidity {
        var newest: FencingToken?
        var next = claimStore.lease(named: name).map { claimStore.leases[$0].holders.first } ?? .none
        while next != .none {
            let row = claimStore.claims[next]
            if row.deadline > logTime, !isRestored(row.id) {
                if row.token == token {
                    return .current(validFor: row.deadline - logTime, capacity: claimStore.capacity(ofClaim: next))
                }
                newest = max(newest ?? row.token, row.token)
            }
            next = row.next
        }
        return .notCurrent(newest: newest)
    }

    /// The decoded result of ``encodeList(prefix:after:limit:maxBytes:includesIdentities:into:details:)``. For tests and the
    /// simulator.
    package func list(prefix: String, after: String = "", limit: Int, maxBytes: Int = 512 << 10) -> LeaseViewPage {
        let (prefix, after) = (Array(prefix.utf8), Array(after.utf8))
        var bytes: [UInt8] = []
        var details: [UInt8] = []
        unsafe encodeList(
            prefix: prefix.span.bytes, after: after.span.bytes, limit: limit, maxBytes: maxBytes, into: &bytes,
            details: &details)
        bytes += details
        var reader = unsafe ByteReader(bytes.span.bytes)
        do {
            var page = try LeaseViewPage(decoding: &reader)
            try page.decodeDetails(from: &reader)
            return page
        } catch { preconditionFailure("an encoded page is valid") }
    }

    /// Appends one ``LeaseViewPage`` of the leases whose names begin with `prefix` and come after `after`, in byte order.
    /// A page ends after `limit` leases or about `maxBytes` of their encoding.
    /// - Complexity: O(size of the page + expired claims skipped).
    /// - Parameter includesIdentities: Appends the identity of each holder and lock-delay, with a two-byte length.
    /// - Parameter details: Receives the ``HolderDetails`` of each holder.
    /// - Returns: How many claims it has examined to find those that have expired.
    @discardableResult
    package func encodeList(
        prefix: RawSpan, after: RawSpan, limit: Int, maxBytes: Int = 512 << 10, includesIdentities: Bool = false,
        into bytes: inout [UInt8], details: inout [UInt8]
    ) -> Int {
        var identities: [UInt8] = []
        bytes.append(uint64: appliedIndex.rawValue)
        let start = bytes.count
        bytes.append(0)
        bytes.append(uint32: 0)
        var count: UInt32 = 0
        let (hasMore, examined) = visitLeases(prefix: prefix, after: after, limit: limit, maxBytes: maxBytes) { slot in
            count += 1
            let identitiesStart = identities.count
            if includesIdentities {
                _ = visitHolders(ofLease: slot, after: ClaimID(0)) { claim, _ in
                    identities.append(shortBytes: claimStore.identity(ofClaim: claim))
                }
                for claim in shownLockDelays(ofLease: slot) {
                    identities.append(shortBytes: claimStore.identity(ofClaim: claim))
                }
            }
            return encodeLease(slot, into: &bytes, details: &details) + identities.count - identitiesStart
        }
        bytes[start] = hasMore ? 1 : 0
        bytes.overwrite(uint32: count, at: start + 1)
        bytes += identities
        return examined
    }

    /// Calls the closure with each lease of a page. The closure returns the size of the lease's encoding. Returns
    /// whether more leases follow.
    private func visitLeases(
        prefix: RawSpan, after: RawSpan, limit: Int, maxBytes: Int, _ body: (LeaseSlot) -> Int
    ) -> (hasMore: Bool, examinedClaims: Int) {
        guard var cursor = claimStore.nameCursor(prefix: prefix, after: after) else { return (false, 0) }
        var (visited, bytes, examined) = (0, 0, 0)
        while let slot = claimStore.nameOrder.next(&cursor), claimStore.name(ofLease: slot).hasPrefix(prefix) {
            // Such a lease is scanned for expired claims, however short its view is.
            if !claimStore.hasNothingDue(onLease: slot, at: logTime) {
                examined += claimStore.claimCount(ofLease: slot)
            }
            examined += Int(claimStore[.lockDelayed, slot].count)
            guard isVisible(slot) else { continue }
            let isFull = visited >= min(limit, Limits.leasesPerPage) || bytes >= maxBytes
            if visited > 0, isFull || examined > Limits.examinedClaimsPerPage { return (true, examined) }
            bytes += body(slot)
            visited += 1
        }
        return (false, examined)
    }

    /// Whether readers can see the lease: it has a live claim, or a slot that a lock-delay keeps taken.
    private func isVisible(_ lease: LeaseSlot) -> Bool {
        if claimStore.hasNothingDue(onLease: lease, at: logTime) { return true }
        return liveCount(.holding, ofLease: lease) > 0 || liveCount(.waiting, ofLease: lease) > 0
            || !shownLockDelays(ofLease: lease).isEmpty
    }

    /// The oldest claims whose lock-delays run, including holders whose expiration is not recorded yet.
    /// - Complexity: O(lock-delays), or O(claims of the lease) if an expiration is due.
    private func shownLockDelays(ofLease lease: LeaseSlot) -> [ClaimSlot] {
        var shown: [ClaimSlot] = []
        func collect(_ phase: ClaimPhase) {
            var next = claimStore[phase, lease].first
            while next != .none {
                let row = claimStore.claims[next]
                defer { next = row.next }
                guard remainingLockDelay(of: next) > .zero else { continue }
                if shown.count == Limits.lockDelaysPerView, let newest = shown.last {
                    guard row.id < claimStore.claims[newest].id else { continue }
                    shown.removeLast()
                }
                shown.insert(next, at: shown.firstIndex { claimStore.claims[$0].id > row.id } ?? shown.count)
            }
        }
        collect(.lockDelayed)
        if !claimStore.hasNothingDue(onLease: lease, at: logTime) { collect(.holding) }
        return shown
    }

    /// How long a former holder still keeps its slot taken. Zero for a live holder.
    private func remainingLockDelay(of slot: ClaimSlot) -> Nanoseconds {
        var end = claimStore.claims[slot].deadline
        if claimStore.claims[slot].phase == .holding {
            guard end <= logTime else { return .zero }
            end = end + claimStore.details(ofClaim: slot).lockDelay
        }
        return end > logTime ? end - logTime : .zero
    }

    /// The number of claims in a phase that have not expired.
    private func liveCount(_ phase: ClaimPhase, ofLease lease: LeaseSlot) -> UInt32 {
        let list = claimStore[phase, lease]
        if claimStore.hasNothingDue(onLease: lease, at: logTime) { return list.count }
        var count: UInt32 = 0
        var next = list.first
        while next != .none {
            if !claimStore.isExpired(next, at: logTime) { count += 1 }
            next = claimStore.claims[next].next
        }
        return count
    }

    /// Calls the closure with each holder in a view, and returns the size of the encoded view with its details.
    private func visitHolders(ofLease lease: LeaseSlot, after claim: ClaimID, _ body: (ClaimSlot, ClaimRow) -> Void)
        -> Int
    {
        var next = claimStore.leases[lease].holders.first
        // The last claim of the previous page usually still exists.
        if let last = claimStore.claim(claim), claimStore.claims[last].lease == lease,
            claimStore.claims[last].phase == .holding
        {
            next = claimStore.claims[last].next
        }
        var remaining = Limits.holdersPerView
        var bytes = 26 + Int(claimStore.leases[lease].nameLength)
        while next != .none, remaining > 0, bytes < Limits.viewBytes {
            let row = claimStore.claims[next]
            if row.id > claim, row.deadline > logTime {
                body(next, row)
                remaining -= 1
                bytes += 40 + Int(row.holderLength) + Int(row.valueLength)
                bytes += HolderDetails.fixedBytes + Int(row.identityLength)
                if row.details != .none {
                    let details = claimStore.details[row.details]
                    bytes += Int(details.occurrenceLength) + Int(details.noteLength)
                }
            }
            next = row.next
        }
        return bytes
    }

    private func encodeLease(
        _ lease: LeaseSlot, after claim: ClaimID = ClaimID(0), into bytes: inout [UInt8], details: inout [UInt8]
    ) -> Int {
        bytes.append(shortBytes: claimStore.name(ofLease: lease))
        let capacityOffset = bytes.count
        bytes.append(uint32: claimStore.leases[lease].isService ? Limits.unlimited : 1)
        bytes.append(uint32: liveCount(.waiting, ofLease: lease))
        bytes.append(uint32: liveCount(.holding, ofLease: lease))
        bytes.append(uint64: recordVersion(ofLeaseNamed: claimStore.name(ofLease: lease)))
        let countOffset = bytes.count
        bytes.append(uint32: 0)
        var count: UInt32 = 0
        var smallestCapacity = UInt32.max
        let viewBytes = visitHolders(ofLease: lease, after: claim) { slot, row in
            let capacity = claimStore.capacity(ofClaim: slot)
            smallestCapacity = min(smallestCapacity, capacity)
            bytes.append(uint64: row.id.rawValue)
            bytes.append(uint64: row.token.rawValue)
            bytes.append(uint64: UInt64(bitPattern: row.ttl.rawValue))
            bytes.append(uint64: UInt64(bitPattern: (row.deadline - logTime).rawValue))
            bytes.append(uint32: capacity)
            bytes.append(shortBytes: claimStore.holder(ofClaim: slot))
            bytes.append(shortBytes: claimStore.value(ofClaim: slot))
            self.details(ofHolder: slot).encode(into: &details)
            count += 1
        }
        bytes.overwrite(uint32: count, at: countOffset)
        if count > 0 { bytes.overwrite(uint32: smallestCapacity, at: capacityOffset) }
        return viewBytes + encodeLockDelays(ofLease: lease, into: &bytes)
    }

    func details(ofHolder slot: ClaimSlot) -> HolderDetails {
        let claim = claimStore.claims[slot]
        var details = HolderDetails(grantedAt: claim.grantedAtWallTime, duration: age(of: claim.grantedAtWallTime))
        if claim.identityLength > 0 { details.identity = Text.string(claimStore.identity(ofClaim: slot)) }
        if claim.details != .none {
            details.occurrence = Text.string(claimStore.occurrence(ofClaim: slot))
            details.revocation = claimStore.note(ofClaim: slot)
        }
        return details
    }

    /// How long ago a wall-clock time was. The clocks of two leaders may differ, so it can lie in the future.
    func age(of time: WallTime) -> Nanoseconds { max(.zero, wallTime - time) }

    /// Returns how many bytes it has appended.
    private func encodeLockDelays(ofLease lease: LeaseSlot, into bytes: inout [UInt8]) -> Int {
        let start = bytes.count
        let shown = shownLockDelays(ofLease: lease)
        bytes.append(UInt8(shown.count))
        for slot in shown {
            bytes.append(uint64: claimStore.claims[slot].id.rawValue)
            bytes.append(uint64: claimStore.claims[slot].token.rawValue)
            bytes.append(uint64: UInt64(bitPattern: remainingLockDelay(of: slot).rawValue))
            bytes.append(shortBytes: claimStore.holder(ofClaim: slot))
        }
        return bytes.count - start
    }

    private func recordVersion(ofLeaseNamed name: RawSpan) -> UInt64 {
        recordStore.isEmpty ? 0 : record(named: name)?.version ?? 0
    }
}
