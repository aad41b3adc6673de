import LeaseholdBase
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class LeadershipTransferTests: XCTestCase {
    func testTransferWithoutAnotherVoterIsRefused() {
        forEachCase([nil, NodeID(7)]) { (target: NodeID?) in
            var node = try SingleNode()
            var body: [UInt8] = []
            TransferRequest(target: target).encode(into: &body)
            let response = try XCTUnwrap(try node.request(.transfer, body))
            XCTAssertEqual(response.header.kind, .refused)
            XCTAssertEqual(try Refusal(decoding: response.body.span.bytes).code, .notFound)
            XCTAssertTrue(node.replica.isLeader)
        }
    }

    func testTransferToTheLeaderItselfSucceeds() throws {
        var node = try SingleNode()
        var body: [UInt8] = []
        TransferRequest(target: NodeID(1)).encode(into: &body)
        let response = try XCTUnwrap(try node.request(.transfer, body))
        XCTAssertEqual(response.header.kind, .transferred)
        XCTAssertEqual(try LeaderHint(decoding: response.body.span.bytes).node, NodeID(1))
    }

    func testMalformedTransferRequestKeepsTheConnection() throws {
        var node = try SingleNode()
        let response = try XCTUnwrap(try node.request(.transfer, [1, 2, 3]))
        XCTAssertEqual(response.header.kind, .refused)
        XCTAssertEqual(try Refusal(decoding: response.body.span.bytes).code, .malformed)
        XCTAssertNotNil(try node.acquire("jobs/a", sequence: 1))
    }
}
