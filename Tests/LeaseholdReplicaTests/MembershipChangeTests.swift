import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

struct MembershipChangeTests {

    private func ask(_ node: inout SingleNode, _ change: MembershipChangeRequest) throws -> SingleNode.Response? {
        var body: [UInt8] = []
        change.encode(into: &body)
        return try node.request(.changeMembers, body)
    }

    private func members(_ response: SingleNode.Response?) throws -> [MemberList.Item] {
        let response = try #require(response)
        #expect(response.header.kind == .members)
        return try MemberList(decoding: response.body.span.bytes).members
    }

    private func refusal(_ response: SingleNode.Response?) throws -> ErrorCode {
        let response = try #require(response)
        #expect(response.header.kind == .refused)
        return try Refusal(decoding: response.body.span.bytes).code
    }

    @Test func removingALearnerIsIdempotent() throws {
        var node = try SingleNode()
        #expect(try members(node.request(.members, [])).map(\.member.id) == [NodeID(1)])
        node.addLearner()
        let list = try members(node.request(.members, []))
        #expect(list.map(\.member) == [list[0].member, SingleNode.second] && list.map(\.isVoter) == [true, false])
        #expect(node.replica.linkCount == 1)
        node.declare([])
        #expect(try members(ask(&node, .init(remove: [NodeID(2)]))).count == 1)
        let last = node.replica.raft.lastIndex
        #expect(try members(ask(&node, .init(remove: [NodeID(2)]))).count == 1 && node.replica.raft.lastIndex == last)
        // The leader keeps the link until the removed node has had time to learn of it.
        for _ in 0..<700 {
            node.time += 10_000_000
            node.runTurn()
        }
        #expect(node.replica.linkCount == 0)
    }

    /// A joining node that saw itself in the list would stop asking, but the entry may still be rolled back.
    @Test func uncommittedMembersAreNotListed() throws {
        var node = try SingleNode()
        node.isDiskWorking = false
        let isAppended = node.addLearner()
        #expect(isAppended)
        #expect(try members(node.request(.members, [])).map(\.member.id) == [NodeID(1)])
    }

    @Test func impossibleChangesAreRefused() throws {
        var node = try SingleNode()
        node.addLearner()
        #expect(try refusal(ask(&node, .init(promote: [NodeID(2)]))) == .inProgress)
        #expect(try refusal(ask(&node, .init(promote: [NodeID(9)]))) == .notFound)
        #expect(try refusal(ask(&node, .init(remove: [NodeID(1)]))) == .forceRequired)
        #expect(try refusal(node.request(.changeMembers, [9, 9])) == .malformed)
        #expect(node.replica.isLeader && node.replica.raft.membership.voters == [NodeID(1)])
    }
}
