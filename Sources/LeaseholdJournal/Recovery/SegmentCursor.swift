import LeaseholdBase

/// Reads the batches of a segment in order, up to the end of the file. Holds one batch or one chunk in memory.
struct SegmentCursor: Sendable {
    let name: String
    /// The size of the file.
    let size: Int
    let header: SegmentHeader
    /// Nil if no sync marker was written yet, or if it is torn or damaged.
    private(set) var syncMarker: BatchHeader?
    /// The offset and number of the next batch.
    private(set) var offset = JournalFormat.firstBatchOffset
    private(set) var number: UInt64

    private var window: [UInt8] = []
    private var windowStart = 0
    private var payloadRange = 0..<0

    /// The size of one read in bytes.
    static let chunkBytes = 1 << 20

    enum Step {
        /// An intact batch and its offset. See ``SegmentCursor/payload``.
        case batch(BatchHeader, offset: Int)
        /// The end of the batches. If `isClear` is false, a torn batch follows instead of zeros.
        case end(isClear: Bool)
    }

    /// Reads the header and the sync marker of a segment.
    init(_ name: String, on disk: inout some Disk) throws(JournalError) {
        self.name = name
        size = try disk.journalSize(name)
        var bytes: [UInt8] = []
        try disk.journalRead(name, at: 0, count: JournalFormat.firstBatchOffset, into: &bytes)
        switch unsafe SegmentHeader.read(bytes.span.bytes) {
        case .header(let header):
            self.header = header
            number = header.firstBatch
        case .unsupported(let format):
            throw .unsupported(file: name, offset: 0, reason: "segment " + Self.unsupportedReason(format))
        case .invalid: throw .corrupt(file: name, offset: 0, reason: "the header is damaged")
        }
        guard SegmentName.isValid(name, for: header) else {
            throw .corrupt(file: name, offset: 0, reason: "the header does not match the name")
        }
        // A segment has its full size before it gets its name.
        guard bytes.count == JournalFormat.firstBatchOffset else { throw corrupt("the file is truncated", at: 0) }
        let markerRange = JournalFormat.syncMarkerOffset..<JournalFormat.firstBatchOffset
        if case .header(let marker) = unsafe BatchHeader.read(bytes.span.bytes.extracting(markerRange)),
            marker.flags.contains(.syncMarker), marker.segmentID == header.segmentID
        {
            syncMarker = marker
        }
    }

    private static func unsupportedReason(_ format: UInt8) -> String {
        FormatVersion(found: format, oldest: JournalFormat.version, newest: JournalFormat.version).unsupportedReason
    }

    /// The payload of the current batch.
    var payload: RawSpan {
        @_lifetime(borrow self)
        get { unsafe window.span.bytes.extracting(payloadRange) }
    }

    /// Frees the buffer.
    mutating func releaseMemory() { window = [] }

    /// Returns the next batch, or the end.
    ///
    /// A damaged batch is corruption if it was durable. The sync marker can prove that. So can a later batch of the same
    /// segment, because each batch is only started after the previous one is durable. Nothing is truncated in that case
    /// (trap 41).
    mutating func next(on disk: inout some Disk) throws(JournalError) -> Step {
        let step = try readBatch(on: &disk)
        if case .end = step, let synced = syncMarker?.number, synced >= number {
            throw corrupt("batch \(number) is damaged or missing: all batches up to \(synced) had been synced")
        }
        return step
    }

    private mutating func readBatch(on disk: inout some Disk) throws(JournalError) -> Step {
        guard offset + JournalFormat.batchHeaderBytes <= size else {
            return .end(isClear: try hasOnlyZeros(from: offset, on: &disk))
        }
        try load(offset, JournalFormat.batchHeaderBytes, on: &disk)
        let bufferStart = offset - windowStart
        switch unsafe BatchHeader.read(
            window.span.bytes.extracting(bufferStart..<bufferStart + JournalFormat.batchHeaderBytes))
        {
        case .unsupported(let format):
            throw .unsupported(file: name, offset: offset, reason: "batch " + Self.unsupportedReason(format))
        case .header(let batch) where batch.segmentID == header.segmentID:
            guard batch.number == number else {
                throw corrupt("found batch \(batch.number) instead of batch \(number)")
            }
            return try readPayload(of: batch, on: &disk)
        case .header, .invalid:
            return .end(isClear: try hasOnlyZeros(from: offset, on: &disk))
        }
    }

    private mutating func readPayload(of batch: BatchHeader, on disk: inout some Disk) throws(JournalError) -> Step {
        let start = offset
        // The length can be trusted, because the header has its own checksum (trap 44).
        guard batch.totalCount <= size - start, batch.totalCount % JournalFormat.alignment == 0 else {
            return .end(isClear: false)
        }
        try load(start, batch.totalCount, on: &disk)
        let bufferStart = start - windowStart
        payloadRange = bufferStart + JournalFormat.batchHeaderBytes..<bufferStart + batch.totalCount
        guard CRC32C.checksum(payload) == batch.payloadChecksum else {
            // Throws if a valid batch follows. Whether there are zeros does not matter here.
            _ = try hasOnlyZeros(from: start + batch.totalCount, on: &disk)
            return .end(isClear: false)
        }
        offset += batch.totalCount
        number += 1
        return .batch(batch, offset: start)
    }

    func corrupt(_ reason: String, at offset: Int? = nil) -> JournalError {
        .corrupt(file: name, offset: offset ?? self.offset, reason: reason)
    }

    /// Returns an error if batches are missing between this segment, which is completely read, and the next one.
    ///
    /// A segment is only started when all earlier batches are durable. Missing batches were therefore lost, not torn.
    func missingBatchError(before firstBatch: UInt64?) -> JournalError? {
        guard let firstBatch, firstBatch > number else { return nil }
        return corrupt("batch \(number) is damaged or missing: the next segment starts with batch \(firstBatch)")
    }

    /// Returns whether only zeros follow. Throws if a valid batch follows, which proves that the damaged one was
    /// durable.
    private mutating func hasOnlyZeros(from start: Int, on disk: inout some Disk) throws(JournalError) -> Bool {
        var isClear = true
        var position = start
        while position < size {
            try load(position, min(JournalFormat.alignment, size - position), on: &disk)
            let range = position - windowStart..<window.count
            guard let found = unsafe Self.firstNonZeroByte(window.span.bytes, range) else {
                position = windowStart + window.count
                continue
            }
            isClear = false
            // Batches are aligned to eight bytes.
            position = max(start, (windowStart + found) & ~(JournalFormat.alignment - 1))
            guard position + JournalFormat.batchHeaderBytes <= size else { return false }
            try load(position, JournalFormat.batchHeaderBytes, on: &disk)
            let bufferStart = position - windowStart
            let bytes = unsafe window.span.bytes.extracting(bufferStart..<bufferStart + JournalFormat.batchHeaderBytes)
            if position > offset, case .header(let later) = BatchHeader.read(bytes),
                later.segmentID == header.segmentID,
                later.number > number
            {
                throw corrupt("batch \(number) is damaged: batch \(later.number) follows it at offset \(position)")
            }
            position += JournalFormat.alignment
        }
        return isClear
    }

    /// Returns the offset of the first nonzero byte.
    private static func firstNonZeroByte(_ bytes: RawSpan, _ range: Range<Int>) -> Int? {
        var position = range.lowerBound
        while position &+ 8 <= range.upperBound {
            if unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: position, as: UInt64.self) != 0 { break }
            position &+= 8
        }
        while position < range.upperBound {
            if unsafe bytes.unsafeLoad(fromUncheckedByteOffset: position, as: UInt8.self) != 0 { return position }
            position &+= 1
        }
        return nil
    }

    /// Ensures that the buffer contains this range of the file.
    private mutating func load(_ offset: Int, _ count: Int, on disk: inout some Disk) throws(JournalError) {
        if offset >= windowStart, offset + count <= windowStart + window.count { return }
        window.removeAll(keepingCapacity: true)
        windowStart = offset
        try disk.journalRead(name, at: offset, count: min(max(count, Self.chunkBytes), size - offset), into: &window)
        guard window.count >= count else {
            throw corrupt("the file ends at offset \(offset + window.count) although it has \(size) bytes", at: offset)
        }
    }
}

extension SegmentCursor {
    /// Whether this segment comes before another one in the journal.
    func precedes(_ other: SegmentCursor) -> Bool {
        header.firstBatch == other.header.firstBatch ? name < other.name : header.firstBatch < other.header.firstBatch
    }
}
