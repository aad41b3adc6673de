import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Slow disks and late responses.
final class SlowClusterScripts: XCTestCase {
    private let usual = Nanoseconds.milliseconds(500)

    private func leader(_ configure: (inout RaftConfiguration) -> Void = { _ in }) throws -> ScriptedNode {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])), configure: configure)
        leader.elect(by: [2])
        return leader
    }

    /// Lets time pass, in which both followers answer each heartbeat with this match index.
    private func run(_ leader: inout ScriptedNode, for milliseconds: Int64, match: UInt64) {
        for _ in 0..<milliseconds / 50 {
            leader.tick(after: 50)
            guard let round = leader.raft.role.leaderState?.round else { return }
            for peer: UInt64 in [2, 3] { leader.accept(match, round: round, term: 2, from: peer) }
        }
    }

    private func candidate() throws -> ScriptedNode {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.tick()
        node.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        return node
    }

    func testLeaderStaysWhileNoFollowerIsAhead() throws {
        var leader = try leader()
        _ = leader.propose()
        run(&leader, for: 20_000, match: 2)
        // The other disks return a moment earlier.
        run(&leader, for: 1_000, match: 3)
        XCTAssertTrue(leader.raft.isLeader)
        assertNotContains(leader.raft.marks, .transferBegun)
    }

    func testTrap26_leaderWithAStalledDiskTransfersThenStepsDown() throws {
        var leader = try leader()
        _ = leader.propose()
        run(&leader, for: 2_100, match: 3)
        XCTAssertEqual(leader.committed, LogIndex(3))
        XCTAssertFalse(leader.raft.isTransferring)
        run(&leader, for: 300, match: 3)
        assertContains(leader.sent(to: 2), .timeoutNow)
        run(&leader, for: 500, match: 3)
        XCTAssertEqual(leader.raft.currentRole, .follower)
        // The node does not campaign while its disk is stalled.
        for _ in 0..<5 { leader.tick() }
        XCTAssertEqual(leader.raft.currentRole, .follower)
    }

    func testLeaderGivesWayAtItsMemoryBound() throws {
        var leader = try leader { $0.maxUnsyncedBytes = 1_000 }
        for index: UInt64 in [3, 4] {
            XCTAssertEqual(leader.propose([UInt8](repeating: 0, count: 600)), .appended(LogIndex(index), Term(2)))
            run(&leader, for: 100, match: index)
        }
        XCTAssertEqual(leader.propose(), .transferring)
        XCTAssertTrue(leader.raft.isYieldingForStall)
    }

    func testCandidateWaitsForItsOwnDiskAndAsLongForOthers() throws {
        var node = try candidate()
        node.tick(after: 1_200)
        node.persistAll()
        node.tick(after: 1_200)
        node.receive(.voteResponse(granted: true), term: 2, from: 2)
        XCTAssertTrue(node.raft.isLeader)
    }

    func testLateVoteCountsAndLengthensTheTimeoutForAWhile() throws {
        var node = try candidate()
        node.persistAll()
        node.tick(after: 1_100)
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
        XCTAssertEqual(node.raft.responseTimeout, usual)
        node.receive(.voteResponse(granted: true), term: 2, from: 2)
        XCTAssertTrue(node.raft.isLeader)
        XCTAssertEqual(node.raft.responseTimeout, .seconds(2))
        XCTAssertNil(node.raft.leadershipConfirmedAt(now: node.now), "the voter may be in a later term by now")
        node.tick(after: 12_000)
        XCTAssertEqual(node.raft.responseTimeout, usual)
    }

    func testLateVoteDoesNotCountOnceTheTermHasALeader() throws {
        var node = try candidate()
        node.persistAll()
        node.tick(after: 1_100)
        node.append(after: 1, 1, term: 2, from: 3)
        node.receive(.voteResponse(granted: true), term: 2, from: 2)
        XCTAssertEqual(node.raft.currentRole, .follower)
    }

    func testSlowDiskDoesNotDelayTheQuorumCheck() throws {
        var leader = try leader()
        _ = leader.propose()
        run(&leader, for: 1_900, match: 3)
        leader.persistAll()
        leader.tick(after: 500)
        XCTAssertFalse(leader.raft.isLeader)
        XCTAssertGreaterThan(leader.raft.responseTimeout, usual)
    }

    func testLatePreVoteCountsInTheNextRound() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        for _ in 0..<100 { node.tick() }
        node.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        XCTAssertEqual(node.raft.currentRole, .candidate)
        XCTAssertEqual(node.raft.responseTimeout, usual)
    }

    func testResponseAfterTheQuorumCheckCountsUnlessAPartitionHeldIt() {
        let cases: [(delay: Int64, grows: Bool)] = [(600, true), (60_000, false)]
        forEachCase(cases) { delay, grows in
            var leader = try leader()
            leader.tick(after: delay)
            leader.accept(2, round: 1, term: 2, from: 2)
            XCTAssertFalse(leader.raft.isLeader)
            XCTAssertEqual((leader.raft.responseTimeout > usual), grows)
        }
    }

    func testFollowerMissesItsLeaderAsSoonWithTheLongestTimeout() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        for _ in 0..<10 { node.raft.adaptiveTimeout.recordDelay(.seconds(3_600), at: node.now.monotonic) }
        node.append(after: 1, 1, term: 1, from: 2)
        XCTAssertEqual(node.raft.responseTimeout, AdaptiveTimeout.limit)
        node.tick(after: 1_001)
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
    }
}
