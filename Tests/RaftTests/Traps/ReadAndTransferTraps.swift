import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Traps 15, 20 to 23 and 26: reads, leadership transfers and stalled disks.
final class ReadAndTransferTraps: XCTestCase {
    /// After a leader change, another entry is committed at the proposed index. Its term shows the difference.
    func testTrap15_proposalIsIdentifiedByIndexAndTerm() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        XCTAssertEqual(leader.propose(), .appended(LogIndex(3), Term(2)))
        leader.append(after: 2, 2, terms: [3], commit: 3, term: 3, from: 2)
        XCTAssertEqual(leader.committed, LogIndex(3))
        XCTAssertEqual(leader.raft.header(at: LogIndex(3))?.term, Term(3))
        XCTAssertEqual(leader.propose(), .notLeader)
    }

    func testTrap20_noReadBeforeACommitInTheTerm() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [1, 1], commit: 3))
        leader.elect(by: [2])
        XCTAssertEqual(leader.refusesRead(), true)
        leader.accept(4, round: 1, term: 2, from: 2)
        let number = try leader.read()
        leader.endTurn()
        leader.accept(4, round: 2, term: 2, from: 2)
        XCTAssertEqual(leader.readsReady.map(\.through), [number])
        XCTAssertEqual(leader.readsReady.map(\.index), [LogIndex(4)])
    }

    func testTrap20_followerServesNoReads() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), commit: 1))
        XCTAssertEqual(node.refusesRead(), true)
    }

    func testTrap21_staleResponseDoesNotConfirmALaterRead() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 2)
        let first = try leader.read()
        leader.endTurn()
        let second = try leader.read()
        leader.endTurn()
        XCTAssertLessThan(first, second)
        assertEmpty(leader.readsReady)
        leader.accept(2, round: 1, term: 2, from: 3)
        assertEmpty(leader.readsReady)
        leader.accept(2, round: 2, term: 2, from: 3)
        XCTAssertEqual(leader.readsReady.map(\.through), [first])
        leader.accept(2, round: 2, term: 2, from: 2)
        XCTAssertEqual(leader.readsReady.count, 1)
        leader.accept(2, round: 3, term: 2, from: 2)
        XCTAssertEqual(leader.readsReady.map(\.through), [first, second])
    }

    func testTrap21_responseToAnUnknownRoundIsDropped() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 99, term: 2, from: 2)
        XCTAssertEqual(leader.raft.droppedMessages, 1)
        XCTAssertEqual(leader.raft.commitIndex, .zero)
    }

    func testTrap21_readNumbersAreUniqueAcrossTerms() throws {
        var node = ScriptedNode(1, try recovery(membership([1])))
        node.tick()
        node.persistAll()
        node.persistAll()
        let first = try node.read()
        node.receive(.appendEntriesResponse(.accepted(match: .zero), round: 0), term: 9, from: 2)
        XCTAssertEqual(node.raft.currentRole, .follower)
        node.endTurn()
        node.persistAll()
        node.tick()
        node.persistAll()
        node.persistAll()
        let second = try node.read()
        XCTAssertGreaterThan(second, first)
        XCTAssertEqual(node.raft.term, Term(10))
    }

    /// The process pauses after it has sent a round, and then reads responses that were already waiting. They confirm
    /// the leader as of the time when the round was sent, not as of now.
    func testTrap22_leadershipIsConfirmedAsOfTheSendTime() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.tick()
        let round = try XCTUnwrap(leader.raft.role.leaderState?.round)
        leader.time += 2_000
        leader.accept(2, round: round, term: 2, from: 2)
        leader.accept(2, round: round, term: 2, from: 3)
        let number = try leader.read()
        leader.endTurn()
        leader.accept(2, round: round, term: 2, from: 2)
        assertNone(leader.readsReady) { $0.through == number }
        leader.step(.tick)
        XCTAssertEqual(leader.raft.currentRole, .follower)
    }

    /// The only round that was answered was sent long ago. The quorum check counts from then.
    func testTrap22_slowResponseDoesNotExtendLeadership() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        let elected = leader.time
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.tick(after: 60)
        let sent = leader.time
        let round = try XCTUnwrap(leader.raft.role.leaderState?.round)
        while leader.time < elected + 400 { leader.tick() }
        XCTAssertTrue(leader.raft.isLeader)
        leader.accept(2, round: round, term: 2, from: 2)
        XCTAssertEqual(leader.raft.leadershipConfirmedAt(now: leader.now), at(milliseconds: sent).monotonic)
        while leader.raft.isLeader, leader.time < sent + 2_000 { leader.tick() }
        // The late response has lengthened the timeout.
        assertContains((0...10), leader.time - sent - Int64(leader.raft.quorumTimeout.milliseconds))
    }

    func testTrap23_proposalsAreRefusedOnlyUntilTheTransferTimesOut() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.step(.transferLeadership(to: NodeID(3)))
        XCTAssertEqual(leader.propose(), .transferring)
        XCTAssertEqual(leader.raft.lastIndex, LogIndex(2))
        assertNotContains(leader.sent(to: 3), .timeoutNow)
        leader.accept(2, round: 1, term: 2, from: 3)
        assertContains(leader.sent(to: 3), .timeoutNow)
        // The target never campaigns. After an election timeout, the leader continues.
        for _ in 0..<30 where leader.raft.isTransferring {
            leader.tick()
            let round = leader.raft.role.leaderState?.round ?? 0
            leader.accept(2, round: round, term: 2, from: 2)
        }
        XCTAssertTrue(leader.raft.isLeader)
        XCTAssertLessThan(leader.time, 2_000)
        XCTAssertEqual(leader.propose(), .appended(LogIndex(3), Term(2)))
    }

    func testTrap23_transferNeedsNoElectionTimeout() throws {
        for seed in 1...10 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, seed: seed)
            XCTAssertTrue(cluster.run(atMost: 3_000) { cluster.leader != nil })
            cluster.run(300)
            let leader = try XCTUnwrap(cluster.leader)
            let target = try XCTUnwrap(cluster.ids.first { $0 != leader })
            _ = cluster.propose(leader, [1, 2, 3])
            cluster.send(.transferLeadership(to: target), to: leader)
            XCTAssertTrue(cluster.run(atMost: 100) { cluster.raft(target)?.isLeader == true })
            XCTAssertTrue(cluster.run(atMost: 200) { cluster.raft(leader)?.leader == target })
            XCTAssertEqual(cluster.failures, [])
        }
    }

    func testTransferWithoutATargetChoosesTheMostCaughtUpVoter() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        _ = leader.propose()
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.accept(3, round: 1, term: 2, from: 3)
        leader.step(.transferLeadership(to: nil))
        assertContains(leader.sent(to: 3), .timeoutNow)
        assertNotContains(leader.sent(to: 2), .timeoutNow)
    }

    func testTransferToANonVoterChangesNothing() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2], learners: [3])))
        leader.elect(by: [2])
        for target in [1, 3, 9] as [UInt64] { leader.step(.transferLeadership(to: NodeID(target))) }
        XCTAssertFalse(leader.raft.isTransferring)
        var alone = ScriptedNode(1, try recovery(membership([1])))
        alone.tick()
        alone.persistAll()
        alone.step(.transferLeadership(to: nil))
        XCTAssertFalse(alone.raft.isTransferring)
    }

    func testVoteForATransferIsGrantedDespiteALiveLeader() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, term: 2, from: 2)
        node.persistAll()
        node.forgetEffects()
        node.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: true), term: 3, from: 3)
        node.persistAll()
        XCTAssertEqual(node.sent(to: 3), [.voteResponse(granted: true)])
    }

    func testTrap26_stalledDiskOfTheLeaderCausesAFailover() throws {
        for seed in 1...10 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, seed: seed)
            XCTAssertTrue(cluster.run(atMost: 3_000) { cluster.leader != nil })
            cluster.run(300)
            let leader = try XCTUnwrap(cluster.leader)
            cluster.nodes[leader]?.isDiskStalled = true
            _ = cluster.propose(leader, [1])
            XCTAssertTrue(cluster.run(atMost: 2_800) { cluster.leader != leader && cluster.leader != nil })
            XCTAssertEqual(cluster.failures, [])
        }
    }
}
