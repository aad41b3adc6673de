internal import LeaseholdBase

package enum Text {
    /// The bytes as a string. Invalid UTF-8 becomes replacement characters.
    package static func string(_ bytes: RawSpan) -> String { String(bytes: bytes) }
}

extension RawSpan {
    /// A copy of the bytes.
    package var array: [UInt8] { unsafe withUnsafeBytes { unsafe [UInt8]($0) } }

    /// Whether these bytes come before `other` in byte order.
    package func precedes(_ other: RawSpan) -> Bool {
        guard let difference = CriticalBit(between: self, and: other) else { return false }
        return !difference.isSet(in: self)
    }
}

extension [UInt8] {
    /// Whether these bytes come before `other` in byte order.
    package func precedes(_ other: RawSpan) -> Bool { unsafe span.bytes.precedes(other) }

    /// Whether `other` begins with these bytes.
    package func isPrefix(of other: RawSpan) -> Bool { unsafe other.hasPrefix(span.bytes) }
}
