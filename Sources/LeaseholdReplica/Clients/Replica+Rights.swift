internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// What callers may do at this node. The state machine decides; commands are checked again when they are applied.
extension Replica {
    /// Returns the error if an identity may not request an operation, or nil. Commands are checked after decoding.
    func authorizationError(
        for identity: RawSpan, _ operation: RequestOperation, _ body: RawSpan
    ) -> LeaseError? {
        if identity.byteCount == 0, machine.rights.areOpenWithoutTLS { return nil }
        switch operation {
        case .command, .status, .members, .settings, .cancelWatch, .readIndex, .followClaims: return nil
        // An empty node has no rules, and checks the certificate. Any other node only names its cluster.
        case .initialize: return nil
        case .snapshot: return machine.authorizationError(for: identity, .backup, name: RawSpan())
        case .changeMembers, .transfer, .rights, .credentials: return machine.administrationError(for: identity)
        case .checkIdentity:
            guard case .certificate? = try? IdentityCheckRequest(decoding: body).caller else { return nil }
            if Identity.Kind(of: identity)?.isNode == true { return nil }
            return machine.administrationError(for: identity)
        case .get:
            guard let request = try? GetRequest(decoding: body) else { return nil }
            return readError(for: identity, name: request.name)
        case .list, .jobs:
            guard let request = try? ListRequest(decoding: body) else { return nil }
            return readError(for: identity, name: request.prefix)
        case .token:
            guard let request = try? TokenRequest(decoding: body) else { return nil }
            return readError(for: identity, name: request.name)
        case .history, .queue:
            guard let request = try? HistoryRequest(decoding: body) else { return nil }
            return readError(for: identity, name: request.name)
        case .records:
            guard let request = try? RecordsRequest(decoding: body) else { return nil }
            return unsafe readError(for: identity, name: Array(request.name.utf8).span.bytes)
        case .assignment:
            guard let prefix = try? AssignmentRequest(decoding: body).prefix else { return nil }
            return unsafe readError(for: identity, name: prefix.span.bytes)
        case .watch:
            guard let request = try? WatchRequest(decoding: body) else { return nil }
            return readError(for: identity, name: request.text)
        }
    }

    /// A denial repeats the name, and is audited with it. So its length is checked first.
    private func readError(for identity: RawSpan, name: RawSpan) -> LeaseError? {
        name.namePrefixError ?? machine.authorizationError(for: identity, .read, name: name)
    }

    /// Returns the error if an identity may no longer read what it has asked for, or nil.
    func authorizationError(for identity: RawSpan, _ query: ReadQuery) -> LeaseError? {
        switch query {
        case .settings, .members, .denial, .outcomeWithoutEntry, .readIndex, .caller: return nil
        case .rights, .credentials: return machine.administrationError(for: identity)
        case .records(let request):
            return unsafe machine.authorizationError(for: identity, .read, name: Array(request.name.utf8).span.bytes)
        case .get(let name, _), .list(let name, _, _, _), .token(_, let name), .history(let name), .queue(let name),
            .jobs(let name, _, _):
            return unsafe machine.authorizationError(for: identity, .read, name: name.span.bytes)
        }
    }

    /// Denies a request, if this node may decide that. A client does not repeat a denied request, so outdated rules
    /// must not deny it: the leader decides, once a quorum has confirmed that no other node has changed the rights
    /// since. Only requests that every node serves from its own state are denied at once. A watch is denied once this
    /// node has caught up, and an assignment only by a node that is current enough to serve it.
    mutating func denyRequest(
        _ operation: RequestOperation, _ body: RawSpan, _ requester: Requester, as identity: RawSpan,
        with error: LeaseError, now: TimeReading
    ) {
        guard case .denied = error else { return refuseInvalidRequest(requester, with: error) }
        if operation == .watch, let request = try? WatchRequest(decoding: body) {
            guard let ticket = admit(requester, as: identity, to: .deferredRefusals, units: 1, isUrgent: false) else {
                return
            }
            return deferRefusal(
                of: requester.connection,
                for: .deniedWatch(requester.correlation, name: request.text.copiedBytes, ticket))
        }
        if operation == .assignment, let request = try? AssignmentRequest(decoding: body),
            refuseIfBehind(request, requester, now: now)
        {
            return
        }
        guard isServedByEveryNode(operation, body) else {
            return addRead(.denial(error, isOfRead: operation != .command), from: requester, as: identity, now: now)
        }
        respondFromOwnState(to: .denial(error, isOfRead: true), from: requester, as: identity, now: now)
    }

    /// Denies a request. The client repeats it if it has gained the right while a quorum confirmed this node as the
    /// leader.
    /// - Parameter isOfRead: Whether to add the prefixes that the client may read. They can be 500 times as large as
    ///   the request, so they are collected only here, where the response counts against its share.
    mutating func respondToDeniedRequest(_ requester: Requester, with error: LeaseError, isOfRead: Bool) {
        if isOfRead, case .denied(let identity, .read, let name, _) = error,
            let error = unsafe machine.readError(
                for: Array(identity.utf8).span.bytes, name: Array(name.utf8).span.bytes)
        {
            return refuseInvalidRequest(requester, with: error)
        }
        if case .denied(let identity, let right, let name, _) = error,
            unsafe machine.rights.allows(Array(identity.utf8).span.bytes, right, Array(name.utf8).span.bytes)
        {
            return refuseRequest(requester, with: Refusal(.notReady, scope: .request, retryAfter: .milliseconds(5)))
        }
        refuseInvalidRequest(requester, with: error)
    }

    private func isServedByEveryNode(_ operation: RequestOperation, _ body: RawSpan) -> Bool {
        switch operation {
        case .get: if let request = try? GetRequest(decoding: body) { request.stale } else { true }
        case .list: if let request = try? ListRequest(decoding: body) { request.stale } else { true }
        case .records: (try? RecordsRequest(decoding: body))?.isStale ?? true
        case .assignment: true
        default: !operation.isForwardable
        }
    }

    /// The refusal of a command that blocks a member or its own sender. The other nodes would no longer listen to the
    /// member, and the sender would lose its connection before the answer.
    func blockRefusal(_ command: RawSpan) -> Refusal? {
        guard let command = try? Command(decoding: command),
            case .changeRights(.block(let identity)) = command.operation
        else {
            return nil
        }
        if identity == command.header.identity {
            let message = "\(identity) cannot block itself: use the certificate of another administrator"
            return Refusal(.denied, message: message)
        }
        guard let blocked = Identity(identity), let node = member(identifiedBy: blocked) else { return nil }
        if blocked.kind == .anyNode {
            let message =
                "every node may use the certificate for any node: replace the CA with leasehold cert add-ca"
            return Refusal(.denied, message: message)
        }
        return Refusal(.denied, message: "node \(node) is in the cluster: remove it first")
    }

    // MARK: Losing a right

    /// Ends the connections of blocked identities, and those with a watch that is no longer allowed. An identity
    /// that may no longer hold leases loses its priority.
    ///
    /// Such a watch is not denied here, because a later entry may have restored the right already. The client requests
    /// it again from its position, and is denied then.
    mutating func enforceRights() {
        turn.applyWork += (2 * sessions.allSlotCount + watches.count) * ReplicaLimits.recheckWork
        for connection in sessions.connections {
            guard let identity = sessions[connection]?.identity, isBlocked(identity) else { continue }
            refuseBlocked(connection, identity)
        }
        holders.endPriority { [rights = machine.rights] in unsafe !rights.allowsAnyLease($0.bytes.span.bytes, .hold) }
        let forbidden = watches.watchers.connections { connection, name in
            let identity = sessions[connection]?.identity.bytes ?? []
            return unsafe machine.readError(for: identity.span.bytes, name: name) != nil
        }
        for connection in forbidden {
            output.hit(.watchDenied)
            closeConnection(connection)
        }
    }

    func isBlocked(_ identity: Identity) -> Bool { unsafe machine.rights.isBlocked(identity.bytes.span.bytes) }

    mutating func refuseBlocked(_ connection: ConnectionID, _ identity: Identity) {
        output.hit(.blockedIdentityRefused)
        refuseIdentity(
            connection, .authentication,
            "\(identity) is blocked; an administrator can end that with leasehold rule unblock \(identity)")
    }
}

extension StateMachine {
    fileprivate func administrationError(for identity: RawSpan) -> LeaseError? {
        authorizationError(for: identity, .administer, name: RawSpan())
    }
}
