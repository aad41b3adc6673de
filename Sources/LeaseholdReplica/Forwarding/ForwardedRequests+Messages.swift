internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// The follower's side of forwarding: requests to the leader, and responses to the clients.
extension ForwardedRequests {
    /// Sends an admitted request to the leader.
    mutating func send(
        _ request: ClientRequestView, _ operation: RequestOperation, of requester: Requester, as identity: RawSpan,
        over route: Route, _ ticket: Admission.Ticket, _ sessions: borrowing SessionTable, now: MonotonicTime,
        _ output: inout TurnOutput
    ) {
        // The leader answers whatever the timeout is. A short one must not free the room for that answer.
        let timeout = min(max(request.timeout, .seconds(1)), ReplicaLimits.forwardingTimeout)
        let correlation = add(
            Request(
                requester: requester, route: route, expiresAt: now + timeout, ticket: ticket,
                outlivesLeadership: operation == .transfer))
        output.hit(.requestForwarded)
        output.counters.requestsForwarded &+= 1
        let start = output.bytes.count
        let session = sessions[requester.connection]
        _ = ForwardedRequest.encodeFrame(
            operation, body: request.body, as: identity, credential: session?.credential ?? CredentialID(0),
            actingNode: session?.actingNode ?? NodeID(0), correlation: correlation, timeout: request.timeout,
            into: &output.bytes)
        output.send(from: start, to: route.connection)
    }

    /// Passes the leader's response to the client, unchanged but for the client's own correlation number.
    mutating func handleResponse(
        _ response: ClientResponseView, on connection: ConnectionID, _ sessions: borrowing SessionTable,
        _ admission: inout Admission, _ output: inout TurnOutput
    ) {
        guard let request = remove(response.header.correlation, answeredOn: connection) else {
            return output.hit(.lateForwardedResponseDropped)
        }
        admission.release(request.ticket)
        guard sessions[request.requester.connection] != nil else { return }
        let start = output.bytes.count
        response.encodeFrame(correlation: request.requester.correlation, into: &output.bytes)
        output.send(from: start, to: request.requester.connection)
    }

    // MARK: Periodic work

    /// Ends the requests that have lost their leader or have expired.
    /// - Returns: The clients that still wait for them.
    mutating func maintain(
        route: Route?, _ sessions: SessionTable, _ admission: inout Admission, now: MonotonicTime
    ) -> [Requester] {
        let lost = removeLost(route: route, now: now) { sessions[$0] != nil }
        for request in lost { admission.release(request.ticket) }
        return lost.map(\.requester).filter { sessions[$0.connection] != nil }
    }

    /// When the periodic work is due.
    var deadline: MonotonicTime { count > 0 ? nextCheck : .never }
}

/// The leader's side of forwarding, which keeps no state.
extension ForwardedRequest {
    /// Why the node that has received this request does not serve it, if so. Only a leader checks the client's
    /// credentials: the follower may not know yet that they were revoked.
    /// - Parameter credentialRefusal: The leader's refusal of the client's credential, if any.
    func refusal(from session: Session, _ raft: borrowing RaftNode, credentialRefusal: Refusal?) -> Refusal? {
        guard operation?.isForwardable == true else {
            return Refusal(.notSupported, message: "this node does not serve such a forwarded request")
        }
        // In plaintext, nobody has an identity, and no node can claim one for its clients.
        let canVouch =
            switch session.role {
            case _ where session.identity.kind == .anonymous: identity.byteCount == 0
            case .peer(let sender): raft.membership.member(sender.node).map(session.identity.identifies) ?? false
            default: false
            }
        guard canVouch else {
            let message = "the node that forwards the request has not proved that it belongs to the cluster"
            // A removed node forwards until it notices. The client is not at fault, and must not give up its leases.
            return Refusal(.notReady, retryAfter: ReplicaLimits.retryDelay, message: message)
        }
        guard raft.isLeader else { return nil }
        if let credentialRefusal { return credentialRefusal }
        guard actingNode.rawValue != 0, raft.membership.member(actingNode) == nil else { return nil }
        return Refusal(.unauthenticated, message: "node \(actingNode) was removed, and cannot act for others")
    }
}
