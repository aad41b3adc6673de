import Foundation
import Leasehold
import Testing

/// A token has the same text everywhere.
struct TokenTests {
    @Test(arguments: [0, 173, UInt64.max]) func tokenSurvivesTextAndJSON(number: UInt64) throws {
        let token = Lease.Token(rawValue: number)
        #expect(Lease.Token(token.description) == token)
        let json = try JSONEncoder().encode(["token": token])
        #expect(String(decoding: json, as: UTF8.self) == #"{"token":"\#(number)"}"#)
        #expect(try JSONDecoder().decode([String: Lease.Token].self, from: json) == ["token": token])
    }

    @Test(arguments: ["", "c173", "+1", "-0", "01", " 1", "1.0", "18446744073709551616"])
    func otherTextIsRefused(text: String) {
        #expect(Lease.Token(text) == nil)
        #expect(throws: DecodingError.self) {
            try JSONDecoder().decode([Lease.Token].self, from: Data("[\"\(text)\"]".utf8))
        }
    }
}
