internal import LeaseholdClientCore

/// How far the cluster has checked the caller of a connection's current request.
///
/// A connection handles one request at a time, so it is in exactly one of these stages:
///
///     idle ──► inFlight ──► accepted ──► idle
///      │ ▲         │
///      ▼ │         └──► idle, if the caller is refused or the check fails
///     deferred
enum CallerCheck {
    /// A check that the cluster has not answered yet.
    struct InFlight {
        let handle: RequestHandle
        let caller: GatewayConnection.Caller
        let access: RequestAccess
        let request: GatewayConnection.Request
    }

    /// A check that has accepted the caller.
    struct Accepted {
        let result: RequestResult
        let caller: GatewayConnection.Caller
        let access: RequestAccess
        let request: GatewayConnection.Request
    }

    /// No request waits for a check.
    case idle
    /// The request waits until its owner's share allows another check. It then begins again.
    case deferred(GatewayConnection.Request)
    /// The request waits for the answer of the cluster.
    case inFlight(InFlight)
    /// The request waits for its owner's turn. It does not continue at once, because hundreds of checks can end together.
    case accepted(Accepted)

    var isIdle: Bool { if case .idle = self { true } else { false } }
    var isDeferred: Bool { if case .deferred = self { true } else { false } }
    var isAccepted: Bool { if case .accepted = self { true } else { false } }

    /// Whether the check was sent to the cluster, and its request has not continued yet.
    var hasBegun: Bool {
        switch self {
        case .idle, .deferred: false
        case .inFlight, .accepted: true
        }
    }

    /// Returns the deferred request, and becomes idle. In any other stage, returns nil and changes nothing.
    mutating func takeDeferred() -> GatewayConnection.Request? {
        guard case .deferred(let request) = self else { return nil }
        self = .idle
        return request
    }

    /// Returns the check in flight with this handle, and becomes idle. Otherwise returns nil and changes nothing.
    mutating func takeInFlight(_ handle: RequestHandle) -> InFlight? {
        guard case .inFlight(let check) = self, check.handle == handle else { return nil }
        self = .idle
        return check
    }

    /// Returns the accepted check, and becomes idle. In any other stage, returns nil and changes nothing.
    mutating func takeAccepted() -> Accepted? {
        guard case .accepted(let check) = self else { return nil }
        self = .idle
        return check
    }
}
