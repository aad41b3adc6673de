/// A claim ID and its token are the same number unless the claim has waited. A script that confuses them would only fail
/// under contention. So their texts differ, and each parser refuses the other.
extension ClaimID {
    /// `c` and the raw value in decimal, such as `c173`.
    public var description: String {
        let digits = decimalDigitCount(rawValue)
        return String(maxBytes: 1 + digits) { text in
            text.append(UInt8(ascii: "c"))
            text.append(decimal: rawValue, digits: digits)
        }
    }

    package init?(parsing text: String) {
        var bytes = text.utf8.makeIterator()
        guard bytes.next() == UInt8(ascii: "c"), let number = parsePositiveNumber(&bytes) else { return nil }
        self.init(number)
    }

    /// Explains why a text is no claim ID. The message follows the name of a flag or parameter.
    package static func explainInvalid(_ text: String) -> String {
        FencingToken(parsing: text) == nil
            ? "takes a claim ID such as c173, not '\(text)'"
            : "takes a claim ID such as c173, but \(text) is a fencing token; use the field 'claim' of the lease"
    }
}

extension FencingToken {
    package init?(parsing text: String) {
        var bytes = text.utf8.makeIterator()
        guard let number = parsePositiveNumber(&bytes) else { return nil }
        self.init(number)
    }

    /// Explains why a text is no token. The message follows the name of a flag or parameter.
    package static func explainInvalid(_ text: String) -> String {
        ClaimID(parsing: text) == nil
            ? "takes a fencing token such as 173, not '\(text)'"
            : "takes a fencing token such as 173, but \(text) is a claim ID; use the field 'token' of the lease"
    }
}

extension JSON {
    package static func claim(_ id: ClaimID) -> JSON { .digits(id.rawValue, prefix: UInt8(ascii: "c")) }
}

/// Reads all remaining bytes as decimal digits, without a leading zero.
private func parsePositiveNumber(_ bytes: inout String.UTF8View.Iterator) -> UInt64? {
    var number: UInt64 = 0
    while let byte = bytes.next() {
        let digit = UInt64(byte &- UInt8(ascii: "0"))
        guard digit < 10, digit > 0 || number > 0, number <= (UInt64.max - digit) / 10 else { return nil }
        number = number * 10 + digit
    }
    return number > 0 ? number : nil
}
