enum RequestKind: Sendable {
    /// Commands whose results the client has to act on.
    case acquire, renew, transferLease
    /// Any other command of a caller. ``CommandTraits`` says how it is treated.
    case command
    case get, list, token, history, queue, status, settings, rights, credentials, checkIdentity, readIndex, records,
        jobs
    /// Waits until one of some claims leaves its queue.
    case followClaims
    /// Reads the assignment of a partition group, or waits for its change.
    case assignment
    /// Moves the leadership to another node.
    case transferLeadership
    case changeMembers, members
    /// Reads a snapshot, or a chunk of it, from one node.
    case snapshot
    /// Renews managed leases. The client makes this request itself.
    case keepAlive
    /// Cancels an abandoned acquire, or releases a claim that nobody uses. The client makes this request itself.
    case undo

    /// Whether a missing answer means that nothing was done.
    var isReadOnly: Bool {
        switch self {
        case .get, .list, .token, .history, .queue, .status, .settings, .rights, .credentials, .checkIdentity,
            .readIndex, .members,
            .snapshot, .records, .jobs, .followClaims, .assignment:
            true
        case .acquire, .renew, .transferLease, .command, .transferLeadership, .changeMembers, .keepAlive, .undo: false
        }
    }

    /// Whether the client makes the request itself, without a caller.
    var isInternal: Bool { self == .keepAlive || self == .undo }
}
