public import LeaseholdBase

/// Copies entries to and from buffers. Their bytes are the same in the log, in the journal and in messages to peers:
/// see ``EntryHeader`` for the layout.
///
/// Writes to the disk and to sockets get copies. They end after the turn, when the log may have reused its memory.
public enum EntryCodec {
    /// The size of an entry without its payload, in bytes.
    public static let headerBytes = 40

    /// Appends an entry. The payload must have the size that the header states.
    /// - Complexity: O(payload). Does not allocate while the buffer has room.
    public static func encode(_ header: EntryHeader, payload: RawSpan, into bytes: inout [UInt8]) {
        precondition(header.payloadCount == payload.byteCount, "a header must state the size of its payload")
        unsafe withUnsafeBytes(of: header) { source in unsafe bytes.append(contentsOf: source) }
        bytes.append(bytes: payload)
    }

    /// Reads an entry's header. The reader then stands at the payload, which is known to be complete.
    /// - Throws: ``ByteDecodingError/unsupported`` for a format or kind that this build does not know.
    @_lifetime(reader: copy reader)
    public static func decodeHeader(_ reader: inout ByteReader) throws(ByteDecodingError) -> EntryHeader {
        let bytes = try reader.slice(headerBytes)
        guard bytes[0] == EntryHeader.format, EntryKind(rawValue: bytes[1]) != nil else { throw .unsupported }
        guard bytes[2] == 0, bytes[3] == 0 else { throw .invalid }
        let header = unsafe bytes.unsafeLoadUnaligned(as: EntryHeader.self)
        guard header.payloadCount <= reader.remaining else { throw .truncated }
        return header
    }

    /// Reads an entry and adds it to a batch.
    @_lifetime(reader: copy reader)
    public static func decode(_ reader: inout ByteReader, into batch: inout EntryBatch) throws(ByteDecodingError) {
        let header = try decodeHeader(&reader)
        let payload = try reader.slice(header.payloadCount)
        batch.append(header, payload: payload)
    }
}
