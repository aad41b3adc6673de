import LeaseholdBase
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class PeersTests: XCTestCase {
    private func member(_ id: UInt64, at address: String? = nil) -> Member {
        Member(
            id: NodeID(id), peerAddress: address ?? "host\(id):1", clientAddress: "host\(id):2",
            incarnation: Incarnation(id * 10))
    }

    private func peers() -> Peers {
        Peers(configuration: ReplicaConfiguration(Declaration(alone: SingleNode.own)), incarnation: Incarnation(1))
    }

    private func connection(_ slot: Int) -> ConnectionID { ConnectionID(slot: slot, generation: 1) }

    func testLinksFollowTheMembership() {
        var peers = peers()
        _ = peers.setLinks(to: [member(1), member(2), member(3)])
        XCTAssertEqual(peers.links.map(\.id), [NodeID(2), NodeID(3)], "a node has no link to itself")
        _ = peers[0].completeHandshake(on: connection(7), now: .zero)
        let routes = [NodeID(2), NodeID(3)].map { peers.route(to: $0)?.connection }
        XCTAssertEqual(routes, [connection(7), nil])
        // The open connection is kept, although the address has changed.
        var unused = peers.setLinks(to: [member(2, at: "new:1")])
        XCTAssertEqual(unused, [])
        XCTAssertEqual(peers[NodeID(2)]?.addresses.primary, "new:1")
        XCTAssertNil(peers[NodeID(3)])
        unused = peers.setLinks(to: [])
        XCTAssertEqual(unused, [connection(7)])
        XCTAssertEqual(peers.violations(), [])
    }

    func testRemovedMemberKeepsItsLinkWhileItIsConnected() {
        var peers = peers()
        _ = peers.updateLinks(members: [member(2), member(3)], leader: nil) { _ in nil }
        let unused = peers.updateLinks(members: [member(3)], leader: nil) { node in
            node == NodeID(2) ? connection(5) : nil
        }
        XCTAssertEqual(unused, [])
        assertContains(peers.links.map(\.id), NodeID(2))
        let isForgotten = peers.forgetPeers(on: connection(5))
        XCTAssertTrue(isForgotten)
        _ = peers.updateLinks(members: [member(3)], leader: nil) { _ in nil }
        XCTAssertEqual(peers.links.map(\.id), [NodeID(3)])
    }

    func testUnknownLeaderIsNotForgotten() {
        var peers = peers()
        for id in 2...20 as ClosedRange<UInt64> {
            peers.addUnknownPeer(
                UnknownPeer(member: member(id), connection: connection(Int(id))), leader: NodeID(2))
        }
        _ = peers.updateLinks(members: [], leader: NodeID(2)) { _ in nil }
        XCTAssertEqual(peers.links.count, UnknownPeer.maxCount)
        XCTAssertNotNil(peers[NodeID(2)])
        XCTAssertNotNil(peers[NodeID(20)])
        XCTAssertEqual(peers.violations(), [])
    }

    func testLearnedAddressIsDialedNext() {
        var peers = peers()
        _ = peers.setLinks(to: [member(2)])
        let isNew = peers.learnAddress("new:1", of: 0, now: .zero)
        XCTAssertTrue(isNew)
        XCTAssertTrue(peers[0].isDialDue(now: .zero))
        let address = peers[0].beginDial(now: .zero)
        XCTAssertEqual(address, "new:1")
        let isNewAgain = peers.learnAddress("new:1", of: 0, now: .zero)
        XCTAssertFalse(isNewAgain)
    }
}
