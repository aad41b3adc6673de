import LeaseholdBase
import Testing

@testable import Raft

struct ClusterTests {
    /// Few seeds in an unoptimised build, which is ten times slower.
    #if DEBUG
    private static let seeds = UInt64(1)...5
    #else
    private static let seeds = UInt64(1)...80
    #endif

    @Test func healthyClusterKeepsItsLeader() throws {
        for seed in 1...5 as ClosedRange<UInt64> {
            let cluster = try SimulatedCluster(3, seed: seed)
            #expect(cluster.run(atMost: 3_000) { cluster.leader != nil })
            let leader = cluster.leader
            for _ in 0..<50 {
                cluster.proposeAndRead(times: 3)
                cluster.run(40)
            }
            #expect(cluster.failures == [])
            #expect(cluster.leader == leader)
            #expect(cluster.elections <= 2)
            #expect(cluster.readsAnswered > 10)
            #expect(cluster.checker.highestCommit > LogIndex(100))
        }
    }

    @Test(arguments: [3, 5] as [UInt64])
    func nothingIsLostUnderFaultsAndTheClusterRecovers(nodes: UInt64) throws {
        var elections = 0
        var commits: UInt64 = 0
        for seed in Self.seeds {
            let cluster = try SimulatedCluster(nodes, seed: seed, logMemoryBytes: seed % 2 == 0 ? 1 << 20 : 4_000) {
                if seed % 5 != 0 { ($0.electionTimeout, $0.heartbeatInterval) = (.milliseconds(60), .milliseconds(6)) }
                if seed % 4 == 1 { ($0.maxInFlightMessages, $0.maxAppendBytes) = (2, 500) }
                if seed % 4 == 2 { ($0.maxInFlightMessages, $0.maxAppendEntries) = (1, 1) }
            }
            try cluster.injectFaults()
            let isHealed = try cluster.healAndConverge()
            #expect(cluster.failures == [], "seed \(seed)")
            #expect(isHealed, "seed \(seed)\n\(cluster.report)")
            elections += cluster.elections
            commits += cluster.checker.highestCommit.rawValue
            if !cluster.failures.isEmpty { break }
        }
        // The runs must have done real work.
        #expect(elections > 2 * Self.seeds.count)
        #expect(commits > 15 * UInt64(Self.seeds.count))
    }
}
