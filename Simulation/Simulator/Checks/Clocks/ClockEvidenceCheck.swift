import LeaseholdBase
import Raft

/// Checks conclusions of nodes about each other's clocks (property 27).
///
/// When a node concludes that another's clock is too fast or too slow, that clock really advanced by more or less than
/// two clocks within their bounds can differ. The check compares with the simulated clocks and ignores how the node
/// measured them. Telling a clock that jumped or stood still from one with a wrong rate is left to unit tests.
struct ClockEvidenceCheck {
    /// The last evidence seen, by observing and observed node.
    private var checkedEvidence: [[ClockComparison.Evidence?]]
    /// Number of conclusions checked.
    private(set) var comparedCount: UInt64 = 0
    /// Maximum rounding error of both clocks, in nanoseconds.
    private static let rounding: UInt64 = 64

    init(nodeCount: Int) {
        checkedEvidence = Array(repeating: Array(repeating: nil, count: nodeCount), count: nodeCount)
    }

    /// Checks the evidence that a node has after a turn.
    mutating func check(
        _ evidence: [(node: NodeID, evidence: ClockComparison.Evidence)], of nodeIndex: Int, _ label: String,
        indexOf: (NodeID) -> Int? = { Int($0.rawValue) - 1 }, clocks: (Int) -> SimulatedClock?,
        _ findings: inout Findings
    ) {
        for (node, proof) in evidence {
            let other = indexOf(node) ?? -1
            guard checkedEvidence[nodeIndex].indices.contains(other), checkedEvidence[nodeIndex][other] != proof else {
                continue
            }
            checkedEvidence[nodeIndex][other] = proof
            guard let own = clocks(nodeIndex), let theirs = clocks(other) else { continue }
            comparedCount += 1
            checkEvidence(proof, own: own, theirs: theirs, label, node, &findings)
        }
    }

    private func checkEvidence(
        _ proof: ClockComparison.Evidence, own: SimulatedClock, theirs: SimulatedClock, _ label: String, _ node: NodeID,
        _ findings: inout Findings
    ) {
        let isAhead = proof.verdict == .ahead
        // If the node's own clock stood still, several true times match a reading. Use those that favour the evidence.
        let from =
            isAhead
            ? own.firstTime(of: proof.from, until: findings.now) : own.lastTime(of: proof.from, until: findings.now)
        let to =
            isAhead ? own.lastTime(of: proof.to, until: findings.now) : own.firstTime(of: proof.to, until: findings.now)
        let advance = (own: UInt64(max(0, (proof.to - proof.from).rawValue)), theirs: elapsed(theirs, from, to))
        let (slowest, fastest) = (1_000_000 - ClaimLedger.maxDriftPPM, 1_000_000 + ClaimLedger.maxDriftPPM)
        let isTrue =
            isAhead
            ? exceeds(advance.theirs + Self.rounding, slowest, advance.own, fastest)
            : exceeds(advance.own + Self.rounding, slowest, advance.theirs, fastest)
        findings.countEvaluation(of: .clockEvidenceIsTrue)
        guard !isTrue else { return }
        findings.add(
            .clockEvidenceIsTrue, by: label, "considers the clock of node \(node) \(proof.verdict)",
            "while its own clock advanced by \(advance.own) ns, the other advanced by \(advance.theirs)")
    }

    private func elapsed(_ clock: SimulatedClock, _ from: UInt64, _ to: UInt64) -> UInt64 {
        let (first, last) = (clock.steady(at: min(from, to)), clock.steady(at: to))
        return last > first ? last - first : 0
    }

    private func exceeds(_ left: UInt64, _ leftFactor: UInt64, _ right: UInt64, _ rightFactor: UInt64) -> Bool {
        let (greater, lesser) = (left.multipliedFullWidth(by: leftFactor), right.multipliedFullWidth(by: rightFactor))
        return (greater.high, greater.low) > (lesser.high, lesser.low)
    }
}
