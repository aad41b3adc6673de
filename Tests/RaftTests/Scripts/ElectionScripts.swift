import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Elections after a lost connection, message by message.
final class ElectionScripts: XCTestCase {
    private func follower(_ id: UInt64, of leader: UInt64) throws -> ScriptedNode {
        var node = ScriptedNode(id, try recovery(membership([1, 2, 3])), seed: id)
        node.append(after: 1, 1, term: 2, from: leader)
        node.persistAll()
        node.forgetEffects()
        return node
    }

    func testLostLeaderConnectionStartsAPreVoteWithin20Milliseconds() throws {
        var node = try follower(1, of: 3)
        node.step(.connectionLost(NodeID(2)))
        XCTAssertEqual(node.raft.leader, NodeID(3))
        node.step(.connectionLost(NodeID(3)))
        XCTAssertNil(node.raft.leader)
        XCTAssertLessThanOrEqual(node.raft.deadline, node.now.monotonic + .milliseconds(20))
        node.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 3, from: 2)
        XCTAssertEqual(node.sent(to: 2), [.preVoteResponse(granted: true)])
        node.forgetEffects()
        node.tick()
        XCTAssertLessThanOrEqual(node.time, 21)
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
        XCTAssertEqual(node.raft.term, Term(2))
    }

    func testFollowerReturnsToALeaderThatIsStillAlive() throws {
        var node = try follower(1, of: 3)
        node.step(.connectionLost(NodeID(3)))
        node.tick()
        node.append(after: 1, 1, round: 2, term: 2, from: 3)
        XCTAssertEqual(node.raft.currentRole, .follower)
        XCTAssertEqual(node.raft.leader, NodeID(3))
        XCTAssertGreaterThanOrEqual(node.raft.deadline, node.now.monotonic + .milliseconds(500))
    }

    /// Both nodes start a pre-vote at once. The one with the lower ID continues, and the other gives up and grants its
    /// pre-vote. Neither has to wait for a timeout.
    func testOneOfTwoSimultaneousPreCandidatesYields() throws {
        var one = try follower(1, of: 3)
        var two = try follower(2, of: 3)
        for id in [3] as [UInt64] {
            one.step(.connectionLost(NodeID(id)))
            two.step(.connectionLost(NodeID(id)))
        }
        one.tick()
        two.tick()
        let question = RaftMessage.Body.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1))
        one.forgetEffects()
        two.forgetEffects()
        one.receive(question, term: 3, from: 2)
        two.receive(question, term: 3, from: 1)
        XCTAssertEqual(one.raft.currentRole, .preCandidate)
        XCTAssertEqual(two.raft.currentRole, .follower)
        XCTAssertEqual(two.sent(to: 1), [.preVoteResponse(granted: true)])
        XCTAssertEqual(one.sent(to: 2), [.preVoteResponse(granted: true)])
        two.receive(.preVoteResponse(granted: true), term: 3, from: 1)
        XCTAssertEqual(two.raft.currentRole, .follower)
        one.receive(.preVoteResponse(granted: true), term: 3, from: 2)
        XCTAssertEqual(one.raft.currentRole, .candidate)
    }

    func testPreCandidateWithTheLongerLogWins() throws {
        var short = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        var long = ScriptedNode(2, try recovery(membership([1, 2, 3]), terms: [1]))
        short.tick()
        long.tick()
        short.receive(.requestPreVote(lastIndex: LogIndex(2), lastTerm: Term(1)), term: 2, from: 2)
        long.forgetEffects()
        long.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 2, from: 1)
        XCTAssertEqual(short.raft.currentRole, .follower)
        XCTAssertEqual(long.raft.currentRole, .preCandidate)
        XCTAssertEqual(long.sent(to: 1), [.preVoteResponse(granted: false)])
    }

    func testCrashedLeaderIsReplacedBeforeTheElectionTimeout() {
        forEachCase(1...30 as ClosedRange<UInt64>) { seed in
            let cluster = try SimulatedCluster(seed % 2 == 0 ? 3 : 5, seed: seed)
            XCTAssertTrue(cluster.run(atMost: 3_000) { cluster.leader != nil })
            cluster.run(300)
            let leader = try XCTUnwrap(cluster.leader)
            let term = try XCTUnwrap(cluster.raft(leader)?.term)
            cluster.crash(leader)
            XCTAssertTrue(cluster.run(atMost: 100) { cluster.leader != nil })
            // There was no split vote.
            XCTAssertEqual(cluster.leader.flatMap { cluster.raft($0)?.term }, term.next)
            XCTAssertEqual(cluster.failures, [])
        }
    }

    func testVoteIsRefusedToAShorterLog() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2]))
        func answer(_ index: UInt64, _ term: UInt64) -> [RaftMessage.Body] {
            var node = node
            node.receive(
                .requestVote(lastIndex: LogIndex(index), lastTerm: Term(term), transfer: false), term: 5, from: 2)
            node.persistAll()
            return node.sent(to: 2)
        }
        XCTAssertEqual(answer(2, 2), [.voteResponse(granted: false)])
        XCTAssertEqual(answer(9, 1), [.voteResponse(granted: false)])
        XCTAssertEqual(answer(3, 2), [.voteResponse(granted: true)])
        XCTAssertEqual(answer(2, 3), [.voteResponse(granted: true)])
        node.tick()
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
    }

    func testStoppedNodeIgnoresEvents() throws {
        var node = ScriptedNode(1, try recovery(membership([1])))
        node.tick()
        node.persistAll()
        node.forgetEffects()
        node.step(.stop)
        XCTAssertEqual(node.raft.currentRole, .stopped)
        XCTAssertEqual(node.raft.deadline, .never)
        XCTAssertEqual(node.effects, [.roleChanged(.stopped, term: Term(2), leader: nil)])
        XCTAssertEqual(node.propose(), .notLeader)
        XCTAssertEqual(node.refusesRead(), true)
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(9), transfer: true), term: 9, from: 2)
        XCTAssertEqual(node.effects.count, 1)
    }

    func testSteppingDownReportsARoleChange() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.append(after: 2, 2, term: 5, from: 3)
        assertContains(leader.effects, .roleChanged(.follower, term: Term(5), leader: NodeID(3)))
    }

    func testAbstainingNodeFollowsALeaderButNeitherVotesNorCampaigns() throws {
        var node = try follower(1, of: 3)
        node.step(.abstain(true))
        node.append(after: 1, 1, terms: [2], round: 2, term: 2, from: 3)
        node.persistAll()
        XCTAssertEqual(node.raft.lastIndex, LogIndex(2))
        XCTAssertEqual(node.raft.leader, NodeID(3))
        node.forgetEffects()
        node.tick(after: 5_000)
        node.receive(.requestPreVote(lastIndex: LogIndex(9), lastTerm: Term(2)), term: 3, from: 2)
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(2), transfer: true), term: 3, from: 2)
        node.persistAll()
        XCTAssertEqual(node.sent(to: 2), [.preVoteResponse(granted: false), .voteResponse(granted: false)])
        node.step(.abstain(false))
        node.elect(by: [2])
        node.step(.abstain(true))
        XCTAssertEqual(node.raft.currentRole, .follower)
    }
}
