import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Leaders that answer heartbeats and commit nothing, and followers that store nothing.
final class StallScripts: XCTestCase {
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

    func testLeaderThatNeedsItsHungDiskTransfers() throws {
        var leader = try leader(of: [1, 2, 3])
        let transfers = run(&leader, for: 2_500, matches: [0, 3])
        XCTAssertEqual(leader.raft.commitIndex, LogIndex(2))
        XCTAssertEqual(transfers.map(\.0), [3])
        XCTAssertGreaterThanOrEqual(transfers[0].1, 2_000)
    }

    func testLeaderWithAGoodDiskTriesEachFollowerInTurnAndBacksOff() throws {
        var leader = try leader(of: [1, 2, 3, 4, 5, 6, 7])
        leader.persistAll()
        let transfers = run(&leader, for: 20_000, matches: [3, 3, 2, 2, 0, 0])
        XCTAssertTrue(leader.raft.isLeader)
        XCTAssertEqual(transfers.map(\.0), [2, 3, 2, 3])
        XCTAssertEqual(zip(transfers, transfers.dropFirst()).map { $1.1 - $0.1 }, [2_000, 4_000, 8_000])
    }

    func testEquallySlowDisksCauseNoTransferAndLeaveNobodyBehind() {
        forEachCase([600, 1_500, 3_000, 6_000] as [Int64]) { syncTime in
            var leader = try leader(of: [1, 2, 3])
            // One follower is a whole sync ahead of the others.
            for matches: [UInt64] in [[2, 2], [3, 2]] {
                assertEmpty(run(&leader, for: syncTime, matches: matches))
                XCTAssertFalse(leader.raft.isOwnDiskLagging)
                XCTAssertFalse(leader.raft.peers.contains(where: \.isLagging))
            }
        }
    }

    func testFollowerThatOnlyAnswersHeartbeatsLags() throws {
        var leader = try leader(of: [1, 2, 3])
        leader.persistAll()
        run(&leader, for: 1_900, matches: [3, 2])
        XCTAssertEqual(leader.raft.peers.map(\.isLagging), [false, false])
        run(&leader, for: 300, matches: [3, 2])
        XCTAssertEqual(leader.raft.peers.map(\.isLagging), [false, true])
        XCTAssertTrue(leader.raft.peers.allSatisfy(\.isResponsive))
        run(&leader, for: 100, matches: [3, 3])
        XCTAssertEqual(leader.raft.peers.map(\.isLagging), [false, false])
    }

    func testDisksThatAllHangLagAfterTheLongestTimeout() throws {
        var leader = try leader(of: [1, 2, 3])
        run(&leader, for: 14_200, matches: [2, 2])
        XCTAssertTrue(leader.raft.isOwnDiskLagging)
        XCTAssertTrue(leader.raft.peers.allSatisfy(\.isLagging))
    }
}
