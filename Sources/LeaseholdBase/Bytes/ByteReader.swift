/// Why bytes could not be decoded. Malformed input from a peer always ends in one of these errors, never in a trap.
public enum ByteDecodingError: Error, Hashable, Sendable {
    /// The input ends in the middle of a value.
    case truncated
    /// A value is outside the range that its field allows.
    case invalid
    /// Input remains after the last field.
    case trailingBytes
    /// This build does not know the format, version or kind.
    case unsupported
}

/// Reads little-endian fields from borrowed bytes. Every read checks the bounds.
public struct ByteReader: ~Escapable {
    /// The whole input.
    public let bytes: RawSpan
    @usableFromInline var position: Int
    /// The offset of the next field.
    @inlinable public var offset: Int { position }

    /// Creates a reader at the beginning of the bytes.
    @_lifetime(copy bytes)
    @inlinable public init(_ bytes: RawSpan) {
        self.bytes = bytes
        self.position = 0
    }

    /// The number of unread bytes.
    @inlinable public var remaining: Int { bytes.byteCount &- position }

    /// Reads one byte.
    @inlinable public mutating func byte() throws(ByteDecodingError) -> UInt8 { try load(UInt8.self) }
    /// Reads two bytes.
    @inlinable public mutating func uint16() throws(ByteDecodingError) -> UInt16 { try load(UInt16.self).littleEndian }
    /// Reads four bytes.
    @inlinable public mutating func uint32() throws(ByteDecodingError) -> UInt32 { try load(UInt32.self).littleEndian }
    /// Reads eight bytes.
    @inlinable public mutating func uint64() throws(ByteDecodingError) -> UInt64 { try load(UInt64.self).littleEndian }

    /// Reads the given number of bytes. The result borrows from the reader's input.
    @inlinable @inline(__always) @_lifetime(copy self)
    public mutating func slice(_ count: Int) throws(ByteDecodingError) -> RawSpan {
        guard count >= 0, count <= remaining else { throw .truncated }
        let start = position
        position = start &+ count
        return bytes.extracting(start..<start &+ count)
    }

    /// Throws ``ByteDecodingError/trailingBytes`` unless all input was read.
    @inlinable public func expectEnd() throws(ByteDecodingError) {
        guard remaining == 0 else { throw .trailingBytes }
    }

    @inlinable mutating func load<Value: FixedWidthInteger & BitwiseCopyable>(
        _ type: Value.Type
    ) throws(ByteDecodingError) -> Value {
        let size = MemoryLayout<Value>.size
        guard size <= remaining else { throw .truncated }
        let start = position
        position = start &+ size
        return unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: start, as: Value.self)
    }
}
