package import LeaseModel
package import LeaseholdBase

extension StateMachine {
    package var recordCount: Int { recordStore.count }

    /// The number of sessions, counted up to 100,000.
    /// - Complexity: O(sessions).
    package var sessionCount: Int {
        let prefix = Array(ReservedNamespace.sessionPrefix.utf8)
        return unsafe Int(claimStore.countClaims(prefix: prefix.span.bytes, after: RawSpan(), atMost: 100_000).0)
    }

    /// The record of a lease, or nil.
    /// - Complexity: O(log records).
    package func record(named name: RawSpan) -> StoredRecord? { recordStore.entry(named: name)?.record }

    /// The record of the lease that a claim holds. Nil if there is none, or if the claim's owner has lost its right.
    package func record(heldBy claim: ClaimID) -> StoredRecord? {
        guard !recordStore.isEmpty, let slot = claimStore.claim(claim), !hasLostRight(slot) else { return nil }
        return record(named: claimStore.name(ofLease: claimStore.claims[slot].lease))
    }

    /// The size of the records that a renewal asks for and whose leases it holds. Counting stops at `limit` bytes.
    /// - Complexity: O(claims × log records).
    package func heldRecordBytes(wantedBy renewal: borrowing CommandView, upTo limit: Int) -> Int {
        guard case .renew(let renewals) = renewal.operation else { return 0 }
        var reader = ByteReader(renewals.items)
        var bytes = 0
        for _ in 0..<renewal.wantedRecordCount where bytes < limit {
            guard let item = try? RenewalView(&reader), let slot = claimStore.claim(item.claimID),
                claimStore.claims[slot].phase == .holding,
                claimStore.matches(slot, name: item.name, identity: item.identity)
            else { continue }
            bytes += record(heldBy: item.claimID)?.maxEncodedBytes ?? 0
        }
        return bytes
    }

    /// The record of a lease, and its holder.
    /// - Complexity: O(log records + expired holders of the lease).
    package func recordPage(named name: RawSpan, withContent hasContent: Bool = true) -> RecordPage {
        var page = RecordPage(records: record(named: name).map { [$0.shown(withContent: hasContent)] } ?? [])
        var next = claimStore.lease(named: name).map { claimStore.leases[$0].holders.first } ?? .none
        while next != .none, claimStore.isExpired(next, at: logTime) { next = claimStore.claims[next].next }
        if next != .none {
            page.holder = .init(
                claimID: claimStore.claims[next].id, label: Text.string(claimStore.holder(ofClaim: next)))
        }
        return page
    }

    /// One page of the records whose names begin with `prefix` and come after `after`. A page ends after `limit`
    /// records or about `maxBytes` of their encoding.
    /// - Complexity: O(size of the page + log records).
    package func recordPage(
        prefix: RawSpan, after: RawSpan, limit: Int, withContent hasContent: Bool = true, maxBytes: Int = 512 << 10
    ) -> RecordPage {
        var (page, bytes) = (RecordPage(records: []), 0)
        recordStore.visit(prefix: prefix, after: after) { entry in
            page.hasMore = page.records.count >= min(max(limit, 1), Limits.leasesPerPage) || bytes >= maxBytes
            guard !page.hasMore else { return false }
            let record = entry.record.shown(withContent: hasContent)
            bytes += 56 + entry.key.count + record.holder.utf8.count + record.content.count
            page.records.append(record)
            return true
        }
        return page
    }

    func recordViolations() -> [String] {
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
}

extension StoredRecord {
    /// An upper bound of the size of the encoded record, in bytes.
    package var maxEncodedBytes: Int { 64 + name.utf8.count + holder.utf8.count + content.count }

    fileprivate func shown(withContent hasContent: Bool) -> StoredRecord {
        var record = self
        if !hasContent { record.content = [] }
        return record
    }
}
