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

extension [UInt8] {
    /// Appends UTF-8 text as a JSON string. Escapes all controls, because people read JSON in terminals.
    package mutating func append(jsonString text: RawSpan) {
        append(UInt8(ascii: "\""))
        var (copied, offset) = (0, 0)
        while offset < text.byteCount {
            guard let (value, length) = text.scalarToEscape(at: offset) else {
                offset += 1
                continue
            }
            if copied < offset { append(bytes: text.extracting(copied..<offset)) }
            append(jsonEscape: value)
            offset += length
            copied = offset
        }
        append(bytes: text.extracting(copied..<text.byteCount))
        append(UInt8(ascii: "\""))
    }

    /// Appends a text as a JSON string.
    package mutating func append(jsonString text: String) {
        let bytes = text.utf8
        unsafe append(jsonString: bytes.span.bytes)
    }

    private mutating func append(jsonEscape scalar: Unicode.Scalar) {
        append(UInt8(ascii: "\\"))
        switch scalar {
        case "\"", "\\": append(UInt8(ascii: scalar))
        case "\n": append(UInt8(ascii: "n"))
        case "\r": append(UInt8(ascii: "r"))
        case "\t": append(UInt8(ascii: "t"))
        default:
            append(UInt8(ascii: "u"))
            for shift in stride(from: 12, through: 0, by: -4) {
                let digit = UInt8(scalar.value >> UInt32(shift) & 0xF)
                append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
            }
        }
    }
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
    package var displayWidth: Int { count }
}
