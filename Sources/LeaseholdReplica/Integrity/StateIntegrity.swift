internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdPeerWire

/// What this node knows about the integrity of its own state: recent digests for other nodes, and violated invariants.
///
/// All nodes take their checkpoints at the same entries, without a log entry for that: the first entry of each interval
/// of log time. An idle cluster compares the last applied entry.
struct StateIntegrity: Sendable {
    /// An interval lasts 2³⁰ ns, about a second.
    private static let intervalBits: UInt64 = 30

    private var recent: [StateCheckpoint] = []
    /// See ``StateMachine/snapshotDigestError``.
    private var digestError: UInt64 = 0
    /// The first thing that this node has found wrong with itself, for people.
    private(set) var defect: String?
    var invariantCheck = Throttle(interval: .seconds(1))

    /// Whether a checkpoint is due after an entry.
    @inline(__always) static func isCheckpoint(_ time: LogTime, after previous: LogTime) -> Bool {
        time.rawValue >> intervalBits != previous.rawValue >> intervalBits
    }

    mutating func recordCheckpoint(of machine: borrowing StateMachine) {
        if recent.count == StateCheckpoint.maxCount - 1 { recent.removeFirst() }
        recent.append(Self.checkpoint(of: machine))
    }

    /// Forgets a state that a snapshot has replaced.
    mutating func reset() { (recent, digestError) = ([], 0) }

    /// The checkpoints for a report. They include the damage that a snapshot has found, so that other nodes judge it.
    func checkpoints(of machine: borrowing StateMachine) -> [StateCheckpoint] {
        guard machine.appliedIndex > .zero else { return [] }
        let last = Self.checkpoint(of: machine)
        return (recent.filter { $0.index < last.index } + [last]).map {
            StateCheckpoint(index: $0.index, wallTime: $0.wallTime, digest: $0.digest &+ digestError)
        }
    }

    /// Records that the items of a snapshot do not match the digest.
    mutating func recordDigestError(_ error: UInt128, _ output: inout TurnOutput) {
        digestError = UInt64(truncatingIfNeeded: error)
        record("its state does not match its own digest, so it writes no snapshot", &output)
    }

    /// Records violated invariants. They stop nothing, because all nodes may share the bug.
    mutating func recordViolations(_ violations: [String], _ output: inout TurnOutput) {
        if let violation = violations.first { record("an invariant is violated: \(violation)", &output) }
    }

    private mutating func record(_ found: String, _ output: inout TurnOutput) {
        guard defect == nil else { return }
        defect = found
        output.log(.error, "state_disputed", "this node has a defect: \(found); \(StateComparison.advice)")
    }

    private static func checkpoint(of machine: borrowing StateMachine) -> StateCheckpoint {
        StateCheckpoint(
            index: machine.appliedIndex, wallTime: machine.wallTime,
            digest: UInt64(truncatingIfNeeded: machine.digest.rawValue))
    }
}
