internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Requests of clients that have no connection to the leader.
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

    /// Forwards a client's request to the leader, with the identity that this node has verified.
    /// - Returns: False if no leader accepts it. Then nothing was sent.
    mutating func forwardToLeader(
        _ request: ClientRequestView, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) -> Bool {
        guard let operation = request.operation, operation.isForwardable, stopState == .running,
            let route = forwardingRoute
        else { return false }
        if sessions[requester.connection]?.usesForwarding == false {
            sessions.update(requester.connection) { $0.usesForwarding = true }
        }
        guard request.body.byteCount <= ReplicaLimits.commandBytes else {
            refuseRequest(requester, with: Refusal(.malformed, message: "the request is too long"))
            return true
        }
        guard let ticket = admitForForwarding(operation, request.body, requester, as: identity) else {
            output.hit(.forwardingRefused)
            return true
        }
        forwarded.send(
            request, operation, of: requester, as: identity, over: route, ticket, sessions, now: now.monotonic, &output
        )
        return true
    }

    /// Reserves forwarding capacity for a request and its response, or refuses the request.
    private mutating func admitForForwarding(
        _ operation: RequestOperation, _ body: RawSpan, _ requester: Requester, as identity: RawSpan
    ) -> Admission.Ticket? {
        let isUrgent = operation.isUrgent(body)
        // A client that does not read its responses gets no more of them. At the leader, such reads are paused.
        if hasBackpressure(requester.connection), !isUrgent {
            refuseSlowReader(requester)
            return nil
        }
        // Estimating the response reads this node's state, and can take as long as a stale read.
        guard
            var estimation = admit(
                requester, as: identity, to: .localReads, units: 1, isUrgent: isUrgent, scope: .forwarder)
        else {
            return nil
        }
        let isAllowed = authorizationError(for: identity, operation, body) == nil
        let responseBytes = machine.estimatedResponseBytes(operation, body, for: identity, isAllowed: isAllowed)
        if operation == .get || operation == .history {
            estimation.units = responseBytes - ReplicaLimits.forwardedResponseBytes
            admission.take(estimation)
        }
        return admit(
            requester, as: identity, to: .forwarding, units: body.byteCount + responseBytes, isUrgent: isUrgent,
            scope: .forwarder)
    }

    /// The leader, if it is another node that is connected.
    var forwardingRoute: ForwardedRequests.Route? {
        guard let leader = raft.leader, leader != configuration.id, let connection = peers.connection(to: leader)
        else { return nil }
        return ForwardedRequests.Route(leader: leader, connection: connection)
    }

    /// Handles the leader's response to a forwarded request.
    mutating func handleForwardedResponse(
        _ body: RawSpan, _ session: Session, now: TimeReading
    ) throws(ByteDecodingError) {
        let response = try ClientResponseView(decoding: body)
        peers.recordReceipt(on: session.connection, now: now.monotonic)
        if try handleReadIndex(response.header, response.body, on: session.connection, now: now) { return }
        forwarded.handleResponse(response, on: session.connection, sessions, &admission, &output)
    }

    /// Ends the forwarded requests that have lost their leader or have expired, and keeps the connection for the others.
    mutating func maintainForwardedRequests(now: TimeReading) {
        guard forwarded.count > 0 else { return }
        let route = forwardingRoute
        if let route { peers.recordForwarding(on: route.connection, now: now.monotonic) }
        let lost = forwarded.maintain(route: route, sessions, &admission, now: now.monotonic)
        for requester in lost { interrupted.append(.forwarded, of: requester) }
    }

    /// Responds that this node will not learn the outcome of this attempt, and who leads now.
    mutating func respondAttemptOutcomeUnknown(to requester: Requester) {
        output.hit(.forwardedAttemptLost)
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
        if let refusal = request.refusal(
            from: session, raft, credentialRefusal: refusal(ofCredential: request.credential))
        {
            return refuseRequest(requester, with: refusal)
        }
        guard raft.isLeader else {
            output.hit(.forwardedRequestRefused)
            return respondNotLeader(to: requester)
        }
        let createsClaim = request.operation?.claimEffect(request.body) == .creates
        if createsClaim, !admitNewClaim(requester, as: request.identity, now: now.monotonic) { return }
        performRequest(
            request.operation, request.body, requester, as: request.identity, by: request.credential, now: now)
    }
}
