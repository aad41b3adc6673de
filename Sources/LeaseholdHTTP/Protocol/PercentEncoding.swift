internal import LeaseholdBase

/// Decodes a part of a target. Nil if an escape sequence is invalid, or if the result is not UTF-8.
/// - Parameter isQuery: Whether a plus sign means a space, as browsers encode forms.
package func percentDecode(_ text: ArraySlice<UInt8>, isQuery: Bool = false) -> String? {
    guard text.contains(where: { $0 == UInt8(ascii: "%") || $0 == UInt8(ascii: "+") }) else {
        return unsafe String(validating: text.span.bytes)
    }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(text.count)
    var position = text.startIndex
    while position < text.endIndex {
        let byte = text[position]
        position += 1
        if byte == UInt8(ascii: "%") {
            guard position + 2 <= text.endIndex, let high = hexadecimalDigit(text[position]),
                let low = hexadecimalDigit(text[position + 1])
            else { return nil }
            bytes.append(high << 4 | low)
            position += 2
        } else {
            bytes.append(isQuery && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
        }
    }
    return unsafe String(validating: bytes.span.bytes)
}

/// Splits a query into names and values. Nil if a part cannot be decoded, or if there are too many.
package func parseQuery(_ query: ArraySlice<UInt8>) -> [(name: String, value: String)]? {
    var pairs: [(name: String, value: String)] = []
    for pair in query.split(separator: UInt8(ascii: "&"), maxSplits: HTTPLimits.parameters) {
        guard pairs.count < HTTPLimits.parameters else { return nil }
        let name = pair.prefix { $0 != UInt8(ascii: "=") }
        guard let decodedName = percentDecode(name, isQuery: true),
            let value = percentDecode(pair.dropFirst(name.count + 1), isQuery: true)
        else { return nil }
        pairs.append((decodedName, value))
    }
    return pairs
}
