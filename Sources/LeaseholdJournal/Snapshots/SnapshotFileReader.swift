internal import LeaseholdBase

/// Decodes and validates a snapshot file from pieces of any size. Malformed input never causes a trap.
///
///     var reader = SnapshotFileReader(name: "journal/….snap")
///     while let piece = nextPiece() {
///         reader.feed(piece)
///         while let item = try reader.next() { … }
///     }
///
/// Data after the trailer is ignored. Memory: the unread pieces and one chunk.
package struct SnapshotFileReader: Sendable {
    /// A part of the file.
    package enum Item: Hashable, Sendable {
        /// The header, which comes first.
        case header(SnapshotHeader)
        /// A chunk. Its data is in ``SnapshotFileReader/content`` until the next call.
        case content
        /// The trailer, which comes last.
        case trailer(SnapshotID)
    }

    private let name: String
    private var window: [UInt8] = []
    /// The number of decoded bytes in the buffer, and the offset of the next part in the file.
    private var consumedCount = 0
    private var offset = 0
    private var contentRange = 0..<0
    private var header: SnapshotHeader?
    private var chunks: UInt64 = 0
    private var contentBytes = 0
    /// Whether a chunk was not full. No other chunk may follow.
    private var hasShortChunk = false
    private var checksum: UInt32 = 0
    private var hasReadTrailer = false

    /// Creates a reader at the start of a file. Errors contain the name.
    package init(name: String) { self.name = name }

    /// The content of the current chunk.
    package var content: RawSpan {
        @_lifetime(borrow self)
        get { unsafe window.span.bytes.extracting(contentRange) }
    }

    /// The offset of the membership in a file.
    package static var membershipOffset: Int { SnapshotFileFormat.headerBytes }

    /// Returns the offset in the file of a byte of the content, which must already be decoded.
    package func offset(ofContent position: Int) -> Int {
        let end = hasReadTrailer ? offset - SnapshotFileFormat.trailerBytes : offset
        let heads = Int(chunks) * SnapshotFileFormat.chunkHeaderBytes
        let first = end - heads - contentBytes
        return first + (position / SnapshotFileFormat.chunkBytes + 1) * SnapshotFileFormat.chunkHeaderBytes + position
    }

    /// The error for a file that ends here.
    package var truncationError: JournalError {
        .snapshotCorrupt(file: name, offset: offset + window.count - consumedCount, reason: "the file ends early")
    }

    /// Adds the next bytes of the file.
    package mutating func feed(_ bytes: RawSpan) {
        window.removeFirst(consumedCount)
        consumedCount = 0
        contentRange = 0..<0
        if !hasReadTrailer { window.append(bytes: bytes) }
    }

    /// Returns the next part, or nil if more data is needed or the file is complete.
    package mutating func next() throws(JournalError) -> Item? {
        guard !hasReadTrailer else { return nil }
        guard let header else { return try readHeader() }
        guard window.count - consumedCount >= SnapshotFileFormat.chunkHeaderBytes else { return nil }
        switch unsafe SnapshotFileFormat.magic(window.span.bytes.extracting(consumedCount..<window.count)) {
        case SnapshotFileFormat.chunkMagic: return try readChunk()
        case SnapshotFileFormat.trailerMagic: return try readTrailer(header)
        default: throw corrupt("expected a chunk or the trailer")
        }
    }

    private mutating func readHeader() throws(JournalError) -> Item? {
        guard window.count - consumedCount >= SnapshotFileFormat.headerBytes else { return nil }
        try checkHeader(SnapshotFileFormat.headerMagic, SnapshotFileFormat.headerBytes, "the header")
        do {
            var reader = unsafe ByteReader(
                window.span.bytes.extracting(consumedCount + 12..<consumedCount + SnapshotFileFormat.headerBytes))
            let group = try reader.uint32()
            let cluster = ClusterID(high: try reader.uint64(), low: try reader.uint64())
            let (lastIndex, lastTerm) = (LogIndex(try reader.uint64()), Term(try reader.uint64()))
            let (logTime, wallTime) = (LogTime(try reader.uint64()), WallTime(try reader.uint64()))
            let membershipIndex = LogIndex(try reader.uint64())
            let count = Int(try reader.uint32())
            let bootstrapCount = Int(try reader.uint32())
            let membershipChecksum = try reader.uint32()
            let limit = SnapshotFileFormat.maxMembershipBytes
            guard count <= limit, bootstrapCount <= limit else { throw corrupt("the membership is too long") }
            let start = consumedCount + SnapshotFileFormat.headerBytes
            let (middle, end) = (start + count, start + count + bootstrapCount)
            guard window.count >= end else { return nil }
            guard CRC32C.checksum(Array(window[start..<end])) == membershipChecksum else {
                throw corrupt("the membership does not match its checksum")
            }
            guard lastIndex > .zero, membershipIndex <= lastIndex, cluster != .uninitialized else {
                throw corrupt("the header contains impossible values")
            }
            let header = SnapshotHeader(
                group: group, cluster: cluster, lastIndex: lastIndex, lastTerm: lastTerm, logTime: logTime,
                wallTime: wallTime, membershipIndex: membershipIndex, membership: Array(window[start..<middle]),
                bootstrapEntry: Array(window[middle..<end]))
            self.header = header
            consume(end - consumedCount)
            return .header(header)
        } catch let error as JournalError {
            throw error
        } catch {
            throw corrupt("the header is damaged")
        }
    }

    private mutating func readChunk() throws(JournalError) -> Item? {
        try checkHeader(SnapshotFileFormat.chunkMagic, SnapshotFileFormat.chunkHeaderBytes, "the header of a chunk")
        let number = field(at: 12)
        let count = Int(field(at: 16))
        let payloadChecksum = field(at: 20)
        guard UInt64(number) == chunks, !hasShortChunk, count > 0, count <= SnapshotFileFormat.chunkBytes else {
            throw corrupt("unexpected chunk \(number) with \(count) bytes")
        }
        let start = consumedCount + SnapshotFileFormat.chunkHeaderBytes
        guard window.count >= start + count else { return nil }
        guard unsafe CRC32C.checksum(window.span.bytes.extracting(start..<start + count)) == payloadChecksum else {
            throw corrupt("chunk \(number) does not match its checksum")
        }
        chunks += 1
        contentBytes += count
        hasShortChunk = count < SnapshotFileFormat.chunkBytes
        consume(SnapshotFileFormat.chunkHeaderBytes + count)
        contentRange = start..<start + count
        return .content
    }

    private mutating func readTrailer(_ header: SnapshotHeader) throws(JournalError) -> Item? {
        guard window.count - consumedCount >= SnapshotFileFormat.trailerBytes else { return nil }
        try checkHeader(SnapshotFileFormat.trailerMagic, SnapshotFileFormat.trailerBytes, "the trailer")
        let expected = (
            UInt64(field(at: 16)) | UInt64(field(at: 20)) << 32, UInt64(field(at: 24)) | UInt64(field(at: 28)) << 32
        )
        guard expected == (chunks, UInt64(contentBytes)), field(at: 32) == checksum else {
            throw corrupt("the trailer does not match the file")
        }
        hasReadTrailer = true
        let id = SnapshotID(
            lastIndex: header.lastIndex, lastTerm: header.lastTerm, byteCount: offset + SnapshotFileFormat.trailerBytes,
            checksum: checksum)
        consume(SnapshotFileFormat.trailerBytes)
        return .trailer(id)
    }

    private func checkHeader(_ magic: UInt32, _ count: Int, _ what: String) throws(JournalError) {
        let bytes = unsafe window.span.bytes.extracting(
            consumedCount..<consumedCount + min(count, window.count - consumedCount))
        guard JournalFormat.hasValidHeader(bytes, magic: magic) else { throw corrupt("\(what) is damaged") }
        guard window[consumedCount + 8] == JournalFormat.version, Int(window[consumedCount + 9]) * 8 == count else {
            let format = FormatVersion(
                found: window[consumedCount + 8], oldest: JournalFormat.version, newest: JournalFormat.version)
            throw .unsupported(file: name, offset: offset, reason: "snapshot " + format.unsupportedReason)
        }
    }

    private func field(at position: Int) -> UInt32 {
        unsafe SnapshotFileFormat.magic(
            window.span.bytes.extracting(consumedCount + position..<consumedCount + position + 4))
    }

    private mutating func consume(_ count: Int) {
        checksum = unsafe CRC32C.checksum(
            window.span.bytes.extracting(consumedCount..<consumedCount + count), from: checksum)
        consumedCount += count
        offset += count
    }

    private func corrupt(_ reason: String) -> JournalError {
        .snapshotCorrupt(file: name, offset: offset, reason: reason)
    }
}
