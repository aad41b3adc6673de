import LeaseholdBase
import LeaseholdWire

/// The choice of a node for each request, and the attempts.
extension ClientCore {
    /// Sends all requests that have a suitable node, oldest first, up to the limit of a turn.
    mutating func sendRequests() {
        hasUnsentRequests = false
        var queue = requests.takeReadyQueue()
        var waitingCount = 0
        queue.removeAll { request in
            guard requests.isReady(request) else { return true }
            if context.outgoing.count >= ClientLimits.sentBytesPerTurn {
                hasUnsentRequests = true
                return false
            }
            // A request that was postponed instead of sent is no longer ready either.
            if send(Int(request.slot)) || !requests.isReady(request) { return true }
            waitingCount += 1
            return waitingCount > ClientLimits.leaderlessRequests && postponeWithoutLeader(Int(request.slot))
        }
        requests.putBackReadyQueue(queue)
    }

    /// Without a leader, a gateway collects thousands of its callers' requests. They must not be examined in every turn.
    /// - Returns: Whether the request was postponed.
    private mutating func postponeWithoutLeader(_ index: Int) -> Bool {
        let isRelayed = requests[index].isCallerRenewal || requests[index].callerID != nil
        guard isRelayed, !connections.hasRoute(now: context.now) else { return false }
        requests.postpone(index, until: context.now + .milliseconds(100))
        return true
    }

    /// Sends an attempt of a request. Returns false if the request has to wait.
    private mutating func send(_ index: Int) -> Bool {
        recordDemand(of: index)
        if awaitsSurvey(index) {
            survey.isWanted = true
            guard connections.hasRoute(now: context.now) else { return false }
            survey.beginRound(for: cluster, connections, &context)
            guard !survey.isRunning else { return false }
            if let obstacle = survey.obstacle {
                // If the other cluster has no leader, it may be the right one, and the request waits as in any outage.
                guard obstacle.code == .wrongCluster || configuration.failsDuringOutage else { return false }
                completeUnanswered(index, .unreachable(obstacle))
                return true
            }
            assert(survey.hasPassed, "each round passes or finds an obstacle")
        }
        guard let (endpoint, isForwarded) = route(index), requests.canNumber(index) else { return false }
        if let end = requests.endOfOpenRenewal(index, at: endpoint), context.now < end {
            // A second attempt would only queue behind the first. A ping shows whether the connection is dead.
            connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
            requests.awaitOtherNode(index, until: end, now: context.now)
            return false
        }
        if requests[index].isManaged, requests[index].firstSentAt == nil {
            if let rollback = cluster.rollbackDetector.rollback {
                // Only the end of this connection lets the client find the restored cluster.
                connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
                complete(index, with: .notDone(.rolledBack(rollback)))
                return true
            }
            requests[index].tokenFloor = cluster.rollbackDetector.highestToken
        }
        let kind = requests[index].kind
        let identity = connections.endpoints[endpoint].identity
        requests.encode(
            index, instance: instance, nonce: nonce, identity: identity, newestLogTime: cluster.newestLogTime)
        if !requests[index].isExemptFromLimits, requests[index].pinnedEndpoint < 0 {
            guard connections.endpoints[endpoint].breaker.wouldAdmit(now: context.now) else {
                context.marks.hit(.breakerBlockedRequest)
                return false
            }
            if requests[index].usesRetryBudget, !requests.takeRetry(index, &context) { return false }
            connections.admitRequest(to: endpoint, timeout: requests[index].attemptTimeout, now: context.now)
        }
        if requests[index].isUrgentCommand, endpoint != connections.leader,
            !connections.canForward(endpoint, now: context.now)
        {
            context.marks.hit(.sentWithoutLeader)
        }
        if kind == .transferLeadership, requests[index].areAttemptsResolved {
            TransferRequest.setSource(connections.reportedNode, in: &requests[index].body)
        }
        if kind == .keepAlive {
            guard leases.encodeRenewal(&requests[index], identity: identity, now: context.now) else {
                requests.remove(index)
                return true
            }
            context.counts.renewals += 1
            // The search has found another way to the leader. Further dials and pings would only delay the answer.
            let hasRoute = !isForwarded || connections.canForward(endpoint, now: context.now)
            let hasFailed =
                connections.endpoints[endpoint].forwardingFailures > 0
                || connections.endpoints[endpoint].refusesRenewals
            let isUntried = endpoint != connections.renewalEndpoint && !hasFailed
            if connections.patience > .zero, hasRoute, isUntried {
                connections.demand.restartWait()
                recordDemand(of: index)
            }
        }
        sendAttempt(index, to: endpoint, isForwarded: isForwarded)
        return true
    }

    private mutating func recordDemand(of index: Int) {
        guard requests[index].pinnedEndpoint < 0 else { return }
        let deadline = Swift.min(requests[index].deadline, requests[index].neededBy)
        let patience = requests[index].kind == .keepAlive ? requests[index].attemptTimeout : .zero
        connections.demand.recordWait(
            until: deadline, atLeast: patience, needsLeader: !requests[index].allowsStale, now: context.now)
    }

    /// Chooses the endpoint for the next attempt: the leader, or a follower that forwards the request to it. Stale
    /// reads go to any node, and so do urgent requests while no leader is known.
    private func route(_ index: Int) -> (endpoint: Int, isForwarded: Bool)? {
        let (now, pinned) = (context.now, requests[index].pinnedEndpoint)
        if pinned >= 0 {
            return connections.endpoints[pinned].openConnection == nil ? nil : (pinned, false)
        }
        let isRenewal = requests[index].kind == .keepAlive
        if isRenewal, let forwarder = connections.usualForwarder(now: now) { return (forwarder, true) }
        let isStale = requests[index].allowsStale
        // A leader that is busy may refuse a stale read, which any other node can answer.
        if !isStale || requests[index].failures == 0, let leader = connections.directLeader(now: now) {
            return (leader, false)
        }
        let isForwardable = requests[index].operation.isForwardable && !isStale
        if isForwardable, !connections.awaitsDirectPath(now: now), let forwarder = connections.forwarder(now: now) {
            return (forwarder, true)
        }
        guard isStale || requests[index].isUrgentCommand else { return nil }
        // A few requests may find the leader sooner than pings do. Thousands, from a client that stops while there is
        // no leader, would keep the nodes from electing one.
        guard isStale || isRenewal || requests.count <= ClientLimits.leaderlessRequests else { return nil }
        // Each attempt begins at another node.
        let attempt =
            requests[index].failures + requests[index].redirects + (isRenewal ? context.counts.renewals : 0)
        let count = connections.endpoints.count
        for step in 0..<count {
            let candidate = (attempt + step) % count
            if connections.isResponsive(candidate) { return (candidate, isForwardable) }
        }
        return nil
    }

    private mutating func sendAttempt(_ index: Int, to endpoint: Int, isForwarded: Bool) {
        guard let connection = connections.endpoints[endpoint].openConnection else { return }
        let correlation = context.nextCorrelation(slot: index)
        let start = context.outgoing.count
        let header = ClientRequestHeader(
            correlation: CorrelationID(correlation), timeout: requests[index].deadline - context.now,
            operation: requests[index].operation)
        // A busy leader may lose its leadership before it reads a renewal. It should then forward it, and not refuse it.
        let isRenewal = requests[index].kind == .keepAlive
        _ = header.begin(in: &context.outgoing, isForwardable: isForwarded || isRenewal)
        context.outgoing.append(contentsOf: requests[index].body)
        // The largest request, a renewal of 1,000 claims, is half as long as a frame may be.
        FrameWriter.finish(at: start, in: &context.outgoing)
        connections.queueSend(from: start, to: endpoint, &context)
        context.counts.attempts += 1
        connections.demand.recordAttempt(bytes: requests[index].body.count, now: context.now)
        if isForwarded {
            context.marks.hit(.requestForwarded)
            context.counts.forwarded += 1
        }
        requests.recordAttempt(
            index,
            Attempt(
                correlation: correlation, sentAt: context.now, connection: connection, endpoint: endpoint,
                isForwarded: isForwarded), patience: isRenewal ? .zero : connections.patience)
    }
}
