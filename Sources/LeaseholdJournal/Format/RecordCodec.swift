package import LeaseholdBase
package import Raft

/// Encodes and decodes the records of a batch.
package enum RecordCodec {
    /// Appends the current term and vote.
    package static func encode(hardState term: Term, votedFor: NodeID?, into bytes: inout [UInt8]) {
        appendHeader(.hardState, count: 16, into: &bytes)
        bytes.append(uint64: term.rawValue)
        bytes.append(uint64: votedFor?.rawValue ?? 0)
    }

    /// Appends a truncation.
    package static func encode(truncationAfter index: LogIndex, into bytes: inout [UInt8]) {
        appendHeader(.truncation, count: 8, into: &bytes)
        bytes.append(uint64: index.rawValue)
    }

    /// Appends an entry.
    package static func encode(_ header: EntryHeader, payload: RawSpan, into bytes: inout [UInt8]) {
        appendHeader(.entry, count: EntryCodec.headerBytes + payload.byteCount, into: &bytes)
        EntryCodec.encode(header, payload: payload, into: &bytes)
    }

    /// Appends the install record of a snapshot: last index 8, term 8, file size 8, checksum 4, whether the log is
    /// reset 4.
    package static func encode(_ install: SnapshotInstall, into bytes: inout [UInt8]) {
        appendHeader(.snapshotInstall, count: 32, into: &bytes)
        bytes.append(uint64: install.id.lastIndex.rawValue)
        bytes.append(uint64: install.id.lastTerm.rawValue)
        bytes.append(uint64: UInt64(install.id.byteCount))
        bytes.append(uint32: install.id.checksum)
        bytes.append(uint32: install.resetsLog ? 1 : 0)
    }

    private static func appendHeader(_ kind: RecordKind, count: Int, into bytes: inout [UInt8]) {
        bytes.append(uint64: UInt64(kind.rawValue) | UInt64(UInt32(count)) << 32)
    }

    /// Decodes the next record, or returns nil if only padding is left.
    ///
    /// The reader must start at the payload of a batch, because payload ranges of entries are relative to it.
    @_lifetime(reader: copy reader)
    package static func next(_ reader: inout ByteReader) throws(ByteDecodingError) -> JournalRecord? {
        guard reader.remaining > 0 else { return nil }
        if reader.remaining < JournalFormat.recordHeaderBytes {
            while reader.remaining > 0 { guard try reader.byte() == 0 else { throw .invalid } }
            return nil
        }
        let kind = try reader.uint32()
        let count = Int(try reader.uint32())
        guard kind <= 0xFF else { throw .invalid }
        let start = reader.offset
        let body = try reader.slice(count)
        var fields = ByteReader(body)
        switch RecordKind(rawValue: UInt8(kind)) {
        case .hardState:
            let term = Term(try fields.uint64())
            let vote = try fields.uint64()
            try fields.expectEnd()
            return .hardState(term: term, votedFor: vote == 0 ? nil : NodeID(vote))
        case .truncation:
            let index = LogIndex(try fields.uint64())
            try fields.expectEnd()
            return .truncation(after: index)
        case .entry:
            let header = try EntryCodec.decodeHeader(&fields)
            guard header.payloadCount == fields.remaining else { throw .trailingBytes }
            let payloadStart = start + EntryCodec.headerBytes
            return .entry(header, payload: payloadStart..<payloadStart + header.payloadCount)
        case .padding: throw .invalid
        case .snapshotInstall:
            let index = LogIndex(try fields.uint64())
            let term = Term(try fields.uint64())
            let count = Int(clamping: try fields.uint64())
            let checksum = try fields.uint32()
            let flags = try fields.uint32()
            try fields.expectEnd()
            guard flags <= 1 else { throw .unsupported }
            guard index > .zero, term > .zero else { throw .invalid }
            return .snapshotInstall(
                SnapshotInstall(
                    id: SnapshotID(lastIndex: index, lastTerm: term, byteCount: count, checksum: checksum),
                    resetsLog: flags == 1))
        case nil:
            guard kind >= 128 else { throw .unsupported }
            return .skipped(kind: UInt8(kind), length: count)
        }
    }
}
