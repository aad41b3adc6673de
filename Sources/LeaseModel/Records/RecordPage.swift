package import LeaseholdBase

/// Records in the byte order of their names.
package struct RecordPage: Hashable, Sendable {
    package struct Holder: Hashable, Sendable {
        package var claimID: ClaimID
        package var label: String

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
        bytes.append(prefixedText: holder?.label ?? "")
        bytes.append(uint32: UInt32(clamping: records.count))
        for record in records { record.encode(into: &bytes) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        hasMore = try reader.byte() != 0
        let claimID = ClaimID(try reader.uint64())
        let label = try reader.prefixedText()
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

    package init(position: Int, record: StoredRecord?) {
        self.position = position
        self.record = record
    }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: UInt16(clamping: position))
        bytes.append(record == nil ? 0 : 1)
        record?.encode(into: &bytes)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        position = Int(try reader.uint16())
        record = try reader.byte() == 0 ? nil : try StoredRecord(decoding: &reader)
    }
}
