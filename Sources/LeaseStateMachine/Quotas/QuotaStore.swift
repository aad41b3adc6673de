internal import LeaseModel
internal import LeaseholdBase

/// The quotas of name prefixes, and the number of claims under each prefix (trap 51).
///
/// The limits are replicated, and the counts are derived from the claims. Quotas only restrict acquires and new
/// records.
struct QuotaStore: Sendable {
    struct PrefixQuota: Sendable {
        var bytes: [UInt8]
        /// The maximum number of claims, and separately of records.
        var maxClaims: UInt64
        /// The number of claims under names up to ``countedThrough``.
        var count: UInt64 = 0
        var recordCount = 0
        /// The last name whose claims are counted, while a new quota counts the existing claims over several entries.
        /// Nil once it is complete; only then does the quota apply.
        var countedThrough: [UInt8]? = []

        /// Whether the count includes claims under this name.
        func includesClaims(named name: RawSpan) -> Bool {
            bytes.isPrefix(of: name) && !(countedThrough?.precedes(name) ?? false)
        }
    }

    /// In the byte order of prefixes.
    var quotas: [PrefixQuota] = []

    // MARK: Counting

    /// Counts a claim that was added to a lease or removed from it. A claim stays until its lock-delay has ended.
    mutating func countClaim(onLease lease: LeaseRow, in texts: borrowing TextArena, by change: Int) {
        let name = texts.bytes(lease.nameSlot, length: Int(lease.nameLength))
        for index in quotas.indices where quotas[index].includesClaims(named: name) {
            quotas[index].count = UInt64(Int(quotas[index].count) + change)
        }
    }

    /// Counts a record that was created or deleted.
    mutating func countRecord(named name: RawSpan, by change: Int) {
        for index in quotas.indices where quotas[index].bytes.isPrefix(of: name) { quotas[index].recordCount += change }
    }

    // MARK: Limits

    /// The prefix of the quota that one more record with this name would exceed.
    func exceededRecordQuota(forName name: RawSpan) -> String? {
        for quota in quotas where UInt64(quota.recordCount) >= quota.maxClaims && quota.bytes.isPrefix(of: name) {
            return String(decoding: quota.bytes, as: UTF8.self)
        }
        return nil
    }

    /// The quota that one more claim under this name would exceed.
    func exceededQuota(forName name: RawSpan) -> PrefixQuota? {
        for quota in quotas where quota.countedThrough == nil && quota.count >= quota.maxClaims {
            if quota.bytes.isPrefix(of: name) { return quota }
        }
        return nil
    }

    /// Sets the quota of a prefix, or removes it. Returns false if there are too many quotas.
    /// - Complexity: O(records under the prefix) for a new quota.
    mutating func setQuota(prefix: RawSpan, maxClaims: UInt64?, records: borrowing RecordStore) -> Bool {
        var index = 0
        while index < quotas.count, quotas[index].bytes.precedes(prefix) { index += 1 }
        // The first prefix that does not precede the given one is either equal to it or comes after it.
        let isKnown =
            index < quotas.count && quotas[index].bytes.count == prefix.byteCount
            && quotas[index].bytes.isPrefix(of: prefix)
        guard let maxClaims else {
            if isKnown { quotas.remove(at: index) }
            return true
        }
        if isKnown {
            quotas[index].maxClaims = maxClaims
        } else {
            guard quotas.count < Limits.quotas else { return false }
            var quota = PrefixQuota(bytes: prefix.array, maxClaims: maxClaims)
            records.visit(prefix: prefix) { _ in
                quota.recordCount += 1
                return true
            }
            quotas.insert(quota, at: index)
        }
        return true
    }

    /// Appends the snapshot items of all quotas.
    func encode(into bytes: inout [UInt8]) {
        for quota in quotas {
            let start = SnapshotFormat.beginItem(.quota, in: &bytes)
            bytes.append(uint64: quota.maxClaims)
            bytes.append(quota.countedThrough == nil ? 0 : 1)
            for text in [quota.countedThrough ?? [], quota.bytes] {
                bytes.append(UInt8(truncatingIfNeeded: text.count))
                bytes.append(contentsOf: text)
            }
            SnapshotFormat.endItem(start, in: &bytes)
        }
    }

    /// The hash of all quotas and of the progress of their counts.
    var digest: UInt128 {
        var sum: UInt128 = 0
        for quota in quotas {
            var hash = StateHash(.quota)
            unsafe hash.add(quota.bytes.span.bytes)
            hash.add(quota.maxClaims)
            if let lastName = quota.countedThrough { unsafe hash.add(lastName.span.bytes) }
            sum &+= hash.value
        }
        return sum
    }
}

extension SnapshotLoader {
    mutating func readQuota(_ body: inout ByteReader) throws {
        let limit = try body.uint64()
        let isCounting = try body.byte()
        let previous = try body.slice(Int(try body.byte()))
        let prefix = try body.slice(Int(try body.byte()))
        let noRecords = RecordStore(hash: machine.claimStore.hash)
        let before = machine.quotaStore.quotas.last?.bytes ?? []
        guard prefix.leaseNameError == nil, before.precedes(prefix),
            machine.quotaStore.setQuota(prefix: prefix, maxClaims: limit, records: noRecords),
            isCounting <= 1,
            isCounting == 1 || previous.byteCount == 0
        else { throw SnapshotItemError("invalid quota") }
        let index = machine.quotaStore.quotas.count - 1
        machine.quotaStore.quotas[index].countedThrough = isCounting == 1 ? previous.array : nil
    }
}
