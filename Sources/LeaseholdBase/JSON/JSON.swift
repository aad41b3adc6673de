/// A JSON value. Objects keep the order of their keys.
package indirect enum JSON: Sendable {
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
    package static func number(_ value: some BinaryInteger) -> JSON { .integer(Int128(Int64(clamping: value))) }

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
        let (comma, colon) = isCompact ? (",", ":") : (", ", ": ")
        switch self {
        case .null: text += "null"
        case .bool(let value): text += value ? "true" : "false"
        case .integer(let value): text += Int64(exactly: value).map { String($0) } ?? String(value)
        case .thousandths(let value): text += Self.decimal(value)
        case .string(let value): Self.writeString(value, to: &text)
        case .array(let values):
            text += "["
            for (index, value) in values.enumerated() {
                if index > 0 { text += comma }
                value.write(to: &text, isCompact: isCompact)
            }
            text += "]"
        case .object(let members):
            text += "{"
            for (index, member) in members.enumerated() {
                if index > 0 { text += comma }
                Self.writeString(member.key, to: &text)
                text += colon
                member.value.write(to: &text, isCompact: isCompact)
            }
            text += "}"
        }
    }

    /// Formats thousandths with at least one decimal place: `1.5` for 1500.
    private static func decimal(_ thousandths: Int64) -> String {
        let magnitude = thousandths.magnitude
        var decimals = String(magnitude % 1000 + 1000).dropFirst()
        while decimals.count > 1, decimals.hasSuffix("0") { decimals = decimals.dropLast() }
        return (thousandths < 0 ? "-" : "") + "\(magnitude / 1000).\(decimals)"
    }

    private static func writeString(_ value: String, to text: inout String) {
        text += "\""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\"": text += "\\\""
            case "\\": text += "\\\\"
            case "\n": text += "\\n"
            case "\r": text += "\\r"
            case "\t": text += "\\t"
            default:
                if scalar.value < 0x20 || scalar.value == 0x7F {
                    let digits = String(scalar.value, radix: 16)
                    text += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
                } else {
                    text.unicodeScalars.append(scalar)
                }
            }
        }
        text += "\""
    }
}

extension JSON {
    /// The value of a key of an object. Nil if this is no object, or if the key is missing or null.
    package subscript(key: String) -> JSON? {
        guard case .object(let members) = self, let value = members.first(where: { $0.key == key })?.value else {
            return nil
        }
        if case .null = value { return nil }
        return value
    }

    /// The text of a string. Nil for other values.
    package var stringValue: String? { if case .string(let text) = self { text } else { nil } }

    /// An object with the members that have a value.
    package static func object(omittingNil members: [(key: String, value: JSON?)]) -> JSON {
        .object(members.compactMap { member in member.value.map { (member.key, $0) } })
    }

    /// This value with a JSON merge patch applied (RFC 7386).
    package func merging(_ patch: JSON) -> JSON {
        guard case .object(let changes) = patch else { return patch }
        var members: [Member] = if case .object(let members) = self { members } else { [] }
        // Never iterated.
        var positions = Dictionary(members.enumerated().map { ($1.key, $0) }) { first, _ in first }
        for (key, change) in changes {
            if positions[key] == nil {
                positions[key] = members.count
                members.append((key, .null))
            }
            if let position = positions[key] { members[position].value = members[position].value.merging(change) }
        }
        return .object(members.filter { if case .null = $0.value { false } else { true } })
    }
}
