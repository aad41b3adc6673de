package import LeaseholdBase

/// Records in the byte order of their names.
package struct RecordPage: Hashable, Sendable {
    /// A claim that holds a lease.
    package struct Holder: Hashable, Sendable {
        /// The claim.
        package var claimID: ClaimID
        /// Its label.
        package var label: String

        /// Creates a value from its fields.
        package init(claimID: ClaimID, label: String) {
            self.claimID = claimID
            self.label = label
        }
    }

    /// The records. At most one if a single name was read.
    package var records: [StoredRecord]
    /// Whether more records follow. The next page starts after the last name of this one.
    package var hasMore: Bool
    /// If a single name was read: the claim that has held its lease longest, even if there is no record.
    package var holder: Holder?

    /// Creates a value from its fields.
    package init(records: [StoredRecord], hasMore: Bool = false, holder: Holder? = nil) {
        self.records = records
        self.hasMore = hasMore
        self.holder = holder
    }

    /// Appends the encoded page: whether more records follow 1, the holder's claim 8 (zero for none), its label with a
    /// two-byte length, count 4, then each record.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(hasMore ? 1 : 0)
        bytes.append(uint64: holder?.claimID.rawValue ?? 0)
        bytes.append(shortText: holder?.label ?? "")
        bytes.append(uint32: UInt32(clamping: records.count))
        for record in records { record.encode(into: &bytes) }
    }

    /// Decodes a page.
    @_lifetime(reader: copy reader)
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        hasMore = try reader.byte() != 0
        let claimID = ClaimID(try reader.uint64())
        let label = try reader.shortText()
        holder = claimID.rawValue > 0 ? Holder(claimID: claimID, label: label) : nil
        records = []
        for _ in 0..<(try reader.uint32()) { records.append(try StoredRecord(decoding: &reader)) }
    }
}

/// The record of a lease that an answer grants. Answers have one only if the request has asked for it
/// (``Acquire/wantsRecord``, ``Renewal/wantsRecord``), and only if the record exists.
///
/// They follow the outcome: position 2, whether the record follows 1, record.
package struct GrantedRecord: Hashable, Sendable {
    /// The position of the claim in a renewal. Zero for an acquire.
    package var position: Int
    /// Nil if the answer had no room for the record. The client must ask again before it uses the lease.
    package var record: StoredRecord?

    /// Creates a value from its fields.
    package init(position: Int, record: StoredRecord?) {
        self.position = position
        self.record = record
    }

    /// Appends the encoded record.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: UInt16(clamping: position))
        bytes.append(record == nil ? 0 : 1)
        record?.encode(into: &bytes)
    }

    /// Decodes a record.
    @_lifetime(reader: copy reader)
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        position = Int(try reader.uint16())
        record = try reader.byte() == 0 ? nil : try StoredRecord(decoding: &reader)
    }
}

extension StateMachine {
    /// The number of records.
    package var recordCount: Int { recordStore.count }

    /// The number of Consul sessions, counted up to 100,000.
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
        var reader = ByteReader(renewal.items)
        var bytes = 0
        for _ in 0..<renewal.wantedRecordCount where bytes < limit {
            guard let item = try? RenewalView(&reader), let slot = claimStore.claim(item.claimID),
                claimStore.claims[slot].phase == .holding,
                claimStore.matches(slot, name: item.name, principal: item.principal)
            else { continue }
            bytes += record(heldBy: item.claimID)?.maxEncodedBytes ?? 0
        }
        return bytes
    }

    /// The record of a lease, and its holder.
    /// - Complexity: O(log records + expired holders of the lease).
    package func recordPage(named name: RawSpan, withContent hasContent: Bool = true) -> RecordPage {
        var page = RecordPage(records: record(named: name).map { [$0.shown(withContent: hasContent)] } ?? [])
        var next = claimStore.lease(named: name).map { claimStore.leases[$0].holders.first } ?? noSlot
        while next != noSlot, claimStore.isExpired(next, at: logTime) { next = claimStore.claims[next].next }
        if next != noSlot {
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
