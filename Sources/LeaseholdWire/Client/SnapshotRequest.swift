package import LeaseholdBase

/// Identifies a snapshot file. Files with the same reference have the same bytes on every node.
package struct SnapshotReference: Hashable, Sendable {
    /// The last entry whose effect the snapshot contains.
    package var position: LogPosition
    package var byteCount: Int
    /// The checksum of the file.
    package var checksum: UInt32

    /// The index of the last entry whose effect the snapshot contains.
    package var index: LogIndex { position.index }

    package init(position: LogPosition, byteCount: Int, checksum: UInt32) {
        self.position = position
        self.byteCount = byteCount
        self.checksum = checksum
    }
}

/// Downloads a snapshot from a node's disk. The client first requests its reference, and then each chunk of the file.
/// The node keeps no state for a download.
///
///     begin   | 1 u8 | at least u64 | timeout u64 |
///     chunk   | 2 u8 | index u64 | term u64 | bytes u64 | checksum u32 | offset u64 | count u32 |
///
/// The response is a ``SnapshotResponse``, or a refusal with `inProgress` or
/// `backupInterrupted`.
package enum SnapshotRequest: Hashable, Sendable {
    /// Requests the newest snapshot. If its index is too low, the node creates a new one. Retries are safe.
    /// If that makes no progress for `timeout`, it refuses with `backupInterrupted`.
    case begin(atLeast: LogIndex, timeout: Nanoseconds = .seconds(10))
    /// Requests up to `count` bytes of the snapshot from an offset on.
    case chunk(SnapshotReference, offset: Int, count: Int)

    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .begin(let index, let timeout):
            bytes.append(SnapshotStep.begin.rawValue)
            bytes.append(uint64: index.rawValue)
            bytes.append(nanoseconds: timeout)
        case .chunk(let reference, let offset, let count):
            bytes.append(SnapshotStep.chunk.rawValue)
            reference.encode(into: &bytes)
            bytes.append(uint64: UInt64(offset))
            bytes.append(uint32: UInt32(clamping: count))
        }
        bytes.appendNoOptionalFields()
    }

    /// Decodes a request's body. Throws ``ByteDecodingError/unsupported`` for a step that this build does not know.
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        switch try SnapshotStep(decoding: &reader) {
        case .begin: self = .begin(atLeast: LogIndex(try reader.uint64()), timeout: try reader.nanoseconds())
        case .chunk:
            let reference = try SnapshotReference(decoding: &reader)
            let (offset, count) = (try reader.uint64(), try reader.uint32())
            guard offset < UInt64(reference.byteCount), count > 0 else { throw .invalid }
            self = .chunk(reference, offset: Int(offset), count: Int(count))
        }
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// The response to a ``SnapshotRequest``.
///
///     begun   | 1 u8 | index u64 | term u64 | bytes u64 | checksum u32 |
///     chunk   | 2 u8 | index u64 | term u64 | bytes u64 | checksum u32 | offset u64 | bytes to the end of the frame
package enum SnapshotResponse: Hashable, Sendable {
    /// The newest snapshot.
    case begun(SnapshotReference)
    /// Bytes of the snapshot.
    indirect case chunk(SnapshotChunk)

    /// Appends a response with a reference as a complete frame. Sets the header's kind.
    package static func encodeFrame(
        begun reference: SnapshotReference, _ header: ResponseHeader, into bytes: inout [UInt8]
    ) {
        let start = begin(.begin, reference, header, in: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Appends a response with a chunk as a complete frame. Sets the header's kind. The chunk has between 1 and
    /// ``WireLimits/snapshotChunkBytes`` bytes.
    package static func encodeFrame(
        chunk: RawSpan, at offset: Int, of reference: SnapshotReference, _ header: ResponseHeader,
        into bytes: inout [UInt8]
    ) {
        precondition(
            (1...WireLimits.snapshotChunkBytes).contains(chunk.byteCount),
            "a chunk must have between one byte and its limit")
        let start = begin(.chunk, reference, header, in: &bytes)
        bytes.append(uint64: UInt64(offset))
        bytes.append(bytes: chunk)
        FrameWriter.finish(at: start, in: &bytes)
    }

    private static func begin(
        _ step: SnapshotStep, _ reference: SnapshotReference, _ header: ResponseHeader, in bytes: inout [UInt8]
    ) -> Int {
        var header = header
        header.kind = .snapshot
        let start = header.begin(in: &bytes)
        bytes.append(step.rawValue)
        reference.encode(into: &bytes)
        return start
    }

    /// Decodes a response's body. Rejects a chunk outside the file.
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let step = try SnapshotStep(decoding: &reader)
        let reference = try SnapshotReference(decoding: &reader)
        switch step {
        case .begin: self = .begun(reference)
        case .chunk:
            let offset = try reader.uint64()
            let count = reader.remaining
            guard (1...WireLimits.snapshotChunkBytes).contains(count), offset < UInt64(reference.byteCount),
                UInt64(count) <= UInt64(reference.byteCount) - offset
            else { throw .invalid }
            var bytes: [UInt8] = []
            bytes.append(bytes: try reader.slice(count))
            self = .chunk(SnapshotChunk(reference: reference, offset: Int(offset), bytes: bytes))
        }
        try reader.expectEnd()
    }
}

package struct SnapshotChunk: Hashable, Sendable {
    package var reference: SnapshotReference
    package var offset: Int
    /// The bytes. At least one.
    package var bytes: [UInt8]

    package init(reference: SnapshotReference, offset: Int, bytes: [UInt8]) {
        self.reference = reference
        self.offset = offset
        self.bytes = bytes
    }
}

private enum SnapshotStep: UInt8 {
    case begin = 1
    case chunk = 2

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        guard let step = SnapshotStep(rawValue: try reader.byte()) else { throw .unsupported }
        self = step
    }
}

extension SnapshotReference {
    /// Appends the encoded reference, which has 28 bytes.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: position.index.rawValue)
        bytes.append(uint64: position.term.rawValue)
        bytes.append(uint64: UInt64(byteCount))
        bytes.append(uint32: checksum)
    }

    /// Decodes a reference, and rejects impossible values.
    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        position = LogPosition(index: LogIndex(try reader.uint64()), term: Term(try reader.uint64()))
        let count = try reader.uint64()
        checksum = try reader.uint32()
        guard position.index > .zero, position.term > .zero, (1...UInt64(Int.max / 2)).contains(count) else {
            throw .invalid
        }
        byteCount = Int(count)
    }
}
