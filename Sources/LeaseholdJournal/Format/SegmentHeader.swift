package import LeaseholdBase

/// The header of a segment.
///
///      0        4          8        9            10      12
///      | magic  | checksum | format | length / 8 | flags | group |
///     16                  24                 32               40
///      | segment id        | first index      | first batch    | node          |
///     48                  56                 64               72
///      | incarnation       | cluster, high    | cluster, low   | previous term |
///     80                  88                 96               104              112            120        124    128
///      | current term      | vote or 0        | snapshot index | snapshot term | snapshot bytes | checksum | flags |
///
/// The checksum covers bytes 8 to 128. The header is durable before the segment gets its name.
///
/// It repeats the current term, the vote and the latest snapshot, so that they survive the removal of earlier segments
/// (trap 37). The flag at byte 10 says whether there is a snapshot. Builds without support for snapshots reject it.
package struct SegmentHeader: Hashable, Sendable {
    /// The node, directory and cluster that the segment belongs to.
    package var identity: JournalIdentity
    /// A random ID. Batches with another ID are remains of an earlier use of the same disk space.
    package var segmentID: UInt64
    /// The index after the last one of the log when the segment was started. A truncation in the first batch can lead
    /// to lower indices.
    package var firstIndex: LogIndex
    /// The number of the segment's first batch.
    package var firstBatch: UInt64
    /// The term of the entry before the first index, or zero if there is none.
    package var previousTerm: Term
    /// The current term when the segment was started.
    package var term: Term
    /// The vote in that term.
    package var votedFor: NodeID?
    /// The latest snapshot that was installed before the segment, if any.
    package var latestInstall: SnapshotInstall?

    /// Creates an instance from its fields.
    package init(
        identity: JournalIdentity, segmentID: UInt64, firstIndex: LogIndex, firstBatch: UInt64, previousTerm: Term,
        term: Term, votedFor: NodeID? = nil, latestInstall: SnapshotInstall? = nil
    ) {
        self.identity = identity
        self.segmentID = segmentID
        self.firstIndex = firstIndex
        self.firstBatch = firstBatch
        self.previousTerm = previousTerm
        self.term = term
        self.votedFor = votedFor
        self.latestInstall = latestInstall
    }

    /// Writes the header at an offset.
    func encode(over bytes: inout [UInt8], at offset: Int) {
        let front = UInt32(JournalFormat.version) | UInt32(JournalFormat.segmentHeaderBytes / 8) << 8
        bytes.overwrite(uint32: JournalFormat.segmentMagic, at: offset)
        bytes.overwrite(uint32: front | (latestInstall == nil ? 0 : 1 << 16), at: offset + 8)
        bytes.overwrite(uint32: identity.group, at: offset + 12)
        bytes.overwrite(uint64: segmentID, at: offset + 16)
        bytes.overwrite(uint64: firstIndex.rawValue, at: offset + 24)
        bytes.overwrite(uint64: firstBatch, at: offset + 32)
        bytes.overwrite(uint64: identity.node.rawValue, at: offset + 40)
        bytes.overwrite(uint64: identity.incarnation.rawValue, at: offset + 48)
        bytes.overwrite(uint64: identity.cluster.high, at: offset + 56)
        bytes.overwrite(uint64: identity.cluster.low, at: offset + 64)
        bytes.overwrite(uint64: previousTerm.rawValue, at: offset + 72)
        bytes.overwrite(uint64: term.rawValue, at: offset + 80)
        bytes.overwrite(uint64: votedFor?.rawValue ?? 0, at: offset + 88)
        bytes.overwrite(uint64: latestInstall?.id.lastIndex.rawValue ?? 0, at: offset + 96)
        bytes.overwrite(uint64: latestInstall?.id.lastTerm.rawValue ?? 0, at: offset + 104)
        bytes.overwrite(uint64: UInt64(latestInstall?.id.byteCount ?? 0), at: offset + 112)
        bytes.overwrite(uint32: latestInstall?.id.checksum ?? 0, at: offset + 120)
        bytes.overwrite(uint32: latestInstall?.resetsLog == true ? 1 : 0, at: offset + 124)
        let end = offset + JournalFormat.segmentHeaderBytes
        let checksum = unsafe CRC32C.checksum(bytes.span.bytes.extracting(offset + 8..<end))
        bytes.overwrite(uint32: checksum, at: offset + 4)
    }

    /// The result of decoding a header.
    package enum Reading: Hashable {
        /// There is no valid header.
        case invalid
        /// The header is intact, but has a format that this build does not know.
        case unsupported(UInt8)
        /// The header is valid.
        case header(SegmentHeader)
    }

    /// Decodes a header at the front of the bytes. Malformed input never causes a trap.
    package static func read(_ bytes: RawSpan) -> Reading {
        guard JournalFormat.hasValidHeader(bytes, magic: JournalFormat.segmentMagic) else { return .invalid }
        var reader = ByteReader(bytes)
        guard let (format, header) = try? decode(&reader) else { return .invalid }
        guard format == JournalFormat.version, let header else { return .unsupported(format) }
        return .header(header)
    }

    @_lifetime(reader: copy reader)
    private static func decode(_ reader: inout ByteReader) throws(ByteDecodingError) -> (UInt8, SegmentHeader?) {
        _ = try reader.uint64()
        let format = try reader.byte()
        let length = Int(try reader.byte()) * 8
        let flags = try reader.uint16()
        guard format == JournalFormat.version, length == JournalFormat.segmentHeaderBytes, flags <= 1
        else { return (format, nil) }
        let group = try reader.uint32()
        let segment = try reader.uint64()
        let firstIndex = LogIndex(try reader.uint64())
        let firstBatch = try reader.uint64()
        // Recovery counts from these numbers.
        guard (1...1 << 63).contains(firstBatch), firstIndex > .zero else { throw .invalid }
        let identity = JournalIdentity(
            group: group, node: NodeID(try reader.uint64()), incarnation: Incarnation(try reader.uint64()),
            cluster: ClusterID(high: try reader.uint64(), low: try reader.uint64()))
        let previousTerm = Term(try reader.uint64())
        let term = Term(try reader.uint64())
        let vote = try reader.uint64()
        let id = SnapshotID(
            lastIndex: LogIndex(try reader.uint64()), lastTerm: Term(try reader.uint64()),
            byteCount: Int(clamping: try reader.uint64()), checksum: try reader.uint32())
        let install = SnapshotInstall(id: id, resetsLog: try reader.uint32() == 1)
        let header = SegmentHeader(
            identity: identity, segmentID: segment, firstIndex: firstIndex, firstBatch: firstBatch,
            previousTerm: previousTerm, term: term, votedFor: vote == 0 ? nil : NodeID(vote),
            latestInstall: flags == 1 ? install : nil)
        return (format, header)
    }
}
