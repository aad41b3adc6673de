import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// A node whose clock disagrees with the other voters' clocks.
final class ClockScripts: XCTestCase {
    private func leader(of count: UInt64 = 3) throws -> ScriptedNode {
        var leader = ScriptedNode(1, try recovery(membership((1...count).map { $0 })))
        leader.elect(by: Array(2...count / 2 + 1))
        for peer in 2...count { leader.accept(2, round: 1, term: 2, from: peer) }
        leader.forgetEffects()
        return leader
    }

    /// Sends a heartbeat, which these peers answer.
    private func tick(_ leader: inout ScriptedNode, answeredBy peers: [UInt64]) {
        leader.tick()
        guard leader.raft.isLeader else { return }
        let round = leader.raft.role.leaderState?.round ?? 0
        for peer in peers { leader.accept(leader.raft.lastIndex.rawValue, round: round, term: 2, from: peer) }
    }

    func testLeaderTransfersToAVoterWithAnotherClock() throws {
        var leader = try leader(of: 5)
        leader.step(.clockChecked(differingFrom: [NodeID(3), NodeID(4), NodeID(5)]))
        tick(&leader, answeredBy: [2, 3, 4, 5])
        XCTAssertTrue(leader.raft.isClockOutlier)
        XCTAssertTrue(leader.raft.isTransferring)
        XCTAssertEqual(leader.sent(to: 2).contains(.timeoutNow), false)
        XCTAssertEqual([3, 4, 5].filter { leader.sent(to: $0).contains(.timeoutNow) }.count, 1)
    }

    func testLeaderStepsDownWhenTheTransferTimesOut() throws {
        var leader = try leader()
        leader.step(.clockChecked(differingFrom: [NodeID(2), NodeID(3)]))
        let begin = leader.time
        while leader.raft.isLeader, leader.time < begin + 2_000 { tick(&leader, answeredBy: [2, 3]) }
        XCTAssertEqual(leader.raft.currentRole, .follower)
        XCTAssertGreaterThanOrEqual(leader.time, begin + 500)
        XCTAssertLessThanOrEqual(leader.time, begin + 600)
    }

    func testLeaderWithoutATargetStepsDownAtOnce() throws {
        var leader = try leader(of: 5)
        while leader.time < 2_000 { tick(&leader, answeredBy: [2, 3]) }
        leader.step(.clockChecked(differingFrom: [NodeID(4), NodeID(5)]))
        leader.tick()
        XCTAssertEqual(leader.raft.currentRole, .follower)
    }

    func testNodeSkipsElectionsButStillVotes() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.step(.clockChecked(differingFrom: [NodeID(2), NodeID(3)]))
        for _ in 0..<OwnClockState.maxSkippedElections {
            node.tick()
            XCTAssertEqual(node.raft.currentRole, .follower)
            assertEmpty(node.sends)
        }
        node.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 2, from: 2)
        XCTAssertEqual(node.sent(to: 2), [.preVoteResponse(granted: true)])
        // Nobody was elected. A leader with a wrong clock is better than none.
        node.tick()
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
    }

    func testLeaderContactResetsTheSkippedElections() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.step(.clockChecked(differingFrom: [NodeID(2), NodeID(3)]))
        for _ in 0..<3 {
            for _ in 0..<OwnClockState.maxSkippedElections { node.tick() }
            XCTAssertEqual(node.raft.currentRole, .follower)
            node.append(after: 1, 1, term: 2, from: 2)
        }
    }

    func testNodeCampaignsOnceItsClockIsNormal() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.step(.clockChecked(differingFrom: [NodeID(2), NodeID(3)]))
        node.tick()
        node.step(.clockChecked(differingFrom: []))
        XCTAssertFalse(node.raft.isClockOutlier)
        node.tick()
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
    }

    func testReelectedLeaderKeepsLeadingForAWhile() throws {
        var leader = try leader()
        leader.step(.clockChecked(differingFrom: [NodeID(2), NodeID(3)]))
        while leader.raft.isLeader { tick(&leader, answeredBy: [2, 3]) }
        let gaveUp = leader.time - 500
        for _ in 0..<OwnClockState.maxSkippedElections { leader.tick() }
        leader.elect(by: [2])
        let term = leader.raft.term.rawValue
        let round = leader.raft.role.leaderState?.round ?? 0
        leader.accept(leader.raft.lastIndex.rawValue, round: round, term: term, from: 2)
        XCTAssertTrue(leader.raft.isLeader)
        XCTAssertFalse(leader.raft.isTransferring)
        var turns = 0
        while !leader.raft.isTransferring, leader.raft.isLeader, turns < 2_000 {
            turns += 1
            leader.tick()
            let round = leader.raft.role.leaderState?.round ?? 0
            leader.accept(leader.raft.lastIndex.rawValue, round: round, term: term, from: 2)
        }
        XCTAssertTrue(leader.raft.isTransferring)
        XCTAssertGreaterThanOrEqual(leader.time - gaveUp, 29_900)
        XCTAssertLessThanOrEqual(leader.time - gaveUp, 30_200)
    }

    func testRequestedTransferIsNotReplaced() throws {
        var leader = try leader()
        leader.step(.transferLeadership(to: NodeID(2)))
        leader.step(.clockChecked(differingFrom: [NodeID(2), NodeID(3)]))
        tick(&leader, answeredBy: [3])
        XCTAssertEqual(leader.raft.role.leaderState?.transfer?.target, NodeID(2))
        XCTAssertEqual(leader.raft.role.leaderState?.transfer?.cause, .request)
    }
}
