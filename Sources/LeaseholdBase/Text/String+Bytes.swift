// Text from outside is bytes.
//
// The standard library normalizes a `String` to compare it, and groups its scalars into characters to split it. Two
// different lease names can then be equal, CR LF is no line feed, and a run of combining marks takes quadratic time.
//
// The declarations here shadow those of the standard library in every file of this package that imports this module,
// also in synthesized conformances to `Equatable`. Applications never see them. Generic code does not use them either,
// so the keys of sets and dictionaries are `[UInt8]`. `TextTests` finds every call of the standard library's versions.
//
// All operations take linear time, unless they say otherwise.

extension String {
    /// Whether two texts have the same bytes.
    @inlinable package static func == (left: String, right: String) -> Bool {
        left.utf8.count == right.utf8.count && left.hasPrefix(right)
    }

    /// Whether two texts have different bytes.
    @inlinable package static func != (left: String, right: String) -> Bool { !(left == right) }

    /// Matches the cases of a `switch` by their bytes.
    @inlinable package static func ~= (pattern: String, text: String) -> Bool { pattern == text }

    /// Orders texts by their bytes.
    package static func < (left: String, right: String) -> Bool {
        let common = left.commonPrefixCount(with: right)
        guard common < left.utf8.count, common < right.utf8.count else { return common < right.utf8.count }
        return left.utf8.span[common] < right.utf8.span[common]
    }

    private func commonPrefixCount(with other: String) -> Int {
        let (left, right) = (utf8, other.utf8)
        let leftBytes = left.span
        let rightBytes = right.span
        let limit = Swift.min(leftBytes.count, rightBytes.count)
        var count = 0
        while count < limit, leftBytes[count] == rightBytes[count] { count += 1 }
        return count
    }

    /// Whether the text begins with the bytes of another one.
    @usableFromInline package func hasPrefix(_ prefix: String) -> Bool { withBytes { $0.hasPrefix(text: prefix) } }

    /// Whether the text ends with the bytes of another one.
    package func hasSuffix(_ suffix: String) -> Bool {
        withBytes { $0.extracting(last: suffix.utf8.count).equals(text: suffix) }
    }

    /// Whether the text contains the bytes of another one.
    /// - Complexity: O(n × m), so the part must be a constant.
    package func contains(_ part: String) -> Bool {
        guard let first = part.utf8.first else { return true }
        return withBytes { bytes in
            var start = 0
            while let offset = bytes.firstOffset(from: start, where: { $0 == first }) {
                if bytes.extracting(droppingFirst: offset).hasPrefix(text: part) { return true }
                start = offset + 1
            }
            return false
        }
    }

    /// The text after a prefix. Nil if it has another beginning.
    package func removingPrefix(_ prefix: String) -> String? {
        hasPrefix(prefix) ? String(decoding: utf8.dropFirst(prefix.utf8.count), as: UTF8.self) : nil
    }

    /// The text before a suffix. Nil if it has another end.
    package func removingSuffix(_ suffix: String) -> String? {
        hasSuffix(suffix) ? String(decoding: utf8.dropLast(suffix.utf8.count), as: UTF8.self) : nil
    }

    /// The parts between the occurrences of an ASCII character.
    package func split(
        at separator: Unicode.Scalar, maxSplits: Int = .max, omittingEmptySubsequences: Bool = true
    ) -> [String] {
        let separator = UInt8(ascii: separator)
        return withBytes { bytes in
            var (parts, start): ([String], Int) = ([], 0)
            parts.reserveCapacity(8)
            while start <= bytes.byteCount {
                let next = parts.count < maxSplits ? bytes.firstOffset(from: start) { $0 == separator } : nil
                let end = next ?? bytes.byteCount
                if end > start || !omittingEmptySubsequences {
                    parts.append(String(bytes: bytes.extracting(start..<end)))
                }
                start = end + 1
            }
            return parts
        }
    }

    /// The text before the first occurrence of an ASCII character, or all of it.
    package func prefix(before separator: Unicode.Scalar) -> String {
        let separator = UInt8(ascii: separator)
        return withBytes { bytes in
            guard let end = bytes.firstOffset(where: { $0 == separator }) else { return self }
            return String(bytes: bytes.extracting(first: end))
        }
    }

    /// The texts on both sides of the last occurrence of an ASCII character. Nil if there is none.
    package func split(atLast separator: Unicode.Scalar) -> (before: String, after: String)? {
        guard let index = utf8.lastIndex(of: UInt8(ascii: separator)) else { return nil }
        return (
            String(decoding: utf8[..<index], as: UTF8.self), String(decoding: utf8[index...].dropFirst(), as: UTF8.self)
        )
    }

    /// The text with a replacement for each occurrence of an ASCII character.
    package func replacingEach(_ character: Unicode.Scalar, with replacement: String) -> String {
        split(at: character, omittingEmptySubsequences: false).joined(separator: replacement)
    }

    /// The text with its ASCII letters in lower case.
    package var asciiLowercased: String {
        withBytes { bytes in
            if bytes.allSatisfy({ $0 == $0.asciiLowercased }) { return self }
            return String(maxBytes: bytes.byteCount) { text in
                for offset in bytes.byteOffsets { text.append(bytes[offset].asciiLowercased) }
            }
        }
    }

    /// Whether the text consists of ASCII letters, digits and some other ASCII characters.
    package func isAlphanumeric(or others: String) -> Bool {
        withBytes { $0.allSatisfy { byte in byte.isAlphanumeric || others.utf8.contains(byte) } }
    }

    /// A host name as it is compared: in lower case, and without the last dot of a fully qualified name.
    package var canonicalHostName: String { (removingSuffix(".") ?? self).asciiLowercased }

    /// The lines of a file, without a byte order mark. A line ends with LF, CR LF or CR.
    package var fileLines: [String] {
        (removingPrefix("\u{FEFF}") ?? self).split(at: "\n", omittingEmptySubsequences: false).flatMap { line in
            (line.removingSuffix("\r") ?? line).split(at: "\r", omittingEmptySubsequences: false)
        }
    }
}

extension UInt8 {
    /// The byte, or its lower case if it is an ASCII letter.
    @inlinable package var asciiLowercased: UInt8 {
        (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(self) ? self | 0x20 : self
    }

    /// Whether the byte is an ASCII digit.
    @inlinable package var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }

    /// Whether the byte is an ASCII letter or digit.
    @inlinable package var isAlphanumeric: Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(asciiLowercased) || isDigit
    }
}

extension String? {
    /// Whether both are nil, or have the same bytes.
    package static func == (left: String?, right: String?) -> Bool {
        switch (left, right) {
        case (let left?, let right?): left == right
        case (.none, .none): true
        default: false
        }
    }

    /// Whether only one is nil, or they have different bytes.
    package static func != (left: String?, right: String?) -> Bool { !(left == right) }

    /// Whether there is a text with the same bytes. With a literal, the compiler would otherwise choose the generic version.
    package static func == (left: String?, right: String) -> Bool { left.map { $0 == right } ?? false }

    /// Whether there is no text, or one with different bytes.
    package static func != (left: String?, right: String) -> Bool { !(left == right) }
}

extension [String] {
    /// Whether two lists have texts with the same bytes.
    package static func == (left: [String], right: [String]) -> Bool { left.elementsEqual(right) { $0 == $1 } }

    /// Whether two lists differ in their number of texts, or in a byte.
    package static func != (left: [String], right: [String]) -> Bool { !(left == right) }
}

extension Collection<String> {
    /// Whether a text has the same bytes.
    @inlinable package func contains(_ text: String) -> Bool { contains { $0 == text } }

    /// The index of the first text with the same bytes.
    package func firstIndex(of text: String) -> Index? { firstIndex { $0 == text } }

    /// Whether the first texts have the same bytes as these.
    @inlinable package func starts(with texts: [String]) -> Bool { starts(with: texts) { $0 == $1 } }

    /// The texts in the order of their bytes.
    /// - Complexity: O(n log n) comparisons.
    package func sorted() -> [String] { sorted { $0 < $1 } }
}

extension Dictionary where Key == [UInt8] {
    /// The value for the bytes of a text.
    package subscript(text text: String) -> Value? {
        get { self[Array(text.utf8)] }
        set { self[Array(text.utf8)] = newValue }
    }
}

extension [String]? {
    /// Whether both are nil, or have texts with the same bytes.
    package static func == (left: [String]?, right: [String]?) -> Bool {
        guard let left, let right else { return left?.count == right?.count }
        return left == right
    }
}
