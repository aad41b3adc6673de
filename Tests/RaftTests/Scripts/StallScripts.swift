import LeaseholdBase
import Testing

@testable import Raft

/// Leaders that answer heartbeats and commit nothing, and followers that store nothing.
struct StallScripts {
    /// A leader whose next entry has index 3, and is not on any disk.
    private func leader(of voters: [UInt64]) throws -> ScriptedNode {
        var leader = try ScriptedNode.leader(membership(voters), heard: Array(voters.dropFirst()))
        _ = leader.propose()
        return leader
    }

    /// Lets time pass. Nodes 2, 3 and so on answer each heartbeat with these match indices, or not at all for zero.
    /// - Returns: The target of each transfer that has begun, and when.
    @discardableResult
    private func run(_ leader: inout ScriptedNode, for milliseconds: Int64, matches: [UInt64]) -> [(UInt64, Int64)] {
        var transfers: [(UInt64, Int64)] = []
        for step in 1...milliseconds / 50 {
            let wasTransferring = leader.raft.isTransferring
            leader.tick(after: 50)
            guard let state = leader.raft.role.leaderState else { break }
            if !wasTransferring, let target = state.transfer?.target { transfers.append((target.rawValue, step * 50)) }
            for (offset, match) in matches.enumerated() where match > 0 {
                leader.accept(match, round: state.round, term: 2, from: UInt64(offset + 2))
            }
        }
        return transfers
    }

    @Test func leaderThatNeedsItsHungDiskTransfers() throws {
        var leader = try leader(of: [1, 2, 3])
        let transfers = run(&leader, for: 2_500, matches: [0, 3])
        #expect(leader.raft.commitIndex == LogIndex(2) && transfers.map(\.0) == [3] && transfers[0].1 >= 2_000)
    }

    @Test func leaderWithAGoodDiskTriesEachFollowerInTurnAndBacksOff() throws {
        var leader = try leader(of: [1, 2, 3, 4, 5, 6, 7])
        leader.persistAll()
        let transfers = run(&leader, for: 20_000, matches: [3, 3, 2, 2, 0, 0])
        #expect(leader.raft.isLeader && transfers.map(\.0) == [2, 3, 2, 3])
        #expect(zip(transfers, transfers.dropFirst()).map { $1.1 - $0.1 } == [2_000, 4_000, 8_000])
    }

    @Test(arguments: [600, 1_500, 3_000, 6_000] as [Int64])
    func equallySlowDisksCauseNoTransferAndLeaveNobodyBehind(syncTime: Int64) throws {
        var leader = try leader(of: [1, 2, 3])
        // One follower is a whole sync ahead of the others.
        for matches: [UInt64] in [[2, 2], [3, 2]] {
            #expect(run(&leader, for: syncTime, matches: matches).isEmpty)
            #expect(!leader.raft.isOwnDiskLagging && !leader.raft.peers.contains(where: \.isLagging))
        }
    }

    @Test func followerThatOnlyAnswersHeartbeatsLags() throws {
        var leader = try leader(of: [1, 2, 3])
        leader.persistAll()
        run(&leader, for: 1_900, matches: [3, 2])
        #expect(leader.raft.peers.map(\.isLagging) == [false, false])
        run(&leader, for: 300, matches: [3, 2])
        #expect(leader.raft.peers.map(\.isLagging) == [false, true] && leader.raft.peers.allSatisfy(\.isResponsive))
        run(&leader, for: 100, matches: [3, 3])
        #expect(leader.raft.peers.map(\.isLagging) == [false, false])
    }

    @Test func disksThatAllHangLagAfterTheLongestTimeout() throws {
        var leader = try leader(of: [1, 2, 3])
        run(&leader, for: 14_200, matches: [2, 2])
        #expect(leader.raft.isOwnDiskLagging && leader.raft.peers.allSatisfy(\.isLagging))
    }
}
