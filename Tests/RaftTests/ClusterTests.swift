import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class ClusterTests: XCTestCase {
    private static let seeds = searchSize(debug: UInt64(1)...1, optimized: UInt64(1)...80)

    func testHealthyClusterKeepsItsLeader() throws {
        try skipUnlessLongTestsRun()
        for seed in 1...5 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, seed: seed)
            XCTAssertTrue(cluster.run(atMost: 3_000) { cluster.leader != nil })
            let leader = cluster.leader
            for _ in 0..<50 {
                cluster.proposeAndRead(times: 3)
                cluster.run(40)
            }
            XCTAssertEqual(cluster.failures, [])
            XCTAssertEqual(cluster.leader, leader)
            XCTAssertLessThanOrEqual(cluster.elections, 2)
            XCTAssertGreaterThan(cluster.readsAnswered, 10)
            XCTAssertGreaterThan(cluster.checker.highestCommit, LogIndex(100))
        }
    }

    func testNothingIsLostUnderFaultsAndTheClusterRecovers() {
        forEachCase([3, 5] as [UInt64]) { nodes in
            var elections = 0
            var commits: UInt64 = 0
            for seed in Self.seeds {
                let cluster = try SimulatedCluster(nodes, seed: seed, logMemoryBytes: seed % 2 == 0 ? 1 << 20 : 4_000) {
                    if seed % 5 != 0 {
                        ($0.electionTimeout, $0.heartbeatInterval) = (.milliseconds(60), .milliseconds(6))
                    }
                    if seed % 4 == 1 { ($0.maxInFlightMessages, $0.maxAppendBytes) = (2, 500) }
                    if seed % 4 == 2 { ($0.maxInFlightMessages, $0.maxAppendEntries) = (1, 1) }
                }
                try cluster.injectFaults()
                let isHealed = try cluster.healAndConverge()
                XCTAssertEqual(cluster.failures, [], "seed \(seed)")
                XCTAssertTrue(isHealed, "seed \(seed)\n\(cluster.report)")
                elections += cluster.elections
                commits += cluster.checker.highestCommit.rawValue
                if !cluster.failures.isEmpty { break }
            }
            // The runs must have done real work.
            XCTAssertGreaterThan(elections, 2 * Self.seeds.count)
            XCTAssertGreaterThan(commits, 15 * UInt64(Self.seeds.count))
        }
    }
}
