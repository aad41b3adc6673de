package import LeaseholdBase

/// A small value that belongs to a lease name and outlives its holders, such as the progress of a job.
package struct StoredRecord: Hashable, Sendable {
    package var name: String
    /// The content, up to ``Limits/recordBytes``. Empty if a read did not ask for it.
    package var content: [UInt8]
    /// The size of the content in bytes, even if a read did not ask for it.
    package var byteCount: Int
    /// The index of the entry that last changed the record.
    package var version: UInt64
    /// The index of the entry that created the record.
    package var createdIndex: UInt64
    /// How long the record is kept after its last write and its lease's last holder. Zero keeps it until it is deleted.
    package var ttl = Nanoseconds.zero
    /// A number that the client stores with the content.
    package var flags: UInt64 = 0
    /// The label of the holder that the record names, or empty. Only records in a ``ReservedNamespace`` name one.
    package var holder = ""
    /// The TTL of that holder's claim, or zero.
    package var holderTTL = Nanoseconds.zero
    /// The token of the last holder that the record has named, or zero.
    package var token = FencingToken(0)

    /// Creates a record without a TTL and a holder.
    package init(name: String, content: [UInt8], version: UInt64, createdIndex: UInt64) {
        self.name = name
        self.content = content
        byteCount = content.count
        self.version = version
        self.createdIndex = createdIndex
    }
}

/// The encoding of a record, little-endian: version 8, created 8, TTL 8, flags 8, token 8, TTL of the holder 8, size of
/// the content 2, then name, holder and content with a two-byte length each.
extension StoredRecord {
    package func encode(withContent hasContent: Bool = true, into bytes: inout [UInt8]) {
        bytes.append(uint64: version)
        bytes.append(uint64: createdIndex)
        bytes.append(uint64: UInt64(bitPattern: ttl.rawValue))
        bytes.append(uint64: flags)
        bytes.append(uint64: token.rawValue)
        bytes.append(uint64: UInt64(bitPattern: holderTTL.rawValue))
        bytes.append(uint16: UInt16(clamping: byteCount))
        bytes.append(prefixedText: name)
        bytes.append(prefixedText: holder)
        unsafe bytes.append(shortBytes: hasContent ? content.span.bytes : RawSpan())
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        version = try reader.uint64()
        createdIndex = try reader.uint64()
        ttl = try reader.nanoseconds()
        flags = try reader.uint64()
        token = FencingToken(try reader.uint64())
        holderTTL = try reader.nanoseconds()
        byteCount = Int(try reader.uint16())
        name = try reader.prefixedText()
        holder = try reader.prefixedText()
        content = try reader.slice(Int(try reader.uint16())).array
    }
}

/// What an entry has done to a record.
package enum RecordChange: Hashable, Sendable, CaseIterable {
    /// The record did not exist before.
    case created
    /// The record has a new version.
    case written
    /// The record was deleted, or its TTL has passed. The event has its last content, and the entry's index as version.
    case deleted
}
