internal import LeaseholdBase

/// The connections of a gateway that have requests to continue. The queue spares a turn from scanning all connections.
struct GatewayQueue {
    enum Lane: Int {
        /// Clients whose identity is not verified.
        case strangers
        /// Connections with ``HolderPriority``.
        case holders
        case others
    }

    /// How many blocked connections one turn examines.
    private static var blockedPerTurn: Int { 512 }

    /// Connections that get their lane at the start of the next turn.
    var arrivals = Deque<ConnectionID>()
    /// Connections that cannot continue until their client reads its output, or until checks of callers end.
    var blocked = Deque<ConnectionID>()
    var turnCount = 0
    private var lanes = [ConnectionTurns](repeating: ConnectionTurns(), count: 3)

    subscript(lane: Lane) -> ConnectionTurns {
        _read { yield lanes[lane.rawValue] }
        _modify { yield &lanes[lane.rawValue] }
    }

    private var hasUnblocked: Bool { !arrivals.isEmpty || lanes.contains { $0.ownerCount > 0 } }

    var isEmpty: Bool { !hasUnblocked && blocked.isEmpty }

    /// Whether the next turn has something to do.
    func canContinue(isBlocked: (ConnectionID) -> Bool) -> Bool {
        hasUnblocked || (0..<min(blocked.count, Self.blockedPerTurn)).contains { !isBlocked(blocked[$0]) }
    }

    /// Moves the connections that have been blocked longest back to ``arrivals``, so that this turn examines them
    /// again.
    mutating func retryBlocked() {
        for _ in 0..<min(blocked.count, Self.blockedPerTurn) { if let id = blocked.popFirst() { arrivals.append(id) } }
    }
}
