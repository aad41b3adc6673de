import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica
@testable import Simulator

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

    func testLeaderContinuesIfItsSuccessorFreezes() throws {
        var plan = Plan(seed: 5)
        plan.nodes = 3
        plan.clients = 0
        let world = World(plan)
        world.startAll()
        let client = world.addClient()
        world.run(for: .seconds(3))
        let leader = try XCTUnwrap(world.nodes.first { $0.replica?.isLeader == true })
        let successor = try XCTUnwrap(world.nodes.first { $0 !== leader })
        let (term, now) = (leader.replica?.raft.term, client.steadyNow(world))
        client.submit("transfer", .membershipChange) { core throws(SubmissionError) in
            try core.transferLeadership(to: successor.id, timeout: .seconds(60), now: now)
        }
        world.scheduleTurn(client)
        XCTAssertTrue(world.run(for: .seconds(1)) { leader.replica?.raft.isTransferring == true })
        let waiting = try XCTUnwrap(leader.replica).operations
        world.pause(successor, for: .seconds(30))

        XCTAssertTrue(world.run(for: .seconds(5)) { !client.isChangingMembers }, "the operator gets an answer")
        var replica = try XCTUnwrap(leader.replica)
        XCTAssertTrue(replica.marks.contains(.leadershipTransferFailed))
        XCTAssertTrue(replica.isLeader && !replica.raft.isTransferring)
        XCTAssertEqual(replica.raft.term, term)
        // The successor may still take over when it continues.
        let (raft, time) = (replica.raft, replica.deadline)
        guard case .refused(let refusal) = waiting.checkTransfer(raft, now: time, &replica.output) else {
            return XCTFail("the transfer is not refused")
        }
        XCTAssertEqual(refusal.code, .outcomeUnknown)
    }

    func testMalformedTransferRequestKeepsTheConnection() throws {
        var node = try SingleNode()
        let response = try XCTUnwrap(try node.request(.transfer, [1, 2, 3]))
        XCTAssertEqual(response.header.kind, .refused)
        XCTAssertEqual(try Refusal(decoding: response.body.span.bytes).code, .malformed)
        XCTAssertNotNil(try node.acquire("jobs/a", sequence: 1))
    }
}
