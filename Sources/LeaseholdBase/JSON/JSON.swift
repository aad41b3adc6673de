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
    case array([JSON])
    case object([Member])

    /// A 64-bit number as a string, because many JSON readers lose digits of large numbers.
    package static func decimalString(_ value: UInt64) -> JSON { .string(String(value)) }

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
        func append(separator: Unicode.Scalar) {
            bytes.append(UInt8(ascii: separator))
            if !isCompact { bytes.append(UInt8(ascii: " ")) }
        }
        switch self {
        case .null: bytes.append(text: "null")
        case .bool(let value): bytes.append(text: value ? "true" : "false")
        case .integer(let value):
            if let value = UInt64(exactly: value) {
                bytes.append(decimal: value)
            } else {
                bytes.append(text: String(value))
            }
        case .thousandths(let value): bytes.append(text: Self.decimal(value))
        case .string(let value): bytes.append(jsonString: value)
        case .array(let values):
            bytes.append(UInt8(ascii: "["))
            for (index, value) in values.enumerated() {
                if index > 0 { append(separator: ",") }
                value.write(to: &bytes, isCompact: isCompact)
            }
            bytes.append(UInt8(ascii: "]"))
        case .object(let members):
            bytes.append(UInt8(ascii: "{"))
            for (index, member) in members.enumerated() {
                if index > 0 { append(separator: ",") }
                bytes.append(jsonString: member.key)
                append(separator: ":")
                member.value.write(to: &bytes, isCompact: isCompact)
            }
            bytes.append(UInt8(ascii: "}"))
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

extension JSON {
    /// The value of a key of an object. Nil if this is no object, or if the key is missing or null.
    package subscript(key: String) -> JSON? {
        guard case .object(let members) = self, let index = members.indices.first(where: { members[$0].key == key })
        else { return nil }
        if case .null = members[index].value { return nil }
        return members[index].value
    }

    /// The text of a string. Nil for other values.
    package var stringValue: String? { if case .string(let text) = self { text } else { nil } }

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
