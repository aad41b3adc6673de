extension JSON {
    /// Why a text is not valid JSON, or not supported.
    package struct SyntaxError: Error, Hashable, Sendable, CustomStringConvertible {
        /// What is wrong.
        package let message: String
        /// The offset of the byte where parsing stopped.
        package let offset: Int

        /// The message with the position, counted from 1.
        package var description: String { "\(message) (byte \(offset + 1))" }
    }

    /// Parses the only value in a UTF-8 text. Numbers must be integers, values may be nested 8 deep, and an object may have 256 members.
    /// Objects with more than 16 members may have 1,024 together.
    package init(parsing bytes: ArraySlice<UInt8>) throws(SyntaxError) {
        var parser = unsafe Parser(bytes.span.bytes)
        self = try parser.parse()
    }
}

private struct Parser: ~Escapable {
    private let bytes: RawSpan
    private var position = 0
    /// The bytes of the current string, unless it is plain ASCII.
    private var content: [UInt8] = []
    private static let maxDepth = 8
    private static let maxMembers = 256
    /// The members of all objects whose keys have to be sorted.
    private static let maxSortedKeys = 1_024
    private var sortedKeyCount = 0
    /// A number below this has room for another digit.
    private static let integerLimit = Int128.max / 10
    /// Up to this number of keys, comparing each pair is faster than sorting them.
    private static let maxComparedKeys = 16
    /// In a text up to this length, each object begins with room for several members. A longer one would waste too much.
    private static let maxShortTextBytes = 4_096
    private static let words = [("null", JSON.null), ("true", .bool(true)), ("false", .bool(false))]

    @_lifetime(copy bytes)
    init(_ bytes: RawSpan) { self.bytes = bytes }

    mutating func parse() throws(JSON.SyntaxError) -> JSON {
        // RFC 8259, section 8.1, allows a parser to ignore a byte order mark.
        if peek() == 0xEF, bytes.hasPrefix(text: "\u{FEFF}") { position = 3 }
        let value = try parseValue(depth: 0)
        guard next == nil else { throw error("unexpected text after the value") }
        return value
    }

    private func error(_ message: String) -> JSON.SyntaxError {
        JSON.SyntaxError(message: message, offset: position)
    }

    private func peek() -> UInt8? { position < bytes.byteCount ? bytes[position] : nil }

    /// The next byte after white space.
    private var next: UInt8? {
        mutating get {
            while let byte = peek() {
                guard byte == 0x20 || byte == 0x09 || byte == 0x0A || byte == 0x0D else { return byte }
                position += 1
            }
            return nil
        }
    }

    /// Skips this character if it comes next.
    private mutating func consume(_ character: Unicode.Scalar) -> Bool {
        guard next == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    private mutating func expect(_ character: Unicode.Scalar) throws(JSON.SyntaxError) {
        guard consume(character) else { throw error("expected \(character)") }
    }

    private mutating func parseValue(depth: Int) throws(JSON.SyntaxError) -> JSON {
        guard depth < Self.maxDepth else { throw error("values are nested too deeply") }
        switch next {
        case UInt8(ascii: "{"): return .object(try parseObject(depth))
        case UInt8(ascii: "["): return .array(try parseArray(depth))
        case UInt8(ascii: "\""): return .string(try parseString())
        case UInt8(ascii: "-"), .some(UInt8(ascii: "0")...UInt8(ascii: "9")): return .integer(try parseInteger())
        case nil: throw error("the text ends early")
        default: return try parseWord()
        }
    }

    private mutating func parseWord() throws(JSON.SyntaxError) -> JSON {
        for (word, value) in Self.words where bytes.extracting(droppingFirst: position).hasPrefix(text: word) {
            position += word.utf8.count
            return value
        }
        throw error("expected a value")
    }

    private mutating func parseInteger() throws(JSON.SyntaxError) -> Int128 {
        let isNegative = consume("-")
        let start = position
        var number: Int128 = 0
        while let byte = peek(), byte.isDigit {
            guard number < Self.integerLimit else { throw error("invalid number") }
            number = number &* 10 &+ Int128(byte - UInt8(ascii: "0"))
            position += 1
        }
        guard position > start else { throw error("invalid number") }
        if peek() == UInt8(ascii: ".") || peek()?.asciiLowercased == UInt8(ascii: "e") {
            throw error("only integers are supported")
        }
        return isNegative ? -number : number
    }

    private mutating func parseString() throws(JSON.SyntaxError) -> String {
        position += 1
        if let end = bytes.firstOffset(from: position, where: { !$0.isPlainInJSON }), bytes[end] == UInt8(ascii: "\"") {
            defer { position = end + 1 }
            return String(bytes: bytes.extracting(position..<end))
        }
        content.removeAll(keepingCapacity: true)
        while let byte = peek() {
            switch byte {
            case UInt8(ascii: "\""):
                guard let text = unsafe String(validating: content.span.bytes) else {
                    throw error("a string is not valid UTF-8")
                }
                position += 1
                return text
            case UInt8(ascii: "\\"): content += try parseEscape().utf8
            case 0..<0x20: throw error("a string contains a control character")
            default:
                content.append(byte)
                position += 1
            }
        }
        throw error("a string does not end")
    }

    /// Parses an escape sequence, or two for a character outside the basic plane.
    private mutating func parseEscape() throws(JSON.SyntaxError) -> Unicode.Scalar {
        var (length, scalar): (Int, Unicode.Scalar?) = (2, nil)
        switch position + 1 < bytes.byteCount ? bytes[position + 1] : nil {
        case UInt8(ascii: "\""): scalar = "\""
        case UInt8(ascii: "\\"): scalar = "\\"
        case UInt8(ascii: "/"): scalar = "/"
        case UInt8(ascii: "b"): scalar = "\u{8}"
        case UInt8(ascii: "f"): scalar = "\u{C}"
        case UInt8(ascii: "n"): scalar = "\n"
        case UInt8(ascii: "r"): scalar = "\r"
        case UInt8(ascii: "t"): scalar = "\t"
        case UInt8(ascii: "u"):
            guard let unit = codeUnit(at: position) else { break }
            length = 6
            scalar = Unicode.Scalar(unit)
            if UTF16.isLeadSurrogate(unit), let next = codeUnit(at: position + 6), UTF16.isTrailSurrogate(next) {
                length = 12
                scalar = Unicode.Scalar(0x10000 + (UInt32(unit) - 0xD800) << 10 + (UInt32(next) - 0xDC00))
            }
        default: break
        }
        guard let scalar else { throw error("invalid escape sequence") }
        position += length
        return scalar
    }

    /// The code unit of an escape sequence such as `\u00e9` at an index. Nil if there is none.
    private func codeUnit(at start: Int) -> UInt16? {
        guard start + 6 <= bytes.byteCount, bytes[start] == UInt8(ascii: "\\"), bytes[start + 1] == UInt8(ascii: "u")
        else { return nil }
        var unit: UInt16 = 0
        for offset in start + 2..<start + 6 {
            guard let digit = hexadecimalDigit(bytes[offset]) else { return nil }
            unit = unit << 4 | UInt16(digit)
        }
        return unit
    }

    private mutating func parseArray(_ depth: Int) throws(JSON.SyntaxError) -> [JSON] {
        position += 1
        var values: [JSON] = []
        if consume("]") { return values }
        repeat { values.append(try parseValue(depth: depth + 1)) } while consume(",")
        try expect("]")
        return values
    }

    private mutating func parseObject(_ depth: Int) throws(JSON.SyntaxError) -> [JSON.Member] {
        position += 1
        var members: [JSON.Member] = []
        if consume("}") { return members }
        if bytes.byteCount <= Self.maxShortTextBytes { members.reserveCapacity(8) }
        repeat {
            guard next == UInt8(ascii: "\"") else { throw error("expected a key") }
            guard members.count < Self.maxMembers else {
                throw error("an object has more than \(Self.maxMembers) keys")
            }
            let key = try parseString()
            try expect(":")
            members.append((key, try parseValue(depth: depth + 1)))
        } while consume(",")
        if members.count > Self.maxComparedKeys { sortedKeyCount += members.count }
        guard sortedKeyCount <= Self.maxSortedKeys else { throw error("there are too many large objects") }
        if let key = Self.duplicateKey(in: members) { throw error("duplicate key \"\(key)\"") }
        try expect("}")
        return members
    }

    /// - Complexity: O(n log n) comparisons.
    private static func duplicateKey(in members: [JSON.Member]) -> String? {
        guard members.count > maxComparedKeys else {
            return members.indices.first { index in (0..<index).contains { members[$0].key == members[index].key } }
                .map { members[$0].key }
        }
        let keys = members.map(\.key).sorted()
        return keys.indices.dropFirst().first { keys[$0 - 1] == keys[$0] }.map { keys[$0] }
    }
}
