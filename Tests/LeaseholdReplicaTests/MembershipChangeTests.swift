import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

struct MembershipChangeTests {
    private let second = Member(
        id: NodeID(2), peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4", incarnation: Incarnation(77))

    private func ask(_ node: inout SingleNode, _ change: MembershipChange) throws -> SingleNode.Response? {
        var body: [UInt8] = []
        MembershipChangeRequest(change).encode(into: &body)
        return try node.request(.changeMembers, body)
    }

    private func members(_ response: SingleNode.Response?) throws -> [MemberList.Item] {
        let response = try #require(response)
        #expect(response.header.kind == .members)
        return try MemberList(decoding: response.body.span.bytes).members
    }

    private func refusal(_ response: SingleNode.Response?) throws -> RefusalCode {
        let response = try #require(response)
        #expect(response.header.kind == .refused)
        return try Refusal(decoding: response.body.span.bytes).code
    }

    @Test func addingALearnerIsIdempotent() throws {
        var node = try SingleNode()
        #expect(try members(node.request(.members, [])).map(\.member.id) == [NodeID(1)])
        let list = try members(ask(&node, .addLearner(second)))
        #expect(list.map(\.member) == [list[0].member, second] && list.map(\.isVoter) == [true, false])
        #expect(node.replica.linkCount == 1)
        let last = node.replica.raft.lastIndex
        #expect(try members(ask(&node, .addLearner(second))) == list && node.replica.raft.lastIndex == last)
        #expect(try members(ask(&node, .remove(NodeID(2)))).count == 1)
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
        #expect(try ask(&node, .addLearner(second)) == nil)
        #expect(node.replica.raft.membership.member(second.id) == second)
        #expect(try members(node.request(.members, [])).map(\.member.id) == [NodeID(1)])
    }

    @Test func impossibleChangesAreRefused() throws {
        var node = try SingleNode()
        _ = try members(ask(&node, .addLearner(second)))
        #expect(try refusal(ask(&node, .promote(NodeID(2)))) == .notCaughtUp)
        #expect(try refusal(ask(&node, .promote(NodeID(9)))) == .memberUnknown)
        #expect(try refusal(ask(&node, .remove(NodeID(1)))) == .losesQuorum)
        var other = second
        other.incarnation = Incarnation(78)
        #expect(try refusal(ask(&node, .addLearner(other))) == .memberRefused)
        #expect(try refusal(node.request(.changeMembers, [9, 9])) == .malformed)
        #expect(node.replica.isLeader && node.replica.raft.membership.voters == [NodeID(1)])
    }

    @Test func addressChangeIsRecorded() throws {
        var node = try SingleNode()
        _ = try members(ask(&node, .addLearner(second)))
        let list = try members(
            ask(&node, .setAddresses(NodeID(2), peer: "127.0.0.1:5", client: "127.0.0.1:6")))
        #expect(list.last?.member.peerAddress == "127.0.0.1:5")
    }
}
