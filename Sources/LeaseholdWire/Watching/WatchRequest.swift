package import LeaseholdBase

/// The leases whose claims or records a watch covers.
package enum WatchScope: Hashable, Sendable {
    /// The lease with this name.
    case name(String)
    /// All leases whose names start with this prefix. Empty for all leases.
    case prefix(String)
    /// The record of the lease with this name.
    case record(String)
    /// All records whose names start with this prefix. Empty for all records.
    case records(prefix: String)

    /// Creates the scope that has these properties.
    package init(_ text: String, isPrefix: Bool, isOfRecords: Bool) {
        switch (isOfRecords, isPrefix) {
        case (false, false): self = .name(text)
        case (false, true): self = .prefix(text)
        case (true, false): self = .record(text)
        case (true, true): self = .records(prefix: text)
        }
    }

    /// The name or prefix.
    package var text: String {
        switch self {
        case .name(let text), .prefix(let text), .record(let text), .records(let text): text
        }
    }

    package var isPrefix: Bool {
        switch self {
        case .name, .record: false
        case .prefix, .records: true
        }
    }

    /// Whether the watch receives the events of records instead of those of claims.
    package var isOfRecords: Bool {
        switch self {
        case .name, .prefix: false
        case .record, .records: true
        }
    }
}

/// Starts a watch. Any node serves it, even without a leader.
///
///     | kind u8 | count u16 | name or prefix | has position u8 | index u64 | ordinal u32 | optional …
///
/// The kinds are 1 name and 2 prefix for claims, 3 name and 4 prefix for records.
///
/// The response is a ``WatchStartedResponse``. Events follow in ``ServerPush`` frames. The correlation ID of the
/// request identifies the watch, which ends with the connection.
package struct WatchRequest: ~Escapable {
    package let isPrefix: Bool
    /// Whether the watch is of records.
    package let isOfRecords: Bool
    /// The name or prefix, not validated.
    package let text: RawSpan
    /// The client needs all events after this position. Nil to start with new events.
    package let position: EventPosition?

    @_lifetime(copy body)
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let kind = try reader.byte()
        guard (1...4).contains(kind) else { throw .unsupported }
        (isPrefix, isOfRecords) = (kind % 2 == 0, kind > 2)
        text = try reader.slice(Int(try reader.uint16()))
        let hasPosition = try reader.flag()
        let position = try EventPosition(decoding: &reader)
        try reader.skipOptionalFields()
        try reader.expectEnd()
        self.position = hasPosition ? position : nil
    }

    package static func encode(_ scope: WatchScope, after position: EventPosition?, into bytes: inout [UInt8]) {
        switch scope {
        case .name: bytes.append(1)
        case .prefix: bytes.append(2)
        case .record: bytes.append(3)
        case .records: bytes.append(4)
        }
        bytes.append(longText: scope.text, upTo: 65_535)
        bytes.append(flag: position != nil)
        (position ?? .zero).encode(into: &bytes)
        bytes.appendNoOptionalFields()
    }
}

/// Cancels a watch on the same connection. There is no response. Has no effect if the watch does not exist.
///
///     | correlation ID of the watch's request u64 | optional …
package struct CancelWatchRequest: Hashable, Sendable {
    /// The correlation ID of the watch's request.
    package var watch: CorrelationID

    @inlinable package init(watch: CorrelationID) { self.watch = watch }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: watch.rawValue)
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        watch = CorrelationID(try reader.uint64())
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// The response to a ``WatchRequest``.
///
///     | topic u64 | index u64 | ordinal u32 |
package struct WatchStartedResponse: Hashable, Sendable {
    /// The node's number for the watched leases, which its ``ServerPush`` frames contain. All watches of the same name
    /// or prefix share a topic, so that the node encodes each frame once.
    package var topic: UInt64
    /// The watch will receive all events after this position.
    package var position: EventPosition

    @inlinable package init(topic: UInt64, position: EventPosition) {
        self.topic = topic
        self.position = position
    }

    /// Appends the response as a complete frame. Sets the header's kind.
    package func encodeFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        var header = header
        header.kind = .watchStarted
        let start = header.begin(in: &bytes)
        bytes.append(uint64: topic)
        position.encode(into: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        topic = try reader.uint64()
        position = try EventPosition(decoding: &reader)
        try reader.expectEnd()
    }
}
