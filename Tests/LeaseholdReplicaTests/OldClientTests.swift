import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import TestSupport
import XCTest

/// A client of version 0.1.0 is unsupported, and would misread the details of a response.
final class OldClientTests: XCTestCase {
    func testReadThatAsksForNoDetailsIsRefused() {
        forEachCase([RequestOperation.get, .list, .jobs, .history, .queue]) { operation in
            var body: [UInt8] = []
            switch operation {
            case .get: GetRequest.encode(name: "a", stale: false, into: &body)
            case .list, .jobs: ListRequest.encode(prefix: "a", after: "", limit: 1, stale: false, into: &body)
            default: HistoryRequest.encode(name: "a", into: &body)
            }
            var node = try SingleNode()
            XCTAssertNotEqual(try XCTUnwrap(try node.request(operation, body)).header.kind, .refused)
            // The block's size, the tag and the length.
            body.removeLast(4)
            body.appendNoOptionalFields()
            let response = try XCTUnwrap(try node.request(operation, body))
            XCTAssertEqual(try Refusal(decoding: response.body.span.bytes).code, .notSupported)
        }
    }
}
