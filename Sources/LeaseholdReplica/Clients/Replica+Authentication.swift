internal import LeaseStateMachine
public import LeaseholdBase
public import LeaseholdWire
internal import Raft

/// How clients prove who they are, if not by a certificate.
extension Replica {
    // MARK: Handshake

    /// Checks the credentials of a client's handshake, and completes the handshake if they are valid.
    mutating func authenticate(
        _ hello: ClientHello, _ session: Session, protocolVersion: UInt16
    ) {
        guard let method = hello.authentication else {
            let reason = "this node does not know that authentication method"
            return refuseConnection(session.connection, .authentication, reason)
        }
        let handshake = Session.PendingHandshake(client: hello.instance, protocolVersion: protocolVersion)
        sessions.update(session.connection) { $0.pendingHandshake = handshake }
        switch method {
        case .none:
            if let problem = session.identityProblem {
                return refuseIdentity(session.connection, .authentication, problem)
            }
            completeHandshake(session.connection)
        case .bearerToken:
            let start = output.bytes.count
            output.bytes.append(contentsOf: hello.credentials)
            output.append(.hashBearerToken(session.connection, start..<output.bytes.count))
        case .member: authenticate(session, asMemberFor: hello.credentials)
        }
    }

    /// Authenticates a node of the cluster that acts for a client.
    private mutating func authenticate(_ session: Session, asMemberFor name: [UInt8]) {
        guard case .node(let node) = session.principal.kind, !isInitialized || !raft.isRemoved(node) else {
            let reason = "only a node of the cluster can act for others, and \(session.principal) is none"
            return refuseIdentity(session.connection, .authentication, reason)
        }
        // This node may be joining or lagging. Refuse with `notReady`: a gateway would treat `authentication` as a
        // revocation of its caller's identity.
        guard isInitialized, raft.membership.member(node) != nil else {
            return refuseIdentity(session.connection, .notReady, "this node does not know node \(node) as a member")
        }
        guard let principal = unsafe Principal(name.span.bytes), principal != .anonymous else {
            return refuseConnection(session.connection, .malformed, "the handshake names no principal")
        }
        identify(session.connection, as: principal, by: .member(node))
    }

    /// Records who a client is, and completes its handshake.
    private mutating func identify(
        _ connection: ConnectionID, as principal: Principal, by credential: Session.Credential
    ) {
        if isBlocked(principal) { return refuseBlocked(connection, principal) }
        sessions.update(connection) {
            ($0.principal, $0.credential, $0.identityProblem) = (principal, credential, nil)
        }
        if let reason = connectionLimitReason(for: principal) {
            return refuseConnection(connection, .tooManyConnections, reason)
        }
        completeHandshake(connection)
    }

    /// Refuses a client because of its identity, and logs its address.
    mutating func refuseIdentity(_ connection: ConnectionID, _ code: ConnectionErrorCode, _ reason: String) {
        output.append(.logRefusal(connection, reason))
        refuseConnection(connection, code, reason)
    }

    // MARK: Bearer tokens

    /// Reports the hash of a client's bearer token. The answer to ``ReplicaEffect/hashBearerToken(_:_:)``.
    public mutating func bearerTokenHashed(_ connection: ConnectionID, _ hash: BearerTokenHash) {
        guard sessions[connection]?.pendingHandshake != nil else { return }
        if acceptBearerToken(hash, of: connection) { return }
        #if PLANTED_BUGS
        if planted(.newBearerTokenRefused) { return refuseIdentity(connection, .authentication, "unknown") }
        #endif
        if unknownTokens.count >= ReplicaLimits.unknownBearerTokens {
            let sessions = sessions
            unknownTokens.removeAll { sessions[$0] == nil }
        }
        guard unknownTokens.count < ReplicaLimits.unknownBearerTokens else {
            let reason = "this node is checking as many unknown bearer tokens as it may"
            return refuseIdentity(connection, .notReady, reason)
        }
        unknownTokens.add(UnknownBearerTokens.Client(connection: connection, hash: hash))
    }

    /// Reports that the driver refuses a client's bearer token without hashing it.
    public mutating func bearerTokenRefused(
        _ connection: ConnectionID, _ code: ConnectionErrorCode, _ reason: String
    ) {
        guard sessions[connection]?.pendingHandshake != nil else { return }
        refuseIdentity(connection, code, reason)
    }

    /// Returns false if this node does not know the token.
    private mutating func acceptBearerToken(_ hash: BearerTokenHash, of connection: ConnectionID) -> Bool {
        guard let token = machine.bearerTokens.token(withHash: hash), let principal = Principal(token.principal) else {
            return false
        }
        identify(connection, as: principal, by: .bearerToken(token.id))
        return true
    }

    /// Begins to check whether unknown tokens are new. Called before consensus ends its turn, which sends the read.
    mutating func beginTokenCheck(now: TimeReading) {
        guard unknownTokens.needsCheck, stopState == .running else { return }
        if let number = raft.requestRead(now: now) {
            unknownTokens.beginConfirming(number)
        } else if let route = forwardingRoute {
            let correlation = unknownTokens.beginAsking(route, now: now.monotonic)
            let start = output.bytes.count
            _ = ForwardedRequest.encodeFrame(
                .readIndex, body: RawSpan(), as: RawSpan(), correlation: correlation, timeout: .seconds(2),
                into: &output.bytes)
            output.send(from: start, to: route.connection)
            peers.recordSending(to: route.leader)
        }
    }

    /// Handles the leader's answer to the question about unknown tokens.
    /// - Returns: False if the response belongs to a client's request.
    mutating func handleReadIndex(
        _ header: ResponseHeader, _ body: RawSpan, on connection: ConnectionID
    ) throws(ByteDecodingError) -> Bool {
        guard case .asking(let route, header.correlation, _)? = unknownTokens.check, route.connection == connection
        else { return false }
        if header.kind == .readIndex {
            unknownTokens.recordReadIndex(try ReadMetadata(decoding: body).index)
        } else {
            refuseUncheckedTokens()
        }
        return true
    }

    /// Accepts or refuses the clients whose tokens were unknown, once this node has applied the read index.
    mutating func finishTokenCheck(now: TimeReading) {
        guard !unknownTokens.isEmpty else { return }
        switch unknownTokens.check {
        case .confirming where raft.isLeader: return
        case .asking(let route, _, let until) where route == forwardingRoute && now.monotonic < until: return
        case .applying(let index):
            guard appliedIndex >= index else { return }
            for client in unknownTokens.finish() where sessions[client.connection]?.pendingHandshake != nil {
                if acceptBearerToken(client.hash, of: client.connection) { continue }
                let reason = "the bearer token is wrong, or was revoked"
                refuseIdentity(client.connection, .authentication, reason)
            }
        case .confirming, .asking, nil: refuseUncheckedTokens()
        }
    }

    /// Refuses clients whose bearer tokens could not be checked. The tokens may be valid.
    private mutating func refuseUncheckedTokens() {
        for client in unknownTokens.finish() where sessions[client.connection]?.pendingHandshake != nil {
            let reason = "this node does not know the bearer token, and there is no leader to ask whether it is new"
            refuseIdentity(client.connection, .notReady, reason)
        }
    }

    // MARK: Callers of gateways

    /// Tells a gateway whether its caller may use the cluster. Only a confirmed leader refuses a caller, because the
    /// token may be new. Any node accepts a known caller, so that it can read status and metrics during an outage.
    mutating func handleCallerCheck(_ body: RawSpan, _ requester: Requester, now: TimeReading) {
        guard let caller = try? CallerIdentity(decoding: body) else {
            return refuseRequest(requester, with: Refusal(.malformed, message: "the request cannot be read"))
        }
        guard status(of: caller) != .refused else { return addRead(.caller(caller), from: requester, now: now) }
        respondToRead(.caller(caller), from: requester, staleness: .zero)
    }

    /// Whether a caller may use the cluster, by the entries that this node has applied.
    func status(of caller: CallerIdentity) -> CallerStatus {
        let principal: Principal? =
            switch caller {
            case .bearerToken(let hash): machine.bearerTokens.token(withHash: hash).flatMap { Principal($0.principal) }
            case .certificate(let principal): principal
            }
        guard let principal, !isBlocked(principal) else { return .refused }
        return unsafe machine.rights.allowsAnyLease(principal.bytes.span.bytes, .read) ? .accepted : .withoutRights
    }

    // MARK: Revocation

    /// The refusal of a request, if the bearer token of its client was revoked.
    ///
    /// A new leader may not have applied a revocation that an earlier leader has acknowledged. Until it has applied an
    /// entry of its own term, it refuses all requests with a bearer token.
    func refusal(ofBearerToken id: BearerTokenID) -> Refusal? {
        guard id.rawValue > 0, raft.isLeader else { return nil }
        guard raft.log.term(at: appliedIndex) == raft.term else {
            return Refusal(.notReady, retryAfter: .milliseconds(5))
        }
        if machine.bearerTokens[id] != nil { return nil }
        return Refusal(.unauthenticated, message: "the bearer token was revoked")
    }

    /// Ends the connections of clients whose bearer token was revoked, or for which a removed node acts.
    mutating func enforceCredentials() {
        #if PLANTED_BUGS
        if planted(.revokedBearerTokenStays) { return }
        #endif
        for connection in sessions.connections {
            switch sessions[connection]?.credential {
            case .bearerToken(let id) where machine.bearerTokens[id] == nil:
                refuseConnection(connection, .authentication, "the bearer token was revoked")
            case .member(let node) where raft.membership.member(node) == nil:
                refuseConnection(connection, .authentication, "node \(node) was removed, and cannot act for others")
            case .connection, .bearerToken, .member, nil: break
            }
        }
    }
}
