/// How the client treats a request and its answer.
enum RequestKind: Sendable {
    /// Asks for a lease. It has an ``AcquireState``.
    case acquire
    /// Renews claims that the caller manages itself.
    case callerRenewal
    /// Hands a lease to a queued claim.
    case transferLease
    /// Any other command of a caller. ``CommandTraits`` says how it is treated.
    case command
    /// Reads something, and completes with the first answer.
    case read
    /// Waits until one of some claims leaves its queue. It has a ``LongPoll``.
    case followClaims
    /// Reads the assignment of a partition group, or waits for its change. It has a ``LongPoll``.
    case assignment
    /// Moves the leadership to another node.
    case transferLeadership
    case changeMembers
    /// Reads a snapshot, or a chunk of it, from one node.
    case snapshot
    /// Renews managed leases and queued claims. The client makes this request itself. It has a ``RenewalState``.
    case managedRenewal
    /// Cancels an abandoned acquire, or releases a claim that nobody uses. The client makes this request itself.
    case undo

    /// Whether a missing answer means that nothing was done.
    var isReadOnly: Bool {
        switch self {
        case .read, .followClaims, .assignment, .snapshot: true
        case .acquire, .callerRenewal, .transferLease, .command, .transferLeadership, .changeMembers: false
        case .managedRenewal, .undo: false
        }
    }

    /// Whether the client makes the request itself, without a caller.
    var isInternal: Bool { self == .managedRenewal || self == .undo }
}

/// Which nodes may answer a request.
enum RequestTarget: Equatable, Sendable {
    /// The leader, directly or through a follower.
    case leader
    /// Any node, from its own state. Such a request is a *stale read*.
    case anyNode
    /// The node at one endpoint. Such a request is *pinned* to that endpoint.
    case only(EndpointIndex)

    var pinnedEndpoint: EndpointIndex? { if case .only(let endpoint) = self { endpoint } else { nil } }
    var isPinned: Bool { pinnedEndpoint != nil }
}
