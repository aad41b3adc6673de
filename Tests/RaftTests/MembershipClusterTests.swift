import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

extension SimulatedCluster {
    /// Proposes a random membership change to the leader.
    func changeSomething() throws -> MembershipResult? {
        guard let leader, let membership = raft(leader)?.membership else { return nil }
        let learner = randomElement(of: membership.learners)
        let voter = randomElement(of: membership.voters)
        let change: MembershipChange
        switch randomNumber(below: 11) {
        case 0, 1, 2:
            var fresh = ids.first { $0 > membership.highestID }
            if fresh == nil, ids.count < 12 { fresh = try addNode() }
            guard let fresh else { return nil }
            change = .addLearner(newMember(fresh.rawValue))
        case 3, 4, 5:
            guard let learner, membership.voters.count < 5 else { return nil }
            change = .promote(learner)
        case 6, 7:
            guard let voter, membership.voters.count > 2 else { return nil }
            change = .remove(randomNumber(below: 3) == 0 ? leader : voter)
        case 8, 9:
            guard let learner, let voter else { return nil }
            change = .replace(randomNumber(below: 3) == 0 ? leader : voter, with: learner)
        default:
            guard let learner else { return nil }
            change = .remove(learner)
        }
        let result = nodes[leader]?.raft?.proposeMembershipChange(
            change, now: now)
        endTurn(leader)
        return result
    }

    /// Makes a change while commands are proposed. Returns whether it was complete within ten seconds.
    func achieve(_ change: MembershipChange) -> Bool {
        var asked: LogIndex?
        for _ in 0..<2_000 where failures.isEmpty {
            run(5)
            guard let leader, let raft = raft(leader) else { continue }
            proposeAndRead(times: 1)
            if let asked {
                if raft.commitIndex > asked, raft.membershipChangeInProgress == nil { return true }
                continue
            }
            let result = nodes[leader]?.raft?.proposeMembershipChange(change, now: now)
            endTurn(leader)
            if case .appended(let index, _) = result { asked = index }
        }
        return false
    }
}

final class MembershipClusterTests: XCTestCase {
    private static let seeds = searchSize(debug: UInt64(2)...2, optimized: UInt64(1)...100)

    func testMembershipChangesLoseNothingUnderFaults() throws {
        var changes = 0
        var joints = 0
        var marks = MarkSet<RaftMark>()
        for seed in Self.seeds {
            let cluster = try SimulatedCluster(
                [1, 2, 3, 5][Int(seed % 4)], spares: 2, seed: seed, logMemoryBytes: seed % 2 == 0 ? 1 << 20 : 4_000
            ) {
                if seed % 5 != 0 { ($0.electionTimeout, $0.heartbeatInterval) = (.milliseconds(60), .milliseconds(6)) }
                if seed % 4 == 1 { ($0.maxInFlightMessages, $0.maxAppendBytes) = (2, 500) }
            }
            try cluster.injectFaults {
                if cluster.randomNumber(below: 2) == 0, case .appended = try cluster.changeSomething() { changes += 1 }
            }
            let isHealed = try cluster.healAndConverge()
            XCTAssertEqual(cluster.failures, [], "seed \(seed)")
            XCTAssertTrue(isHealed, "seed \(seed)\n\(cluster.report)")
            joints += cluster.checker.joints
            for id in cluster.ids { if let raft = cluster.raft(id) { marks.formUnion(raft.marks) } }
            if !cluster.failures.isEmpty || !isHealed { break }
        }
        XCTAssertGreaterThan(changes, 3 * Self.seeds.count)
        XCTAssertGreaterThan(joints, Self.seeds.count)
        // Few runs do not reach every case.
        guard Self.seeds.count >= 100 else { return }
        let wanted: [RaftMark] = [
            .jointMembershipEntered, .jointMembershipLeft, .membersChanged, .membershipChangeRefused,
            .promotionTooEarly,
            .membershipRolledBack, .removedLeaderTransferred, .removedPeerNotified, .removalNoticeSent,
        ]
        XCTAssertEqual(wanted.filter { !marks.contains($0) }, [])
    }

    /// Grows the cluster from three nodes to five, shrinks it again, and replaces each of the original nodes.
    func testClusterSurvivesTheReplacementOfAllMembers() throws {
        for seed in 1...3 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, spares: 5, seed: seed)
            func ids(_ values: [UInt64]) -> [NodeID] { values.map { NodeID($0) } }
            let plan: [MembershipChange] = [
                .addLearner(newMember(4)), .addLearner(newMember(5)), .reconfigure(promote: ids([4, 5]), remove: []),
                .reconfigure(promote: [], remove: ids([4, 5])), .addLearner(newMember(6)),
                .replace(NodeID(1), with: NodeID(6)), .addLearner(newMember(7)), .addLearner(newMember(8)),
                .replace(NodeID(2), with: NodeID(7)), .replace(NodeID(3), with: NodeID(8)),
            ]
            for change in plan { XCTAssertTrue(cluster.achieve(change), "\(change), seed \(seed)\n\(cluster.report)") }
            cluster.run(2_000)
            XCTAssertEqual(cluster.checker.membership?.voters, ids([6, 7, 8]))
            XCTAssertEqual(cluster.failures, [])
            // Removed leaders transferred their leadership, so nobody had to wait for an election.
            XCTAssertLessThanOrEqual(cluster.elections, 5)
        }
    }

    func testReturningRemovedNodeDoesNotDisruptTheCluster() throws {
        for seed in 1...4 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, seed: seed)
            XCTAssertTrue(cluster.run(atMost: 3_000) { cluster.leader != nil })
            cluster.run(100)
            let leader = try XCTUnwrap(cluster.leader)
            let away = try XCTUnwrap(cluster.ids.first { $0 != leader })
            cluster.partition([away])
            cluster.run(300)
            XCTAssertTrue(cluster.achieve(.remove(away)))
            // Longer than a leader tries to notify a removed node.
            cluster.run(10_000)
            let (elections, term) = (cluster.elections, cluster.raft(leader)?.term)
            cluster.blockedLinks = []
            cluster.run(5_000)
            assertEqual((cluster.elections, cluster.leader), (elections, leader), by: ==)
            XCTAssertEqual(cluster.raft(leader)?.term, term)
            XCTAssertEqual(cluster.raft(away)?.hasReceivedRemovalNotice, true)
            XCTAssertEqual(cluster.raft(away)?.currentRole, .follower)
            XCTAssertEqual(cluster.failures, [])
        }
    }
}
