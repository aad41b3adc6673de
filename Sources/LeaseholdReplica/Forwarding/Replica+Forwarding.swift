internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Requests of clients that cannot reach the leader.
///
/// A follower forwards such a request over the connection that it keeps to the leader, and passes the response on. This
/// is safe because:
///
/// - An attempt is forwarded once, to one leader. A node that receives a forwarded request and does not lead refuses
///   it. So the follower may pass on that refusal as *not done*: no other node has the attempt (trap 25).
/// - When the connection to that leader ends, or another node leads, the outcome *of this attempt* is unknown. The
///   client retries with the same request ID, and the log shows whether the first attempt was applied (trap 24).
/// - The follower never answers from its own state, and adds nothing to the response. The client counts the validity of
///   a lease from its own sending, which is earlier than the forwarding (trap 67).
extension Replica {
    // MARK: At the follower

    /// Forwards a client's request to the leader, with the principal that this node has verified.
    /// - Returns: False if no leader accepts it. Then nothing was sent.
    mutating func forwardToLeader(
        _ request: ClientRequestView, _ requester: Requester, as principal: RawSpan, now: TimeReading
    ) -> Bool {
        guard let operation = request.operation, operation.isForwardable, stopState == .running,
            let route = forwardingRoute
        else { return false }
        #if PLANTED_BUGS
        if planted(.forwardedReadFromOwnState), operation == .get || operation == .list {
            respondFromOwnState(operation, request.body, requester)
            return true
        }
        #endif
        recordForwarding(for: requester.connection, to: route.leader, now: now)
        guard request.body.byteCount <= ReplicaLimits.commandBytes else {
            refuseRequest(requester, with: Refusal(.malformed, message: "the request is too long"))
            return true
        }
        guard let ticket = admitForForwarding(operation, request.body, requester, as: principal) else {
            output.hit(.forwardingRefused)
            return true
        }
        // The leader answers whatever the timeout is. A short one must not free the room for that answer.
        let timeout = min(max(request.timeout, .seconds(1)), ReplicaLimits.forwardingTimeout)
        let correlation = forwarded.add(
            ForwardedRequests.Request(
                requester: requester, route: route, sentAt: now.monotonic,
                expiresAt: now.monotonic + timeout, ticket: ticket,
                outlivesLeadership: operation == .transfer))
        output.hit(.requestForwarded)
        output.counters.requestsForwarded &+= 1
        let start = output.bytes.count
        let session = sessions[requester.connection]
        _ = ForwardedRequest.encodeFrame(
            operation, body: request.body, as: principal, bearerToken: session?.bearerToken ?? BearerTokenID(0),
            actingNode: session?.actingNode ?? NodeID(0), correlation: correlation, timeout: request.timeout,
            into: &output.bytes)
        output.send(from: start, to: route.connection)
        return true
    }

    /// Takes room for a request and its response, or refuses the request.
    private mutating func admitForForwarding(
        _ operation: RequestOperation, _ body: RawSpan, _ requester: Requester, as principal: RawSpan
    ) -> Admission.Ticket? {
        let isUrgent = operation.isUrgent(body)
        // A client that does not read its responses gets no more of them. At the leader, such reads are paused.
        if sessions[requester.connection]?.hasBackpressure == true, !isUrgent {
            let message = "this client has not read its earlier responses"
            refuseRequest(requester, with: Refusal(.overloaded, retryAfter: retryDelay, message: message))
            return nil
        }
        // Estimating the response reads this node's state, and can take as long as a stale read.
        guard var estimation = admit(requester, as: principal, to: .localReads, units: 1, isUrgent: isUrgent) else {
            return nil
        }
        let responseBytes = estimatedResponseBytes(operation, body, for: principal)
        if operation == .get || operation == .history {
            estimation.units = responseBytes - ReplicaLimits.forwardedResponseBytes
            admission.take(estimation)
        }
        return admit(
            requester, as: principal, to: .forwarding, units: body.byteCount + responseBytes, isUrgent: isUrgent)
    }

    /// The leader, if it is another node that is connected.
    var forwardingRoute: ForwardedRequests.Route? {
        guard let leader = raft.leader, leader != configuration.id, let connection = peers.connection(to: leader)
        else { return nil }
        return ForwardedRequests.Route(leader: leader, connection: connection)
    }

    /// The estimated size of a response. This node's own state shows how many claims a lease has.
    private func estimatedResponseBytes(_ operation: RequestOperation, _ body: RawSpan, for principal: RawSpan) -> Int {
        if operation == .list { return ReplicaLimits.forwardedPageBytes }
        // The estimate decides whether the request is refused. It must not reveal the size of a lease (or whether there
        // is one) to a client that may not read it.
        guard authorizationError(for: principal, operation, body) == nil else {
            return ReplicaLimits.forwardedResponseBytes
        }
        if operation == .command {
            return ReplicaLimits.forwardedResponseBytes + estimatedRecordBytes(inResponseTo: body, for: principal)
        }
        if operation == .records, let request = try? RecordsRequest(decoding: body) {
            let name = Array(request.name.utf8)
            if request.isPrefix { return ReplicaLimits.forwardedPageBytes }
            return unsafe 1_024 + (machine.record(named: name.span.bytes)?.byteCount ?? 0)
        }
        if operation == .get, let request = try? GetRequest(decoding: body) {
            return ReplicaLimits.forwardedResponseBytes + machine.viewByteCount(ofLeaseNamed: request.name)
        }
        if operation == .history, let request = try? HistoryRequest(decoding: body) {
            return ReplicaLimits.forwardedResponseBytes + machine.historyByteCount(ofLeaseNamed: request.name)
        }
        if operation == .queue, let request = try? HistoryRequest(decoding: body) {
            return ReplicaLimits.forwardedResponseBytes + min(
                machine.claimCount(ofLeaseNamed: request.name), Limits.holdersPerView) * 128
        }
        return ReplicaLimits.forwardedResponseBytes
    }

    /// The estimated size of the records in the response to a command.
    private func estimatedRecordBytes(inResponseTo body: RawSpan, for principal: RawSpan) -> Int {
        guard machine.recordCount > 0, let command = try? CommandView(body), command.wantedRecordCount > 0,
            command.acts(onlyFor: principal)
        else { return 0 }
        // Most renewals of a waiting claim grant nothing, but a holder gets its record each time that it asks.
        if command.kind == .renew {
            return machine.heldRecordBytes(wantedBy: command, upTo: ReplicaLimits.recordBytesPerResponse)
        }
        guard case .acquire(let acquire) = command.operation, machine.authorizationError(for: command) == nil else {
            return 0
        }
        return machine.record(named: acquire.name)?.byteCount ?? 0
    }

    /// Records that requests of a client are forwarded. This node now tells the client about grants. The log
    /// reports at long intervals that clients cannot reach the leader.
    private mutating func recordForwarding(for client: ConnectionID, to leader: NodeID, now: TimeReading) {
        guard sessions[client]?.usesForwarding == false else { return }
        sessions.update(client) { $0.usesForwarding = true }
        guard forwarded.shouldLog(now: now.monotonic) else { return }
        log(
            .info, "forwarding",
            "clients of this node cannot reach the leader, node \(leader), directly; their requests are forwarded")
    }

    /// Handles the leader's response to a forwarded request. The client gets it unchanged, with its own correlation
    /// number.
    mutating func handleForwardedResponse(
        _ body: RawSpan, _ session: Session, now: TimeReading
    ) throws(ByteDecodingError) {
        let response = try ClientResponseView(decoding: body)
        peers.recordReceipt(on: session.connection, now: now.monotonic)
        if try handleReadIndex(response.header, response.body, on: session.connection, now: now) { return }
        guard let request = forwarded.remove(response.header.correlation, answeredOn: session.connection) else {
            return output.hit(.lateForwardedResponseDropped)
        }
        admission.release(request.ticket)
        guard sessions[request.requester.connection] != nil else { return }
        var header = response.header
        header.correlation = request.requester.correlation
        #if PLANTED_BUGS
        if planted(.validityFromForwarding) { header.minRenewalInterval = now.monotonic - request.sentAt }
        #endif
        let start = output.bytes.count
        guard header.encodeFrame(body: response.body, into: &output.bytes) else { return }
        output.send(from: start, to: request.requester.connection)
    }

    /// Answers the clients whose forwarded requests have lost their leader or have expired.
    mutating func failLostForwardedRequests(now: TimeReading) {
        guard forwarded.count > 0 else { return }
        let sessions = sessions
        let lost = forwarded.removeLost(route: forwardingRoute, now: now.monotonic) { sessions[$0] != nil }
        for request in lost { admission.release(request.ticket) }
        for request in lost where sessions[request.requester.connection] != nil {
            respondAttemptOutcomeUnknown(to: request.requester)
        }
    }

    /// Responds that this node will not learn the outcome of this attempt, and who leads now.
    private mutating func respondAttemptOutcomeUnknown(to requester: Requester) {
        #if PLANTED_BUGS
        if planted(.forwardedUnknownAsNotDone) {
            return refuseRequest(requester, with: Refusal(.notSupported, message: "the leader was lost"))
        }
        #endif
        output.hit(.forwardedAttemptLost)
        output.counters.requestsUnknown &+= 1
        let (header, hint) = (responseHeader(for: requester, .attemptOutcomeUnknown), leaderHint)
        output.send(to: requester.connection) { hint.encodeAttemptOutcomeUnknownFrame(header, into: &$0) }
    }

    // MARK: At the leader

    /// Handles a request that a follower has forwarded. It is served like one that arrived directly, and never
    /// forwarded again.
    mutating func handleForwardedRequest(
        _ body: RawSpan, _ session: Session, now: TimeReading
    ) throws(ByteDecodingError) {
        let request = try ForwardedRequest(decoding: body)
        let requester = Requester(connection: session.connection, correlation: request.correlation)
        guard isInitialized, stopState != .stopped else {
            return refuseRequest(requester, with: Refusal(.notReady, retryAfter: retryDelay))
        }
        guard request.operation?.isForwardable == true else {
            let message = "this node does not serve such a forwarded request"
            return refuseRequest(requester, with: Refusal(.notSupported, message: message))
        }
        guard canForward(session, requestOf: request.principal) else {
            let message = "the node that forwards the request has not proved that it is a member of the cluster"
            return refuseRequest(requester, with: Refusal(.denied, message: message))
        }
        guard raft.isLeader else {
            output.hit(.forwardedRequestRefused)
            return respondNotLeader(to: requester)
        }
        if let refusal = refusal(ofForwarded: request.bearerToken) { return refuseRequest(requester, with: refusal) }
        // The follower may not know yet that the node was removed.
        guard request.actingNode.rawValue == 0 || raft.membership.member(request.actingNode) != nil else {
            let message = "node \(request.actingNode) was removed, and cannot act for others"
            return refuseRequest(requester, with: Refusal(.unauthenticated, message: message))
        }
        performRequest(request.operation, request.body, requester, as: request.principal, now: now)
    }

    /// The refusal of a forwarded request, if the client's bearer token was revoked. The follower may not know that.
    private func refusal(ofForwarded token: BearerTokenID) -> Refusal? {
        #if PLANTED_BUGS
        if planted(.forwardedBearerTokenTrusted) { return nil }
        #endif
        return refusal(ofBearerToken: token)
    }

    /// Whether another node may vouch for the principal of a client. In plaintext, nobody has an identity, and no node
    /// can claim one for its clients.
    private func canForward(_ session: Session, requestOf principal: RawSpan) -> Bool {
        switch session.principal.kind {
        case .anonymous: principal.byteCount == 0
        case .node(let node): raft.membership.member(node) != nil
        case .client, .administrator, .other: false
        }
    }
}

#if PLANTED_BUGS
extension Replica {
    private mutating func respondFromOwnState(
        _ operation: RequestOperation, _ body: RawSpan, _ requester: Requester
    ) {
        if operation == .get, let request = try? GetRequest(decoding: body) {
            respondToRead(
                .get(name: request.name.copiedBytes, after: request.after),
                from: requester, staleness: .zero)
        } else if let request = try? ListRequest(decoding: body) {
            let (prefix, after) = (request.prefix.copiedBytes, request.after.copiedBytes)
            respondToRead(
                .list(prefix: prefix, after: after, limit: request.limit, principalsFor: nil), from: requester,
                staleness: .zero)
        }
    }
}
#endif
