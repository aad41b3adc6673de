/// What a request asks for, and which limits apply to it.
enum RequestKind: Sendable {
    case acquire, renew, release, update, cancel, changeSettings, writeRecord
    case transferLease, forceEnd, quota, endQuarantine, changeRights, changeBearerTokens
    case get, list, token, history, queue, status, settings, rights, bearerTokens, checkCaller, records
    /// Waits until one of some claims leaves its queue.
    case followClaims
    /// Moves the leadership to another node.
    case transferLeadership
    case changeMembers, members
    /// Reads a snapshot, or a piece of it, from one node.
    case snapshot
    /// Renews managed leases. The client makes this request itself.
    case keepAlive
    /// Cancels an abandoned acquire, or releases a claim that nobody uses. The client makes this request itself.
    case undo

    /// Whether the command carries a request ID, under which the cluster executes it once.
    var hasRequestID: Bool {
        switch self {
        case .acquire, .release, .update, .cancel, .changeSettings, .transferLease, .forceEnd, .quota, .endQuarantine,
            .changeRights, .changeBearerTokens, .writeRecord, .undo:
            true
        case .renew, .get, .list, .token, .history, .queue, .status, .settings, .rights, .bearerTokens, .checkCaller,
            .transferLeadership, .changeMembers, .members, .snapshot, .records, .followClaims, .keepAlive:
            false
        }
    }

    /// Whether every request of this kind ignores the retry budget and the circuit breaker, and is sent to any node
    /// while no leader is known.
    var isExemptFromLimits: Bool {
        switch self {
        case .renew, .release, .cancel, .transferLease, .keepAlive, .undo: true
        case .acquire, .update, .changeSettings, .forceEnd, .quota, .endQuarantine, .changeRights,
            .changeBearerTokens, .get, .list, .token, .history, .queue, .status, .settings, .rights, .bearerTokens,
            .checkCaller, .transferLeadership, .changeMembers, .members, .snapshot, .writeRecord, .records,
            .followClaims:
            false
        }
    }

    /// Whether a missing answer means that nothing was done.
    var isReadOnly: Bool {
        switch self {
        case .get, .list, .token, .history, .queue, .status, .settings, .rights, .bearerTokens, .checkCaller, .members,
            .snapshot, .records, .followClaims:
            true
        case .acquire, .renew, .release, .update, .cancel, .changeSettings, .transferLease, .forceEnd, .quota,
            .endQuarantine, .changeRights, .changeBearerTokens, .transferLeadership, .changeMembers, .writeRecord,
            .keepAlive, .undo:
            false
        }
    }

    /// Whether the client makes the request itself, without a caller.
    var isInternal: Bool { self == .keepAlive || self == .undo }
}
