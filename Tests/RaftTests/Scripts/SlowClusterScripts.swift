import LeaseholdBase
import Testing

@testable import Raft

/// Slow disks and late responses.
struct SlowClusterScripts {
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

    @Test func leaderStaysWhileNoFollowerIsAhead() throws {
        var leader = try leader()
        _ = leader.propose()
        run(&leader, for: 20_000, match: 2)
        // The other disks return a moment earlier.
        run(&leader, for: 1_000, match: 3)
        #expect(leader.raft.isLeader && !leader.raft.marks.contains(.transferBegun))
    }

    @Test func trap26_leaderWithAStalledDiskTransfersThenStepsDown() throws {
        var leader = try leader()
        _ = leader.propose()
        run(&leader, for: 2_100, match: 3)
        #expect(leader.committed == LogIndex(3) && !leader.raft.isTransferring)
        run(&leader, for: 300, match: 3)
        #expect(leader.sent(to: 2).contains(.timeoutNow))
        run(&leader, for: 500, match: 3)
        #expect(leader.raft.currentRole == .follower)
        // The node does not campaign while its disk is stalled.
        for _ in 0..<5 { leader.tick() }
        #expect(leader.raft.currentRole == .follower)
    }

    @Test func leaderGivesWayAtItsMemoryBound() throws {
        var leader = try leader { $0.maxUnsyncedBytes = 1_000 }
        for index: UInt64 in [3, 4] {
            #expect(leader.propose([UInt8](repeating: 0, count: 600)) == .appended(LogIndex(index), Term(2)))
            run(&leader, for: 100, match: index)
        }
        #expect(leader.propose() == .transferring && leader.raft.isYieldingForStall)
    }

    @Test func candidateWaitsForItsOwnDiskAndAsLongForOthers() throws {
        var node = try candidate()
        node.tick(after: 1_200)
        node.persistAll()
        node.tick(after: 1_200)
        node.receive(.voteResponse(granted: true), term: 2, from: 2)
        #expect(node.raft.isLeader)
    }

    @Test func lateVoteCountsAndLengthensTheTimeoutForAWhile() throws {
        var node = try candidate()
        node.persistAll()
        node.tick(after: 1_100)
        #expect(node.raft.currentRole == .preCandidate && node.raft.responseTimeout == usual)
        node.receive(.voteResponse(granted: true), term: 2, from: 2)
        #expect(node.raft.isLeader && node.raft.responseTimeout == .seconds(2))
        #expect(node.raft.leadershipConfirmedAt(now: node.now) == nil, "the voter may be in a later term by now")
        node.tick(after: 12_000)
        #expect(node.raft.responseTimeout == usual)
    }

    @Test func lateVoteDoesNotCountOnceTheTermHasALeader() throws {
        var node = try candidate()
        node.persistAll()
        node.tick(after: 1_100)
        node.append(after: 1, 1, term: 2, from: 3)
        node.receive(.voteResponse(granted: true), term: 2, from: 2)
        #expect(node.raft.currentRole == .follower)
    }

    @Test func slowDiskDoesNotDelayTheQuorumCheck() throws {
        var leader = try leader()
        _ = leader.propose()
        run(&leader, for: 1_900, match: 3)
        leader.persistAll()
        leader.tick(after: 500)
        #expect(!leader.raft.isLeader && leader.raft.responseTimeout > usual)
    }

    @Test func latePreVoteCountsInTheNextRound() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        for _ in 0..<100 { node.tick() }
        node.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        #expect(node.raft.currentRole == .candidate && node.raft.responseTimeout == usual)
    }

    @Test(arguments: [(600, true), (60_000, false)])
    func responseAfterTheQuorumCheckCountsUnlessAPartitionHeldIt(delay: Int64, grows: Bool) throws {
        var leader = try leader()
        leader.tick(after: delay)
        leader.accept(2, round: 1, term: 2, from: 2)
        #expect(!leader.raft.isLeader && (leader.raft.responseTimeout > usual) == grows)
    }

    @Test func followerMissesItsLeaderAsSoonWithTheLongestTimeout() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        for _ in 0..<10 { node.raft.adaptiveTimeout.recordDelay(.seconds(3_600), at: node.now.monotonic) }
        node.append(after: 1, 1, term: 1, from: 2)
        #expect(node.raft.responseTimeout == AdaptiveTimeout.limit)
        node.tick(after: 1_001)
        #expect(node.raft.currentRole == .preCandidate)
    }
}
