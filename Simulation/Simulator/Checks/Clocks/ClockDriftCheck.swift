import DiskSimulator
import LeaseholdBase
import LeaseholdReplica
import Raft

/// Checks that a leader with a very wrong clock steps down (property 28), because its clock decides when leases end.
///
/// The leader must differ by a fifth or more from a quorum of well-connected nodes, in one direction. It needs time for
/// three consecutive measurements, each of which takes some seconds at most, and for an election. A leader that stepped
/// down recently and was elected again may stay for a while.
struct ClockDriftCheck {
    private var since: (nodeIndex: Int, at: UInt64)?
    /// How long such a leader may lead, in nanoseconds of true time.
    static let maxLeadTime: UInt64 = 20_000_000_000
    /// The longest time for which such a leader was observed, in nanoseconds.
    private(set) var longestWatch: UInt64 = 0

    /// Takes the current leader if its clock is that wrong, otherwise nil.
    mutating func sample(_ leader: (nodeIndex: Int, label: String)?, _ findings: inout Findings) {
        guard let leader, let since, since.nodeIndex == leader.nodeIndex else {
            since = leader.map { ($0.nodeIndex, findings.now) }
            return
        }
        let passed = findings.now - since.at
        longestWatch = max(longestWatch, passed)
        findings.countEvaluation(of: .wrongClocksStepDown)
        guard passed > Self.maxLeadTime else { return }
        self.since = nil
        findings.add(
            .wrongClocksStepDown, by: leader.label, "still leads after \(passed / 1_000_000) ms",
            "its clock differs by a fifth or more from those of a quorum of healthy, connected nodes")
    }

    /// Restarts the measurement if a fault affected a node.
    mutating func recordDisturbance(of processIndices: [Int], nodeCount: Int) {
        if processIndices.contains(where: { $0 < nodeCount }) { since = nil }
    }
}

extension World {
    /// The leader of the newest term, if its clock differs that much from those of a quorum with which it is well
    /// connected.
    var driftingLeader: (nodeIndex: Int, label: String)? {
        let health = clusterHealth
        guard let nodeIndex = health.leader, let running = nodes[nodeIndex].running,
            running.inPlace({ $0.raft.canStepDownForClock }), isResponsive(nodes[nodeIndex])
        else { return nil }
        let membership = running.inPlace { $0.raft.membership }
        func differs(_ id: NodeID, isFaster: Bool) -> Bool {
            guard let other = node(id), other.processIndex != nodeIndex, isResponsive(other) else { return false }
            guard health.reachableNodes[nodeIndex] & (1 << other.processIndex) != 0 else { return false }
            let (own, theirs) = (1_000_000 + nodes[nodeIndex].clock.rate, 1_000_000 + other.clock.rate)
            return isFaster ? theirs * 10 > own * 12 : own * 10 > theirs * 12
        }
        let isOutlier =
            membership.isQuorum { differs($0, isFaster: true) }
            || membership.isQuorum { differs($0, isFaster: false) }
        return isOutlier ? (nodeIndex, nodes[nodeIndex].label) : nil
    }

    /// True if the node is healthy apart from its clock.
    private func isResponsive(_ node: SimulatedNode) -> Bool {
        node.isUp && !node.isExiting && node.slowness == 0 && !node.isPaused(at: now) && node.suspensionCount == 0
            && node.disk.faults.slowFactor <= 1 && node.disk.faults.stalledUntil <= now
            && node.stalledUntil <= now + maxUnnoticedStall
    }
}
