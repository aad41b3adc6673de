internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// How this node's wall clock compares with those of the other voters.
///
/// No lease depends on it. But credentials expire by it, and a backup carries it into the tokens of a restore. The dates of
/// the others advance on this node's monotonic clock, so a jump of its own date shows at once.
struct DateComparison: Sendable {
    /// Dates that differ by less agree. Kerberos allows as much.
    static let tolerance = Nanoseconds.seconds(300)
    /// The reading of a slower exchange is ignored, and so is an older one.
    static let maxRoundTrip = Nanoseconds.seconds(10)

    /// The voters whose dates agree with each other and not with this node's. Empty unless they are a majority.
    private(set) var outvoting: [NodeID] = []
    /// Their date minus this node's. Zero without such a majority.
    private(set) var correction = Nanoseconds.zero
    /// This node, and those that have its date.
    let agreeing: [NodeID]
    /// Whether a majority, including this node, has its date.
    let isConfirmed: Bool

    init(_ peers: Peers, _ membership: Membership, now: TimeReading) {
        let offsets = peers.links.indices.compactMap { index -> (id: NodeID, offset: Nanoseconds)? in
            guard let date = peers.links[index].date, now.monotonic - date.at < Self.maxRoundTrip else { return nil }
            return (peers.links[index].id, date.reading + (now.monotonic - date.at) - now.wall)
        }
        func nodes(near offset: Nanoseconds) -> [NodeID] {
            offsets.filter { $0.offset > offset - Self.tolerance && $0.offset < offset + Self.tolerance }.map(\.id)
        }
        let agreeing = nodes(near: .zero) + [peers.own.node]
        (self.agreeing, isConfirmed) = (agreeing, membership.isQuorum(agreeing.contains))
        guard !isConfirmed else { return }
        for (_, offset) in offsets where membership.isQuorum(nodes(near: offset).contains) {
            (outvoting, correction) = (nodes(near: offset), offset)
        }
    }
}

/// The last result of a ``DateComparison``, which is repeated regularly and after a jump of the wall clock.
struct DateStatus: Sendable {
    private static let interval = Nanoseconds.milliseconds(500)

    private(set) var outvoting: [NodeID] = []
    private(set) var correction = Nanoseconds.zero
    private var checkedAt: TimeReading?
    private var earliestTransfer = MonotonicTime.zero

    /// Whether a leader with a wrong date may hand over now. Call ``recordTransfer(now:)`` if it does.
    ///
    /// A new leader first learns which voters work. Otherwise it could return the lead to the node that has just failed.
    mutating func allowsTransfer(isLeader: Bool, now: MonotonicTime) -> Bool {
        if !isLeader { earliestTransfer = max(earliestTransfer, now + .seconds(3)) }
        return now >= earliestTransfer
    }

    /// A transfer pauses all proposals, so a leader does not repeat it at once.
    mutating func recordTransfer(now: MonotonicTime) { earliestTransfer = now + .seconds(10) }

    var problem: Problem? {
        guard !outvoting.isEmpty else { return nil }
        let (difference, direction) = correction < .zero ? (.zero - correction, "ahead of") : (correction, "behind")
        let cause = "its date is \(formatRemaining(difference)) \(direction) that of nodes \(NodeID.list(outvoting))"
        return Problem(.clockWrong, cause, next: "correct the date of its machine")
    }

    /// - Returns: Whether the dates were compared.
    mutating func update(_ peers: Peers, _ membership: Membership, now: TimeReading, _ output: inout TurnOutput) -> Bool
    {
        if let last = checkedAt, now.monotonic - last.monotonic < Self.interval,
            now.wall >= last.wall, now.wall - last.wall < DateComparison.tolerance
        {
            return false
        }
        let (comparison, wasWrong) = (DateComparison(peers, membership, now: now), !outvoting.isEmpty)
        (outvoting, correction, checkedAt) = (comparison.outvoting, comparison.correction, now)
        if let problem, !wasWrong {
            output.log(.warning, "clock_wrong", "this node has a wrong clock: \(problem.cause); \(problem.nextStep)")
        } else if wasWrong, comparison.isConfirmed {
            output.log(.info, "clock_ok", "this node's date agrees with the majority again")
        }
        return true
    }
}
