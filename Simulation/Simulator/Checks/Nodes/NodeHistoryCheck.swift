import LeaseholdBase
import Raft

/// Checks that nodes never take anything back.
///
/// While a node runs, its term, commit index and applied index only increase, and a leader only appends (property 3).
/// After a restart, term and vote are at least what was durable before (3), and the log still contains the durable
/// entries (9). "Durable" means what the node knew to be durable after its last turn, because its promises are based on
/// that. A write in flight during a crash may be lost or kept, but it cannot remove any of this.
struct NodeHistoryCheck {
    private struct Record {
        var lastObservation: NodeObservation
        /// Outlives the process.
        var durablePromise = HardState(term: .zero, votedFor: nil)
        var isObserved = false
        var wasInitialized = false
    }

    private var records: [Record]
    /// Number of restarts that were checked.
    private(set) var comparedStarts = 0

    init(nodeCount: Int) {
        records = (0..<nodeCount).map { Record(lastObservation: NodeObservation(nodeIndex: $0, startCount: 0)) }
    }

    /// True once every node has had a durable entry.
    var areFoundersInitialized: Bool { records.allSatisfy { $0.wasInitialized } }

    func lastObservation(of node: Int) -> NodeObservation { records[node].lastObservation }

    /// Indexed by node.
    var lastObservations: [NodeObservation] { records.map(\.lastObservation) }

    /// Checks a node that has been started and has recovered its disk.
    ///
    /// - Parameters:
    ///   - start: The last entry that only the snapshot contains.
    ///   - termAt: The term of an entry in the node's log.
    mutating func checkStart(
        _ facts: NodeObservation, _ label: String, start: LogIndex = .zero, termAt: (LogIndex) -> Term?,
        _ findings: inout Findings
    ) {
        defer { record(facts) }
        let before = records[facts.nodeIndex]
        guard before.isObserved else { return }
        comparedStarts += 1
        if facts.term < before.durablePromise.term {
            findings.add(
                .nothingGoesBack, by: label, "starts in term \(facts.term)",
                "term \(before.durablePromise.term) was durable on its disk")
        } else if facts.term == before.durablePromise.term, let vote = before.durablePromise.votedFor,
            facts.votedFor != vote
        {
            findings.add(
                .nothingGoesBack, by: label,
                "starts in term \(facts.term) with a vote for \(facts.votedFor?.description ?? "nobody")",
                "its vote for \(vote) in that term was durable on its disk")
        }
        let held = termAt(before.lastObservation.durableIndex)
        if before.lastObservation.durableIndex > start { findings.countEvaluation(of: .recoveryLosesNothing) }
        if before.lastObservation.durableIndex >= start, held != before.lastObservation.durableTerm {
            findings.add(
                .recoveryLosesNothing, by: label,
                "starts with \(held.map { "an entry of term \($0)" } ?? "no entry") at "
                    + "\(before.lastObservation.durableIndex)",
                "entry \(before.lastObservation.durableIndex) of term \(before.lastObservation.durableTerm) "
                    + "was durable on its disk"
            )
        }
    }

    /// Forgets a node's promises after its directory was wiped. The other nodes still remember them.
    mutating func recordWipe(of node: Int) {
        records[node] = Record(
            lastObservation: NodeObservation(nodeIndex: node, startCount: 0),
            wasInitialized: records[node].wasInitialized)
    }

    mutating func checkTurn(_ facts: NodeObservation, _ label: String, _ findings: inout Findings) {
        let before = records[facts.nodeIndex]
        if before.isObserved, before.lastObservation.startCount == facts.startCount {
            checkMonotonicity(facts, since: before, label, &findings)
        }
        record(facts)
    }

    private mutating func record(_ facts: NodeObservation) {
        let wasInitialized = records[facts.nodeIndex].wasInitialized || facts.durableIndex > .zero
        records[facts.nodeIndex] = Record(
            lastObservation: facts, durablePromise: facts.durableState, isObserved: true, wasInitialized: wasInitialized
        )
    }

    private func checkMonotonicity(
        _ facts: NodeObservation, since previous: Record, _ label: String, _ findings: inout Findings
    ) {
        let before = previous.lastObservation
        findings.countEvaluation(of: .nothingGoesBack)
        if facts.term < before.term {
            findings.add(.nothingGoesBack, by: label, "is in term \(facts.term)", "it was in term \(before.term)")
        }
        if facts.term == before.term, let vote = before.votedFor, facts.votedFor != vote {
            findings.add(
                .nothingGoesBack, by: label,
                "has a vote for \(facts.votedFor?.description ?? "nobody") in term \(facts.term)",
                "it had voted for \(vote) in that term")
        }
        if facts.durableState.term < previous.durablePromise.term {
            findings.add(
                .nothingGoesBack, by: label, "considers term \(facts.durableState.term) durable",
                "term \(previous.durablePromise.term) was durable before")
        }
        if facts.commitIndex < before.commitIndex {
            findings.add(
                .nothingGoesBack, by: label, "has commit index \(facts.commitIndex)",
                "its commit index was \(before.commitIndex)")
        }
        if facts.appliedIndex < before.appliedIndex {
            findings.add(
                .nothingGoesBack, by: label, "has applied \(facts.appliedIndex)",
                "it had applied \(before.appliedIndex)")
        }
        guard facts.isLeader, before.isLeader, facts.term == before.term else { return }
        if facts.truncationCount != before.truncationCount || facts.lastIndex < before.lastIndex {
            findings.add(
                .nothingGoesBack, by: label, "truncated its log to \(facts.lastIndex)",
                "it leads term \(facts.term), and its log ended at \(before.lastIndex)")
        }
    }
}
