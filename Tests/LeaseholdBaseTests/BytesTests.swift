import LeaseholdBase
import TestSupport
import XCTest

final class BytesTests: XCTestCase {
    func testWrittenFieldsAreReadBack() throws {
        var bytes: [UInt8] = []
        bytes.append(7)
        bytes.append(uint16: 0xBEEF)
        bytes.append(uint32: 0xDEAD_BEEF)
        bytes.append(uint64: .max - 1)
        let text: [UInt8] = Array("text".utf8)
        bytes.append(bytes: text.span.bytes)
        var reader = ByteReader(bytes.span.bytes)
        let byte = try reader.byte()
        let short = try reader.uint16()
        let word = try reader.uint32()
        let long = try reader.uint64()
        let slice = try reader.slice(4)
        try reader.expectEnd()
        let sliceCount = slice.byteCount
        XCTAssertEqual(byte, 7)
        XCTAssertEqual(short, 0xBEEF)
        XCTAssertEqual(word, 0xDEAD_BEEF)
        XCTAssertEqual(long, .max - 1)
        XCTAssertEqual(sliceCount, 4)
    }

    func testTruncatedInputThrowsAndKeepsTheOffset() throws {
        let bytes: [UInt8] = [1, 2, 3]
        var reader = ByteReader(bytes.span.bytes)
        do {
            _ = try reader.uint32()
            XCTFail("four bytes were read from three")
        } catch {
            XCTAssertEqual(error, .truncated)
        }
        let remaining = reader.remaining
        XCTAssertEqual(remaining, 3)
        do {
            _ = try reader.slice(-1)
            XCTFail("a negative count was read")
        } catch {
            XCTAssertEqual(error, .truncated)
        }
    }

    func testOverwritingChangesOnlyItsField() {
        var bytes = [UInt8](repeating: 9, count: 13)
        bytes.overwrite(uint32: 0, at: 0)
        bytes.overwrite(uint64: 0, at: 4)
        XCTAssertEqual(bytes, [UInt8](repeating: 0, count: 12) + [9])
    }

    func testTailIsTheLittleEndianNumberOfTheLastBytes() {
        forEachCase(0..<17) { length in
            let bytes = (0..<length).map { UInt8(0xA1 + $0) }
            for offset in max(length - 7, 0)...length {
                let tail = bytes.span.bytes.tail(from: offset)
                let expected: UInt64 = bytes[offset...].reversed().reduce(0) { $0 << 8 | UInt64($1) }
                XCTAssertEqual(tail, expected)
            }
        }
    }
}
