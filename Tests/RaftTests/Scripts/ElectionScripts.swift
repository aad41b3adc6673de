import LeaseholdBase
import Testing

@testable import Raft

/// Elections after a lost connection, message by message.
struct ElectionScripts {
    private func follower(_ id: UInt64, of leader: UInt64) throws -> ScriptedNode {
        var node = ScriptedNode(id, try recovery(membership([1, 2, 3])), seed: id)
        node.append(after: 1, 1, term: 2, from: leader)
        node.persistAll()
        node.forgetEffects()
        return node
    }

    @Test func lostLeaderConnectionStartsAPreVoteWithin20Milliseconds() throws {
        var node = try follower(1, of: 3)
        node.step(.connectionLost(NodeID(2)))
        #expect(node.raft.leader == NodeID(3))
        node.step(.connectionLost(NodeID(3)))
        #expect(node.raft.leader == nil)
        #expect(node.raft.deadline <= node.now.monotonic + .milliseconds(20))
        node.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 3, from: 2)
        #expect(node.sent(to: 2) == [.preVoteResponse(granted: true)])
        node.forgetEffects()
        node.tick()
        #expect(node.time <= 21)
        #expect(node.raft.currentRole == .preCandidate)
        #expect(node.raft.term == Term(2))
    }

    @Test func followerReturnsToALeaderThatIsStillAlive() throws {
        var node = try follower(1, of: 3)
        node.step(.connectionLost(NodeID(3)))
        node.tick()
        node.append(after: 1, 1, round: 2, term: 2, from: 3)
        #expect(node.raft.currentRole == .follower)
        #expect(node.raft.leader == NodeID(3))
        #expect(node.raft.deadline >= node.now.monotonic + .milliseconds(500))
    }

    /// Both nodes start a pre-vote at once. The one with the lower ID continues, and the other gives up and grants its
    /// pre-vote. Neither has to wait for a timeout.
    @Test func oneOfTwoSimultaneousPreCandidatesYields() throws {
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
        #expect(one.raft.currentRole == .preCandidate)
        #expect(two.raft.currentRole == .follower)
        #expect(two.sent(to: 1) == [.preVoteResponse(granted: true)])
        #expect(one.sent(to: 2) == [.preVoteResponse(granted: true)])
        two.receive(.preVoteResponse(granted: true), term: 3, from: 1)
        #expect(two.raft.currentRole == .follower)
        one.receive(.preVoteResponse(granted: true), term: 3, from: 2)
        #expect(one.raft.currentRole == .candidate)
    }

    @Test func preCandidateWithTheLongerLogWins() throws {
        var short = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        var long = ScriptedNode(2, try recovery(membership([1, 2, 3]), terms: [1]))
        short.tick()
        long.tick()
        short.receive(.requestPreVote(lastIndex: LogIndex(2), lastTerm: Term(1)), term: 2, from: 2)
        long.forgetEffects()
        long.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 2, from: 1)
        #expect(short.raft.currentRole == .follower)
        #expect(long.raft.currentRole == .preCandidate)
        #expect(long.sent(to: 1) == [.preVoteResponse(granted: false)])
    }

    @Test(arguments: 1...30 as ClosedRange<UInt64>)
    func crashedLeaderIsReplacedBeforeTheElectionTimeout(seed: UInt64) throws {
        let cluster = try SimulatedCluster(seed % 2 == 0 ? 3 : 5, seed: seed)
        #expect(cluster.run(atMost: 3_000) { cluster.leader != nil })
        cluster.run(300)
        let leader = try #require(cluster.leader)
        let term = try #require(cluster.raft(leader)?.term)
        cluster.crash(leader)
        #expect(cluster.run(atMost: 100) { cluster.leader != nil })
        // There was no split vote.
        #expect(cluster.leader.flatMap { cluster.raft($0)?.term } == term.next)
        #expect(cluster.failures == [])
    }

    @Test func voteIsRefusedToAShorterLog() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2]))
        func answer(_ index: UInt64, _ term: UInt64) -> [RaftMessage.Body] {
            var node = node
            node.receive(
                .requestVote(lastIndex: LogIndex(index), lastTerm: Term(term), transfer: false), term: 5, from: 2)
            node.persistAll()
            return node.sent(to: 2)
        }
        #expect(answer(2, 2) == [.voteResponse(granted: false)])
        #expect(answer(9, 1) == [.voteResponse(granted: false)])
        #expect(answer(3, 2) == [.voteResponse(granted: true)])
        #expect(answer(2, 3) == [.voteResponse(granted: true)])
        node.tick()
        #expect(node.raft.currentRole == .preCandidate)
    }

    @Test func stoppedNodeIgnoresEvents() throws {
        var node = ScriptedNode(1, try recovery(membership([1])))
        node.tick()
        node.persistAll()
        node.forgetEffects()
        node.step(.stop)
        #expect(node.raft.currentRole == .stopped)
        #expect(node.raft.deadline == .never)
        #expect(node.effects == [.roleChanged(.stopped, term: Term(2), leader: nil)])
        #expect(node.propose() == .notLeader)
        #expect(node.refusesRead() == true)
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(9), transfer: true), term: 9, from: 2)
        #expect(node.effects.count == 1)
    }

    @Test func steppingDownReportsARoleChange() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.append(after: 2, 2, term: 5, from: 3)
        #expect(leader.effects.contains(.roleChanged(.follower, term: Term(5), leader: NodeID(3))))
    }

    @Test func abstainingNodeFollowsALeaderButNeitherVotesNorCampaigns() throws {
        var node = try follower(1, of: 3)
        node.step(.abstain(true))
        node.append(after: 1, 1, terms: [2], round: 2, term: 2, from: 3)
        node.persistAll()
        #expect(node.raft.lastIndex == LogIndex(2) && node.raft.leader == NodeID(3))
        node.forgetEffects()
        node.tick(after: 5_000)
        node.receive(.requestPreVote(lastIndex: LogIndex(9), lastTerm: Term(2)), term: 3, from: 2)
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(2), transfer: true), term: 3, from: 2)
        node.persistAll()
        #expect(node.sent(to: 2) == [.preVoteResponse(granted: false), .voteResponse(granted: false)])
        node.step(.abstain(false))
        node.elect(by: [2])
        node.step(.abstain(true))
        #expect(node.raft.currentRole == .follower)
    }
}
