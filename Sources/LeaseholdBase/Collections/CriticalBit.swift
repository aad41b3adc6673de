/// The first bit in which two keys differ.
///
/// Each byte of a key counts as nine bits: one that says that the byte exists, then its eight bits from the highest. A
/// prefix of a key therefore sorts before the key.
@frozen public struct CriticalBit: BitwiseCopyable, Hashable, Sendable {
    @usableFromInline let byte: UInt16
    @usableFromInline let mask: UInt16

    /// Returns the first difference between two keys, or nil if they are equal. Keys must be shorter than 65,536 bytes.
    /// - Complexity: O(n).
    @inlinable public init?(between left: RawSpan, and right: RawSpan) {
        let shared = min(left.byteCount, right.byteCount)
        precondition(max(left.byteCount, right.byteCount) <= UInt16.max, "keys have fewer than 65,536 bytes")
        var offset = 0
        while offset &+ 8 <= shared, left.word(at: offset) == right.word(at: offset) { offset &+= 8 }
        while offset < shared, left[offset] == right[offset] { offset &+= 1 }
        if offset == left.byteCount, offset == right.byteCount { return nil }
        let difference = Self.symbol(left, offset) ^ Self.symbol(right, offset)
        byte = UInt16(truncatingIfNeeded: offset)
        mask = 1 << UInt16(truncatingIfNeeded: 15 &- difference.leadingZeroBitCount)
    }

    /// Returns whether the bit is set in a key.
    @inlinable public func isSet(in key: RawSpan) -> Bool {
        Self.symbol(key, Int(byte)) & mask != 0
    }

    /// Returns whether this bit comes before another one in a key.
    @inlinable public func precedes(_ other: CriticalBit) -> Bool {
        byte != other.byte ? byte < other.byte : mask > other.mask
    }

    @inlinable static func symbol(_ key: RawSpan, _ offset: Int) -> UInt16 {
        offset < key.byteCount ? 0x100 | UInt16(key[offset]) : 0
    }
}
