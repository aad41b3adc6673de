package import LeaseholdBase

/// A pause as reported to clients. While it lasts, no lease under its prefix is granted.
package struct Pause: Hashable, Sendable {
    package var prefix: String
    /// A verified identity, or the name that the author has given.
    package var by: String
    /// The reason; may be empty.
    package var note: String
    /// When the prefix was paused, in wall-clock time.
    package var pausedAt: WallTime
    /// How long the pause still lasts, as of the last applied entry. Nil if only a resume ends it.
    package var remaining: Nanoseconds?

    /// An upper bound of the size of an encoded pause.
    package static let maxEncodedBytes = 22 + Limits.nameBytes + Limits.noteBytes + Limits.storedNoteTextBytes

    package init(prefix: String, by: String, note: String, pausedAt: WallTime, remaining: Nanoseconds?) {
        self.prefix = prefix
        self.by = by
        self.note = note
        self.pausedAt = pausedAt
        self.remaining = remaining
    }

    /// Whether the pause applies to a lease.
    package func covers(_ name: String) -> Bool { name.hasPrefix(prefix) }

    /// A phrase for people: what is paused, for how long, by whom and why.
    package var summary: String {
        let end = remaining.map { "for another \(formatRemaining($0))" } ?? "until it is resumed"
        return "\(prefix) is paused \(end), by \(by)" + (note.isEmpty ? "" : ": \(note)")
    }

    /// Layout: paused at 8, remaining time 8 (zero for none); prefix, author and note with a two-byte length each.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: pausedAt.rawValue)
        bytes.append(duration: remaining ?? .zero)
        for text in [prefix, by, note] { bytes.append(prefixedText: text) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        pausedAt = WallTime(try reader.uint64())
        let time = try reader.duration()
        remaining = time == .zero ? nil : time
        prefix = try reader.prefixedText()
        by = try reader.prefixedText()
        note = try reader.prefixedText()
    }
}

extension [Pause] {
    /// The pause that ends last. Among equals, the first one.
    package var endingLast: Pause? {
        self.max { $0.remaining ?? Nanoseconds(.max) < $1.remaining ?? Nanoseconds(.max) }
    }
}

/// Layout: count 2, then each pause.
extension [Pause] {
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: UInt16(count))
        for pause in self { pause.encode(into: &bytes) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        self = []
        for _ in 0..<(try reader.uint16()) { append(try Pause(decoding: &reader)) }
    }
}
