import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Why an attempt has brought no result, so that its request is repeated.
enum RetryCause {
    /// The attempt was not answered in time.
    case timeout
    /// The connection has ended before the answer.
    case lostConnection
    /// The connection of a long poll has ended while it waited for a notice.
    case lostLongPoll
    /// The attempt went to a former leader, or its follower has lost the leader.
    case leaderChange
    /// The leader has lost its office before it learned whether the command was committed.
    case unknownOutcome
    /// The node is not the leader.
    case redirect
    /// The node has refused the attempt for now, and may have asked for a pause.
    case refusal(retryAfter: Nanoseconds)
    /// The answer is of no use. For example, a grant has arrived after its validity, or without its record.
    case unusableAnswer
    /// A managed renewal is no longer sent, because the one that it replaces was answered late.
    case superseded

    /// Whether the first retry of a request needs no token from the ``RetryBudget``. A failover affects all requests at once,
    /// which can be more than the budget holds. Later retries need one, or the requests would keep returning together
    /// (trap 57).
    var isFirstRetryFree: Bool {
        switch self {
        case .lostConnection, .leaderChange, .unknownOutcome: true
        case .timeout, .lostLongPoll, .redirect, .refusal, .unusableAnswer, .superseded: false
        }
    }

    /// Whether the leases of a managed renewal are reported as at risk. A change of the leader alone is routine.
    var putsLeasesAtRisk: Bool {
        switch self {
        case .leaderChange, .redirect, .superseded: false
        case .timeout, .lostConnection, .lostLongPoll, .unknownOutcome, .refusal, .unusableAnswer: true
        }
    }

    /// The pause that the node has asked for.
    var requestedDelay: Nanoseconds { if case .refusal(let delay) = self { delay } else { .zero } }
}

/// When a request is sent, when it is repeated, and when the client gives up on it.
///
/// **A ready request waits** while one of these holds. They are checked in this order:
///
/// 1. The turn has already sent ``ClientLimits/sentBytesPerTurn``.
/// 2. It needs the ``ClusterSurvey``, which has not passed.
/// 3. No suitable node is connected. ``ConnectionPool/route(for:now:)`` decides that.
/// 4. It needs a number, and the ``SequenceWindow`` is full.
/// 5. It is a renewal, and the same node has not answered the previous one yet.
/// 6. The ``CircuitBreaker`` of the node is open, or it is a retry and the ``RetryBudget`` is empty. Pinned requests skip this
///    step, and so do renewals, releases and the other requests that are ``PendingRequest/isExemptFromLimits``.
///
/// It is examined again in each turn. But if a gateway has more than 64 waiting requests and no leader, the others pause.
///
/// **A second node gets it early** if its first attempt is silent. `ClientCore+EarlyAttempts.swift` has the conditions.
///
/// **It is repeated** after a random pause for each ``RetryCause``, under the same ID. The first few redirects need no pause.
/// A managed renewal is never repeated: each of its leases schedules a new renewal instead. Three rare cases send a command
/// again under a *new* ID, because the old one can no longer take effect:
///
/// - The cluster has refused the ID as expired, or as used by a copy of the process (`renumber`).
/// - The queued claim of an acquire has ended without a grant (`requeue`).
/// - The client has moved to another cluster (`restart`).
///
/// **The client gives up** at the request's deadline, or earlier if waiting cannot help:
///
/// - A node refuses the request for a reason that is not transient.
/// - The survey has found several clusters, or a managed acquire would be sent to a cluster that was rolled back.
/// - The endpoint of a pinned request is unreachable.
/// - All endpoints are wrong ports. With ``ClientConfiguration/failsWhenRefused``, any refusal of the settings is enough.
/// - The nodes report an outage, with ``ClientConfiguration/failsDuringOutage``.
/// - The client moves to another cluster, to which the request does not apply (`resolveAfterClusterChange`).
/// - The caller abandons the request, or shuts the client down.
///
/// The result is then *not done* if no attempt can have taken effect, and otherwise *unknown*.
extension ClientCore {
    // MARK: Sending

    /// Sends all ready requests that nothing holds back, oldest first.
    mutating func sendRequests() {
        hasUnsentRequests = false
        var queue = requests.takeReadyQueue()
        var waitingCount = 0
        queue.removeAll { handle in
            guard let request = requests.readyIndex(of: handle) else { return true }
            guard context.outgoing.count < ClientLimits.sentBytesPerTurn else {
                hasUnsentRequests = true
                return false
            }
            sendIfPossible(request)
            guard requests.readyIndex(of: handle) != nil else { return true }
            waitingCount += 1
            if waitingCount > ClientLimits.leaderlessRequests { pauseIfRelayedWithoutLeader(request) }
            return requests.readyIndex(of: handle) == nil
        }
        requests.putBackReadyQueue(queue)
    }

    /// Sends an attempt of a ready request, unless a step holds it back. Such a step leaves the request ready, lets it back
    /// off, or ends it.
    private mutating func sendIfPossible(_ request: RequestIndex) {
        recordDemand(of: request)
        guard passSurvey(request) else { return }
        guard let route = connections.route(for: routeQuery(of: request), now: context.now) else { return }
        guard requests.canNumber(request) else { return }
        guard passEarlierRenewal(request, at: route.endpoint) else { return }
        guard passRollbackCheck(request) else { return }
        numberAndEncode(request, for: route.endpoint)
        guard passBreakerAndBudget(request, at: route.endpoint) else { return }
        recordMissingLeader(for: request, at: route.endpoint)
        guard finishBody(of: request, over: route) else { return }
        sendAttempt(request, over: route)
    }

    /// Lets a request of a gateway's caller pause for 100 ms while there is no leader. A gateway then collects thousands of
    /// them, which must not be examined in every turn.
    private mutating func pauseIfRelayedWithoutLeader(_ request: RequestIndex) {
        let isRelayed = requests[request].renewsCallerClaims || requests[request].message.callerID != nil
        guard isRelayed, !connections.hasRoute(now: context.now) else { return }
        requests.backOff(request, until: context.now + .milliseconds(100))
    }

    /// Tells the ``LeaderDemand`` that a request waits, so that the client searches for the leader if that takes too long.
    private mutating func recordDemand(of request: RequestIndex) {
        guard !requests[request].target.isPinned else { return }
        var deadline = requests[request].deadline
        var shortestWait = Nanoseconds.zero
        if let renewal = requests[request].renewal {
            deadline = Swift.min(deadline, renewal.neededBy)
            shortestWait = requests[request].attempts.timeout
        }
        let needsLeader = requests[request].target == .leader
        connections.demand.recordWait(
            until: deadline, atLeast: shortestWait, needsLeader: needsLeader, now: context.now)
    }

    /// Whether a request must not be sent yet, because the survey has not passed.
    private func awaitsSurvey(_ request: RequestIndex) -> Bool {
        !survey.hasPassed && (configuration.surveysBeforeAnyRequest || requests[request].mayCreateClaim)
    }

    /// Runs the survey if a request needs it. Returns false while it is running, or if it has found an obstacle.
    private mutating func passSurvey(_ request: RequestIndex) -> Bool {
        guard awaitsSurvey(request) else { return true }
        survey.recordWaitingRequest()
        guard connections.hasRoute(now: context.now) else { return false }
        survey.beginRound(for: cluster, connections, &context)
        guard !survey.isRunning else { return false }
        guard let obstacle = survey.obstacle else {
            assert(survey.hasPassed, "each round passes or finds an obstacle")
            return true
        }
        // If the other cluster has no leader, it may be the right one. The request then waits as in any outage.
        let isFinal = obstacle.code == .wrongCluster || configuration.failsDuringOutage
        if isFinal { giveUp(request, .unreachable(obstacle)) }
        return false
    }

    func routeQuery(of request: RequestIndex) -> RouteQuery {
        let isManagedRenewal = requests[request].kind == .managedRenewal
        let earlierAttempts = requests[request].attempts.failures + requests[request].attempts.redirects
        return RouteQuery(
            target: requests[request].target, isForwardable: requests[request].message.operation.isForwardable,
            isUrgent: requests[request].isUrgentCommand, isManagedRenewal: isManagedRenewal,
            hasFailed: requests[request].attempts.failures > 0,
            attemptNumber: earlierAttempts + (isManagedRenewal ? context.counts.renewals : 0),
            pendingRequestCount: requests.count)
    }

    /// Holds a renewal back while its node may still answer the previous attempt, because a second one would only queue behind
    /// the first. Meanwhile a ping shows whether the connection is dead, and another node may become available.
    private mutating func passEarlierRenewal(_ request: RequestIndex, at endpoint: EndpointIndex) -> Bool {
        guard let end = endOfEarlierRenewal(of: request, at: endpoint), context.now < end else { return true }
        connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
        if requests[request].kind == .managedRenewal {
            requests.shortenReadyPhase(request, to: end)
        } else {
            // A gateway has thousands of renewals, which must not be examined in every turn.
            requests.backOff(request, until: Swift.min(context.now + requests[request].attempts.timeout / 4, end))
        }
        return false
    }

    /// Until when a node has time to answer the previous attempt of a renewal. Nil if the node has no such attempt.
    ///
    /// A caller's renewal has 7.5 attempt timeouts, which are 1 s by default. A managed renewal has 2.5 attempt timeouts, which
    /// are usually a fifth of the TTL. With the default TTL of 15 s, both are half of the TTL.
    /// - Complexity: O(requests) after a managed renewal has failed, otherwise O(1).
    private func endOfEarlierRenewal(of request: RequestIndex, at endpoint: EndpointIndex) -> MonotonicTime? {
        if requests[request].renewsCallerClaims {
            let attempt = requests[request].attempts.inFlight.last { $0.route.endpoint == endpoint }
            return attempt.map { $0.sentAt + requests[request].attempts.timeout * 15 / 2 }
        }
        guard requests[request].renewal?.followsFailure == true, let neededBy = requests[request].renewal?.neededBy
        else { return nil }
        var end: MonotonicTime?
        for earlier in requests.indices where requests[earlier].phase == .awaitingLateAnswer {
            guard let attempt = requests[earlier].attempts.newest, attempt.route.endpoint == endpoint else { continue }
            // A lease with a short TTL cannot wait for the renewal of one with a long TTL.
            guard let earlierNeed = requests[earlier].renewal?.neededBy, earlierNeed <= neededBy else { continue }
            end = Swift.max(end ?? .zero, attempt.sentAt + requests[earlier].attempts.timeout * 5 / 2)
        }
        return end
    }

    /// Fails a managed acquire before its first attempt if the cluster was rolled back. Otherwise records the token that its
    /// grant must exceed.
    private mutating func passRollbackCheck(_ request: RequestIndex) -> Bool {
        guard let acquire = requests[request].acquire, acquire.isManaged else { return true }
        guard requests[request].attempts.firstSentAt == nil else { return true }
        if let rollback = cluster.rollbackDetector.rollback {
            // A ping reveals if the node has stopped. Only then does the client reconnect, and find the restored cluster.
            connections.pingConnectedNodes(shortestTTL: leases.shortestTTL, &context)
            complete(request, with: .notDone(.rolledBack(rollback)))
            return false
        }
        let floor = cluster.rollbackDetector.highestToken
        requests[request].acquire.modify { $0.setTokenFloor(floor) }
        return true
    }

    mutating func numberAndEncode(_ request: RequestIndex, for endpoint: EndpointIndex) {
        let sender = RequestMessage.Sender(
            instance: instance, nonce: nonce, identity: connections.identity(at: endpoint),
            newestLogTime: cluster.newestLogTime, now: context.now)
        requests.encode(request, from: sender)
    }

    /// Applies the limits that protect a struggling cluster. A request stays ready while the breaker is open, and backs off
    /// until the budget has a token.
    private mutating func passBreakerAndBudget(_ request: RequestIndex, at endpoint: EndpointIndex) -> Bool {
        guard !requests[request].isExemptFromLimits, !requests[request].target.isPinned else { return true }
        guard connections.breakerWouldAdmit(at: endpoint, now: context.now) else {
            context.marks.hit(.breakerBlockedRequest)
            return false
        }
        if requests[request].attempts.needsRetryToken {
            guard requests.takeRetryToken(for: request, now: context.now) else {
                backOffUntilRetryToken(request)
                return false
            }
            context.counts.retries += 1
        }
        connections.admitRequest(to: endpoint, timeout: requests[request].attempts.timeout, now: context.now)
        return true
    }

    private mutating func backOffUntilRetryToken(_ request: RequestIndex) {
        context.marks.hit(.budgetEmpty)
        // Without jitter, one attempt a second could always meet the same periodic obstacle (trap 57).
        let jitter = context.random.duration(in: .zero...(.milliseconds(250)))
        let tokenAt = requests.nextRetryToken(now: context.now)
        requests.backOff(request, until: tokenAt + jitter)
    }

    /// Sets the coverage mark for an urgent command that goes to a node which knows no leader.
    private mutating func recordMissingLeader(for request: RequestIndex, at endpoint: EndpointIndex) {
        guard requests[request].isUrgentCommand, endpoint != connections.leader else { return }
        if !connections.canForward(endpoint, now: context.now) { context.marks.hit(.sentWithoutLeader) }
    }

    /// Writes the bytes that depend on the moment of sending. Removes a managed renewal that has no lease left, and returns
    /// false then.
    private mutating func finishBody(of request: RequestIndex, over route: Route) -> Bool {
        if requests[request].kind == .transferLeadership, requests[request].attempts.areResolved {
            let source = connections.reportedLeaderID
            requests[request].message.editBody { TransferRequest.setSource(source, in: &$0) }
        }
        guard requests[request].kind == .managedRenewal else { return true }
        let identity = connections.identity(at: route.endpoint)
        requests[request].renewal.modify { $0.selectItems(in: &leases, identity: identity, now: context.now) }
        guard !leases.renewalItems.isEmpty else {
            requests.remove(request)
            return false
        }
        let items = leases.renewalItems
        requests[request].message.editBody { body in
            body.removeAll(keepingCapacity: true)
            Command.renew(items).encode(into: &body)
        }
        context.counts.renewals += 1
        // The search has found another way to the leader. Further dials and pings would only delay the answer.
        if connections.slowNodeTolerance > .zero, connections.isUntriedWayToLeader(route, now: context.now) {
            connections.demand.restartWait()
            recordDemand(of: request)
        }
        return true
    }

    private mutating func sendAttempt(_ request: RequestIndex, over route: Route) {
        // The timeout of a managed renewal already allows for a slow node.
        let tolerance = requests[request].kind == .managedRenewal ? .zero : connections.slowNodeTolerance
        let attempt = transmit(request, over: route)
        requests.recordAttempt(attempt, of: request, tolerance: tolerance)
        planEarlyAttempt(of: request)
    }

    /// Writes the frame of an attempt. The caller records the attempt.
    mutating func transmit(_ request: RequestIndex, over route: Route) -> Attempt {
        let correlation = context.nextCorrelation(slot: request.rawValue)
        let start = context.outgoing.count
        let header = ClientRequestHeader(
            correlation: CorrelationID(correlation), timeout: requests[request].deadline - context.now,
            operation: requests[request].message.operation)
        // A busy leader may lose its leadership before it reads a renewal. It should then forward it, and not refuse it.
        let isManagedRenewal = requests[request].kind == .managedRenewal
        _ = header.begin(in: &context.outgoing, isForwardable: route.isForwarded || isManagedRenewal)
        context.outgoing.append(contentsOf: requests[request].message.body)
        // The largest request, a renewal of 1,000 claims, is half as long as a frame may be.
        FrameWriter.finish(at: start, in: &context.outgoing)
        connections.queueSend(from: start, to: route.endpoint, &context)
        connections.demand.recordAttempt(bytes: requests[request].message.body.count, now: context.now)
        context.counts.attempts += 1
        if route.isForwarded {
            context.marks.hit(.requestForwarded)
            context.counts.forwarded += 1
        }
        return Attempt(correlation: correlation, sentAt: context.now, route: route)
    }

    // MARK: Repeating

    /// Schedules the next attempt of a request, with a random pause that grows with its failures.
    /// - Parameter time: When the attempt has failed, if that was before this turn.
    mutating func retry(_ request: RequestIndex, because cause: RetryCause, at time: MonotonicTime? = nil) {
        let time = time ?? context.now
        guard requests[request].kind != .managedRenewal else {
            return handleFailedRenewal(request, because: cause, at: time)
        }
        let isFirstRetry = requests[request].attempts.failures == 0
        let isFree = requests[request].isExemptFromLimits || (isFirstRetry && cause.isFirstRetryFree)
        requests[request].attempts.recordFailure(needsRetryToken: !isFree)
        let failures = requests[request].attempts.failures
        let backoff = ClientTiming.retryBackoff.delay(afterFailures: failures, &context.random)
        requests.backOff(request, until: time + cause.requestedDelay + backoff)
    }

    /// Repeats a request whose node is not the leader. The first few redirects cause no pause if they lead somewhere.
    mutating func followRedirect(of request: RequestIndex, wasForwarded: Bool) {
        context.marks.hit(.redirected)
        requests[request].recordRedirect()
        let isAmongFirst = requests[request].attempts.redirects <= ClientLimits.freeRedirects
        // A forwarded request needs no pause either, because it waits until some node knows the leader.
        let hasNextStep = connections.leader != nil || wasForwarded || connections.hasRoute(now: context.now)
        if requests[request].kind != .managedRenewal, isAmongFirst, hasNextStep {
            requests.makeReady(request)
        } else {
            retry(request, because: .redirect)
        }
    }

    /// Repeats a request after a transient refusal, and gives up after any other.
    /// - Parameter isNewest: Whether the node has refused the newest attempt. An older attempt causes no further one.
    mutating func retryOrGiveUp(_ request: RequestIndex, after refusal: Refusal, isNewest: Bool) {
        if requests[request].kind == .managedRenewal {
            if refusal.code == .denied { return handleDeniedRenewal(request) }
            if isNewest { retry(request, because: .refusal(retryAfter: refusal.retryAfter)) }
            return
        }
        requests[request].attempts.recordRefusal(refusal)
        // After a failed `followClaims`, its caller renews the claims and follows them again. So that request waits for its
        // deadline, which keeps the caller from looping.
        if !refusal.isTransient, requests[request].kind != .followClaims {
            return giveUp(request, afterRejection: .refused(refusal))
        }
        guard isNewest else { return }
        context.marks.hit(.refusalRetried)
        retry(request, because: .refusal(retryAfter: refusal.retryAfter))
    }

    /// Repeats the requests whose newest attempt was on a connection that has ended.
    /// - Returns: Whether any of them was in flight.
    /// - Complexity: O(requests)
    mutating func retryRequests(lostWith connection: ConnectionID, at time: MonotonicTime) -> Bool {
        var wasAnyInFlight = false
        for request in requests.indices where requests.isActive(request) {
            guard requests[request].attempts.loseAll(on: connection) else { continue }
            context.marks.hit(.attemptLost)
            switch requests[request].phase {
            case .inFlight:
                wasAnyInFlight = true
                retry(request, because: .lostConnection, at: time)
            case .awaitingNotice: retry(request, because: .lostLongPoll, at: time)
            case .awaitingLateAnswer: requests.remove(request)
            case .free, .ready, .backingOff, .queued: break
            }
        }
        return wasAnyInFlight
    }

    /// Repeats the requests that wait for a former leader, which may be frozen. Its answers still count. Followers end the
    /// requests that they have forwarded to it.
    /// - Complexity: O(requests)
    mutating func retryRequests(sentToFormerLeader endpoint: EndpointIndex) {
        for request in requests.indices where requests[request].attempts.newest?.route.endpoint == endpoint {
            let awaitsAnswer = requests[request].phase == .inFlight || requests[request].phase == .awaitingNotice
            guard awaitsAnswer, !requests[request].target.isPinned else { continue }
            context.marks.hit(.resentToNewLeader)
            retry(request, because: .leaderChange)
        }
    }

    // MARK: Timers

    /// Handles the requests whose phase has ended.
    /// - Complexity: O(log n) for each of them.
    mutating func handleRequestTimers() {
        // The end of one request can change another.
        for request in requests.takeDue(now: context.now) where requests[request].lifecycle.phaseEndsAt <= context.now {
            handlePhaseEnd(request)
        }
    }

    private mutating func handlePhaseEnd(_ request: RequestIndex) {
        let phase = requests[request].phase
        guard phase != .free else { return }
        if requests[request].kind == .managedRenewal {
            return phase == .awaitingLateAnswer ? requests.remove(request) : handleRenewalTimeout(request)
        }
        let awaitsFirstSurvey = phase == .ready && awaitsSurvey(request) && context.now < survey.earliestTimeout
        if awaitsFirstSurvey {
            requests.extendDeadline(of: request, to: survey.earliestTimeout)
        } else if context.now >= requests[request].deadline {
            giveUp(request, timeoutReason(of: request))
        } else if let plan = requests[request].lifecycle.earlyAttempt, context.now < plan.timesOutAt {
            continueEarlyAttempt(plan, of: request)
        } else if phase == .inFlight {
            if let attempt = requests[request].attempts.newest, !attempt.isEarly { recordTimeout(of: attempt) }
            retry(request, because: .timeout)
        } else {
            assert(phase == .backingOff || phase == .awaitingNotice, "the other phases end at the deadline")
            requests.makeReady(request)
        }
    }

    // MARK: Giving up

    /// Completes a request without an answer. The result is *unknown* if an attempt may still take effect (trap 25).
    mutating func giveUp(_ request: RequestIndex, _ reason: NotDone) {
        complete(request, with: requests[request].isWithoutEffect ? .notDone(reason) : .unknown)
    }

    /// Completes a request that a node has rejected for good, unless the twin of that attempt can still be answered.
    mutating func giveUp(_ request: RequestIndex, afterRejection reason: NotDone) {
        if !requests[request].awaitsTwinAttempt { giveUp(request, reason) }
    }

    /// The most telling reason why a request has reached its deadline.
    private func timeoutReason(of request: RequestIndex) -> NotDone {
        if awaitsSurvey(request), let obstacle = survey.obstacle, connections.hasRoute(now: context.now) {
            return .unreachable(obstacle)
        }
        if let refusal = requests[request].attempts.lastRefusal {
            // A node that is not ready says less than one that misses its majority.
            let hasBetterReason = refusal.code == .notReady && lastFailure?.cause == .noQuorum
            return hasBetterReason ? .unreachable(unreachableReason) : .refused(refusal)
        }
        let wasPaused = failures.isEmpty && context.now - requests[request].deadline >= ClientTiming.pauseThreshold
        guard wasPaused else { return .unreachable(unreachableReason) }
        let message = "no answer was read in time: this process was paused; allow a longer wait or timeout"
        return .unreachable(Refusal(.unreachable, message: message))
    }

    /// Gives up on the requests that have had no effect, if all endpoints refuse the client's settings.
    ///
    /// Claims are still renewed and released. Their time is limited anyway, and an operator may repair the settings.
    /// - Complexity: O(requests)
    mutating func giveUpIfSettingsAreRefused() {
        guard let reason = settingsRefusal, configuration.failsWhenRefused || reason.code == .usage else { return }
        for request in requests.indices where requests.isActive(request) {
            let servesClaim =
                requests[request].phase == .queued || requests[request].kind.isInternal
                || (requests[request].isUrgentCommand && failures.wasAccepted)
            if requests[request].isWithoutEffect, !servesClaim { giveUp(request, .unreachable(reason)) }
        }
    }

    /// Gives up on the requests that only an unreachable endpoint could answer.
    /// - Complexity: O(requests)
    mutating func giveUpRequests(pinnedTo endpoint: EndpointIndex) {
        for request in requests.indices where requests.isActive(request) && requests[request].target == .only(endpoint)
        {
            let known = failures.failure(at: endpoint, in: connections).map { [$0] } ?? []
            giveUp(request, .unreachable(Refusal(known, endpointCount: 1, areDefault: false)))
        }
    }

    /// Gives up on the requests that only wait for a leader, if a node has just reported an outage. This applies only with
    /// ``ClientConfiguration/failsDuringOutage``.
    /// - Complexity: O(requests) after such a report.
    mutating func giveUpIfOutageWasReported() {
        guard failures.takeOutageReport(), configuration.failsDuringOutage, let outage else { return }
        for request in requests.indices {
            let isUnsent = requests[request].phase == .ready || requests[request].phase == .backingOff
            let needsLeader =
                switch requests[request].target {
                case .leader: true
                case .anyNode: requests[request].attempts.failures > 0
                case .only: false
                }
            // After a failed `followClaims`, its caller renews the claims and follows them again. So that request waits for its
            // deadline, which keeps the caller from looping.
            let keepsWaiting = requests[request].kind.isInternal || requests[request].kind == .followClaims
            if isUnsent, needsLeader, !keepsWaiting { giveUp(request, .unreachable(outage)) }
        }
    }
}
