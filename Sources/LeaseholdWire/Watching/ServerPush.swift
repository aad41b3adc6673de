package import LeaseholdBase

/// A message that a node sends to a client without a request, the body of a ``FrameKind/push`` frame.
///
///     events      | 1 u8 | topic u64 | from: index u64, ordinal u32 | through: index u64, ordinal u32 | events …
///     progress    | 2 u8 | through: index u64, ordinal u32 | applied u64 | staleness u64 | optional …
///     compacted   | 3 u8 | correlation ID of the watch's request u64 | index u64, ordinal u32 | optional …
///     granted     | 4 u8 | claim u64 | optional …
///     warning     | 5 u8 | long text | optional …
///
/// A frame of events contains all events of its topic between two positions. A client that has seen everything up to
/// `from` or later misses nothing, and skips the events that it has already seen. Any other client ignores the frame.
package enum ServerPush: ~Escapable {
    /// Events of the leases in a topic.
    case events(WatchedEvents)
    /// All watches on the connection have received everything up to a position. Sent once a second.
    case progress(WatchProgress)
    /// A watch has ended, because its next events have been discarded. Only events after `floor` are available.
    case compacted(watch: CorrelationID, floor: EventPosition)
    /// A waiting claim of this client was granted.
    case granted(GrantNotice)
    /// The certificate or credential of this client will soon end. Contains a text for its log.
    case warning(String)

    /// Decodes a frame's body. Throws ``ByteDecodingError/unsupported`` for a kind that this build does not know. The
    /// client can ignore such a frame.
    @_lifetime(copy body)
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        guard let kind = PushKind(rawValue: try reader.byte()) else { throw .unsupported }
        switch kind {
        case .events:
            let topic = try reader.uint64()
            let from = try EventPosition(decoding: &reader)
            let through = try EventPosition(decoding: &reader)
            let events = try reader.slice(reader.remaining)
            self = .events(WatchedEvents(topic: topic, from: from, through: through, bytes: events))
            return
        case .mark:
            let through = try EventPosition(decoding: &reader)
            let applied = LogIndex(try reader.uint64())
            let silence = try reader.nanoseconds()
            self = .progress(WatchProgress(through: through, applied: applied, staleness: silence))
        case .compacted:
            let watch = CorrelationID(try reader.uint64())
            self = .compacted(watch: watch, floor: try EventPosition(decoding: &reader))
        case .granted: self = .granted(try GrantNotice(decoding: &reader))
        case .warning: self = .warning(try reader.longText(upTo: WireLimits.messageBytes))
        }
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

private enum PushKind: UInt8 {
    case events = 1
    case mark = 2
    case compacted = 3
    case granted = 4
    case warning = 5
}

/// Received events of a topic. They borrow the connection's buffer.
package struct WatchedEvents: ~Escapable {
    /// Identifies the watched leases (``WatchStartedResponse/topic``).
    package let topic: UInt64
    /// The frame contains all events after this position.
    package let from: EventPosition
    /// The frame contains all events up to this position.
    package let through: EventPosition
    /// The encoded events: see ``WatchedEvent``.
    package let bytes: RawSpan

    @_lifetime(copy bytes)
    init(topic: UInt64, from: EventPosition, through: EventPosition, bytes: RawSpan) {
        self.topic = topic
        self.from = from
        self.through = through
        self.bytes = bytes
    }

    /// The size of the frame before the events, in bytes.
    package static let headerBytes = FrameHeader.byteCount + 1 + 8 + 2 * EventPosition.byteCount

    /// Starts a frame of events and returns its offset. Append the events, then call ``finishFrame(at:through:in:)``.
    package static func beginFrame(topic: UInt64, after: EventPosition, in bytes: inout [UInt8]) -> Int {
        let start = FrameWriter.begin(.push, in: &bytes)
        bytes.append(PushKind.events.rawValue)
        bytes.append(uint64: topic)
        after.encode(into: &bytes)
        EventPosition.zero.encode(into: &bytes)
        return start
    }

    /// Completes the frame of events at an offset.
    package static func finishFrame(at start: Int, through: EventPosition, in bytes: inout [UInt8]) {
        bytes.overwrite(uint64: through.index.rawValue, at: start + headerBytes - EventPosition.byteCount)
        bytes.overwrite(uint32: through.ordinal, at: start + headerBytes - 4)
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Calls a closure with each event after a position, in order.
    package func forEach(after position: EventPosition, _ body: (WatchedEvent) -> Void) throws(ByteDecodingError) {
        var reader = ByteReader(bytes)
        while reader.remaining > 0 {
            let event = try WatchedEvent.nextEvent(in: &reader)
            guard WatchedEvent.position(of: event) > position else { continue }
            body(try WatchedEvent(decoding: event))
        }
    }
}

/// How far a node's watches have progressed.
package struct WatchProgress: Hashable, Sendable {
    /// All watches on the connection have received the events up to here.
    package var through: EventPosition
    /// The last entry that the node has applied.
    package var applied: LogIndex
    /// For how long the node's state may have been out of date.
    package var staleness: Nanoseconds

    @inlinable package init(through: EventPosition, applied: LogIndex, staleness: Nanoseconds) {
        self.through = through
        self.applied = applied
        self.staleness = staleness
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.push, in: &bytes)
        bytes.append(PushKind.mark.rawValue)
        through.encode(into: &bytes)
        bytes.append(uint64: applied.rawValue)
        bytes.append(nanoseconds: staleness)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }
}

extension ServerPush {
    /// Appends the end of a watch as a complete frame.
    package static func encodeFrame(
        compacted watch: CorrelationID, floor: EventPosition, into bytes: inout [UInt8]
    ) {
        let start = FrameWriter.begin(.push, in: &bytes)
        bytes.append(PushKind.compacted.rawValue)
        bytes.append(uint64: watch.rawValue)
        floor.encode(into: &bytes)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Appends a warning as a complete frame.
    package static func encodeFrame(warning: String, into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.push, in: &bytes)
        bytes.append(PushKind.warning.rawValue)
        bytes.append(longText: warning, upTo: WireLimits.messageBytes)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Appends the notice that a claim was granted as a complete frame.
    package static func encodeFrame(granted notice: GrantNotice, into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.push, in: &bytes)
        bytes.append(PushKind.granted.rawValue)
        notice.encode(into: &bytes)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }
}

/// Tells a node how many pushed bytes a client has processed, so that the node detects slow readers.
///
///     | size of all event frames and ends of watches on this connection so far u64 |
package struct PushAcknowledgement: Hashable, Sendable {
    /// The total size of the processed frames in bytes, including their headers.
    package var bytes: UInt64

    @inlinable package init(bytes: UInt64) { self.bytes = bytes }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.pushAcknowledgement, in: &bytes)
        bytes.append(uint64: self.bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        bytes = try reader.uint64()
        try reader.expectEnd()
    }
}
