package import LeaseholdBase

extension ByteReader {
    /// Reads UTF-8 text with a one-byte length prefix.
    package mutating func shortText(upTo limit: Int) throws(ByteDecodingError) -> String {
        try text(count: Int(try byte()), upTo: limit)
    }

    /// Reads UTF-8 text with a two-byte length prefix.
    mutating func longText(upTo limit: Int) throws(ByteDecodingError) -> String {
        try text(count: Int(try uint16()), upTo: limit)
    }

    mutating func text(count: Int, upTo limit: Int) throws(ByteDecodingError) -> String {
        guard count <= limit else { throw .invalid }
        let slice = try slice(count)
        guard let text = String(validating: slice) else {
            throw .invalid
        }
        return text
    }

    /// Reads a number of elements in one byte.
    mutating func count(upTo limit: Int) throws(ByteDecodingError) -> Int {
        let count = Int(try byte())
        guard count <= limit else { throw .invalid }
        return count
    }

    /// Reads a Boolean: one byte, 0 or 1.
    package mutating func flag() throws(ByteDecodingError) -> Bool {
        switch try byte() {
        case 0: false
        case 1: true
        default: throw .invalid
        }
    }

    /// Reads a duration, which must not be negative.
    mutating func nanoseconds() throws(ByteDecodingError) -> Nanoseconds {
        let value = try uint64()
        guard value <= UInt64(Int64.max) else { throw .invalid }
        return Nanoseconds(Int64(value))
    }

    /// Reads a duration in whole milliseconds.
    package mutating func milliseconds() throws(ByteDecodingError) -> Nanoseconds {
        .milliseconds(Int64(try uint32()))
    }

    /// Skips the optional fields of a message, which begin with their total size as u16. A later version can add an
    /// ``OptionalField`` without a new protocol version.
    package mutating func skipOptionalFields() throws(ByteDecodingError) {
        _ = try slice(Int(try uint16()))
    }

    package mutating func cluster() throws(ByteDecodingError) -> ClusterID {
        let high = try uint64()
        return ClusterID(high: high, low: try uint64())
    }
}

extension [UInt8] {
    /// Appends the length in one byte, and then the text. Longer text is truncated after the last whole character.
    package mutating func append(shortText text: String, upTo limit: Int = 255) {
        let text = cut(text, to: Swift.min(limit, 255))
        append(UInt8(text.utf8.count))
        append(contentsOf: text.utf8)
    }

    /// Appends the length in two bytes, and then the text. Longer text is truncated after the last whole character.
    mutating func append(longText text: String, upTo limit: Int) {
        let text = cut(text, to: Swift.min(limit, 65_535))
        append(uint16: UInt16(text.utf8.count))
        append(contentsOf: text.utf8)
    }

    /// Appends a Boolean: one byte, 0 or 1.
    package mutating func append(flag: Bool) { append(flag ? 1 : 0) }

    /// Appends a duration. A negative one is written as zero.
    mutating func append(nanoseconds: Nanoseconds) {
        append(uint64: UInt64(Swift.max(0, nanoseconds.rawValue)))
    }

    /// Appends a duration in milliseconds, rounded up and limited to 32 bits.
    package mutating func append(milliseconds time: Nanoseconds) {
        let rounded = (time + Nanoseconds(999_999)).milliseconds
        append(uint32: UInt32(clamping: Swift.max(0, rounded)))
    }

    package mutating func append(cluster: ClusterID) {
        append(uint64: cluster.high)
        append(uint64: cluster.low)
    }

    /// Appends an empty block of optional fields.
    package mutating func appendNoOptionalFields() { append(uint16: 0) }
}

private func cut(_ text: String, to limit: Int) -> String {
    guard text.utf8.count > limit else { return text }
    var cut = ""
    var count = 0
    for character in text.unicodeScalars {
        count += UTF8.width(character)
        if count > limit { break }
        cut.unicodeScalars.append(character)
    }
    return cut
}
