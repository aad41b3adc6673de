public import LeaseholdBase

/// A 128-bit hash of one fact about the state, the same on every node.
///
/// The digest of a state is the wrapping sum of the hashes of all its facts. It therefore does not depend on the order
/// of changes, and a change only needs the hashes of the old and the new fact. The digest detects bugs. It does not
/// withstand deliberate collisions.
@frozen @usableFromInline package struct StateHash {
    /// The kind of fact, so that equal numbers in different fields have different hashes.
    @frozen @usableFromInline package enum Domain: UInt64 {
        case claim = 1
        case deadline = 2
        case value = 3
        case lease = 4
        case instance = 5
        case request = 6
        case endedClaim = 7
        case settings = 8
        case position = 9
        case content = 10
        case claimDetails = 11
        case tenure = 12
        case quota = 13
        case job = 14
        case rights = 15
        case credential = 16
        case record = 17
        case pause = 18
        case occurrence = 19
    }

    @usableFromInline var low: UInt64
    @usableFromInline var high: UInt64

    @inlinable package init(_ domain: Domain) {
        low = domain.rawValue &* 0x9E37_79B9_7F4A_7C15
        high = ~low
    }

    @inlinable @inline(__always) package mutating func add(_ value: UInt64) {
        low = mix64(low ^ value) &+ 0x9E37_79B9_7F4A_7C15
        high = (high ^ low) &* 0xD6E8_FEB8_6659_FD93 &+ foldedMultiply(value ^ 0xA076_1D64_78BD_642F, high | 1)
    }

    @inlinable package mutating func add(_ bytes: RawSpan) {
        var offset = 0
        while offset + 8 <= bytes.byteCount {
            add(bytes.word(at: offset))
            offset += 8
        }
        add(bytes.tail(from: offset))
        add(UInt64(truncatingIfNeeded: bytes.byteCount))
    }

    /// The complete hash.
    @inlinable package var value: UInt128 {
        UInt128(mix64(high ^ low)) << 64 | UInt128(mix64(low &+ high &* 0xE703_7ED1_A0B4_28DB))
    }

    /// A 64-bit hash.
    @inlinable package var value64: UInt64 { mix64(high ^ low) }
}

/// The digest of a state. Equal on every node that has applied the same log.
package struct Digest: Hashable, Sendable, CustomStringConvertible {
    package let rawValue: UInt128

    package init(_ rawValue: UInt128) { self.rawValue = rawValue }

    /// The digest as 32 hexadecimal digits.
    package var description: String {
        hexadecimal(UInt64(truncatingIfNeeded: rawValue >> 64)) + hexadecimal(UInt64(truncatingIfNeeded: rawValue))
    }
}
