import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Testing

struct LeadershipTransferTests {
    @Test(arguments: [nil, NodeID(7)]) func transferWithoutAnotherVoterIsRefused(target: NodeID?) throws {
        var node = try SingleNode()
        var body: [UInt8] = []
        TransferRequest(target: target).encode(into: &body)
        let response = try #require(try node.request(.transfer, body))
        #expect(response.header.kind == .refused)
        #expect(try Refusal(decoding: response.body.span.bytes).code == .notFound)
        #expect(node.replica.isLeader)
    }

    @Test func transferToTheLeaderItselfSucceeds() throws {
        var node = try SingleNode()
        var body: [UInt8] = []
        TransferRequest(target: NodeID(1)).encode(into: &body)
        let response = try #require(try node.request(.transfer, body))
        #expect(response.header.kind == .transferred)
        #expect(try LeaderHint(decoding: response.body.span.bytes).node == NodeID(1))
    }

    @Test func malformedTransferRequestKeepsTheConnection() throws {
        var node = try SingleNode()
        let response = try #require(try node.request(.transfer, [1, 2, 3]))
        #expect(response.header.kind == .refused)
        #expect(try Refusal(decoding: response.body.span.bytes).code == .malformed)
        #expect(try node.acquire("jobs/a", sequence: 1) != nil)
    }
}
