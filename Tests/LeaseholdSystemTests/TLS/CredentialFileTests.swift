import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

final class CredentialFileTests: XCTestCase {
    func testFileIsReadAgainForEachConnection() throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/credential"
        func write(_ text: String) throws { try FileSystem.writeAll(Array(text.utf8), to: path) }
        let first = "leasehold_" + String(repeating: "1", count: 43)
        let second = "leasehold_" + String(repeating: "2", count: 43)
        assertThrows(TLSError.self) { _ = try CredentialFile(path) }
        try write("\u{FEFF}\(first)\r\n")
        var credential = try CredentialFile(path)
        XCTAssertEqual(credential.nextConnection(timeout: .seconds(600)), Array(first.utf8))
        try write(second)
        XCTAssertEqual(credential.nextConnection(timeout: .seconds(600)), Array(second.utf8))
        // The file may be in the middle of a change.
        for text in ["", "\n", "two words", "lease", String(first.dropLast()), String(repeating: "a", count: 4_097)] {
            try write(text)
            XCTAssertEqual(credential.nextConnection(timeout: .seconds(600)), Array(second.utf8))
            assertThrows(TLSError.self) { _ = try CredentialFile(path) }
        }
    }

    /// The example in FIPS 180-2.
    func testHashIsSHA256() throws {
        var bytes: [UInt8] = []
        try CredentialHash(of: Array("abc".utf8).span.bytes).encode(into: &bytes)
        let digits = bytes.map { String($0, radix: 16) }.map { $0.count < 2 ? "0" + $0 : $0 }.joined()
        XCTAssertEqual(digits, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
    }
}
