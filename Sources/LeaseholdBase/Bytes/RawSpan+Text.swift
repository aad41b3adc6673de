extension String {
    /// Calls a closure with the UTF-8 of the text. A loop over them costs a third of one over `utf8`.
    @inlinable @inline(__always) package func withBytes<Result>(_ body: (RawSpan) -> Result) -> Result {
        let bytes = utf8
        return unsafe body(bytes.span.bytes)
    }

    /// Copies UTF-8. Invalid bytes become replacement characters.
    package init(bytes: RawSpan) { self = unsafe bytes.withUnsafeBytes { unsafe String(decoding: $0, as: UTF8.self) } }

    /// Copies UTF-8. Nil if it is invalid.
    package init?(validating bytes: RawSpan) {
        // `String(validating:as:)` is not specialized, and costs 700 instructions more. A repair changes the bytes.
        self.init(bytes: bytes)
        guard withBytes({ $0.hasSameBytes(as: bytes) }) else { return nil }
    }
}

extension RawSpan {
    /// The offset of the first byte from a start that satisfies a condition.
    @inlinable @inline(__always) package func firstOffset(from start: Int = 0, where condition: (UInt8) -> Bool) -> Int?
    {
        var offset = start
        while offset < byteCount {
            if condition(self[offset]) { return offset }
            offset &+= 1
        }
        return nil
    }

    /// Whether all bytes satisfy a condition.
    @inlinable @inline(__always) package func allSatisfy(_ condition: (UInt8) -> Bool) -> Bool {
        firstOffset { !condition($0) } == nil
    }

    /// Whether the bytes begin with a text in UTF-8.
    @usableFromInline package func hasPrefix(text: String) -> Bool { text.withBytes { hasPrefix($0) } }

    /// Whether the bytes are a text in UTF-8.
    @inlinable package func equals(text: String) -> Bool { byteCount == text.utf8.count && hasPrefix(text: text) }

    /// Whether the bytes are valid UTF-8 (Unicode 15, table 3-7) without control characters (U+0000 to U+001F and
    /// U+007F to U+009F).
    /// - Complexity: O(n), without allocating memory.
    public var isPrintableText: Bool {
        var offset = 0
        // Checks eight bytes at a time while all are printable ASCII: no byte has its top bit set, is below U+0020, or
        // is U+007F.
        while offset &+ 8 <= byteCount {
            let word = self.word(at: offset)
            let bad = word | (word &- 0x2020_2020_2020_2020) | (word &+ 0x0101_0101_0101_0101)
            if bad & 0x8080_8080_8080_8080 != 0 { break }
            offset &+= 8
        }
        while offset < byteCount {
            let lead = self[offset]
            offset += 1
            if lead < 0x80 {
                if lead < 0x20 || lead == 0x7F { return false }
                continue
            }
            let count: Int
            var second: ClosedRange<UInt8> = 0x80...0xBF
            switch lead {
            case 0xC2:
                (count, second) = (1, 0xA0...0xBF)
            case 0xC3...0xDF: count = 1
            case 0xE0: (count, second) = (2, 0xA0...0xBF)
            case 0xED: (count, second) = (2, 0x80...0x9F)
            case 0xE1...0xEF: count = 2
            case 0xF0: (count, second) = (3, 0x90...0xBF)
            case 0xF1...0xF3: count = 3
            case 0xF4: (count, second) = (3, 0x80...0x8F)
            default: return false
            }
            guard offset + count <= byteCount, second.contains(self[offset]) else { return false }
            for position in offset + 1..<max(offset + count, offset + 1) {
                guard self[position] & 0xC0 == 0x80 else { return false }
            }
            offset += count
        }
        return true
    }
}
