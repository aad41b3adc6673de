package import LeaseholdBase
package import LeaseholdWire

/// How a node answers a chunk of a snapshot.
package enum SnapshotReply: Hashable, Sendable {
    /// The node has the file up to this offset and needs the next bytes. If these are the bytes just sent, it has no
    /// room for them yet.
    case next(offset: Int)
    /// The node has the whole file. It acknowledges the installation with a Raft message.
    case complete
    /// The node's log already contains the entries.
    case notNeeded
    /// The node must finish something else first.
    case busy
    /// The bytes do not belong to this snapshot.
    case refused
}

/// A received message about a snapshot.
package struct ReceivedSnapshotMessage: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        /// Bytes of the file from an offset on, as a range of the frame's body. May be empty.
        case chunk(offset: Int, bytes: Range<Int>)
        /// The answer to a chunk.
        case reply(SnapshotReply)
    }

    /// The sender and the intended receiver.
    package var envelope: PeerEnvelope
    package var term: Term
    package var reference: SnapshotReference
    package var content: Content
}

/// Encodes and decodes messages about snapshots, the bodies of ``FrameKind/snapshot`` frames.
///
///     | envelope 32 | term u64 | index u64 | its term u64 | bytes u64 | checksum u32 | kind u8 | offset u64 | chunk …
///
/// One chunk is in flight at a time, and each is answered. To resume a transfer, the sender sends any chunk, and the
/// reply tells which one is next.
package enum SnapshotMessageCodec {
    private enum Kind: UInt8 {
        case chunk = 1
        case next = 2
        case complete = 3
        case notNeeded = 4
        case busy = 5
        case refused = 6
    }

    /// Appends a chunk as a complete frame. It has at most ``WireLimits/snapshotChunkBytes`` bytes.
    package static func encodeFrame(
        chunk: RawSpan, at offset: Int, of reference: SnapshotReference, term: Term, _ envelope: PeerEnvelope,
        into bytes: inout [UInt8]
    ) {
        precondition(chunk.byteCount <= WireLimits.snapshotChunkBytes, "a chunk must not exceed its limit")
        let start = begin(.chunk, offset: offset, reference, term, envelope, in: &bytes)
        bytes.append(bytes: chunk)
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Appends the answer to a chunk as a complete frame.
    package static func encodeFrame(
        _ reply: SnapshotReply, to reference: SnapshotReference, term: Term, _ envelope: PeerEnvelope,
        into bytes: inout [UInt8]
    ) {
        let kind: Kind
        var offset = 0
        switch reply {
        case .next(let next): (kind, offset) = (.next, next)
        case .complete: kind = .complete
        case .notNeeded: kind = .notNeeded
        case .busy: kind = .busy
        case .refused: kind = .refused
        }
        let start = begin(kind, offset: offset, reference, term, envelope, in: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    private static func begin(
        _ kind: Kind, offset: Int, _ reference: SnapshotReference, _ term: Term, _ envelope: PeerEnvelope,
        in bytes: inout [UInt8]
    ) -> Int {
        let start = FrameWriter.begin(.snapshot, in: &bytes)
        envelope.encode(into: &bytes)
        bytes.append(uint64: term.rawValue)
        reference.encode(into: &bytes)
        bytes.append(kind.rawValue)
        bytes.append(uint64: UInt64(offset))
        return start
    }

    /// Decodes a frame's body. Rejects a chunk outside the file.
    package static func decode(_ body: RawSpan) throws(ByteDecodingError) -> ReceivedSnapshotMessage {
        var reader = ByteReader(body)
        let envelope = try PeerEnvelope(decoding: &reader)
        let term = Term(try reader.uint64())
        let position = LogPosition(index: LogIndex(try reader.uint64()), term: Term(try reader.uint64()))
        let byteCount = try reader.uint64()
        let reference = SnapshotReference(
            position: position, byteCount: Int(clamping: byteCount), checksum: try reader.uint32())
        guard let kind = Kind(rawValue: try reader.byte()) else { throw .unsupported }
        let offset = try reader.uint64()
        guard position.index > .zero, position.term > .zero, byteCount <= UInt64(Int.max / 2), offset <= byteCount
        else { throw .invalid }
        let content: ReceivedSnapshotMessage.Content
        switch kind {
        case .chunk:
            let bytes = body.byteCount - reader.remaining..<body.byteCount
            guard bytes.count <= WireLimits.snapshotChunkBytes, UInt64(bytes.count) <= byteCount - offset else {
                throw .invalid
            }
            _ = try reader.slice(bytes.count)
            content = .chunk(offset: Int(offset), bytes: bytes)
        case .next: content = .reply(.next(offset: Int(offset)))
        case .complete: content = .reply(.complete)
        case .notNeeded: content = .reply(.notNeeded)
        case .busy: content = .reply(.busy)
        case .refused: content = .reply(.refused)
        }
        try reader.expectEnd()
        return ReceivedSnapshotMessage(envelope: envelope, term: term, reference: reference, content: content)
    }
}
