package import LeaseholdBase
package import LeaseholdWire

/// Connections: the driver's reports, timeouts, and the search for the leader.
extension ClientCore {
    /// Whether the client still waits for the result of a dial.
    package func isDialing(_ endpoint: DialID) -> Bool {
        connections.dialingEndpoint(endpoint) != nil || survey.isDialing(endpoint)
    }

    /// Reports that a dial has succeeded. If the client no longer needs the connection, it closes it.
    /// - Parameter resolved: Where the dial has led, if the address is a name.
    /// - Parameter proof: How the client authenticates. Nil: by its certificate, if it has one.
    package mutating func connected(
        _ endpoint: DialID, _ connection: ConnectionID, resolved: ResolvedName? = nil,
        proof: IdentityProof? = nil, now: MonotonicTime
    ) {
        advance(to: now)
        if survey.isDialing(endpoint) {
            return survey.handleDial(endpoint, connection, as: instance, proof: proof, &context)
        }
        guard let index = connections.dialingEndpoint(endpoint) else {
            context.effects.append(.close(connection))
            return
        }
        connections.beginHandshake(
            index, over: connection, resolved: resolved, cluster: cluster.id, proof: proof, &context)
    }

    /// Reports that a dial has failed.
    package mutating func dialFailed(
        _ endpoint: DialID, _ failure: EndpointFailure = EndpointFailure(.closed, "no connection"),
        now: MonotonicTime
    ) {
        advance(to: now)
        guard let index = connections.dialingEndpoint(endpoint) else { return survey.handleDialFailure(endpoint) }
        handleDisconnection(index, at: context.now, failure)
    }

    /// Reports that a connection has ended. Requests in flight on it will not be answered.
    package mutating func closed(
        _ connection: ConnectionID, because reason: String = "the connection was closed", now: MonotonicTime
    ) {
        advance(to: now)
        guard let index = connections.endpoints.firstIndex(where: { $0.connection == connection }) else {
            return survey.handleEnd(of: connection)
        }
        handleDisconnection(index, at: context.now, EndpointFailure(.closed, reason))
    }

    /// Closes a connection, or cancels a dial.
    /// - Parameter time: When the reason for it arose. A timeout that is noticed late counts from its deadline.
    mutating func disconnect(_ index: Int, at time: MonotonicTime, _ failure: EndpointFailure? = nil) {
        connections.close(index, &context)
        handleDisconnection(index, at: time, failure)
    }

    private mutating func handleDisconnection(_ index: Int, at time: MonotonicTime, _ failure: EndpointFailure?) {
        // An endpoint that has led to a node only has an outage. Its proxy may answer meanwhile.
        let isProxy = failure?.cause == .wrongPort && refusals.wasAccepted
        let failure = isProxy ? EndpointFailure(.closed, "another program answers") : failure
        if let failure { record(failure, at: index) }
        let connection = connections.endpoints[index].connection
        let wasOpen = connections.endpoints[index].openConnection != nil
        connections.markDisconnected(index, at: time, shortestTTL: leases.shortestTTL, &context)
        watches.handleDisconnection(of: index, at: time)
        if let connection, loseAttempts(on: connection, at: time) {
            connections.recordFailure(of: index, at: time, &context)
        }
        let isRefusal = failure.map { isMistake($0.cause) } ?? false
        refusals.recordEnd(at: index, of: connections.endpoints.count, isRefusal: isRefusal, now: context.now)
        if !wasOpen { failPinnedRequests(to: index) }
        // The node may have been the one that sends the notices of grants.
        if wasOpen, requests.queuedCount > 0 { leases.confirmQueuedClaims(&context) }
        if let reason = settingsRefusal, configuration.failsWhenRefused || reason.code == .usage {
            failUnsentRequests(reason)
        }
    }

    /// Whether a refusal shows a mistake in the settings.
    private func isMistake(_ cause: EndpointFailure.Cause) -> Bool {
        let hasUnprovenDefaults = configuration.hasDefaultEndpoints && !refusals.wasAccepted
        return cause.isAboutSettings || (cause == .notListening && hasUnprovenDefaults)
    }

    /// Completes the requests that have had no effect. Claims are still renewed and released: their time is limited
    /// anyway, and an operator may repair the settings.
    private mutating func failUnsentRequests(_ reason: Refusal) {
        for index in requests.indices where requests.isActive(index) {
            let request = requests[index]
            guard request.areAttemptsResolved, !request.isQueued, !request.kind.isInternal,
                !(request.isUrgentCommand && refusals.wasAccepted)
            else { continue }
            completeUnanswered(index, .unreachable(reason))
        }
    }

    /// Retries the requests that were in flight on a connection. Returns whether there were any.
    private mutating func loseAttempts(on connection: ConnectionID, at time: MonotonicTime) -> Bool {
        var wasAwaited = false
        for index in requests.indices where requests.isActive(index) {
            guard requests[index].loseAttempts(on: connection) else { continue }
            context.marks.hit(.attemptLost)
            switch requests[index].phase {
            case .inFlight:
                wasAwaited = true
                // The first retry after a lost connection is free: after a failover, thousands of requests may need
                // one. Later ones use the budget, or the requests would return together again and again (trap 57).
                let isFree = requests[index].failures == 0
                retry(index, at: time)
                if isFree { requests[index].usesRetryBudget = false }
            case .awaitingNotice: retry(index, at: time)
            case .awaitingLateAnswer: requests.remove(index)
            case .free, .ready, .backingOff, .awaitingRenewal: break
            }
        }
        return wasAwaited
    }

    /// Completes the requests that only an unreachable endpoint could answer.
    private mutating func failPinnedRequests(to endpoint: Int) {
        for index in requests.indices where requests.isActive(index) && requests[index].pinnedEndpoint == endpoint {
            completeUnanswered(
                index,
                .unreachable(Refusal(failure(at: endpoint).map { [$0] } ?? [], endpointCount: 1, areDefault: false)))
        }
    }

    // MARK: Maintenance

    /// Whether the client needs connections.
    var hasWork: Bool {
        requests.count > 0 || leases.reservedCount > 0 || configuration.connectsEagerly
            || cluster.isSearchingForReplacement(now: context.now) || watches.needsLeader
    }

    /// Whether the client keeps a connection to a second node.
    var needsSpareConnection: Bool { configuration.keepsSpareConnection && leases.count > 0 }

    /// A fleet of holders or standbys must not answer slow nodes with further dials, pings and attempts.
    private mutating func updatePatience() {
        let isOnlyRenewing = leases.count > 0 && requests.callerRequestCount == 0 && !watches.needsLeader
        let awaitsNotices = requests.queuedCount > 0 || watches.count > 0
        connections.connectsOnDemand = isOnlyRenewing && !awaitsNotices && !configuration.connectsEagerly
        // The cancels between the acquires of a standby count too. A gateway acts for callers that hold leases.
        let isStandby = leases.count == 0 && requests.wasLastRequestWait && configuration.callerTTL == nil
        if leases.count == 0 { connections.affordableSilence = .max }
        if isOnlyRenewing {
            connections.patience = leases.patience
        } else if isStandby {
            let longest = ClientTiming.renewalPatience(ttl: ClientTiming.waitingTTL)
            connections.patience = Swift.min(connections.demand.timeWithoutAnswer / 4, longest)
        } else {
            connections.patience = .zero
        }
    }

    /// Closes connections that have timed out, and opens those that the client needs.
    mutating func maintainConnections() {
        updatePatience()
        if let unused = connections.unusedLane(now: context.now) { disconnect(unused, at: context.now) }
        guard hasWork else { return }
        for index in connections.endpoints.indices {
            let endpoint = connections.endpoints[index]
            guard let timeout = connections.timeout(of: endpoint), context.now >= timeout else { continue }
            context.marks.hit(endpoint.ping == nil ? .dialTimedOut : .pingTimedOut)
            if endpoint.ping == nil {
                connections.dialTiming.recordTimeout(
                    shortestTTL: leases.shortestTTL ?? configuration.callerTTL,
                    endpointCount: connections.endpoints.count)
            }
            // An idle client may notice this late, and must not delay the next dial for it.
            disconnect(index, at: timeout, .silence())
        }
        for index in requests.readyIndices(where: { $0.pinnedEndpoint >= 0 }) {
            connections.dial(requests[index].pinnedEndpoint, &context)
        }
        if watches.needsLeader && connections.leader == nil || cluster.isSearchingForReplacement(now: context.now) {
            connections.demand.demandNow(context.now)
        }
        if connections.wantsLeader(now: context.now) { connectToLeader() }
    }

    /// Connects a client that needs no connection to the leader to any node. It runs after the requests were sent, so
    /// those that are still ready have found no node.
    mutating func maintainQuietConnections() {
        guard hasWork, !connections.wantsLeader(now: context.now) else { return }
        guard connections.isConnected else {
            if connections.mayDialAnother { connections.dialNext(&context) }
            return
        }
        if requests.hasReadyRequests, !connections.hasRoute(now: context.now) {
            connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
        }
        if needsSpareConnection { connections.dialSpare(shortestTTL: leases.shortestTTL, &context) }
    }

    /// While the leader is unknown or unreachable, one node after the other is dialed and asked for it.
    private mutating func connectToLeader() {
        guard !connections.isForwarding(now: context.now) else {
            return connections.probeDirectPath(shortestTTL: leases.shortestTTL, &context)
        }
        guard let leader = connections.leader else { return searchForLeader() }
        let endpoint = connections.endpoints[leader]
        if endpoint.isIdle {
            guard context.now >= endpoint.nextDialAt else { return searchForLeader() }
            connections.dial(leader, &context)
        } else if let since = endpoint.connectingSince, context.now - since >= connections.hedgeDelay {
            context.marks.hit(.hedgeDialed)
            searchForLeader()
        } else if needsSpareConnection, endpoint.openConnection != nil {
            connections.dialSpare(shortestTTL: leases.shortestTTL, &context)
        }
    }

    private mutating func searchForLeader() {
        for index in connections.endpoints.indices where context.now >= connections.endpoints[index].reconnectAt {
            if connections.beginReconnection(index, &context) { disconnect(index, at: context.now) }
        }
        connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
        connections.dialNext(&context)
    }

    /// Handles a node's report about the leader.
    mutating func handleLeaderReport(_ hint: LeaderHint, from index: Int) {
        recordFailure(in: hint, at: index)
        if hint.node != nil { cluster.recordOwnLeader() }
        let (formerLeader, formerTerm) = (connections.reportedLeader, connections.reportedTerm)
        defer {
            // A node that reports its successor is running, and answers its requests itself.
            if let formerLeader, connections.reportedTerm > formerTerm, formerLeader != index,
                formerLeader != connections.reportedLeader
            {
                resendRequests(sentTo: formerLeader)
            }
        }
        switch connections.handleReport(hint, from: index, isPinned: { requests.isPinned($0) }, &context) {
        case .unchanged: break
        case .leaderChanged: if requests.queuedCount > 0 { leases.confirmQueuedClaims(&context) }
        case .leaderUnknown: connections.scheduleReconnection(index, shortestTTL: leases.shortestTTL, &context)
        }
    }

    /// Repeats the requests that wait for a former leader, which may be frozen. Its answers still count. Followers end the
    /// requests that they have forwarded to it.
    /// - Complexity: O(requests)
    private mutating func resendRequests(sentTo endpoint: Int) {
        for index in requests.indices where requests[index].attempts.last?.endpoint == endpoint {
            guard requests[index].phase == .inFlight || requests[index].phase == .awaitingNotice,
                requests[index].pinnedEndpoint < 0
            else { continue }
            context.marks.hit(.resentToNewLeader)
            retryAtNextLeader(index)
        }
    }

    /// Records that a follower failed to forward a request.
    mutating func handleForwardingFailure(of endpoint: Int, isTimeout: Bool = false) {
        connections.pauseForwarding(endpoint, isTimeout: isTimeout, &context)
        connections.scheduleReconnection(endpoint, shortestTTL: leases.shortestTTL, &context)
    }

    /// Records that an attempt was not answered in time.
    /// - Parameter wasCutShort: Whether its leases expired before its timeout. An earlier failure then explains more.
    mutating func handleTimeout(of attempt: Attempt, wasCutShort: Bool = false) {
        let isSilent = connections.endpoints[attempt.endpoint].lastAnsweredAt <= attempt.sentAt
        if !wasCutShort || failure(at: attempt.endpoint) == nil {
            record(.requestTimeout(isNodeSilent: isSilent), at: attempt.endpoint)
        }
        if attempt.isForwarded {
            // Either the follower does not reach the leader, or this client does not reach the follower.
            handleForwardingFailure(of: attempt.endpoint, isTimeout: true)
            connections.suspectConnections(now: context.now)
        }
        connections.recordTimeout(of: attempt, &context)
    }
}
