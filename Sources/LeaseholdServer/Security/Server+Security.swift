internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem
internal import LeaseholdWire

/// Who may connect to a node.
extension Server {
    /// The TLS handshakes of nodes that may be in progress: less than all connections of the port. Otherwise strangers
    /// could fill it, and no node could connect.
    private static var maxPeerHandshakes: Int { ReplicaLimits.peerConnections / 2 }

    /// How a listener is protected. Nil without TLS.
    static func security(
        of tag: Int, _ certificates: CertificateStore?, acceptsPlaintext: Bool
    ) -> ListenerSecurity? {
        guard let contexts = certificates?.node else { return nil }
        let isForClients = tag == Tag.clients
        return ListenerSecurity(
            context: isForClients ? contexts.clients : contexts.peers, acceptsPlaintext: acceptsPlaintext,
            callers: isForClients ? .clients : .nodes,
            maxHandshakes: isForClients ? ReplicaLimits.clientHandshakes : maxPeerHandshakes)
    }

    // MARK: Accepted connections

    /// Passes an accepted connection to the replica, with the identity that it has proved. Refuses it if it has proved
    /// none.
    mutating func handleAccepted(_ connection: ConnectionID, on listener: Int, _ now: TimeReading) {
        let kind: ListenerKind = listener == Tag.clients ? .client : .peer
        let source = kind == .peer ? loop.remoteAddress(of: connection).split(atLast: ":")?.0 : nil
        switch loop.identity(of: connection) {
        case .unencrypted: replica.accepted(connection, on: kind, as: .anonymous, from: source, now: now)
        case .verified(let identity):
            if kind == .peer, !identity.kind.isNode {
                return refuse(
                    connection, .authentication, "this port is for nodes, and the certificate is that of \(identity)",
                    now)
            }
            replica.accepted(
                connection, on: kind, as: identity, from: source, validity: loop.validity(of: connection), now: now)
        case .unproved(let reason) where kind == .client:
            replica.acceptedClient(
                connection, withoutIdentity: reason, expired: loop.expiredIdentity(of: connection), now: now)
        case .unproved(let reason): refuse(connection, .authentication, reason, now)
        }
    }

    /// Hashes the credentials of new clients, and reports the hashes to the replica.
    mutating func reportCredentials() {
        for (connection, secret) in credentials {
            guard loop.isPrivate(replica.transport(of: connection)) else {
                let reason =
                    "the credential was sent without TLS, and others on the network could read it: revoke it with "
                    + "leasehold credential revoke, and use --tls DIR"
                replica.credentialRefused(connection, .tlsRequired, reason)
                continue
            }
            do throws(TLSError) {
                replica.credentialHashed(connection, try unsafe CredentialHash(of: secret.span.bytes))
            } catch { replica.credentialRefused(connection, .tlsUnavailable, error.description) }
        }
        credentials.removeAll()
    }

    /// Answers a client of another protocol in that protocol.
    mutating func handleUnexpectedProtocol(
        _ connection: ConnectionID, _ found: UnexpectedProtocol, _ now: TimeReading
    ) {
        // The replica knows connections to listeners without TLS already.
        replica.closed(connection, now: now)
        switch found {
        case .plaintext:
            refuse(connection, .tlsRequired, "this node accepts only TLS", now)
        case .tls:
            loop.send(UnexpectedProtocol.tlsNotEnabledAlert, to: connection)
            loop.close(connection)
        case .http:
            let text = "This port of Leasehold does not serve HTTP. Use the HTTP port of the node, 7601 by default.\n"
            let response =
                "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: \(text.utf8.count)\r\n"
                + "Leasehold-Api: none\r\nConnection: close\r\n\r\n\(text)"
            loop.send(Array(response.utf8), to: connection)
            loop.close(connection)
        }
    }

    private mutating func refuse(
        _ connection: ConnectionID, _ code: ConnectionErrorCode, _ reason: String, _ now: TimeReading
    ) {
        logRefusal("refused \(loop.remoteAddress(of: connection)): \(reason)", now)
        auditRefusal(of: connection, reason)
        var bytes: [UInt8] = []
        ConnectionErrorMessage(code: code, message: reason).encodeFrame(into: &bytes)
        loop.send(bytes, to: connection)
        loop.close(connection)
    }

    /// Logs why a connection was refused.
    mutating func logRefusal(_ message: String, _ now: TimeReading) {
        if let line = refusalLog.line(for: message, now: now.monotonic) { log.write(line) }
    }

    /// Logs and audits the callers that other threads of the process have refused.
    mutating func reportRefusedClients(_ now: TimeReading) {
        guard let refused = takeRefusedClients?() else { return }
        for trouble in refused.troubles { replica.record(trouble) }
        for caller in refused.callers {
            if let line = refusalLog.line(for: "\(caller)", count: caller.count, now: now.monotonic) { log.write(line) }
            auditRefusal(of: caller)
        }
    }

    // MARK: Dialed connections

    /// Handles that a connection to another node was not established. During a migration to TLS, the other node may not
    /// use it yet.
    mutating func handleDialFailure(_ connection: ConnectionID, _ failure: DialFailure, _ now: TimeReading) {
        guard let dial = removeDial(connection) else { return }
        if case .tls(let reason) = failure {
            if reason == .notEnabled, acceptsPlaintext, let endpoint = Endpoint(dial.address),
                let again = loop.dial(endpoint, limits: Self.peerLimits)
            {
                return dialing.append((again, dial.node, dial.address))
            }
            // A member closes its connections when it starts over. Lasting faults also fail the dials by name.
            if case .declared = dial.node {
                logRefusal("no connection to \(dial.node) at \(dial.address): \(reason)", now)
            }
        }
        replica.dialFailed(dial.node, at: dial.address, with: LinkError(failure), now: now)
    }

    // MARK: Certificates

    /// Tells the replica how connections are protected, for the status.
    mutating func reportProtection(isUnprotected: Bool = false) {
        let kind: ConnectionProtection =
            if certificates != nil { acceptsPlaintext ? .migration : .tls } else {
                isUnprotected ? .unprotected : .local
            }
        let status = ProtectionStatus(
            kind: kind, certificateRemaining: nil, plaintextConnections: 0,
            certificateExpiresSoon: certificates?.expiresSoon(at: SystemClocks.wall) ?? false,
            certificateRejection: certificates?.rejection?.description)
        replica.protection = (status, certificates?.validUntil)
    }

    /// Lets a thread load changed certificates, unless it is still doing that.
    mutating func startCertificateCheck() {
        guard exchange(&nextCertificateCheck, with: .never) != .never, let certificates else { return }
        files.needsCertificateCheck = false
        files.certificateWorker?.startIfIdle {
            var store = certificates
            let lines = store.check(SystemClocks.now)
            return (store, lines)
        }
    }

    /// Uses the certificates that the thread has loaded.
    mutating func finishCertificateCheck(_ now: TimeReading) {
        guard let checked = files.certificateWorker?.takeOutput() else { return }
        certificates = checked.store
        for line in checked.lines { log.write(line) }
        reportProblems(now)
        guard let certificates, let contexts = certificates.node else { return nextCertificateCheck = .never }
        nextCertificateCheck = now.monotonic + certificates.checkInterval
        loop.replaceContext(contexts.clients, ofListener: Tag.clients)
        loop.replaceContext(contexts.peers, ofListener: Tag.peers)
        if let http = certificates.http { publishHTTPCertificates?(http) }
        reportProtection()
    }
}
