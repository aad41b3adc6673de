package import LeaseholdBase
package import LeaseholdWire

/// The events of connections, and what each of them means for the components of the client.
extension ClientCore {
    // MARK: Reports of the driver

    /// Whether the client still waits for the result of a dial.
    package func isDialing(_ dial: DialID) -> Bool { connections.endpoint(of: dial) != nil || survey.isDialing(dial) }

    /// Reports that a dial has succeeded. If the client no longer needs the connection, it closes it.
    /// - Parameter resolved: Where the dial has led, if the address is a name.
    /// - Parameter proof: How the client authenticates. Nil: by its certificate, if it has one.
    package mutating func connected(
        _ dial: DialID, _ connection: ConnectionID, resolved: ResolvedName? = nil, proof: IdentityProof? = nil,
        now: MonotonicTime
    ) {
        advance(to: now)
        if survey.isDialing(dial) { return survey.handleDial(dial, connection, as: instance, proof: proof, &context) }
        guard let endpoint = connections.endpoint(of: dial) else { return context.effects.append(.close(connection)) }
        connections.beginHandshake(
            endpoint, over: connection, resolved: resolved, cluster: cluster.id, proof: proof, &context)
    }

    /// Reports that a dial has failed.
    package mutating func dialFailed(
        _ dial: DialID, _ failure: EndpointFailure = EndpointFailure(.closed, "no connection"), now: MonotonicTime
    ) {
        advance(to: now)
        guard let endpoint = connections.endpoint(of: dial) else { return survey.handleDialFailure(dial) }
        handleDisconnection(endpoint, at: context.now, failure)
    }

    /// Reports that a connection has ended. Requests in flight on it will not be answered.
    package mutating func closed(
        _ connection: ConnectionID, because reason: String = "the connection was closed", now: MonotonicTime
    ) {
        advance(to: now)
        guard let endpoint = connections.endpoint(of: connection) else { return survey.handleEnd(of: connection) }
        handleDisconnection(endpoint, at: context.now, EndpointFailure(.closed, reason))
    }

    // MARK: The end of a connection

    /// Closes a connection, or cancels a dial.
    /// - Parameter time: When the reason for it arose. A timeout that is noticed late counts from its deadline.
    mutating func disconnect(_ endpoint: EndpointIndex, at time: MonotonicTime, _ failure: EndpointFailure? = nil) {
        connections.close(endpoint, &context)
        handleDisconnection(endpoint, at: time, failure)
    }

    private mutating func handleDisconnection(
        _ endpoint: EndpointIndex, at time: MonotonicTime, _ failure: EndpointFailure?
    ) {
        let connection = connections.connection(at: endpoint)
        let wasOpen = connections.isOpen(endpoint)
        failures.recordEnd(of: endpoint, because: failure, in: connections, now: context.now)
        connections.recordEnd(of: endpoint, at: time, shortestTTL: leases.shortestTTL, &context)
        watches.handleDisconnection(of: endpoint, at: time)
        if let connection, retryRequests(lostWith: connection, at: time) {
            connections.recordLostRequest(at: endpoint, time: time, &context.random)
        }
        if !wasOpen { giveUpRequests(pinnedTo: endpoint) }
        // The node may have been the one that sends the notices of grants.
        if wasOpen, requests.queuedCount > 0 { leases.confirmQueuedClaims(&context) }
        giveUpIfSettingsAreRefused()
    }

    // MARK: Reports and failures of nodes

    /// Handles a node's report about the leader.
    mutating func handleLeaderReport(_ hint: LeaderHint, from endpoint: EndpointIndex) {
        failures.record(hint, from: endpoint, in: connections)
        if hint.node != nil { cluster.recordOwnLeader() }
        let before = connections.leadership
        switch connections.handleReport(hint, from: endpoint, isPinned: { requests.hasRequest(pinnedTo: $0) }, &context)
        {
        case .unchanged: break
        case .leaderChanged: if requests.queuedCount > 0 { leases.confirmQueuedClaims(&context) }
        case .leaderUnknown: connections.scheduleReconnection(endpoint, shortestTTL: leases.shortestTTL, &context)
        }
        // A node that reports its own successor is running, and answers its requests itself.
        if let deposed = connections.leadership.deposedLeader(since: before), deposed != endpoint {
            connections.recordDeposedLeader(deposed, now: context.now)
            retryRequests(sentToFormerLeader: deposed)
        }
    }

    /// Records that a follower has answered that it cannot forward a request.
    mutating func recordForwardingFailure(at endpoint: EndpointIndex) {
        connections.recordForwardingFailure(at: endpoint, isTimeout: false, shortestTTL: leases.shortestTTL, &context)
    }

    /// Records that an attempt was not answered in time.
    /// - Parameter wasCutShort: Whether its leases expired before its timeout. An earlier failure then explains more.
    mutating func recordTimeout(of attempt: Attempt, wasCutShort: Bool = false) {
        let endpoint = attempt.route.endpoint
        if !wasCutShort || failures.failure(at: endpoint, in: connections) == nil {
            let isSilent = !connections.hasAnswered(endpoint, after: attempt.sentAt)
            failures.record(.requestTimeout(isNodeSilent: isSilent), at: endpoint, in: connections)
        }
        connections.recordTimeout(of: attempt, shortestTTL: leases.shortestTTL, &context)
    }
}
