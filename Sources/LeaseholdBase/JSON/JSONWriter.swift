/// Writes the text of a ``JSON`` value on one line, in UTF-8.
///
/// ```swift
/// let lease = JSON.written { json in
///     json.object { json in
///         json.member("name", .string(name))
///         json.key("holders")
///         json.array(holders) { holder, json in json.value(.string(holder)) }
///     }
/// }
/// ```
package struct JSONWriter: ~Copyable {
    var bytes: [UInt8]
    /// One byte for a comma or a colon, and a second one if a space follows it.
    private let separatorBytes: Int
    /// Whether the current array or object already has an element, so that the next one needs a comma.
    private var needsComma = false

    init(appendingTo bytes: consuming [UInt8], isCompact: Bool) {
        self.bytes = bytes
        separatorBytes = isCompact ? 1 : 2
    }

    /// Writes an object. The closure writes its members.
    package mutating func object(_ members: (inout JSONWriter) -> Void) {
        open("{")
        members(&self)
        close("}")
    }

    /// Writes an array. The closure writes one value for each element.
    @inlinable package mutating func array<Element>(_ elements: [Element], _ write: (Element, inout JSONWriter) -> Void)
    {
        open("[")
        for index in elements.indices { write(elements[index], &self) }
        close("]")
    }

    package mutating func member(_ key: StaticString, _ value: JSON) {
        self.key(key)
        self.value(value)
    }

    /// Begins a member. The key must need no escapes.
    package mutating func key(_ key: StaticString) {
        let (comma, colon, count) = (needsComma ? separatorBytes : 0, separatorBytes, key.utf8CodeUnitCount)
        bytes.append(addingCapacity: comma + count + 2 + colon) { text in
            text.append(separator: ",", byteCount: comma)
            text.append(ascii: "\"")
            unsafe text.withUnsafeMutableBufferPointer { buffer, end in
                unsafe buffer.baseAddress?.advanced(by: end).initialize(from: key.utf8Start, count: count)
                end += count
            }
            text.append(ascii: "\"")
            text.append(separator: ":", byteCount: colon)
        }
        needsComma = false
    }

    package mutating func value(_ value: JSON) {
        switch value {
        case .null: literal("null")
        case .bool(let value): literal(value ? "true" : "false")
        case .integer(let value):
            guard let value = UInt64(exactly: value) else { return literal(String(value)) }
            beginValue()
            bytes.append(decimal: value)
        case .thousandths(let value): literal(Self.decimal(value))
        case .string(let value):
            beginValue()
            bytes.append(jsonString: value)
        case .digits(let value, let prefix):
            beginValue()
            let digits = decimalDigitCount(value)
            bytes.append(addingCapacity: digits + 3) { text in
                text.append(ascii: "\"")
                if let prefix { text.append(prefix) }
                text.append(decimal: value, digits: digits)
                text.append(ascii: "\"")
            }
        case .array(let values): array(values) { $1.value($0) }
        case .object(let members): object { $0.write(members) }
        case .written(let write): write(&self)
        }
    }

    private mutating func write(_ members: [JSON.Member]) {
        for index in members.indices {
            beginValue()
            bytes.append(jsonString: members[index].key)
            append(separator: ":")
            needsComma = false
            value(members[index].value)
        }
    }

    // MARK: Punctuation

    @usableFromInline mutating func open(_ bracket: Unicode.Scalar) {
        beginValue()
        bytes.append(UInt8(ascii: bracket))
        needsComma = false
    }

    @usableFromInline mutating func close(_ bracket: Unicode.Scalar) {
        bytes.append(UInt8(ascii: bracket))
        needsComma = true
    }

    private mutating func literal(_ text: String) {
        beginValue()
        bytes.append(text: text)
    }

    private mutating func beginValue() {
        if needsComma { append(separator: ",") }
        needsComma = true
    }

    private mutating func append(separator: Unicode.Scalar) {
        bytes.append(addingCapacity: separatorBytes) { [separatorBytes] in
            $0.append(separator: separator, byteCount: separatorBytes)
        }
    }

    /// Formats thousandths with at least one decimal place: `1.5` for 1500.
    private static func decimal(_ thousandths: Int64) -> String {
        let magnitude = thousandths.magnitude
        var decimals = String(magnitude % 1000 + 1000).utf8.dropFirst()
        while decimals.count > 1, decimals.last == UInt8(ascii: "0") { decimals = decimals.dropLast() }
        return (thousandths < 0 ? "-" : "") + "\(magnitude / 1000)." + String(decoding: decimals, as: UTF8.self)
    }
}

extension OutputSpan<UInt8> {
    /// Appends nothing, the separator, or the separator and a space.
    @_lifetime(self: copy self)
    fileprivate mutating func append(separator: Unicode.Scalar, byteCount: Int) {
        if byteCount > 0 { append(ascii: separator) }
        if byteCount > 1 { append(ascii: " ") }
    }
}
