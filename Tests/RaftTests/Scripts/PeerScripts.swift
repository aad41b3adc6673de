import LeaseholdBase
import XCTest

@testable import Raft

/// What an operator can see of the other members.
final class PeerScripts: XCTestCase {
    func testLeaderReportsTheProgressOfItsPeers() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4]), heard: [2, 4])
        _ = leader.propose()
        leader.commitAll(with: [2])
        XCTAssertEqual(leader.raft.peers.map(\.id), [2, 3, 4].map { NodeID($0) })
        XCTAssertEqual(leader.raft.peers.map(\.matchIndex), [3, 0, 2].map { LogIndex($0) })
        XCTAssertEqual(leader.raft.peers.map(\.isCaughtUp), [true, false, true])
        XCTAssertEqual(leader.raft.peers.map { $0.lastContactAt != nil }, [true, false, true])
        leader.compact(through: 3)
        leader.receive(
            .appendEntriesResponse(.rejected(previousIndex: LogIndex(1), hintIndex: .zero, hintTerm: .zero), round: 1),
            term: 2,
            from: 3)
        XCTAssertEqual(leader.raft.peers.map(\.isReceivingSnapshot), [false, true, false])
        // A removed node is no longer listed, even while the leader still notifies it.
        leader.commitAll(with: [2, 4])
        _ = leader.change(.remove(NodeID(4)))
        XCTAssertEqual(leader.raft.peers.map(\.id), [2, 3].map { NodeID($0) })
        XCTAssertEqual(ScriptedNode(1, try recovery(membership([1, 2]))).raft.peers, [])
    }

}
