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
    package static func == (left: String, right: String) -> Bool {
        left.utf8.count == right.utf8.count && left.commonPrefixCount(with: right) == left.utf8.count
    }

    /// Whether two texts have different bytes.
    package static func != (left: String, right: String) -> Bool { !(left == right) }

    /// Matches the cases of a `switch` by their bytes.
    package static func ~= (pattern: String, text: String) -> Bool { pattern == text }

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
    package func hasPrefix(_ prefix: String) -> Bool { commonPrefixCount(with: prefix) == prefix.utf8.count }

    /// Whether the text ends with the bytes of another one.
    package func hasSuffix(_ suffix: String) -> Bool { utf8.suffix(suffix.utf8.count).elementsEqual(suffix.utf8) }

    /// Whether the text contains the bytes of another one.
    /// - Complexity: O(n × m), so the part must be a constant.
    package func contains(_ part: String) -> Bool {
        part.isEmpty || utf8.indices.contains { utf8[$0...].starts(with: part.utf8) }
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
        Array(utf8)
            .split(
                separator: UInt8(ascii: separator), maxSplits: maxSplits,
                omittingEmptySubsequences: omittingEmptySubsequences
            )
            .map { String(decoding: $0, as: UTF8.self) }
    }

    /// The text before the first occurrence of an ASCII character, or all of it.
    package func prefix(before separator: Unicode.Scalar) -> String {
        String(decoding: utf8.prefix { $0 != UInt8(ascii: separator) }, as: UTF8.self)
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
    package var asciiLowercased: String { String(decoding: utf8.map(\.asciiLowercased), as: UTF8.self) }

    /// Whether the text consists of ASCII letters, digits and some other ASCII characters.
    package func isAlphanumeric(or others: String) -> Bool {
        utf8.allSatisfy { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte.asciiLowercased) || byte.isDigit
                || others.utf8.contains(byte)
        }
    }

    /// The lines of a file, without a byte order mark. A line ends with LF, CR LF or CR.
    package var fileLines: [String] {
        (removingPrefix("\u{FEFF}") ?? self).split(at: "\n", omittingEmptySubsequences: false).flatMap { line in
            (line.removingSuffix("\r") ?? line).split(at: "\r", omittingEmptySubsequences: false)
        }
    }
}

extension UInt8 {
    /// The byte, or its lower case if it is an ASCII letter.
    package var asciiLowercased: UInt8 { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(self) ? self | 0x20 : self }

    /// Whether the byte is an ASCII digit.
    package var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }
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
    package func contains(_ text: String) -> Bool { contains { $0 == text } }

    /// The index of the first text with the same bytes.
    package func firstIndex(of text: String) -> Index? { firstIndex { $0 == text } }

    /// Whether the first texts have the same bytes as these.
    package func starts(with texts: [String]) -> Bool { starts(with: texts) { $0 == $1 } }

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
