import LeaseholdBase

/// Consecutive entries, with their payloads in one buffer. Decoders fill a batch, and ``RaftNode`` reads it.
///
/// A batch that is emptied and filled again allocates nothing once it has grown to its working size.
public struct EntryBatch: Sendable {
    /// The headers, in log order.
    public private(set) var headers: [EntryHeader] = []
    @usableFromInline private(set) var starts: [Int] = []
    @usableFromInline private(set) var payloads: [UInt8] = []

    /// Creates an empty batch.
    public init() {}

    /// The number of entries.
    public var count: Int { headers.count }
    /// Whether the batch has no entries.
    public var isEmpty: Bool { headers.isEmpty }
    /// The size of all payloads together, in bytes.
    public var payloadBytes: Int { payloads.count }

    /// Removes all entries and keeps the allocated memory.
    public mutating func removeAll() {
        guard !isEmpty else { return }
        headers.removeAll(keepingCapacity: true)
        starts.removeAll(keepingCapacity: true)
        payloads.removeAll(keepingCapacity: true)
    }

    /// Adds an entry. The payload must have the size that the header states.
    public mutating func append(_ header: EntryHeader, payload: RawSpan) {
        precondition(header.payloadCount == payload.byteCount, "a header must state the size of its payload")
        headers.append(header)
        starts.append(payloads.count)
        payloads.append(bytes: payload)
    }

    /// The payload of the entry at an offset in the batch.
    @_lifetime(borrow self)
    public func payload(at offset: Int) -> RawSpan {
        let start = starts[offset]
        return unsafe payloads.span.bytes.extracting(start..<start + headers[offset].payloadCount)
    }

    /// Appends the first entries of the batch to a buffer, in their encoded form.
    public func copyEntries(_ count: Int, into bytes: inout [UInt8]) {
        for offset in 0..<count { EntryCodec.encode(headers[offset], payload: payload(at: offset), into: &bytes) }
    }
}
