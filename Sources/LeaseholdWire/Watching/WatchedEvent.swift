package import LeaseModel
package import LeaseholdBase

/// An event of a lease, as watchers receive it.
///
///     0        2      3        4         12          16           24        32        40
///     | size u16 | kind | reason | index u64 | ordinal u32 | wall u64 | claim u64 | token u64 | name, holder: u8 + text
///     | value: u16 + bytes | note: u16 + bytes | fields of a later version, up to the size
///
/// The size is that of the whole event. The kinds are 1 queued, 2 granted, 3 updated and 4 ended. Only ended events
/// have a reason. The value of 5 created, 6 written and 7 deleted is a record.
package struct WatchedEvent: Hashable, Sendable {
    package var kind: EventKind
    /// The event's position in the watch. A watch that continues after it misses nothing.
    package var position: EventPosition
    /// The leader's wall clock at the time of the event. Informational only.
    package var wallTime: WallTime
    package var name: String
    package var claim: ClaimID
    /// The claim's fencing token. Zero if the claim never held the lease.
    package var token: FencingToken
    package var holder: String
    /// The claim's value. Only for granted and updated claims.
    package var value: [UInt8]
    /// Which administrator ended the claim and why, or the claim's successor.
    package var note: EndNote?
    /// The record as the entry has left it. Only for events of records.
    package var record: StoredRecord?

    package init(
        kind: EventKind, position: EventPosition, wallTime: WallTime = .zero, name: String, claim: ClaimID,
        token: FencingToken, holder: String, value: [UInt8] = [], note: EndNote? = nil
    ) {
        self.kind = kind
        self.position = position
        self.wallTime = wallTime
        self.name = name
        self.claim = claim
        self.token = token
        self.holder = holder
        self.value = value
        self.note = note
    }

    /// The offset of the name's length. The name follows.
    private static let nameOffset = 40
    package static let minBytes = nameOffset + 6

    /// The maximum size of the event of a claim, in bytes.
    package static let maxBytes =
        minBytes + Limits.nameBytes + Limits.holderBytes + Limits.valueBytes + Limits.storedNoteBytes

    /// Appends an event from its fields.
    /// - Complexity: O(bytes). Does not allocate once the buffer has grown to its working size.
    package static func encode(
        _ kind: EventKind, claim: ClaimID, token: FencingToken, name: RawSpan, holder: RawSpan, value: RawSpan,
        note: EndNote?, at position: EventPosition, wallTime: WallTime, into bytes: inout [UInt8]
    ) {
        let start = bytes.count
        // One append for the fixed fields, because every node does this for every event. The size follows at the end.
        bytes.append(contentsOf: repeatElement(0, count: nameOffset + 1))
        unsafe bytes.withUnsafeMutableBytes { buffer in
            unsafe buffer[start + 2] = kind.number
            unsafe buffer[start + 3] = kind.reason
            unsafe buffer.storeBytes(of: position.index.rawValue.littleEndian, toByteOffset: start + 4, as: UInt64.self)
            unsafe buffer.storeBytes(of: position.ordinal.littleEndian, toByteOffset: start + 12, as: UInt32.self)
            unsafe buffer.storeBytes(of: wallTime.rawValue.littleEndian, toByteOffset: start + 16, as: UInt64.self)
            unsafe buffer.storeBytes(of: claim.rawValue.littleEndian, toByteOffset: start + 24, as: UInt64.self)
            unsafe buffer.storeBytes(of: token.rawValue.littleEndian, toByteOffset: start + 32, as: UInt64.self)
            unsafe buffer[start + nameOffset] = UInt8(truncatingIfNeeded: name.byteCount)
        }
        bytes.append(bytes: name)
        bytes.append(UInt8(truncatingIfNeeded: holder.byteCount))
        bytes.append(bytes: holder)
        bytes.append(uint16: UInt16(truncatingIfNeeded: value.byteCount))
        bytes.append(bytes: value)
        note.encode(into: &bytes)
        let size = bytes.count - start
        (bytes[start], bytes[start + 1]) = (UInt8(truncatingIfNeeded: size), UInt8(truncatingIfNeeded: size >> 8))
    }

    /// Reads the bytes of the next event, and checks the minimum size.
    @_lifetime(copy reader)
    package static func nextEvent(in reader: inout ByteReader) throws(ByteDecodingError) -> RawSpan {
        let rest = reader.bytes.extracting(reader.offset..<reader.bytes.byteCount)
        guard rest.byteCount >= minBytes else { throw .truncated }
        let size = Int(rest[0]) | Int(rest[1]) << 8
        guard size >= minBytes else { throw .invalid }
        return try reader.slice(size)
    }

    /// The position of an encoded event.
    package static func position(of event: RawSpan) -> EventPosition {
        EventPosition(
            index: LogIndex(event.word(at: 4)), ordinal: UInt32(truncatingIfNeeded: event.word(at: 12)))
    }

    package static func isOfRecord(_ event: RawSpan) -> Bool { event[2] > 4 }

    /// The name in an encoded event. The event must have been encoded by this build.
    @_lifetime(copy event)
    package static func name(of event: RawSpan) -> RawSpan {
        event.extracting(nameOffset + 1..<nameOffset + 1 + Int(event[nameOffset]))
    }

    /// The first eight bytes of the new value as a number. Nil unless the encoded event is an update. For benchmarks,
    /// which decode nothing else.
    package static func updatedNumber(in event: RawSpan) -> UInt64? {
        let holder = nameOffset + 1 + Int(event[nameOffset])
        guard event[2] == 3, holder < event.byteCount else { return nil }
        let value = holder + 1 + Int(event[holder]) + 2
        return value + 8 <= event.byteCount ? event.word(at: value) : nil
    }

    package init(decoding event: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(event)
        guard Int(try reader.uint16()) == event.byteCount else { throw .invalid }
        let (number, reason) = (try reader.byte(), try reader.byte())
        guard let kind = EventKind(number: number, reason: reason) else { throw .unsupported }
        self.kind = kind
        position = try EventPosition(decoding: &reader)
        wallTime = WallTime(try reader.uint64())
        claim = ClaimID(try reader.uint64())
        token = FencingToken(try reader.uint64())
        name = try reader.shortText(upTo: Limits.nameBytes)
        holder = try reader.shortText(upTo: Limits.holderBytes)
        let valueCount = Int(try reader.uint16())
        var value: [UInt8] = []
        if case .record = kind {
            var fields = ByteReader(try reader.slice(valueCount))
            record = try StoredRecord(decoding: &fields)
        } else {
            guard valueCount <= Limits.valueBytes else { throw .invalid }
            value.append(bytes: try reader.slice(valueCount))
        }
        self.value = value
        note = try EndNote?(decoding: &reader)
    }
}

extension EventKind {
    fileprivate var number: UInt8 {
        switch self {
        case .queued: 1
        case .granted: 2
        case .updated: 3
        case .ended: 4
        case .record(.created): 5
        case .record(.written): 6
        case .record(.deleted): 7
        }
    }

    fileprivate var reason: UInt8 {
        if case .ended(let reason) = self { return reason.rawValue }
        return 0
    }

    fileprivate init?(number: UInt8, reason: UInt8) {
        switch (number, reason) {
        case (1, 0): self = .queued
        case (2, 0): self = .granted
        case (3, 0): self = .updated
        case (4, _):
            guard let reason = EndReason(rawValue: reason) else { return nil }
            self = .ended(reason)
        case (5, 0): self = .record(.created)
        case (6, 0): self = .record(.written)
        case (7, 0): self = .record(.deleted)
        default: return nil
        }
    }
}
