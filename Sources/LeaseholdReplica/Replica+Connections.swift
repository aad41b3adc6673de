package import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Who connects to a listener of the driver.
package enum ListenerKind: Sendable {
    case client
    case peer
}

/// Connections and the frames that arrive on them.
extension Replica {
    // MARK: Events of the driver

    /// Reports that a connection was accepted.
    /// - Parameter identity: Who is at the other end, as the driver has verified it: from a certificate, or
    ///   ``Identity/anonymous`` in plaintext. It is valid for the life of the connection.
    /// - Parameter sourceHost: The IP address of another node, IPv6 in brackets.
    package mutating func accepted(
        _ connection: ConnectionID, on listener: ListenerKind, as identity: Identity, from sourceHost: String? = nil,
        validity: CertificateValidity? = nil, now: TimeReading
    ) {
        let role: Session.Role = listener == .client ? .newClient : .newPeer
        sessions.insert(
            Session(
                connection: connection, role: role, identity: identity, validity: validity, sourceHost: sourceHost,
                openedAt: now.monotonic))
        if listener == .client, let reason = connectionLimitReason(for: identity) {
            record(.refused(identity, reason))
            refuseIdentity(connection, .tooManyConnections, reason)
        }
        if isBlocked(identity) { return refuseBlocked(connection, identity) }
        if listener == .peer, !identity.mayBePeer {
            refuseConnection(connection, .authentication, "\(identity) is no node: clients use the client port")
        }
    }

    /// Reports that a client was accepted over TLS and has not proved who it is. Only a credential can still identify
    /// it.
    /// - Parameter problem: Why its certificate does not identify it, or that there is none.
    package mutating func acceptedClient(
        _ connection: ConnectionID, withoutIdentity problem: String, expired: Identity? = nil, now: TimeReading
    ) {
        sessions.insert(
            Session(
                connection: connection, role: .newClient, identityProblem: problem, expiredIdentity: expired,
                openedAt: now.monotonic))
        if let reason = connectionLimitReason(for: nil) {
            refuseIdentity(connection, .tooManyConnections, reason)
        }
    }

    /// Why a new client cannot stay connected. Nil if it can.
    /// - Parameter identity: Nil while it is unknown.
    func connectionLimitReason(for identity: Identity?) -> String? {
        let (count, limit) = (sessions.clientCount, configuration.maxClientConnections)
        if count > limit {
            return "this node has \(limit) clients, as many as \(configuration.clientLimitSource) allows"
        }
        switch identity?.kind {
        // Without identities, all clients are one.
        case .anonymous, .administrator, .node, .namedNode, .anyNode: return nil
        case .client, .other, nil: break
        }
        let reserved = ReplicaLimits.reservedConnections(of: limit)
        if count > limit - reserved {
            return
                "the last \(reserved) of the \(limit) connections that \(configuration.clientLimitSource) allows are for administrators"
        }
        let share = configuration.maxConnectionsPerIdentity ?? ReplicaLimits.defaultShare(of: limit)
        guard let identity, sessions.connectionCount(of: identity) > share else { return nil }
        return "\(identity) has \(share) connections to this node, as many as --max-clients-per-identity allows"
    }

    /// Reports received bytes: all that have arrived on a connection and were not consumed before.
    /// - Parameter isAbandoned: Whether the other side has already closed the connection.
    /// - Returns: How many bytes were consumed. The rest is the beginning of a frame. Report it again with the bytes
    ///   that follow.
    package mutating func received(
        _ connection: ConnectionID, _ bytes: RawSpan, isAbandoned: Bool = false, now: TimeReading
    ) -> Int {
        if !connection.isChannel { holders.recordRead(on: connection) }
        if isAbandoned { sessions.update(connection) { $0.isAbandoned = true } }
        if sessions.recordRead(on: connection, bufferedBytes: bytes.byteCount, now: now.monotonic) {
            acknowledgeBulkData(on: connection, now: now.monotonic)
        }
        var consumed = 0
        while let session = sessions[connection] {
            let rest = bytes.extracting(consumed..<bytes.byteCount)
            switch FrameParser.next(in: rest, maxBytes: session.maxFrameBytes) {
            case .incomplete:
                sessions.trackFrame(session, partialBytes: rest.byteCount, isNew: consumed > 0, now: now.monotonic)
                return consumed
            case .invalid(let code):
                output.hit(.badFrameRefused)
                refuseConnection(connection, code, "what was sent is no frame of this protocol")
                return bytes.byteCount
            case .frame(let header, let body, let length):
                guard header.group == 0 else {
                    refuseConnection(connection, .group, "this node knows group 0 only")
                    return bytes.byteCount
                }
                if header.kind == .channel, mayCarryChannels(session) {
                    let following = rest.extracting(length..<rest.byteCount)
                    guard
                        let count = handleChannelHeader(rest.extracting(body), following: following, session, now: now)
                    else {
                        sessions.trackFrame(
                            session, partialBytes: rest.byteCount, isNew: consumed > 0, now: now.monotonic)
                        return consumed
                    }
                    consumed += count
                } else {
                    handleFrame(header.kind, rest.extracting(body), session, now: now)
                }
                consumed += length
                if consumed == bytes.byteCount, session.partialFrame == nil { return consumed }
            }
        }
        return bytes.byteCount
    }

    /// The identity at the other end of an accepted connection. Nil until its hello is accepted.
    package func identity(of connection: ConnectionID) -> Identity? {
        sessions[connection].flatMap { $0.awaitsHello ? nil : $0.identity }
    }

    /// Reports whether a connection is under backpressure: so much is queued on it that the driver reads nothing more
    /// from it.
    ///
    /// Until that ends, reads of this connection are paused. So a client with a slow connection is not mistaken for one
    /// that does not read.
    package mutating func setBackpressure(on connection: ConnectionID, _ hasBackpressure: Bool) {
        sessions.update(connection) { $0.hasBackpressure = hasBackpressure }
        output.channels.setBackpressure(on: connection, hasBackpressure)
        if !hasBackpressure { reads.resume(waitingFor: connection) }
    }

    /// Reports that a connection has ended, for whatever reason. The end of a connection that this node closed is not
    /// reported.
    package mutating func closed(_ connection: ConnectionID, now: TimeReading) {
        guard let session = removeSession(connection) else { return }
        switch session.role {
        case .newClient, .client: output.channels.remove(connection)
        case .newPeer, .discovery: break
        case .discoveryLink: automation.value.handleLoss(of: connection)
        case .peer(let identity):
            // The node may have opened another connection since.
            if !sessions.isConnected(from: identity) { reportLostConnection(to: identity.node, now: now) }
            forgetPeers(on: connection)
        case .link(let node): handleLinkClosed(node, connection, now: now)
        }
    }

    /// Reports that a connection will end with a certificate. If this node has dialed it, it dials another one.
    ///
    /// A link stays open until then, because a follower takes its end for a failure of the leader.
    package mutating func replaceConnection(_ connection: ConnectionID, now: TimeReading) {
        switch sessions[connection]?.role {
        case .link(let node):
            guard let index = peers.index(of: node, using: connection) else { return }
            peers[index].retire(connection, now: now.monotonic)
        case .discoveryLink: closeConnection(connection)
        case .newClient, .client, .newPeer, .peer, .discovery, nil: break
        }
    }

    // MARK: Frames

    /// Dispatches a frame by its kind and by who sent it.
    private mutating func handleFrame(_ kind: FrameKind, _ body: RawSpan, _ session: Session, now: TimeReading) {
        do throws(ByteDecodingError) {
            switch (session.role, kind) {
            case (.newClient, .clientHello): try handleClientHello(body, session, now: now)
            case (.client, .request): try handleClientRequest(body, session, isForwardable: false, now: now)
            case (.client, .forwardableRequest): try handleClientRequest(body, session, isForwardable: true, now: now)
            case (.client, .ping): try handleClientPing(body, session)
            case (.client, .pushAcknowledgement): try handlePushAcknowledgement(body, session)
            case (.newPeer, .peerHello): try handlePeerHello(body, session, now: now)
            case (.peer(let sender), .raftMessage), (.peer(let sender), .raftAppendEntries):
                try handleRaftMessage(body, from: sender, now: now)
            case (.peer(let sender), .snapshot): try handleSnapshotMessage(body, from: sender, now: now)
            case (.peer(let sender), .ping): try handlePeerPing(body, from: sender.node, session, now: now)
            case (.peer, .forwardedRequest): try handleForwardedRequest(body, session, now: now)
            case (.link, .response): try handleForwardedResponse(body, session, now: now)
            case (.link(let node), .ping): try handlePingResponse(body, from: node, session.connection, now: now)
            case (.link(let node), .peerHelloResponse):
                handlePeerHelloResponse(
                    try PeerHello(decoding: body), from: node, session.connection, now: now.monotonic)
            case (.link(let node), .connectionError):
                let refusal = try ConnectionErrorMessage(decoding: body)
                handlePeerRefusal(refusal, from: node, session.connection, now: now.monotonic)
            case (.newPeer, .nodeReport), (.discovery, .nodeReport), (.discoveryLink, .nodeReport):
                try handleNodeReport(body, session, now: now)
            case (.discoveryLink, .connectionError):
                let refusal = try ConnectionErrorMessage(decoding: body)
                automation.value.handleLoss(
                    of: session.connection, refusal: "refuses this node: \(refusal.message)")
                closeConnection(session.connection)
            case (_, .connectionError): closeConnection(session.connection)
            case (.newClient, _), (.newPeer, _):
                refuseConnection(session.connection, .handshakeExpected, "a connection begins with a handshake")
            case (.client, .clientHello), (.peer, .peerHello):
                refuseConnection(session.connection, .handshakeExpected, "the handshake is over")
            default: refuseConnection(session.connection, .kind, "this side may not send that")
            }
        } catch {
            refuseConnection(session.connection, .malformed, "a frame's body does not follow its layout")
        }
    }

    // MARK: Closing

    /// Sends an error and closes the connection.
    mutating func refuseConnection(_ connection: ConnectionID, _ code: ConnectionErrorCode, _ message: String) {
        output.refuseConnection(connection, code, message)
        closeConnection(connection)
    }

    /// Closes a connection after what is queued on it was sent.
    mutating func closeConnection(_ connection: ConnectionID) {
        let session = removeSession(connection)
        output.append(.close(connection))
        // The driver does not report the end of a connection that was closed here.
        if case .peer = session?.role { forgetPeers(on: connection) }
        if case .discoveryLink = session?.role { automation.value.handleLoss(of: connection) }
    }

    /// Closes the connections whose handshake, frame or responses have taken too long, or whose credential has expired.
    mutating func closeTimedOutConnections(now: TimeReading) {
        if sessions.credentialClock.advance(to: now.wall + health.date.correction) { enforceProofs() }
        guard now.monotonic >= sessions.nextCheck else { return }
        var late = sessions.checkTimeouts(now: now.monotonic)
        if let connection = reads.connectionPaused(before: now.monotonic - ReplicaLimits.pausedReadTimeout) {
            late.append((connection, .slowReader))
        }
        for (connection, code) in late {
            output.hit(code == .handshakeTimeout ? .incomingHandshakeTimedOut : .frameTimedOut)
            refuseConnection(connection, code, "what was begun was not finished in time")
        }
    }
}

extension Identity {
    /// Whether another node can have this identity. In plaintext it has none.
    fileprivate var mayBePeer: Bool { kind == .anonymous || kind.isNode }
}
