// Writes numbers as ASCII. String interpolation costs about 500 instructions for each number, and these ten a digit.

extension OutputSpan<UInt8> {
    /// Appends an ASCII character.
    @_lifetime(self: copy self)
    @inlinable package mutating func append(ascii character: Unicode.Scalar) { append(UInt8(ascii: character)) }

    /// Appends the last decimal digits of a number that is not negative, with leading zeros.
    @_lifetime(self: copy self)
    @inlinable package mutating func append(decimal value: some BinaryInteger, digits: Int) {
        append(repeating: 0, count: digits)
        var rest = UInt64(value)
        for index in (count - digits..<count).reversed() {
            self[index] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
    }

    /// Appends the last hexadecimal digits of a number, with leading zeros.
    /// - Parameter digits: From 1 to 16.
    @_lifetime(self: copy self)
    @inlinable package mutating func append(hexadecimal value: UInt64, digits: Int) {
        for position in (0..<digits).reversed() {
            let digit = UInt8(value &>> UInt64(truncatingIfNeeded: position &* 4) & 0xF)
            append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
        }
    }
}

extension [UInt8] {
    /// Appends a number in decimal digits.
    package mutating func append(decimal value: UInt64) {
        let digits = decimalDigitCount(value)
        append(addingCapacity: digits) { $0.append(decimal: value, digits: digits) }
    }
}

extension String {
    /// Creates a text from the UTF-8 that a closure writes.
    @inlinable package init(maxBytes: Int, writing write: (inout OutputSpan<UInt8>) -> Void) {
        unsafe self.init(unsafeUninitializedCapacity: maxBytes) { buffer in
            var output = unsafe OutputSpan(buffer: buffer, initializedCount: 0)
            write(&output)
            return unsafe output.finalize(for: buffer)
        }
    }
}

func decimalDigitCount(_ value: UInt64) -> Int {
    var (digits, rest) = (1, value)
    while rest >= 10 { (digits, rest) = (digits + 1, rest / 10) }
    return digits
}
