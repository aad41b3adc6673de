import LeaseholdBase
import Testing

@testable import Raft

/// Traps 15, 20 to 23 and 26: reads, leadership transfers and stalled disks.
struct ReadAndTransferTraps {
    /// After a leader change, another entry is committed at the proposed index. Its term shows the difference.
    @Test func trap15_proposalIsIdentifiedByIndexAndTerm() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        #expect(leader.propose() == .appended(LogIndex(3), Term(2)))
        leader.append(after: 2, 2, terms: [3], commit: 3, term: 3, from: 2)
        #expect(leader.committed == LogIndex(3))
        #expect(leader.raft.header(at: LogIndex(3))?.term == Term(3))
        #expect(leader.propose() == .notLeader)
    }

    @Test func trap20_noReadBeforeACommitInTheTerm() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [1, 1], commit: 3))
        leader.elect(by: [2])
        #expect(leader.refusesRead() == true)
        leader.accept(4, round: 1, term: 2, from: 2)
        let number = try leader.read()
        leader.endTurn()
        leader.accept(4, round: 2, term: 2, from: 2)
        #expect(leader.readsReady.map(\.through) == [number])
        #expect(leader.readsReady.map(\.index) == [LogIndex(4)])
    }

    @Test func trap20_followerServesNoReads() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), commit: 1))
        #expect(node.refusesRead() == true)
    }

    @Test func trap21_staleResponseDoesNotConfirmALaterRead() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 2)
        let first = try leader.read()
        leader.endTurn()
        let second = try leader.read()
        leader.endTurn()
        #expect(first < second)
        #expect(leader.readsReady.isEmpty)
        leader.accept(2, round: 1, term: 2, from: 3)
        #expect(leader.readsReady.isEmpty)
        leader.accept(2, round: 2, term: 2, from: 3)
        #expect(leader.readsReady.map(\.through) == [first])
        leader.accept(2, round: 2, term: 2, from: 2)
        #expect(leader.readsReady.count == 1)
        leader.accept(2, round: 3, term: 2, from: 2)
        #expect(leader.readsReady.map(\.through) == [first, second])
    }

    @Test func trap21_responseToAnUnknownRoundIsDropped() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 99, term: 2, from: 2)
        #expect(leader.raft.droppedMessages == 1)
        #expect(leader.raft.commitIndex == .zero)
    }

    @Test func trap21_readNumbersAreUniqueAcrossTerms() throws {
        var node = ScriptedNode(1, try recovery(membership([1])))
        node.tick()
        node.persistAll()
        node.persistAll()
        let first = try node.read()
        node.receive(.appendEntriesResponse(.accepted(match: .zero), round: 0), term: 9, from: 2)
        #expect(node.raft.currentRole == .follower)
        node.endTurn()
        node.persistAll()
        node.tick()
        node.persistAll()
        node.persistAll()
        let second = try node.read()
        #expect(second > first)
        #expect(node.raft.term == Term(10))
    }

    /// The process pauses after it has sent a round, and then reads responses that were already waiting. They confirm
    /// the leader as of the time when the round was sent, not as of now.
    @Test func trap22_leadershipIsConfirmedAsOfTheSendTime() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.tick()
        let round = try #require(leader.raft.role.leaderState?.round)
        leader.time += 2_000
        leader.accept(2, round: round, term: 2, from: 2)
        leader.accept(2, round: round, term: 2, from: 3)
        let number = try leader.read()
        leader.endTurn()
        leader.accept(2, round: round, term: 2, from: 2)
        #expect(!leader.readsReady.contains { $0.through == number })
        leader.step(.tick)
        #expect(leader.raft.currentRole == .follower)
    }

    /// The only round that was answered was sent long ago. The quorum check counts from then.
    @Test func trap22_slowResponseDoesNotExtendLeadership() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        let elected = leader.time
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.tick(after: 60)
        let sent = leader.time
        let round = try #require(leader.raft.role.leaderState?.round)
        while leader.time < elected + 400 { leader.tick() }
        #expect(leader.raft.isLeader)
        leader.accept(2, round: round, term: 2, from: 2)
        #expect(leader.raft.leadershipConfirmedAt(now: leader.now) == at(milliseconds: sent).monotonic)
        while leader.raft.isLeader, leader.time < sent + 2_000 { leader.tick() }
        // The late response has lengthened the timeout.
        #expect((0...10).contains(leader.time - sent - Int64(leader.raft.quorumTimeout.milliseconds)))
    }

    @Test func trap23_proposalsAreRefusedOnlyUntilTheTransferTimesOut() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.step(.transferLeadership(to: NodeID(3)))
        #expect(leader.propose() == .transferring)
        #expect(leader.raft.lastIndex == LogIndex(2))
        #expect(!leader.sent(to: 3).contains(.timeoutNow))
        leader.accept(2, round: 1, term: 2, from: 3)
        #expect(leader.sent(to: 3).contains(.timeoutNow))
        // The target never campaigns. After an election timeout, the leader continues.
        for _ in 0..<30 where leader.raft.isTransferring {
            leader.tick()
            let round = leader.raft.role.leaderState?.round ?? 0
            leader.accept(2, round: round, term: 2, from: 2)
        }
        #expect(leader.raft.isLeader)
        #expect(leader.time < 2_000)
        #expect(leader.propose() == .appended(LogIndex(3), Term(2)))
    }

    @Test func trap23_transferNeedsNoElectionTimeout() throws {
        for seed in 1...10 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, seed: seed)
            #expect(cluster.run(atMost: 3_000) { cluster.leader != nil })
            cluster.run(300)
            let leader = try #require(cluster.leader)
            let target = try #require(cluster.ids.first { $0 != leader })
            _ = cluster.propose(leader, [1, 2, 3])
            cluster.send(.transferLeadership(to: target), to: leader)
            #expect(cluster.run(atMost: 100) { cluster.raft(target)?.isLeader == true })
            #expect(cluster.run(atMost: 200) { cluster.raft(leader)?.leader == target })
            #expect(cluster.failures == [])
        }
    }

    @Test func transferWithoutATargetChoosesTheMostCaughtUpVoter() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        _ = leader.propose()
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.accept(3, round: 1, term: 2, from: 3)
        leader.step(.transferLeadership(to: nil))
        #expect(leader.sent(to: 3).contains(.timeoutNow))
        #expect(!leader.sent(to: 2).contains(.timeoutNow))
    }

    @Test func transferToANonVoterChangesNothing() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2], learners: [3])))
        leader.elect(by: [2])
        for target in [1, 3, 9] as [UInt64] { leader.step(.transferLeadership(to: NodeID(target))) }
        #expect(!leader.raft.isTransferring)
        var alone = ScriptedNode(1, try recovery(membership([1])))
        alone.tick()
        alone.persistAll()
        alone.step(.transferLeadership(to: nil))
        #expect(!alone.raft.isTransferring)
    }

    @Test func voteForATransferIsGrantedDespiteALiveLeader() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, term: 2, from: 2)
        node.persistAll()
        node.forgetEffects()
        node.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: true), term: 3, from: 3)
        node.persistAll()
        #expect(node.sent(to: 3) == [.voteResponse(granted: true)])
    }

    @Test func trap26_stalledDiskOfTheLeaderCausesAFailover() throws {
        for seed in 1...10 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, seed: seed)
            #expect(cluster.run(atMost: 3_000) { cluster.leader != nil })
            cluster.run(300)
            let leader = try #require(cluster.leader)
            cluster.nodes[leader]?.isDiskStalled = true
            _ = cluster.propose(leader, [1])
            #expect(cluster.run(atMost: 2_800) { cluster.leader != leader && cluster.leader != nil })
            #expect(cluster.failures == [])
        }
    }
}
