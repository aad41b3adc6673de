internal import LeaseholdBase

/// The checks of names in commands and reads.
extension RawSpan {
    /// The error if these bytes are not a valid lease name.
    package var leaseNameError: LeaseError? {
        (1...Limits.nameBytes).contains(byteCount) && isPrintableText ? nil : .nameInvalid
    }

    /// The error if these bytes are not a valid name prefix. A prefix may be empty, and may end inside a multi-byte
    /// character.
    package var namePrefixError: LeaseError? { byteCount <= Limits.nameBytes ? nil : .nameInvalid }

    /// The error if a lease of this name can only be acquired together with its record.
    package var reservedNameError: LeaseError? { ReservedNamespace(of: self) == nil ? nil : .nameReserved }
}

extension Settings {
    /// The error if a claim cannot have this TTL.
    func error(forTTL ttl: Nanoseconds) -> LeaseError? {
        ttlMinimum <= ttl && ttl <= ttlMaximum ? nil : .ttlOutOfRange(minimum: ttlMinimum, maximum: ttlMaximum)
    }
}

extension ByteReader {
    /// Reads a duration. One that is too long for its type becomes the longest, which is over every limit.
    mutating func duration() throws(ByteDecodingError) -> Nanoseconds { Nanoseconds(Int64(clamping: try uint64())) }

    mutating func requestID() throws(ByteDecodingError) -> RequestID {
        RequestID(instance: ClientInstance(try uint64()), sequence: RequestSequence(try uint64()))
    }
}

extension [UInt8] {
    /// Appends a duration. A negative one becomes zero.
    mutating func append(duration: Nanoseconds) { append(uint64: UInt64(Swift.max(0, duration.rawValue))) }

    mutating func append(_ request: RequestID) {
        append(uint64: request.instance.rawValue)
        append(uint64: request.sequence.rawValue)
    }

    /// Appends the two-byte lengths of texts, then the texts.
    mutating func append(prefixedTexts texts: String...) {
        for text in texts { append(uint16: UInt16(clamping: text.utf8.count)) }
        for text in texts { append(startOf: text) }
    }

    /// Appends a text with a two-byte length prefix.
    package mutating func append(prefixedText text: String) {
        append(uint16: UInt16(clamping: text.utf8.count))
        append(startOf: text)
    }

    /// Appends at most 65,535 bytes of a text. A slice of `utf8` would be copied byte by byte.
    mutating func append(startOf text: String) {
        var text = text
        text.withUTF8 { unsafe append(bytes: $0.span.bytes.extracting(first: Int(UInt16.max))) }
    }

    /// Appends bytes with a two-byte length prefix.
    package mutating func append(shortBytes bytes: RawSpan) {
        let count = Swift.min(Int(UInt16.max), bytes.byteCount)
        append(uint16: UInt16(count))
        append(bytes: bytes.extracting(0..<count))
    }
}
