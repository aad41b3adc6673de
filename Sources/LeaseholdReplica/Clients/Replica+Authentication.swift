internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdWire
internal import Raft

/// How clients prove who they are, if not by a certificate.
extension Replica {
    // MARK: Handshake

    /// Checks the proof of a client's handshake, and completes the handshake if they are valid.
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
                if let owner = session.expiredIdentity { record(.refused(owner, problem)) }
                return refuseIdentity(session.connection, .authentication, problem)
            }
            completeHandshake(session.connection)
        case .credential:
            let start = output.bytes.count
            output.bytes.append(contentsOf: hello.proofBytes)
            output.append(.hashCredential(session.connection, start..<output.bytes.count))
        case .member: authenticate(session, asMemberFor: hello.proofBytes)
        }
    }

    /// Authenticates a node of the cluster that acts for a client.
    private mutating func authenticate(_ session: Session, asMemberFor name: [UInt8]) {
        // A channel has no certificate. Its carrier has no other proof.
        let certificate = sessions[transport(of: session.connection)]?.identity ?? .anonymous
        let isRemoved =
            if case .node(let node) = certificate.kind { isInitialized && raft.isRemoved(node) } else { false }
        guard certificate.kind.isNode, !isRemoved else {
            let reason = "only a node of the cluster can act for others, and \(certificate) is none"
            return refuseIdentity(session.connection, .authentication, reason)
        }
        // This node may be joining or lagging. Refuse with `notReady`: a gateway would treat `authentication` as a
        // revocation of its caller's identity.
        guard isInitialized, let node = member(identifiedBy: certificate) else {
            return refuseIdentity(
                session.connection, .notReady, "this node does not know \(certificate) as a node of the cluster")
        }
        guard let identity = unsafe Identity(name.span.bytes), identity != .anonymous else {
            return refuseIdentity(session.connection, .malformed, "the handshake names no identity")
        }
        identify(
            session.connection, as: identity,
            by: certificate.kind == .anyNode ? .anyNode : .member(node, certificate: certificate))
    }

    /// Records who a client is, and completes its handshake.
    private mutating func identify(
        _ connection: ConnectionID, as identity: Identity, by proof: Session.Proof
    ) {
        // A gateway ends all calls of a caller when one node refuses it.
        if isBlocked(identity) { return deferRefusal(of: connection, for: .blocked(identity)) }
        if case .credential(let credential) = proof, !output.channels.admitCredential(credential, on: connection) {
            return refuseIdentity(connection, .tooManyConnections, "the credential has too many channels")
        }
        sessions.update(connection) {
            ($0.identity, $0.proof, $0.identityProblem, $0.validity) = (identity, proof, nil, nil)
        }
        if !connection.isChannel, let reason = connectionLimitReason(for: identity) {
            record(.refused(identity, reason))
            return refuseIdentity(connection, .tooManyConnections, reason)
        }
        completeHandshake(connection)
    }

    /// Refuses a client because of its identity or a limit on clients, and logs its address.
    mutating func refuseIdentity(_ connection: ConnectionID, _ code: ConnectionErrorCode, _ reason: String) {
        output.append(.logRefusal(connection, reason))
        sessions.update(connection) { $0.pendingHandshake = nil }
        refuseConnection(connection, code, reason)
    }

    // MARK: Credentials

    /// Reports the hash of a client's credential. The answer to ``ReplicaEffect/hashCredential(_:_:)``.
    package mutating func credentialHashed(_ connection: ConnectionID, _ hash: CredentialHash) {
        guard sessions[connection]?.pendingHandshake != nil else { return }
        if acceptCredential(hash, of: connection) { return }
        deferRefusal(of: connection, for: .unknownCredential(hash))
    }

    /// Reports that the driver refuses a client's credential without hashing it.
    package mutating func credentialRefused(
        _ connection: ConnectionID, _ code: ConnectionErrorCode, _ reason: String
    ) {
        guard sessions[connection]?.pendingHandshake != nil else { return }
        refuseIdentity(connection, code, reason)
    }

    /// Returns false if this node does not know the credential.
    mutating func acceptCredential(_ hash: CredentialHash, of connection: ConnectionID) -> Bool {
        guard let credential = machine.credentials.credential(withHash: hash),
            let identity = Identity(credential.identity)
        else {
            return false
        }
        if let reason = sessions.credentialClock.admit(credential) {
            recordRefusal(of: credential, reason)
            refuseIdentity(connection, .authentication, reason)
        } else {
            identify(connection, as: identity, by: .credential(credential.id))
        }
        return true
    }

    // MARK: Callers of gateways

    /// Tells a gateway whether its caller may use the cluster. Only a confirmed leader refuses a caller, because the
    /// credential or a rule may be new. Any node accepts a known caller, so that it can read status and metrics during an
    /// outage.
    mutating func handleIdentityCheck(_ body: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading) {
        guard let request = try? IdentityCheckRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        let status = status(of: request.caller)
        if status == .refused, case .credential(let hash) = request.caller,
            let credential = machine.credentials.credential(withHash: hash),
            let reason = sessions.credentialClock.admit(credential)
        {
            recordRefusal(of: credential, reason)
        }
        if status == .refused || status != .accepted && request.needsRights {
            return addRead(.caller(request.caller), from: requester, as: identity, now: now)
        }
        respondToRead(.caller(request.caller), from: requester, staleness: .zero)
    }

    /// Whether a caller may use the cluster, by the entries that this node has applied.
    func status(of caller: PresentedIdentity) -> IdentityStatus {
        let identity: Identity? =
            switch caller {
            case .credential(let hash):
                machine.credentials.credential(withHash: hash).flatMap {
                    sessions.credentialClock.hasExpired($0) ? nil : Identity($0.identity)
                }
            case .certificate(let identity): identity
            }
        guard let identity, !isBlocked(identity) else { return .refused }
        return unsafe machine.rights.allowsAnyLease(identity.bytes.span.bytes, .read)
            ? .accepted : .withoutRights(identity)
    }

    // MARK: Revocation

    /// The refusal of a request, if the credential of its client was revoked.
    ///
    /// A new leader may not have applied a revocation that an earlier leader has acknowledged. Until it has applied an
    /// entry of its own term, it refuses all requests with a credential. So does a leader that has left a committed
    /// change of credentials to a later turn. A credential whose revocation is in flight is refused likewise.
    func refusal(ofCredential id: CredentialID) -> Refusal? {
        guard id.rawValue > 0, raft.isLeader else { return nil }
        let mayLackChange = appliedIndex < min(committedIndex, proposals.lastCredentialChange)
        guard raft.log.term(at: appliedIndex) == raft.term, !mayLackChange,
            !proposals.revocations.contains(where: { $0.credential == id && $0.index > appliedIndex })
        else {
            return Refusal(.notReady, retryAfter: .milliseconds(5))
        }
        if machine.credentials[id] != nil { return nil }
        return Refusal(.unauthenticated, message: "the credential was revoked")
    }

    /// Ends the connections of clients whose credential has expired or was revoked, or for which a removed node acts.
    /// Also ends those of nodes whose certificate no longer proves their ID.
    mutating func enforceProofs() {
        turn.applyWork += sessions.allSlotCount * ReplicaLimits.recheckWork
        for connection in sessions.connections {
            guard let session = sessions[connection] else { continue }
            if case .peer(let sender) = session.role,
                let reason = peers.nameRefusal(of: sender.node, as: session.identity, peerContext)
            {
                refuseConnection(connection, .authentication, reason)
            }
            switch session.proof {
            case .credential(let id):
                guard let credential = machine.credentials[id] else {
                    refuseConnection(connection, .authentication, "the credential was revoked")
                    continue
                }
                if let reason = sessions.credentialClock.admit(credential) {
                    refuseConnection(connection, .authentication, reason)
                }
            case .member(let node, let certificate):
                if let newest = member(identifiedBy: certificate) {
                    sessions.update(connection) { $0.proof = .member(newest, certificate: certificate) }
                } else {
                    refuseConnection(connection, .authentication, "node \(node) was removed, and cannot act for others")
                }
            case .connection, .anyNode: break
            }
        }
    }
}
