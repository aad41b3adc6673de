import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import XCTest

final class ForwardedRequestTests: XCTestCase {
    private func frame(
        _ operation: RequestOperation, _ content: [UInt8], as identity: String = "", credential: UInt64 = 0
    ) throws -> [UInt8] {
        var frame: [UInt8] = []
        let fits = ForwardedRequest.encodeFrame(
            operation, body: content.span.bytes, as: Array(identity.utf8).span.bytes,
            credential: CredentialID(credential), correlation: CorrelationID(0x0102_0304_0506_0708),
            timeout: .milliseconds(1_500), into: &frame)
        XCTAssertTrue(fits)
        return try body(of: frame, .forwardedRequest)
    }

    func testForwardedRequestRoundTrips() throws {
        let received = try frame(.get, [5, 4, 3, 2, 1], as: "client/ü", credential: 77)
        let request = try ForwardedRequest(decoding: received.span.bytes)
        let (correlation, remaining, operation) = (request.correlation, request.timeout, request.operation)
        let credential = request.credential
        XCTAssertEqual(credential, CredentialID(77))
        let (identity, content) = (
            request.identity.withUnsafeBytes { Array($0) }, request.body.withUnsafeBytes { Array($0) }
        )
        XCTAssertEqual(correlation, CorrelationID(0x0102_0304_0506_0708))
        XCTAssertEqual(remaining, .milliseconds(1_500))
        XCTAssertEqual(operation, .get)
        XCTAssertEqual(identity, Array("client/ü".utf8))
        XCTAssertEqual(content, [5, 4, 3, 2, 1])
    }

    /// A later version may add optional fields.
    func testUnknownFieldsAreSkipped() throws {
        var received = try frame(.command, [9, 9])
        received.replaceSubrange(13..<32, with: [3, 97, 98, 99] + [UInt8](repeating: 0, count: 16) + [2, 0, 7, 7])
        let request = try ForwardedRequest(decoding: received.span.bytes)
        let (identity, content) = (
            request.identity.withUnsafeBytes { Array($0) }, request.body.withUnsafeBytes { Array($0) }
        )
        XCTAssertEqual(identity, Array("abc".utf8))
        XCTAssertEqual(content, [9, 9])
    }

    func testDamagedRequestsNeverTrap() throws {
        let corpus = try [frame(.command, [UInt8](0..<40), as: "client/a"), frame(.members, [])]
        let tally = Mutation.run(seed: 8, corpus: corpus) { _ = try ForwardedRequest(decoding: $0) }
        XCTAssertGreaterThan(tally.accepted, 0)
        XCTAssertGreaterThan(tally.refused, 0)
    }
}
