import LeaseholdBase
import Testing

@testable import LeaseholdSystem

@Suite struct CredentialFileTests {
    @Test func fileIsReadAgainForEachConnection() throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/credential"
        func write(_ text: String) throws { try FileSystem.writeAll(Array(text.utf8), to: path) }
        #expect(throws: TLSError.self) { _ = try CredentialFile(path) }
        try write("\u{FEFF}leasehold_first\r\n")
        var credential = try CredentialFile(path)
        #expect(credential.nextConnection(timeout: .seconds(600)) == Array("leasehold_first".utf8))
        try write("leasehold_second")
        #expect(credential.nextConnection(timeout: .seconds(600)) == Array("leasehold_second".utf8))
        // The file may be in the middle of a change.
        for text in ["", "\n", "two words", String(repeating: "a", count: 4_097)] {
            try write(text)
            #expect(credential.nextConnection(timeout: .seconds(600)) == Array("leasehold_second".utf8))
            #expect(throws: TLSError.self) { _ = try CredentialFile(path) }
        }
    }

    /// The example in FIPS 180-2.
    @Test func hashIsSHA256() throws {
        var bytes: [UInt8] = []
        try CredentialHash(of: Array("abc".utf8).span.bytes).encode(into: &bytes)
        let digits = bytes.map { String($0, radix: 16) }.map { $0.count < 2 ? "0" + $0 : $0 }.joined()
        #expect(digits == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
    }
}
