internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire
internal import Raft

/// Handshakes and requests of clients.
extension Replica {
    mutating func handleClientHello(
        _ body: RawSpan, _ session: Session, now: TimeReading
    ) throws(ByteDecodingError) {
        let protocols = try ProtocolRange(ofHello: body)
        guard session.pendingHandshake == nil else {
            return refuseConnection(session.connection, .handshakeExpected, "the handshake is repeated")
        }
        guard let version = protocols.newestCommonVersion(with: .current) else {
            let reason = ProtocolRange.current.incompatibilityMessage(for: protocols, protocolName: "client")
            return refuseConnection(session.connection, .protocolUnsupported, reason)
        }
        let hello = try ClientHello(decoding: body)
        // This node is about to join some cluster, most likely that of the client.
        if hello.cluster != .uninitialized, !isInitialized {
            return refuseConnection(session.connection, .notReady, "this node is empty, and waits to join a cluster")
        }
        guard hello.cluster == .uninitialized || hello.cluster == cluster else {
            return refuseConnection(session.connection, .wrongCluster, "this node belongs to cluster \(cluster)")
        }
        authenticate(hello, session, protocolVersion: version)
    }

    /// Registers a client whose identity is known, and answers its handshake.
    mutating func completeHandshake(_ connection: ConnectionID) {
        guard let session = sessions[connection], let handshake = session.pendingHandshake else { return }
        sessions.update(connection) { $0.pendingHandshake = nil }
        sessions.registerClient(on: connection, as: handshake.client)
        if connection.isChannel {
            output.hit(.channelIdentified)
            output.channels.endHandshake(of: connection)
        }
        var serverHello = ServerHello(
            protocolVersion: handshake.protocolVersion,
            // A power loss may undo a bootstrap that is not durable. A client that had learned the cluster ID would be
            // refused by the cluster that is bootstrapped next.
            cluster: isInitialized ? cluster : .uninitialized,
            // The provisional ID of an empty declared node may be that of the leader, which clients look for.
            node: isInitialized ? configuration.id : NodeID(0),
            validityRule: ValidityRule(
                driftPartsPerMillion: ReplicaConfiguration.clockDriftPartsPerMillion,
                margin: ReplicaConfiguration.validityMargin),
            limits: AdvertisedLimits(
                shortestTTL: machine.settings.ttlMinimum, longestTTL: machine.settings.ttlMaximum),
            logTime: appliedLogTime, leader: leaderHint, identity: session.identity.description)
        serverHello.predecessor = raft.membership.predecessor ?? .uninitialized
        serverHello.connectedMembers =
            raft.membership.members.filter { peers.connection(to: $0.id) != nil }.map(\.clientAddress)
        output.send(to: connection) { serverHello.encodeFrame(into: &$0) }
        warnIfProofEnds(session, presentedAt: sessions.credentialClock.now)
    }

    /// Closes the connections of clients that connected before this node knew its cluster ID. They connect again and
    /// learn it: a connection belongs to one cluster for its whole life.
    mutating func closeEarlyClients() {
        for connection in sessions.clientConnections { closeConnection(connection) }
    }

    mutating func handleClientPing(_ body: RawSpan, _ session: Session) throws(ByteDecodingError) {
        let ping = try Ping(decoding: body)
        let pong = Pong(correlation: ping.correlation, logTime: appliedLogTime, leader: leaderHint)
        output.send(to: session.connection) { pong.encodeFrame(into: &$0) }
    }

    // MARK: Requests

    /// Handles a request of a client.
    /// - Parameter isForwardable: Whether a follower may forward it to the leader.
    mutating func handleClientRequest(
        _ body: RawSpan, _ session: Session, isForwardable: Bool, now: TimeReading
    ) throws(ByteDecodingError) {
        let request = try ClientRequestView(decoding: body)
        let requester = Requester(connection: session.connection, correlation: request.correlation)
        guard stopState != .stopped else { return refuseRequest(requester, with: .stopping) }
        guard isInitialized || request.operation == .initialize else {
            let refusal = Refusal(.notReady, retryAfter: retryDelay, message: "\(LeaderHint.Outage.noCluster)")
            return refuseRequest(requester, with: refusal)
        }
        if peers.isWithdrawn, automation.value.fault == .stateDiverged, request.operation != .status {
            let refusal = Refusal(.notReady, retryAfter: retryDelay, message: "the state of this node has diverged")
            return refuseRequest(requester, with: refusal)
        }
        if let refusal = refusal(ofCredential: session.credential) { return refuseRequest(requester, with: refusal) }
        let identity = unsafe session.identity.bytes.span.bytes
        if session.isAbandoned, request.operation?.isUselessWithoutCaller(request.body) == true { return }
        let effect = request.operation?.claimEffect(request.body)
        if effect == .renews, machine.rights.allowsAnyLease(identity, .hold) {
            holders.recordRenewal(on: transport(of: session.connection), sender: session.identity, now: now.monotonic)
        } else {
            holders.expirePriority(of: transport(of: session.connection), now: now.monotonic)
        }
        if effect == .creates, !admitNewClaim(requester, as: identity, now: now.monotonic) { return }
        if isForwardable, !raft.isLeader, forwardToLeader(request, requester, as: identity, now: now) { return }
        performRequest(request.operation, request.body, requester, as: identity, by: session.credential, now: now)
    }

    /// Dispatches a request by its operation.
    /// - Parameter identity: The verified identity of the client.
    mutating func performRequest(
        _ operation: RequestOperation?, _ body: RawSpan, _ requester: Requester, as identity: RawSpan,
        by credential: CredentialID, now: TimeReading
    ) {
        if let operation, let error = authorizationError(for: identity, operation, body) {
            return denyRequest(operation, body, requester, as: identity, with: error, now: now)
        }
        switch operation {
        case .command:
            guard credential.rawValue > 0, let command = Command.adding(credential, to: body) else {
                return handleCommand(body, requester, as: identity, now: now)
            }
            unsafe handleCommand(command.span.bytes, requester, as: identity, now: now)
        case .get, .list, .token, .history, .queue, .settings, .members, .rights, .credentials, .readIndex, .records,
            .jobs:
            handleRead(operation ?? .get, body, requester, as: identity, now: now)
        case .checkIdentity: handleIdentityCheck(body, requester, as: identity, now: now)
        case .status:
            let units = ReplicaLimits.statusBytes + health.statusTextBytes + machine.pauseCount * Pause.maxEncodedBytes
            guard admit(requester, as: identity, to: .localReads, units: units, isUrgent: true) != nil else { return }
            // Every version must understand a status, because a restore is refused while an old node answers.
            let details =
                StatusRequest.wantsDetails(body) ? Self.beginDetails(with: machine.pauses(readableBy: identity)) : []
            respondStatus(to: requester, details: details, now: now)
        case .transfer: handleTransferRequest(body, requester, now: now)
        case .changeMembers: handleMembershipChange(body, requester, as: identity, now: now)
        case .initialize: handleInitializeRequest(body, requester, as: identity, now: now)
        case .snapshot: handleSnapshotRequest(body, requester, now: now)
        case .watch: handleWatchRequest(body, requester, as: identity, now: now)
        case .cancelWatch: handleCancelWatchRequest(body, requester)
        case .followClaims: handleFollowClaimsRequest(body, requester, as: identity, now: now)
        case .assignment: handleAssignmentRequest(body, requester, as: identity, now: now)
        case nil:
            refuseRequest(
                requester, with: Refusal(.notSupported, message: "this node does not know that operation"))
        }
    }

    // MARK: Responses

    func responseHeader(for requester: Requester, _ kind: ResponseKind) -> ResponseHeader {
        ResponseHeader(correlation: requester.correlation, logTime: appliedLogTime, kind: kind)
    }

    /// Refuses one attempt, which has had no effect.
    mutating func refuseRequest(_ requester: Requester, with refusal: Refusal) {
        auditDenial(refusal, of: requester)
        output.refuse(requester, with: refusal, context(at: turn.endedAt))
    }

    /// Refuses a request that would add to the output that its client has not read.
    mutating func refuseSlowReader(_ requester: Requester) {
        let message = "this client has not read its earlier responses"
        refuseRequest(requester, with: Refusal(.overloaded, retryAfter: retryDelay, message: message))
    }

    /// Refuses a request whose contents are invalid on every node. It has had no effect.
    mutating func refuseInvalidRequest(_ requester: Requester, with error: LeaseError) {
        auditDenial(error)
        output.metrics.value.countRefusal(error.code)
        let header = responseHeader(for: requester, .invalidRequest)
        output.send(to: requester.connection) { header.encodeFrame(invalidRequest: error, into: &$0) }
    }

    /// Responds that this node does not lead, and who does.
    mutating func respondNotLeader(to requester: Requester) {
        let header = responseHeader(for: requester, .notLeader)
        let hint = leaderHint.node == configuration.id ? .none : leaderHint
        output.send(to: requester.connection) { hint.encodeFrame(header, into: &$0) }
    }

    /// Responds that this node will not learn the outcome of the request.
    mutating func respondOutcomeUnknown(to requester: Requester) {
        output.hit(.unknownOutcomeReported)
        let header = responseHeader(for: requester, .unknown)
        output.send(to: requester.connection) { header.encodeFrame(body: RawSpan(), into: &$0) }
    }

    private mutating func respondStatus(to requester: Requester, details: [UInt8], now: TimeReading) {
        let digest = machine.digest.rawValue
        var protectionStatus = protection.status
        protectionStatus.certificateRemaining = protection.certificateEnds.map { $0 - now.wall }
        protectionStatus.plaintextConnections = UInt32(sessions.anonymousCount)
        var status = NodeStatus(
            cluster: cluster, identity: identity, role: role, term: raft.term, leader: raft.leader,
            last: raft.lastIndex, commit: raft.commitIndex, applied: appliedIndex,
            process: UInt64(UInt32(bitPattern: configuration.processID)),
            clientAddress: peers.addresses.clientAddress, peerAddress: peers.addresses.peerAddress,
            digestHigh: UInt64(truncatingIfNeeded: digest >> 64), digestLow: UInt64(truncatingIfNeeded: digest),
            clock: clockStatus, levels: levels, version: configuration.version, staleness: staleness(at: now),
            quarantine: machine.quarantineRemaining,
            timing: NodeTiming(heartbeat: configuration.heartbeat, electionTimeout: configuration.electionTimeout),
            protection: protectionStatus, isDiskLow: journal.isDiskLow, readiness: readiness(at: now.monotonic),
            members: raft.membership.memberStatuses)
        status.conditions = SelfCheck.conditions(knownTo: self, now: now)
        health.statusTextBytes = status.conditions.reduce(0) { $0 + $1.textByteCount }
        status.automation = automationStatus
        let header = responseHeader(for: requester, .status)
        output.send(to: requester.connection) { bytes in
            let start = header.begin(in: &bytes)
            status.encode(into: &bytes)
            ResponseHeader.finish(at: start, details: details, in: &bytes)
        }
    }
}

extension Refusal {
    static var stopping: Refusal {
        Refusal(.notReady, retryAfter: ReplicaLimits.retryDelay, message: "the node is stopping")
    }
    static var unreadable: Refusal { Refusal(.malformed, message: "the request cannot be read") }
    static var clientTooOld: Refusal {
        Refusal(
            .notSupported, scope: .request, message: "this client or gateway is too old for the cluster; upgrade it")
    }
}

extension RawSpan {
    /// A copy of the bytes, for use after the connection's buffer has changed.
    var copiedBytes: [UInt8] {
        var copy: [UInt8] = []
        copy.reserveCapacity(byteCount)
        copy.append(bytes: self)
        return copy
    }
}
