extension Unicode.Scalar {
    /// Whether the scalar can control a terminal, begin a line, or reorder the text around it: the C0 and C1 controls,
    /// the separators of lines and paragraphs, and the bidirectional controls.
    package var isDisplayControl: Bool {
        switch value {
        case 0..<0x20, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069: true
        default: false
        }
    }
}

/// Escapes the controls in a text for terminals and log lines, as in `\x1b` and `\u202e`. Names and values of clients can
/// contain them.
package func printable(_ text: String) -> String {
    if text.isPrintableASCII { return text }
    var safe = ""
    for scalar in text.unicodeScalars {
        if !scalar.isDisplayControl {
            safe.unicodeScalars.append(scalar)
        } else if scalar.value <= 0xFF {
            safe += "\\x" + hexadecimal(UInt64(scalar.value), digits: 2)
        } else {
            safe += "\\u" + hexadecimal(UInt64(scalar.value), digits: 4)
        }
    }
    return safe
}

/// Quotes text so that a shell reads it as one word.
package func shellQuoted(_ text: String) -> String {
    let isPlain = text.unicodeScalars.allSatisfy { scalar in
        scalar.isASCII
            && (scalar.properties.isAlphabetic || ("0"..."9").contains(scalar)
                || "/._-=:,@%+".unicodeScalars.contains(scalar))
    }
    if isPlain && !text.isEmpty { return text }
    return "'" + text.replacingEach("'", with: "'\\''") + "'"
}

extension [UInt8] {
    /// Appends UTF-8 text as a JSON string. Escapes all controls, because people read JSON in terminals.
    package mutating func append(jsonString text: RawSpan) {
        append(UInt8(ascii: "\""))
        var (copied, start) = (0, 0)
        while let offset = text.firstOffset(from: start, where: { !$0.isPlainInJSON }) {
            start = offset + 1
            guard let (value, length) = text.scalarToEscape(at: offset) else { continue }
            if copied < offset { append(bytes: text.extracting(copied..<offset)) }
            append(jsonEscape: value)
            (copied, start) = (offset + length, offset + length)
        }
        append(bytes: text.extracting(copied..<text.byteCount))
        append(UInt8(ascii: "\""))
    }

    /// Appends a text as a JSON string.
    package mutating func append(jsonString text: String) { text.withBytes { append(jsonString: $0) } }

    private mutating func append(jsonEscape scalar: Unicode.Scalar) {
        append(UInt8(ascii: "\\"))
        switch scalar {
        case "\"", "\\": append(UInt8(ascii: scalar))
        case "\n": append(UInt8(ascii: "n"))
        case "\r": append(UInt8(ascii: "r"))
        case "\t": append(UInt8(ascii: "t"))
        default:
            append(UInt8(ascii: "u"))
            append(addingCapacity: 4) { $0.append(hexadecimal: UInt64(scalar.value), digits: 4) }
        }
    }
}

extension UInt8 {
    /// Whether the byte is printable ASCII that stands for itself in a JSON string.
    var isPlainInJSON: Bool { (0x20..<0x7F).contains(self) && self != UInt8(ascii: "\"") && self != UInt8(ascii: "\\") }
}

extension RawSpan {
    /// The scalar that begins at an offset, with its length in bytes, if a JSON string needs an escape sequence for it.
    fileprivate func scalarToEscape(at offset: Int) -> (Unicode.Scalar, Int)? {
        let lead = self[offset]
        guard lead >= 0x80 else {
            let scalar = Unicode.Scalar(lead)
            return scalar == "\"" || scalar == "\\" || scalar.isDisplayControl ? (scalar, 1) : nil
        }
        // No control has four bytes.
        let length = lead < 0xE0 ? 2 : 3
        guard (0xC2...0xEF).contains(lead), offset + length <= byteCount else { return nil }
        var value = UInt32(lead & (length == 2 ? 0x1F : 0x0F))
        for next in offset + 1..<offset + length { value = value << 6 | UInt32(self[next] & 0x3F) }
        guard let scalar = Unicode.Scalar(value), scalar.isDisplayControl else { return nil }
        return (scalar, length)
    }
}

extension String {
    /// The number of columns in a terminal, if each character takes one. Characters are counted without normalization.
    package var displayWidth: Int { isPrintableASCII ? utf8.count : count }

    fileprivate var isPrintableASCII: Bool { withBytes { $0.allSatisfy { (0x20..<0x7F).contains($0) } } }
}
