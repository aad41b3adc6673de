import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Traps 1 to 10: elections, terms and votes.
final class ElectionTraps: XCTestCase {
    /// Figure 3.7 of the thesis. The leader of term 4 has replicated an entry of term 2 to a majority. That alone does
    /// not commit it, because a leader of term 3 could still overwrite it. It is committed together with the leader's
    /// own first entry.
    func testTrap01_entriesOfEarlierTermsAreNotCommittedByCounting() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3, 4, 5]), terms: [2], term: 3))
        leader.elect(by: [2, 3])
        XCTAssertEqual(leader.raft.term, Term(4))
        XCTAssertEqual(leader.raft.log.termList, [1, 2, 4])
        leader.accept(2, term: 4, from: 2)
        leader.accept(2, term: 4, from: 3)
        leader.accept(2, term: 4, from: 4)
        XCTAssertNil(leader.committed)
        leader.accept(3, term: 4, from: 2)
        XCTAssertNil(leader.committed)
        leader.accept(3, term: 4, from: 3)
        XCTAssertEqual(leader.committed, LogIndex(3))
    }

    func testTrap02_firstEntryOfTheTermIsCommittedByCounting() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [1, 1]))
        leader.elect(by: [2])
        XCTAssertFalse(leader.raft.hasCommittedInTerm)
        leader.accept(3, term: 2, from: 2)
        XCTAssertNil(leader.committed)
        leader.accept(4, term: 2, from: 2)
        XCTAssertEqual(leader.committed, LogIndex(4))
        XCTAssertTrue(leader.raft.hasCommittedInTerm)
    }

    func testTrap03_voteIsGrantedOnlyOnceDurable() throws {
        var voter = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        voter.receive(
            .requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 2, from: 2)
        assertEmpty(voter.sends)
        XCTAssertEqual(voter.persists.map(\.hardState), [HardState(term: Term(2), votedFor: NodeID(2))])
        voter.persistAll()
        XCTAssertEqual(voter.sent(to: 2), [.voteResponse(granted: true)])
    }

    func testTrap03_voteDurableInALaterTermIsNotSent() throws {
        var voter = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        voter.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 2, from: 2)
        let first = try XCTUnwrap(voter.persists.last)
        voter.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 3, from: 3)
        voter.step(.persisted(first.number, issuedIn: first.issuedIn))
        assertEmpty(voter.sends)
        voter.persistAll()
        XCTAssertEqual(voter.sends.map(\.to), [3])
        XCTAssertEqual(voter.sends.map(\.message), [RaftMessage(term: Term(3), body: .voteResponse(granted: true))])
    }

    func testTrap03_candidateRequestsVotesOnlyAfterItsOwnIsDurable() throws {
        var candidate = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        candidate.tick()
        candidate.forgetEffects()
        candidate.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        XCTAssertEqual(candidate.raft.currentRole, .candidate)
        assertEmpty(candidate.sends)
        candidate.receive(.voteResponse(granted: true), term: 2, from: 2)
        XCTAssertEqual(candidate.raft.currentRole, .candidate)
        candidate.persistAll()
        XCTAssertEqual(candidate.sends.map(\.to), [2, 3])
        candidate.receive(.voteResponse(granted: true), term: 2, from: 2)
        XCTAssertTrue(candidate.raft.isLeader)
    }

    func testTrap04_steppingDownKeepsTheVote() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.tick()
        node.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        node.persistAll()
        node.append(after: 1, 1, term: 2, from: 3)
        XCTAssertEqual(node.raft.leader, NodeID(3))
        node.step(.connectionLost(NodeID(3)))
        node.forgetEffects()
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(2), transfer: false), term: 2, from: 2)
        XCTAssertEqual(node.sent(to: 2), [.voteResponse(granted: false)])
        XCTAssertEqual(node.raft.votedFor, NodeID(1))
    }

    func testTrap04_preVoteKeepsTheVote() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), term: 5, votedFor: 2))
        node.tick()
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
        node.receive(.preVoteResponse(granted: false), term: 5, from: 2)
        node.receive(.preVoteResponse(granted: false), term: 5, from: 3)
        XCTAssertEqual(node.raft.currentRole, .follower)
        node.forgetEffects()
        node.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 5, from: 3)
        XCTAssertEqual(node.sent(to: 3), [.voteResponse(granted: false)])
        XCTAssertEqual(node.raft.votedFor, NodeID(2))
    }

    func testTrap05_noVoteInATermWithAKnownLeader() {
        forEachCase([false, true]) { connectionLost in
            var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
            node.append(after: 1, 1, term: 4, from: 2)
            node.persistAll()
            if connectionLost { node.step(.connectionLost(NodeID(2))) }
            node.forgetEffects()
            node.receive(.requestVote(lastIndex: LogIndex(8), lastTerm: Term(4), transfer: false), term: 4, from: 3)
            XCTAssertEqual(node.sent(to: 3), [.voteResponse(granted: false)])
            XCTAssertNil(node.raft.votedFor)
        }
    }

    func testTrap06_termVoteAndEntriesArePersistedTogether() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.receive(
            .requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 2, from: 2, endTurn: false)
        node.append(after: 1, 1, terms: [2, 2], term: 2, from: 2)
        XCTAssertEqual(node.persists.count, 1)
        let persist = try XCTUnwrap(node.persists.first)
        XCTAssertEqual(persist.hardState, HardState(term: Term(2), votedFor: NodeID(2)))
        XCTAssertEqual(persist.entries, LogIndex(2)..<LogIndex(4))
        assertEmpty(node.sends)
    }

    func testTrap06_nothingIsAcknowledgedBeforeTheTermIsDurable() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, term: 7, from: 2)
        assertEmpty(node.sends)
        node.persistAll()
        XCTAssertEqual(node.sent(to: 2), [.appendEntriesResponse(.accepted(match: LogIndex(1)), round: 1)])
    }

    func testTrap07_preVotesDoNotCountAsVotesOrInOtherTerms() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3, 4, 5])))
        node.tick()
        node.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        // The term of one response is too high, and of the other too low.
        node.receive(.preVoteResponse(granted: true), term: 3, from: 3)
        node.receive(.preVoteResponse(granted: true), term: 1, from: 4)
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
        node.receive(.preVoteResponse(granted: true), term: 2, from: 5)
        node.persistAll()
        XCTAssertEqual(node.raft.currentRole, .candidate)
        for voter in 2...5 as ClosedRange<UInt64> {
            node.receive(.preVoteResponse(granted: true), term: 2, from: voter)
        }
        XCTAssertEqual(node.raft.currentRole, .candidate)
    }

    func testTrap08_preVoteRequestChangesNothing() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        let deadline = node.raft.deadline
        node.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 2, from: 2)
        XCTAssertEqual(node.sends.map(\.message), [RaftMessage(term: Term(2), body: .preVoteResponse(granted: true))])
        XCTAssertEqual(node.raft.term, Term(1))
        XCTAssertNil(node.raft.votedFor)
        XCTAssertEqual(node.raft.deadline, deadline)
        assertEmpty(node.persists)
    }

    func testTrap08_refusedPreVoteTeachesTheHigherTerm() throws {
        var ahead = ScriptedNode(2, try recovery(membership([1, 2, 3]), term: 9))
        ahead.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 2, from: 1)
        XCTAssertEqual(ahead.sends.map(\.message), [RaftMessage(term: Term(9), body: .preVoteResponse(granted: false))])
        var behind = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        behind.tick()
        behind.receive(.preVoteResponse(granted: false), term: 9, from: 2)
        XCTAssertEqual(behind.raft.term, Term(9))
        behind.persistAll()
        behind.forgetEffects()
        behind.tick()
        XCTAssertEqual(behind.sends.map(\.message.term), [Term(10), Term(10)])
    }

    func testTrap08_staleLeaderLearnsTheTermFromARejectedAppend() throws {
        var ahead = ScriptedNode(2, try recovery(membership([1, 2, 3]), term: 9))
        ahead.append(after: 1, 1, term: 3, from: 1)
        let answer = try XCTUnwrap(ahead.sends.first)
        XCTAssertEqual(answer.message.term, Term(9))
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), term: 2))
        leader.elect(by: [3])
        leader.step(.received(from: NodeID(2), answer.message, EntryBatch()))
        XCTAssertEqual(leader.raft.currentRole, .follower)
        XCTAssertEqual(leader.raft.term, Term(9))
    }

    /// Each node still reaches a majority, but not the same one. Without both rules together, the node that the leader
    /// does not reach would raise the term again and again.
    func testTrap09_partialPartitionDoesNotCauseEndlessElections() {
        forEachCase(1...10 as ClosedRange<UInt64>) { seed in
            let cluster = try SimulatedCluster(3, seed: seed)
            XCTAssertTrue(cluster.run(atMost: 3_000) { cluster.leader != nil })
            let leader = try XCTUnwrap(cluster.leader)
            cluster.run(200)
            let follower = try XCTUnwrap(cluster.ids.first { $0 != leader })
            cluster.blockedLinks = [[leader, follower], [follower, leader]]
            let term = cluster.raft(leader)?.term
            for _ in 0..<30 {
                _ = cluster.propose(leader, [7])
                cluster.run(500)
            }
            XCTAssertEqual(cluster.failures, [])
            XCTAssertEqual(cluster.leader, leader)
            XCTAssertEqual(cluster.raft(leader)?.term, term)
            XCTAssertGreaterThan(cluster.checker.highestCommit, LogIndex(30))
        }
    }

    func testTrap09_leaderWithoutQuorumContactStepsDown() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3, 4, 5])))
        leader.elect(by: [2, 3])
        leader.accept(2, round: 1, term: 2, from: 2)
        for _ in 0..<20 where leader.raft.isLeader {
            leader.tick()
            if leader.raft.isLeader {
                leader.accept(2, round: UInt64(leader.raft.role.leaderState?.round ?? 0), term: 2, from: 2)
            }
        }
        XCTAssertEqual(leader.raft.currentRole, .follower)
        XCTAssertEqual(leader.raft.term, Term(2))
        XCTAssertEqual(leader.raft.votedFor, NodeID(1))
    }

    func testTrap10_nonMemberNeverCampaigns() throws {
        var removed = ScriptedNode(4, try recovery(membership([1, 2, 3])))
        for _ in 0..<5 { removed.tick() }
        XCTAssertEqual(removed.raft.currentRole, .follower)
        assertEmpty(removed.sends)
        XCTAssertEqual(removed.raft.term, Term(1))
    }

    func testTrap10_candidateDoesNotDisruptALiveLeader() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, term: 2, from: 2)
        node.persistAll()
        node.forgetEffects()
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(8), transfer: false), term: 9, from: 4)
        node.receive(.requestPreVote(lastIndex: LogIndex(9), lastTerm: Term(8)), term: 9, from: 4)
        XCTAssertEqual(node.sent(to: 4), [.voteResponse(granted: false), .preVoteResponse(granted: false)])
        XCTAssertEqual(node.raft.term, Term(2))
        XCTAssertEqual(node.raft.leader, NodeID(2))
        // A leader is not disrupted either.
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(8), transfer: false), term: 9, from: 4)
        XCTAssertTrue(leader.raft.isLeader)
        // The node votes once it has not heard from the leader for an election timeout.
        node.time += 501
        node.forgetEffects()
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(8), transfer: false), term: 9, from: 3)
        node.persistAll()
        XCTAssertEqual(node.sent(to: 3), [.voteResponse(granted: true)])
    }
}
