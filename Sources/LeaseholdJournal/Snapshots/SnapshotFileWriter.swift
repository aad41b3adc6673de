internal import LeaseholdBase

/// Encodes a snapshot file from content in pieces of any size. The result depends only on the content, not on the
/// pieces.
///
///     var writer = SnapshotFileWriter(header)
///     writer.append(piece)             // repeat for all pieces
///     let id = writer.finish()
///     // After each call, write the contents of writer.output to the file.
package struct SnapshotFileWriter: Sendable {
    /// Encoded bytes that were not drained yet.
    package private(set) var output: [UInt8] = []
    private let lastIndex: LogIndex
    private let lastTerm: Term
    private var payload: [UInt8] = []
    private var chunks: UInt64 = 0
    private var contentBytes = 0
    /// The checksum of all encoded bytes.
    private var checksum: UInt32 = 0
    private var byteCount = 0

    /// Starts a file with its header.
    package init(_ header: SnapshotHeader) {
        lastIndex = header.lastIndex
        lastTerm = header.lastTerm
        header.encode(into: &output)
        updateChecksum(from: 0)
    }

    /// Adds content.
    package mutating func append(_ content: RawSpan) {
        var rest = content
        contentBytes += content.byteCount
        while rest.byteCount > 0 {
            let count = min(rest.byteCount, SnapshotFileFormat.chunkBytes - payload.count)
            payload.append(bytes: rest.extracting(0..<count))
            rest = rest.extracting(count..<rest.byteCount)
            if payload.count == SnapshotFileFormat.chunkBytes { closeChunk() }
        }
    }

    /// Completes the file and returns its ID.
    package mutating func finish() -> SnapshotID {
        closeChunk()
        let id = SnapshotID(
            lastIndex: lastIndex, lastTerm: lastTerm, byteCount: byteCount + SnapshotFileFormat.trailerBytes,
            checksum: checksum)
        let start = SnapshotFileFormat.beginPart(
            SnapshotFileFormat.trailerMagic, count: SnapshotFileFormat.trailerBytes, in: &output)
        output.append(uint32: 0)
        output.append(uint64: chunks)
        output.append(uint64: UInt64(contentBytes))
        output.append(uint32: checksum)
        SnapshotFileFormat.endPart(start, count: SnapshotFileFormat.trailerBytes, in: &output)
        return id
    }

    /// Appends the output to a buffer and clears it.
    package mutating func drainOutput(into bytes: inout [UInt8]) {
        bytes.append(contentsOf: output)
        output.removeAll(keepingCapacity: true)
    }

    private mutating func closeChunk() {
        guard !payload.isEmpty else { return }
        let before = output.count
        let start = SnapshotFileFormat.beginPart(
            SnapshotFileFormat.chunkMagic, count: SnapshotFileFormat.chunkHeaderBytes, in: &output)
        output.append(uint32: UInt32(truncatingIfNeeded: chunks))
        output.append(uint32: UInt32(payload.count))
        output.append(uint32: CRC32C.checksum(payload))
        SnapshotFileFormat.endPart(start, count: SnapshotFileFormat.chunkHeaderBytes, in: &output)
        output.append(contentsOf: payload)
        payload.removeAll(keepingCapacity: true)
        chunks += 1
        updateChecksum(from: before)
    }

    private mutating func updateChecksum(from start: Int) {
        checksum = unsafe CRC32C.checksum(output.span.bytes.extracting(start..<output.count), from: checksum)
        byteCount += output.count - start
    }
}
