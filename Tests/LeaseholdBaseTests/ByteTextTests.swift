import LeaseholdBase
import TestSupport
import XCTest

/// The operations on bytes agree with those of the standard library that they replace.
final class ByteTextTests: XCTestCase {
    /// All sequences of up to a number of bytes from an alphabet.
    private func sequences(of alphabet: [UInt8], upTo length: Int) -> [[UInt8]] {
        length == 0
            ? [[]] : [[]] + sequences(of: alphabet, upTo: length - 1).flatMap { rest in alphabet.map { [$0] + rest } }
    }

    func testOnlyValidUTF8BecomesText() {
        let alphabet: [UInt8] = [0x00, 0x80, 0xA0, 0xBD, 0xBF, 0xC0, 0xED, 0xEF, 0xF0]
        let different = sequences(of: alphabet, upTo: 4).filter { bytes in
            String(validating: bytes.span.bytes) != String(validating: bytes, as: UTF8.self)
        }
        assertEmpty(different)
    }

    func testSplittingKeepsTheLimit() {
        forEachCase([0, 1, 2, Int.max], [false, true]) { maxSplits, omitsEmpty in
            for bytes in sequences(of: Array("a/".utf8), upTo: 6) {
                let parts = String(decoding: bytes, as: UTF8.self)
                    .split(at: "/", maxSplits: maxSplits, omittingEmptySubsequences: omitsEmpty)
                let expected = bytes.split(separator: 0x2F, maxSplits: maxSplits, omittingEmptySubsequences: omitsEmpty)
                XCTAssertEqual(parts.map { $0.utf8.map { $0 } }, expected.map { [UInt8]($0) })
            }
        }
    }

    func testNumbersHaveAllTheirDigits() {
        let cases: [UInt64] = [0, 9, 10, 99, 100, 1_234_567_890, UInt64.max]
        forEachCase(cases) { value in
            var bytes: [UInt8] = []
            bytes.append(decimal: value)
            XCTAssertEqual(bytes, Array(String(value).utf8))
            XCTAssertEqual(UInt64(hexadecimal(value), radix: 16), value)
            XCTAssertEqual(UInt64(hexadecimal(value, digits: 2), radix: 16), value & 0xFF)
        }
    }
}
