import LeaseholdBase
import XCTest

final class CRC32CTests: XCTestCase {
    func testChecksumsMatchTheRFC() {
        XCTAssertEqual(CRC32C.checksum([UInt8](repeating: 0, count: 32)), 0x8A91_36AA)
        XCTAssertEqual(CRC32C.checksum([UInt8](repeating: 0xFF, count: 32)), 0x62A8_AB43)
        XCTAssertEqual(CRC32C.checksum([UInt8](0..<32)), 0x46DD_794E)
        XCTAssertEqual(CRC32C.checksum(Array("123456789".utf8)), 0xE306_9283)
    }

    func testChecksumsCanBeContinued() {
        let bytes = [UInt8](0..<100)
        for cut in 0...100 {
            let first = CRC32C.checksum(Array(bytes[..<cut]))
            let rest = Array(bytes[cut...])
            XCTAssertEqual(CRC32C.checksum(rest.span.bytes, from: first), CRC32C.checksum(bytes))
        }
    }

    func testTablesAndInstructionAgree() {
        var random = RandomSource(seed: 1)
        for length in 0..<200 {
            let bytes = (0..<length).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            let previous = UInt32(truncatingIfNeeded: random.next())
            let byTable = CRC32C.checksumByTable(bytes.span.bytes, from: previous)
            XCTAssertEqual(CRC32C.checksum(bytes.span.bytes, from: previous), byTable)
        }
    }
}
