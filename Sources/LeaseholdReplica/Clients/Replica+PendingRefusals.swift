internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Refusals that wait until this node has caught up with the leader (thesis §6.4).
extension Replica {
    /// Refuses a client once this node has applied what is committed now, unless that allows the client.
    mutating func deferRefusal(of connection: ConnectionID, for cause: PendingRefusals.Cause) {
        let client = PendingRefusals.Client(connection: connection, cause: cause)
        if !client.isWatch, pendingRefusals.handshakeCount >= ReplicaLimits.pendingRefusals {
            let sessions = sessions
            pendingRefusals.removeHandshakes { sessions[$0] == nil }
        }
        // A watch has a ticket. A client in its handshake has no identity, and needs a connection for each try.
        guard client.isWatch || pendingRefusals.handshakeCount < ReplicaLimits.pendingRefusals else {
            return refuseAsNotReady(client, because: "too many clients wait for that check")
        }
        pendingRefusals.add(client)
    }

    /// Asks for the read index if clients wait. Called before consensus ends its turn, which sends the read.
    mutating func beginRefusalCheck(now: TimeReading) {
        guard pendingRefusals.needsCheck, stopState == .running else { return }
        if let number = raft.requestRead(now: now) {
            pendingRefusals.beginConfirming(number)
        } else if let route = forwardingRoute {
            let correlation = pendingRefusals.beginAsking(route, now: now.monotonic)
            let start = output.bytes.count
            _ = ForwardedRequest.encodeFrame(
                .readIndex, body: RawSpan(), as: RawSpan(), correlation: correlation, timeout: .seconds(2),
                into: &output.bytes)
            output.send(from: start, to: route.connection)
        }
    }

    /// Handles the leader's answer to the request for a read index.
    /// - Returns: False if the response belongs to a client's request.
    mutating func handleReadIndex(
        _ header: ResponseHeader, _ body: RawSpan, on connection: ConnectionID, now: TimeReading
    ) throws(ByteDecodingError) -> Bool {
        guard case .asking(let route, header.correlation, _)? = pendingRefusals.check, route.connection == connection
        else { return false }
        if header.kind == .readIndex {
            pendingRefusals.recordReadIndex(try ReadMetadata(decoding: body).index, now: now.monotonic)
        } else {
            abandonRefusalCheck()
        }
        return true
    }

    /// Decides about the waiting clients once this node has applied the read index.
    mutating func finishRefusalCheck(now: TimeReading) {
        guard !pendingRefusals.isEmpty else { return }
        switch pendingRefusals.check {
        case .confirming where raft.isLeader: return
        case .asking(let route, _, let until) where route == forwardingRoute && now.monotonic < until: return
        case .applying(let index, let until) where appliedIndex < index:
            if now.monotonic >= until { abandonRefusalCheck() }
        case .applying:
            for client in takeCheckedClients() {
                recheckRefusal(of: client)
            }
        case .confirming, .asking, nil: abandonRefusalCheck()
        }
    }

    /// When the next check has to begin, or the current one times out.
    var refusalCheckDeadline: MonotonicTime {
        switch pendingRefusals.check {
        case nil: pendingRefusals.needsCheck ? turn.endedAt : .never
        case .asking(_, _, let until), .applying(_, let until): until
        case .confirming: .never
        }
    }

    /// Ends the current check, and returns its clients that are still connected.
    private mutating func takeCheckedClients() -> [PendingRefusals.Client] {
        let clients = pendingRefusals.finish()
        for client in clients { if case .deniedWatch(_, _, let ticket) = client.cause { admission.release(ticket) } }
        return clients.filter { sessions[$0.connection] != nil }
    }

    /// Refuses a client only if the current state still does. A watch that is allowed now is retried by its client.
    private mutating func recheckRefusal(of client: PendingRefusals.Client) {
        switch client.cause {
        case .unknownCredential(let hash):
            guard sessions[client.connection]?.pendingHandshake != nil, !acceptCredential(hash, of: client.connection)
            else { return }
            refuseIdentity(client.connection, .authentication, "the credential is wrong, has expired, or was revoked")
        case .blocked(let identity):
            guard sessions[client.connection]?.pendingHandshake != nil else { return }
            if isBlocked(identity) { return refuseBlocked(client.connection, identity) }
            // The credential may have been revoked during the wait, so the client presents it again.
            refuseIdentity(client.connection, .notReady, "\(identity) was unblocked during the handshake")
        case .deniedWatch(let correlation, let name, _):
            let requester = Requester(connection: client.connection, correlation: correlation)
            let identity = sessions[client.connection]?.identity.bytes ?? []
            guard let error = unsafe machine.readError(for: identity.span.bytes, name: name.span.bytes) else {
                return refuseRequest(requester, with: Refusal(.notReady, scope: .request, retryAfter: .milliseconds(5)))
            }
            refuseInvalidRequest(requester, with: error)
        }
    }

    /// Refuses the clients that could not be checked. They may be allowed, so they retry.
    private mutating func abandonRefusalCheck() {
        for client in takeCheckedClients() {
            refuseAsNotReady(client, because: "it has no leader, or is behind")
        }
    }

    private mutating func refuseAsNotReady(_ client: PendingRefusals.Client, because reason: String) {
        switch client.cause {
        case .unknownCredential:
            guard sessions[client.connection]?.pendingHandshake != nil else { return }
            refuseIdentity(
                client.connection, .notReady, "this node cannot check whether the credential is new: \(reason)")
        case .blocked(let identity):
            guard sessions[client.connection]?.pendingHandshake != nil else { return }
            refuseIdentity(
                client.connection, .notReady, "this node cannot check whether \(identity) is still blocked: \(reason)")
        case .deniedWatch(let correlation, _, _):
            let message = "this node cannot check whether a new rule allows the watch: \(reason)"
            refuseRequest(
                Requester(connection: client.connection, correlation: correlation),
                with: Refusal(.notReady, retryAfter: retryDelay, message: message))
        }
    }
}
