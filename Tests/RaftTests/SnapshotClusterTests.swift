import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class SnapshotClusterTests: XCTestCase {
    private static let seeds = searchSize(debug: UInt64(1)...1, optimized: UInt64(1)...80)

    /// Snapshots are created, sent, lost and installed, logs are compacted early or late, and members change, all under
    /// faults.
    func testSnapshotsReplaceTheLogUnderFaults() throws {
        var taken = 0
        var installed = 0
        var marks = MarkSet<RaftMark>()
        for seed in Self.seeds {
            let cluster = try SimulatedCluster(
                [3, 3, 1, 5][Int(seed % 4)], spares: 2, seed: seed, logMemoryBytes: seed % 2 == 0 ? 1 << 20 : 4_000
            ) {
                if seed % 5 != 0 { ($0.electionTimeout, $0.heartbeatInterval) = (.milliseconds(60), .milliseconds(6)) }
                if seed % 4 == 1 { ($0.maxInFlightMessages, $0.maxAppendBytes) = (2, 500) }
                $0.snapshotTimeout = .milliseconds(seed % 3 == 0 ? 10 : 100)
            }
            try cluster.injectFaults {
                if cluster.randomNumber(below: 3) == 0, let id = cluster.randomElement(of: cluster.ids) {
                    cluster.takeSnapshot(id)
                }
                if seed % 2 == 0, cluster.randomNumber(below: 4) == 0 { _ = try cluster.changeSomething() }
            }
            let isHealed = try cluster.healAndConverge()
            cluster.run(100)
            XCTAssertEqual(cluster.failures, [], "seed \(seed)")
            XCTAssertTrue(isHealed, "seed \(seed)\n\(cluster.report)")
            taken += cluster.snapshotsTaken
            installed += cluster.snapshotsInstalled
            for id in cluster.ids { if let raft = cluster.raft(id) { marks.formUnion(raft.marks) } }
            if !cluster.failures.isEmpty || !isHealed { break }
        }
        XCTAssertGreaterThan(taken, 10 * Self.seeds.count)
        XCTAssertGreaterThan(installed, Self.seeds.count)
        // Few runs do not reach every case.
        guard Self.seeds.count >= 80 else { return }
        let wanted: [RaftMark] = [
            .logCompacted, .snapshotBegun, .snapshotStalled, .snapshotFailed, .snapshotTransferCompleted,
            .snapshotObsolete,
            .snapshotReplacedLog, .journalEntriesSent, .jointMembershipLeft,
        ]
        XCTAssertEqual(wanted.filter { !marks.contains($0) }, [])
    }
}
