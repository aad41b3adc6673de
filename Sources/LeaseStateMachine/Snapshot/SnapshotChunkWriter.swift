internal import LeaseholdBase

/// Combines items into chunks. Where a chunk ends depends only on its items, so that snapshots are identical on all
/// nodes.
struct SnapshotChunkWriter: Sendable {
    /// A chunk ends with the item that brings its payload to at least this size.
    private let chunkBytes: Int
    private var payload: [UInt8] = []
    private var section = SnapshotSection.position
    private var number: UInt32 = 0
    /// The contents of the end item: the total size of all payloads, and a checksum of their checksums.
    private var payloadBytes: UInt64 = 0
    private var checksum: UInt32 = 0
    /// Finished chunks that have not been taken yet.
    private(set) var closedChunks: [UInt8] = []
    /// The size of the items added since ``beginTurn(atMost:)``, and its limit.
    private var turnBytes = 0
    private var turnLimit = 0

    init(chunkBytes: Int) { self.chunkBytes = chunkBytes }

    /// Whether the limit of this turn is reached.
    var hasReachedTurnLimit: Bool { turnBytes >= turnLimit }

    mutating func beginTurn(atMost limit: Int) {
        turnBytes = 0
        self.turnLimit = limit
    }

    /// Counts a skipped item towards the limit of the turn.
    mutating func countSkippedItem() { turnBytes += 16 }

    /// Adds whole items to a section: the current one or a later one.
    mutating func add(_ items: RawSpan, to section: SnapshotSection) {
        if section != self.section {
            closeChunk()
            self.section = section
        }
        turnBytes += items.byteCount
        if payload.count + items.byteCount < chunkBytes { return payload.append(bytes: items) }
        var offset = 0
        while offset < items.byteCount {
            let length = Int(items[offset]) | Int(items[offset + 1]) << 8
            payload.append(bytes: items.extracting(offset..<offset + length))
            offset += length
            if payload.count >= chunkBytes { closeChunk() }
        }
    }

    /// Finishes the last section and adds the end item.
    mutating func finish() {
        closeChunk()
        section = .end
        let start = SnapshotFormat.beginItem(.end, in: &payload)
        payload.append(uint64: payloadBytes)
        payload.append(uint32: checksum)
        SnapshotFormat.endItem(start, in: &payload)
        closeChunk()
    }

    /// Moves the finished chunks to the end of `bytes`.
    mutating func drainClosedChunks(into bytes: inout [UInt8]) {
        bytes.append(contentsOf: closedChunks)
        closedChunks.removeAll(keepingCapacity: true)
    }

    private mutating func closeChunk() {
        guard !payload.isEmpty else { return }
        let payloadChecksum = CRC32C.checksum(payload)
        SnapshotChunkHeader(
            format: SnapshotFormat.format, section: section.rawValue, flags: 0, number: number, length: payload.count,
            payloadChecksum: payloadChecksum
        ).encode(into: &closedChunks)
        closedChunks.append(contentsOf: payload)
        number += 1
        payloadBytes += UInt64(payload.count)
        checksum = SnapshotFormat.checksum(payloadChecksum, from: checksum)
        payload.removeAll(keepingCapacity: true)
    }
}

extension SnapshotFormat {
    /// Adds the checksum of a chunk to the checksum of all previous ones.
    static func checksum(_ payloadChecksum: UInt32, from previous: UInt32) -> UInt32 {
        let bytes: InlineArray<4, UInt8> = [
            UInt8(truncatingIfNeeded: payloadChecksum), UInt8(truncatingIfNeeded: payloadChecksum >> 8),
            UInt8(truncatingIfNeeded: payloadChecksum >> 16), UInt8(truncatingIfNeeded: payloadChecksum >> 24),
        ]
        return unsafe CRC32C.checksum(bytes.span.bytes, from: previous)
    }
}
