import LeaseholdBase

/// The next step towards the early attempt of a request whose first attempt is in flight.
struct EarlyAttemptPlan: Sendable {
    enum Step {
        /// After half of the allowed silence: asks the node whether it is alive.
        case ping
        /// After the allowed silence: sends the attempt if another node is connected.
        case send
        /// After a random further time: dials another node if the ping is still unanswered.
        case dial
        /// Sends the attempt when a connection opens. The budget is already spent.
        case awaitConnection
    }

    var step = Step.ping
    /// Half of the allowed silence.
    let interval: Nanoseconds
    /// When the first attempt times out. No step changes that.
    let timesOutAt: MonotonicTime
}

/// A second attempt at another node, before the first attempt has timed out (rule 5 in conformance/RULES.md).
///
/// A machine that dies closes no connection, so only silence reveals it. If a follower has died, the early attempt completes the
/// request. If the leader has died, the second node announces the next leader, and the request is repeated at once.
///
/// The early attempt has the ID of the first one, and only its success counts. The request goes on waiting for its first
/// attempt, so timeouts, retries and reported failures are the same as without it.
///
/// A client dials only if its node leaves a ping unanswered. A node that answers may be waiting for an election or a disk,
/// and a wave of handshakes could then cause the next election.
extension ClientCore {
    /// Plans the early attempt of a request whose attempt was just sent.
    mutating func planEarlyAttempt(of request: RequestIndex) {
        guard allowsEarlyAttempt(request), let silence = earlyAttempts.allowedSilence else { return }
        let isFirstAttempt = requests[request].attempts.failures == 0 && requests[request].attempts.inFlight.count == 1
        let timesOutAt = requests[request].lifecycle.phaseEndsAt
        // Nobody waits for a standby, whose tolerance grows while it repeats its acquire.
        let isPatient = connections.slowNodeTolerance >= silence
        guard isFirstAttempt, !isPatient, context.now + silence < timesOutAt else { return }
        let plan = EarlyAttemptPlan(interval: silence / 2, timesOutAt: timesOutAt)
        requests.awaitEarlyStep(plan, of: request, at: context.now + plan.interval)
    }

    private func allowsEarlyAttempt(_ request: RequestIndex) -> Bool {
        configuration.sendsEarlyAttempts && !connections.hasLoneEndpoint && requests[request].isAnsweredAtOnce
    }

    /// Performs the step that is due, and schedules the next one or the timeout.
    mutating func continueEarlyAttempt(_ plan: EarlyAttemptPlan, of request: RequestIndex) {
        guard let first = requests[request].attempts.newest?.route.endpoint, earlyAttempts.allowedSilence != nil else {
            return requests.endEarlySteps(of: request)
        }
        var next = plan
        if plan.step == .ping {
            // The connection is not closed sooner than after a ping at the timeout.
            connections.ping(first, shortestTTL: leases.shortestTTL, countingFrom: plan.timesOutAt, &context)
            next.step = .send
            return requests.awaitEarlyStep(next, of: request, at: context.now + plan.interval)
        }
        if let route = connections.route(for: routeQuery(of: request), avoiding: first, now: context.now) {
            earlyAttempts.spend()
            return sendEarlyAttempt(of: request, over: route)
        }
        guard connections.isOnlyConnectionSilent(first, for: plan.interval, now: context.now) else {
            return requests.endEarlySteps(of: request)
        }
        if plan.step == .send {
            next.step = .dial
            let jitter = context.random.duration(in: .zero...plan.interval)
            return requests.awaitEarlyStep(next, of: request, at: context.now + jitter)
        }
        earlyAttempts.spend()
        connections.dialSecondNode(&context)
        next.step = .awaitConnection
        requests.awaitEarlyStep(next, of: request, at: plan.timesOutAt)
    }

    /// Sends the early attempts that have waited for a connection.
    /// - Complexity: O(requests)
    mutating func sendAwaitedEarlyAttempts() {
        for request in requests.indices where requests[request].lifecycle.earlyAttempt?.step == .awaitConnection {
            guard let first = requests[request].attempts.newest?.route.endpoint,
                let route = connections.route(for: routeQuery(of: request), avoiding: first, now: context.now)
            else { continue }
            sendEarlyAttempt(of: request, over: route)
        }
    }

    private mutating func sendEarlyAttempt(of request: RequestIndex, over route: Route) {
        context.marks.hit(.earlyAttemptSent)
        numberAndEncode(request, for: route.endpoint)
        var attempt = transmit(request, over: route)
        attempt.isEarly = true
        requests[request].attempts.recordEarly(attempt)
        requests.endEarlySteps(of: request)
    }

    /// Records that a node has served an attempt. If that attempt has overtaken the first one, later requests avoid the node of
    /// the first one until it answers a ping. The client then returns to it, so a stall moves no client for good.
    mutating func recordServedAttempt(_ attempt: Attempt, of request: RequestIndex) {
        guard allowsEarlyAttempt(request) else { return }
        earlyAttempts.recordAnswer(roundTrip: context.now - attempt.sentAt)
        guard attempt.isEarly, let overtaken = requests[request].attempts.newest?.route.endpoint,
            overtaken != attempt.route.endpoint
        else { return }
        connections.avoidUntilPong(overtaken, shortestTTL: leases.shortestTTL, &context)
    }
}
