import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Raft
import XCTest

@testable import LeaseholdReplica
@testable import Simulator

final class FrozenSuccessorTests: XCTestCase {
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
}
