package import LeaseholdBase

/// The header of a batch, or the sync marker of a segment.
///
///      0        4          8        9            10      12
///      | magic  | checksum | format | length / 8 | flags | group |
///     16                  24                 32               40
///      | segment id        | batch number     | node           | incarnation |
///     48                  56                 64               72
///      | cluster, high     | cluster, low     | last index     | last term   |
///     80                  88               92                  96
///      | commit index      | payload length | payload checksum |
///
/// The checksum covers bytes 8 to 96. The payload has its own checksum.
package struct BatchHeader: Hashable, Sendable {
    /// The type of a batch.
    package struct Flags: OptionSet, Hashable, Sendable {
        /// The bits as stored in the header.
        package let rawValue: UInt16
        /// Creates flags from their bits.
        package init(rawValue: UInt16) { self.rawValue = rawValue }
        /// A sync marker. It proves that the batch with its number was durable, so that damage to that batch is not
        /// mistaken for a torn write.
        package static let syncMarker = Flags(rawValue: 1)
        /// A sync marker at the end of a clean shutdown.
        package static let cleanShutdown = Flags(rawValue: 2)
        /// The flags that this build understands.
        static let supported: Flags = [.syncMarker, .cleanShutdown]
    }

    /// The type of the batch.
    package var flags: Flags
    /// The node, directory and cluster that the batch belongs to.
    package var identity: JournalIdentity
    /// The ID of the segment in which the batch was written.
    package var segmentID: UInt64
    /// The sequence number of the batch, across all segments of the directory, starting at 1.
    package var number: UInt64
    /// The last index of the log after this batch.
    package var lastIndex: LogIndex
    /// The term of the entry at the last index.
    package var lastTerm: Term
    /// The highest index known to be committed when the batch was written.
    package var commitIndex: LogIndex
    /// The size of the payload in bytes.
    package var payloadCount: Int
    /// The CRC-32C of the payload.
    package var payloadChecksum: UInt32

    /// Creates an instance from its fields.
    package init(
        flags: Flags, identity: JournalIdentity, segmentID: UInt64, number: UInt64, lastIndex: LogIndex, lastTerm: Term,
        commitIndex: LogIndex, payloadCount: Int, payloadChecksum: UInt32
    ) {
        self.flags = flags
        self.identity = identity
        self.segmentID = segmentID
        self.number = number
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.commitIndex = commitIndex
        self.payloadCount = payloadCount
        self.payloadChecksum = payloadChecksum
    }

    /// The size of the batch with its header, in bytes.
    package var totalCount: Int { JournalFormat.batchHeaderBytes + payloadCount }

    /// Writes the header at an offset.
    func encode(over bytes: inout [UInt8], at offset: Int) {
        let front = UInt32(JournalFormat.version) | UInt32(JournalFormat.batchHeaderBytes / 8) << 8
        bytes.overwrite(uint32: JournalFormat.batchMagic, at: offset)
        bytes.overwrite(uint32: front | UInt32(flags.rawValue) << 16, at: offset + 8)
        bytes.overwrite(uint32: identity.group, at: offset + 12)
        bytes.overwrite(uint64: segmentID, at: offset + 16)
        bytes.overwrite(uint64: number, at: offset + 24)
        bytes.overwrite(uint64: identity.node.rawValue, at: offset + 32)
        bytes.overwrite(uint64: identity.incarnation.rawValue, at: offset + 40)
        bytes.overwrite(uint64: identity.cluster.high, at: offset + 48)
        bytes.overwrite(uint64: identity.cluster.low, at: offset + 56)
        bytes.overwrite(uint64: lastIndex.rawValue, at: offset + 64)
        bytes.overwrite(uint64: lastTerm.rawValue, at: offset + 72)
        bytes.overwrite(uint64: commitIndex.rawValue, at: offset + 80)
        bytes.overwrite(uint32: UInt32(payloadCount), at: offset + 88)
        bytes.overwrite(uint32: payloadChecksum, at: offset + 92)
        let end = offset + JournalFormat.batchHeaderBytes
        let checksum = unsafe CRC32C.checksum(bytes.span.bytes.extracting(offset + 8..<end))
        bytes.overwrite(uint32: checksum, at: offset + 4)
    }

    /// The result of decoding a header.
    package enum Reading: Hashable {
        /// There is no valid header.
        case invalid
        /// The header is intact, but has a format or flags that this build does not know.
        case unsupported(UInt8)
        /// The header is valid.
        case header(BatchHeader)
    }

    /// Decodes a header at the front of the bytes. Malformed input never causes a trap.
    package static func read(_ bytes: RawSpan) -> Reading {
        guard JournalFormat.hasValidHeader(bytes, magic: JournalFormat.batchMagic) else { return .invalid }
        var reader = ByteReader(bytes)
        guard let (format, header) = try? decode(&reader) else { return .invalid }
        guard format == JournalFormat.version, let header else { return .unsupported(format) }
        return .header(header)
    }

    @_lifetime(reader: copy reader)
    private static func decode(_ reader: inout ByteReader) throws(ByteDecodingError) -> (UInt8, BatchHeader?) {
        _ = try reader.uint64()
        let format = try reader.byte()
        let length = Int(try reader.byte()) * 8
        let flags = Flags(rawValue: try reader.uint16())
        guard format == JournalFormat.version, length == JournalFormat.batchHeaderBytes, flags.isSubset(of: .supported)
        else { return (format, nil) }
        let group = try reader.uint32()
        let segment = try reader.uint64()
        let number = try reader.uint64()
        let identity = JournalIdentity(
            group: group, node: NodeID(try reader.uint64()), incarnation: Incarnation(try reader.uint64()),
            cluster: ClusterID(high: try reader.uint64(), low: try reader.uint64()))
        let header = BatchHeader(
            flags: flags, identity: identity, segmentID: segment, number: number,
            lastIndex: LogIndex(try reader.uint64()), lastTerm: Term(try reader.uint64()),
            commitIndex: LogIndex(try reader.uint64()), payloadCount: Int(try reader.uint32()),
            payloadChecksum: try reader.uint32())
        return (format, header)
    }
}
