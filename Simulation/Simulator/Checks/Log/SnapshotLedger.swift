import LeaseholdBase
import LeaseholdJournal

/// Checks that all snapshots of an index are identical byte by byte (property 6), whether a node wrote them itself or
/// received them.
struct SnapshotLedger {
    /// By last index. Never iterated.
    private var firstByIndex: [UInt64: (id: SnapshotID, by: String)] = [:]
    /// The last snapshot seen on each node.
    private var lastSeen: [SnapshotID?]
    /// Number of snapshots compared with another node's.
    private(set) var comparedCount = 0
    /// Number of different snapshot indices.
    var count: Int { firstByIndex.count }

    /// The size of the largest snapshot that a node has installed.
    private(set) var largestByteCount = 0

    init(nodeCount: Int) { lastSeen = [SnapshotID?](repeating: nil, count: nodeCount) }

    /// Checks a snapshot that a client saved.
    mutating func checkSaved(_ id: SnapshotID, _ label: String, _ findings: inout Findings) {
        guard let other = firstByIndex[id.lastIndex.rawValue] else {
            return firstByIndex[id.lastIndex.rawValue] = (id, label)
        }
        guard other.id != id else { return }
        findings.add(
            .stateMachineSafety, by: label, "saved a snapshot \(id)", "\(other.by) has \(other.id) for the same index")
    }

    /// Checks a snapshot that a node has installed.
    mutating func checkInstalled(_ id: SnapshotID, of nodeIndex: Int, _ label: String, _ findings: inout Findings) {
        guard lastSeen[nodeIndex] != id else { return }
        lastSeen[nodeIndex] = id
        largestByteCount = max(largestByteCount, id.byteCount)
        guard let other = firstByIndex[id.lastIndex.rawValue] else {
            return firstByIndex[id.lastIndex.rawValue] = (id, label)
        }
        guard other.by != label else { return }
        findings.countEvaluation(of: .equalSnapshots)
        comparedCount += 1
        guard other.id != id else { return }
        findings.add(
            .stateMachineSafety, by: label, "has a snapshot \(id)", "\(other.by) has \(other.id) for the same index")
    }
}
