/// A JSON value. Objects keep the order of their keys.
package enum JSON: Sendable {
    /// A member of an object.
    package typealias Member = (key: String, value: JSON)

    case null
    case bool(Bool)
    /// An integer. 128 bits cover both signed and unsigned 64-bit numbers.
    case integer(Int128)
    /// A number with three decimal places, in thousandths. The parser does not produce it.
    case thousandths(Int64)
    case string(String)
    /// A string of a decimal number, perhaps after a letter. It needs no allocation. The parser does not produce it.
    case digits(UInt64, prefix: UInt8? = nil)
    case array([JSON])
    case object([Member])
    /// A value that writes itself, so that a long list needs no tree. The parser does not produce it, and it has no members
    /// to look up.
    case written(@Sendable (inout JSONWriter) -> Void)

    /// A 64-bit number as a string, because many JSON readers lose digits of large numbers.
    package static func decimalString(_ value: UInt64) -> JSON { .digits(value) }

    /// An integer, clamped to the range of `Int64`, which most JSON readers support.
    @specialized(where Value == Int) @specialized(where Value == Int64) @specialized(where Value == UInt64)
    @specialized(where Value == UInt32)
    package static func number<Value: BinaryInteger>(_ value: Value) -> JSON {
        .integer(Int128(Int64(clamping: value)))
    }

    /// The value, or null.
    package static func nullable(_ value: JSON?) -> JSON { value ?? .null }

    /// The JSON text on one line, with a space after each comma and colon.
    package var text: String {
        var text = ""
        write(to: &text)
        return text
    }

    /// Appends the JSON text on one line.
    /// - Parameter isCompact: Leaves out the spaces, for large files.
    package func write(to text: inout String, isCompact: Bool = false) {
        var bytes: [UInt8] = []
        write(to: &bytes, isCompact: isCompact)
        text += String(decoding: bytes, as: UTF8.self)
    }

    /// Appends the JSON text on one line, in UTF-8.
    package func write(to bytes: inout [UInt8], isCompact: Bool = false) {
        var writer = JSONWriter(appendingTo: exchange(&bytes, with: []), isCompact: isCompact)
        writer.value(self)
        swap(&bytes, &writer.bytes)
    }
}

extension JSON {
    /// The value of a key of an object. Nil if this is no object, or if the key is missing or null.
    package subscript(key: String) -> JSON? {
        guard case .object(let members) = self, let index = members.indices.first(where: { members[$0].key == key })
        else { return nil }
        if case .null = members[index].value { return nil }
        return members[index].value
    }

    /// The text of a string. Nil for other values.
    package var stringValue: String? {
        switch self {
        case .string(let text): text
        case .digits(let value, let prefix): (prefix.map { String(Unicode.Scalar($0)) } ?? "") + String(value)
        default: nil
        }
    }

    /// An object with the members that have a value.
    package static func object(omittingNil members: [(key: String, value: JSON?)]) -> JSON {
        var present: [Member] = []
        present.reserveCapacity(members.count)
        for case (let key, let value?) in members { present.append((key, value)) }
        return .object(present)
    }

    /// This value with a JSON merge patch applied (RFC 7386).
    package func merging(_ patch: JSON) -> JSON {
        guard case .object(let changes) = patch else { return patch }
        var members: [Member] = if case .object(let members) = self { members } else { [] }
        // A patch has no duplicate keys, so only the original members are looked up. Never iterated.
        let positions = Dictionary(members.enumerated().map { (Array($1.key.utf8), $0) }) { first, _ in first }
        for (key, change) in changes {
            if let position = positions[text: key] {
                members[position].value = members[position].value.merging(change)
            } else {
                members.append((key, JSON.null.merging(change)))
            }
        }
        return .object(members.filter { if case .null = $0.value { false } else { true } })
    }
}
