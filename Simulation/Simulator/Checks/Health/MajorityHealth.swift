/// Tracks since when a majority of the nodes has been healthy without interruption: running, responsive, with fast
/// disks, and connected to each other. It does not matter which node leads.
///
/// Properties 16 and 23 apply only during such a period. Every possible majority is tracked separately, because a
/// majority whose members keep changing makes no progress.
struct MajorityHealth {
    /// Indexed by a bit set of nodes, for up to seven nodes.
    private var healthySinceBySet: [UInt64?]
    private let nodeCount: Int
    private var lastSampleAt: UInt64 = 0
    private var voterGroups: [Int] = []
    /// A longer gap between two samples, in nanoseconds, interrupts all periods.
    static let maxSampleGap: UInt64 = 1_000_000_000

    init(nodeCount: Int) {
        self.nodeCount = min(nodeCount, 7)
        healthySinceBySet = [UInt64?](repeating: nil, count: 1 << min(nodeCount, 7))
    }

    private func isMajority(_ set: Int, _ groups: [Int]) -> Bool {
        groups.allSatisfy { (set & $0).nonzeroBitCount > $0.nonzeroBitCount / 2 }
    }

    /// Records the current state. All sets of nodes are bit sets.
    ///
    /// - Parameters:
    ///   - fit: Nodes that are running and responsive and have fast disks.
    ///   - reaches: For each node, those that it can exchange messages with over fault-free paths.
    ///   - groups: The voters of each group that needs its own majority. Empty means all nodes.
    mutating func sample(
        at now: UInt64, healthyNodes: Int, reachableNodes: [Int], voterGroups: [Int] = []
    ) {
        let groups = voterGroups.isEmpty ? [1 << nodeCount - 1] : voterGroups
        // With other voters, every majority is a new one.
        if groups != self.voterGroups { for set in healthySinceBySet.indices { healthySinceBySet[set] = nil } }
        self.voterGroups = groups
        let isLate = now > lastSampleAt + Self.maxSampleGap
        lastSampleAt = now
        for set in healthySinceBySet.indices where isMajority(set, groups) {
            let isHealthy =
                set & ~healthyNodes == 0 && isConnected(set, reachableNodes)
            if !isHealthy {
                healthySinceBySet[set] = nil
            } else if isLate || healthySinceBySet[set] == nil {
                healthySinceBySet[set] = now
            }
        }
    }

    /// A fault affected these nodes and restarts their periods. If it affected only connections, it restarts those of
    /// majorities that contain nodes of both sides.
    mutating func recordDisturbance(of processIndices: [Int], from others: [Int]? = nil, at now: UInt64) {
        let (affected, rest) = (bits(processIndices), others.map(bits))
        for set in healthySinceBySet.indices where set & affected != 0 && healthySinceBySet[set] != nil {
            if let rest, set & rest == 0 { continue }
            healthySinceBySet[set] = now
        }
    }

    private func bits(_ processIndices: [Int]) -> Int {
        processIndices.reduce(0) { $1 < nodeCount ? $0 | 1 << $1 : $0 }
    }

    private func isConnected(_ set: Int, _ reaches: [Int]) -> Bool {
        for index in 0..<nodeCount where set & (1 << index) != 0 {
            if set & ~(reaches[index] | 1 << index) != 0 { return false }
        }
        return true
    }

    /// Start of the longest current period, if a majority is healthy.
    var healthySince: UInt64? { healthySinceBySet.compactMap { $0 }.min() }
}
