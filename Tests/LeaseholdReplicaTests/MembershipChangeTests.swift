import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import XCTest

final class MembershipChangeTests: XCTestCase {

    private func ask(_ node: inout SingleNode, _ change: MembershipChangeRequest) throws -> SingleNode.Response? {
        var body: [UInt8] = []
        change.encode(into: &body)
        return try node.request(.changeMembers, body)
    }

    private func members(_ response: SingleNode.Response?) throws -> [MemberList.Item] {
        let response = try XCTUnwrap(response)
        XCTAssertEqual(response.header.kind, .members)
        return try MemberList(decoding: response.body.span.bytes).members
    }

    private func refusal(_ response: SingleNode.Response?) throws -> ErrorCode {
        let response = try XCTUnwrap(response)
        XCTAssertEqual(response.header.kind, .refused)
        return try Refusal(decoding: response.body.span.bytes).code
    }

    func testRemovingALearnerIsIdempotent() throws {
        var node = try SingleNode()
        XCTAssertEqual(try members(node.request(.members, [])).map(\.member.id), [NodeID(1)])
        node.addLearner()
        let list = try members(node.request(.members, []))
        XCTAssertEqual(list.map(\.member), [list[0].member, SingleNode.second])
        XCTAssertEqual(list.map(\.isVoter), [true, false])
        XCTAssertEqual(node.replica.linkCount, 1)
        node.declare([])
        XCTAssertEqual(try members(ask(&node, .init(remove: [NodeID(2)]))).count, 1)
        let last = node.replica.raft.lastIndex
        XCTAssertEqual(try members(ask(&node, .init(remove: [NodeID(2)]))).count, 1)
        XCTAssertEqual(node.replica.raft.lastIndex, last)
        // The leader keeps the link until the removed node has had time to learn of it.
        for _ in 0..<700 {
            node.time += 10_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.linkCount, 0)
    }

    /// A joining node that saw itself in the list would stop asking, but the entry may still be rolled back.
    func testUncommittedMembersAreNotListed() throws {
        var node = try SingleNode()
        node.isDiskWorking = false
        let isAppended = node.addLearner()
        XCTAssertTrue(isAppended)
        XCTAssertEqual(try members(node.request(.members, [])).map(\.member.id), [NodeID(1)])
    }

    func testImpossibleChangesAreRefused() throws {
        var node = try SingleNode()
        node.addLearner()
        XCTAssertEqual(try refusal(ask(&node, .init(promote: [NodeID(2)]))), .inProgress)
        XCTAssertEqual(try refusal(ask(&node, .init(promote: [NodeID(9)]))), .notFound)
        XCTAssertEqual(try refusal(ask(&node, .init(remove: [NodeID(1)]))), .forceRequired)
        XCTAssertEqual(try refusal(node.request(.changeMembers, [9, 9])), .malformed)
        XCTAssertTrue(node.replica.isLeader)
        XCTAssertEqual(node.replica.raft.membership.voters, [NodeID(1)])
    }
}
