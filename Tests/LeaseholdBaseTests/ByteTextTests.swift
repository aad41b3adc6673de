import LeaseholdBase
import Testing

/// The operations on bytes agree with those of the standard library that they replace.
struct ByteTextTests {
    /// All sequences of up to a number of bytes from an alphabet.
    private func sequences(of alphabet: [UInt8], upTo length: Int) -> [[UInt8]] {
        length == 0
            ? [[]] : [[]] + sequences(of: alphabet, upTo: length - 1).flatMap { rest in alphabet.map { [$0] + rest } }
    }

    @Test func onlyValidUTF8BecomesText() {
        let alphabet: [UInt8] = [0x00, 0x80, 0xA0, 0xBD, 0xBF, 0xC0, 0xED, 0xEF, 0xF0]
        let different = sequences(of: alphabet, upTo: 4).filter { bytes in
            String(validating: bytes.span.bytes) != String(validating: bytes, as: UTF8.self)
        }
        #expect(different.isEmpty)
    }

    @Test(arguments: [0, 1, 2, Int.max], [false, true])
    func splittingKeepsTheLimit(maxSplits: Int, omitsEmpty: Bool) {
        for bytes in sequences(of: Array("a/".utf8), upTo: 6) {
            let parts = String(decoding: bytes, as: UTF8.self)
                .split(at: "/", maxSplits: maxSplits, omittingEmptySubsequences: omitsEmpty)
            let expected = bytes.split(separator: 0x2F, maxSplits: maxSplits, omittingEmptySubsequences: omitsEmpty)
            #expect(parts.map { $0.utf8.map { $0 } } == expected.map { [UInt8]($0) })
        }
    }

    @Test(arguments: [0, 9, 10, 99, 100, 1_234_567_890, UInt64.max])
    func numbersHaveAllTheirDigits(value: UInt64) {
        var bytes: [UInt8] = []
        bytes.append(decimal: value)
        #expect(bytes == Array(String(value).utf8))
        #expect(UInt64(hexadecimal(value), radix: 16) == value)
        #expect(UInt64(hexadecimal(value, digits: 2), radix: 16) == value & 0xFF)
    }
}
