import LeaseholdBase

/// The next step towards the early attempt of a request whose first attempt is in flight.
struct EarlyAttemptPlan: Sendable {
    enum Step {
        /// After half of the allowed silence: asks the node whether it is alive, unless another node is connected.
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

    func next(_ step: Step) -> Self { Self(step: step, interval: interval, timesOutAt: timesOutAt) }
}

/// A second attempt at another node, before the first attempt has timed out (rule 5 in conformance/RULES.md).
///
/// A machine that dies closes no connection, so only silence reveals it. If a follower has died, the early attempt completes the
/// request. If the leader has died, the second node announces the next leader, and the request is repeated at once.
///
/// The early attempt has the ID of the first one. The request goes on waiting for its first attempt, so the early one causes no
/// timeout and no retry. But as long as it is unanswered, a command cannot be reported as not done.
///
/// A client dials only if its node leaves a ping unanswered. A node that answers may be waiting for an election or a disk,
/// and a wave of handshakes could then cause the next election.
extension ClientCore {
    /// Plans the early attempt of a request whose attempt was just sent.
    mutating func planEarlyAttempt(of request: RequestIndex) {
        guard allowsEarlyAttempt(request), let silence = earlyAttempts.allowedSilence else { return }
        let isFirstAttempt = requests[request].attempts.failures == 0 && requests[request].attempts.inFlight.count == 1
        let timesOutAt = requests[request].lifecycle.phaseEndsAt
        guard isFirstAttempt, !isOfStandby(request), context.now + silence < timesOutAt else { return }
        let plan = EarlyAttemptPlan(interval: silence / 2, timesOutAt: timesOutAt)
        requests.awaitEarlyStep(plan, of: request, at: context.now + plan.interval)
    }

    private func allowsEarlyAttempt(_ request: RequestIndex) -> Bool {
        configuration.sendsEarlyAttempts && !connections.hasLoneEndpoint && requests[request].isQuickCall
    }

    /// Whether an acquire returns to its queue, or repeats a wait that has failed. Standbys are many, and nobody waits for them.
    private func isOfStandby(_ request: RequestIndex) -> Bool {
        guard let acquire = requests[request].acquire, acquire.mayWait else { return false }
        return acquire.lastPosition != nil || hasLastWaitFailed
    }

    /// Performs the step that is due, and schedules the next one or the timeout.
    mutating func continueEarlyAttempt(_ plan: EarlyAttemptPlan, of request: RequestIndex) {
        guard let first = requests[request].attempts.newest?.route.endpoint, earlyAttempts.allowedSilence != nil else {
            return requests.endEarlySteps(of: request)
        }
        let route = connections.route(for: routeQuery(of: request), avoiding: first, now: context.now)
        if plan.step == .ping {
            guard route == nil else {
                return requests.awaitEarlyStep(plan.next(.send), of: request, at: context.now + plan.interval)
            }
            return pingIfSilent(first, for: request, plan)
        }
        if let route {
            earlyAttempts.spend()
            return sendEarlyAttempt(of: request, over: route)
        }
        guard connections.isOnlyConnectionSilent(first, for: plan.interval, now: context.now) else {
            return requests.endEarlySteps(of: request)
        }
        if plan.step == .send {
            let longestJitter = Swift.min(plan.interval, (plan.timesOutAt - context.now) / 2)
            let jitter = context.random.duration(in: .zero...longestJitter)
            return requests.awaitEarlyStep(plan.next(.dial), of: request, at: context.now + jitter)
        }
        earlyAttempts.spend()
        connections.dialSecondNode(&context)
        requests.awaitEarlyStep(plan.next(.awaitConnection), of: request, at: plan.timesOutAt)
    }

    /// Pings a node once it has answered nothing for the interval of a plan, so that many slow requests share a ping.
    private mutating func pingIfSilent(_ node: EndpointIndex, for request: RequestIndex, _ plan: EarlyAttemptPlan) {
        let pingAt = connections.lastAnswerTime(of: node) + plan.interval
        guard context.now >= pingAt else { return requests.awaitEarlyStep(plan, of: request, at: pingAt) }
        // The connection is closed no sooner than after a ping that follows the timeout of this request or of a renewal.
        let ttl = leases.shortestTTL
        let renewalTimeout = ttl.map { context.now + ClientTiming.renewalAttemptTimeout(ttl: $0) } ?? .never
        connections.ping(node, shortestTTL: ttl, countingFrom: Swift.min(plan.timesOutAt, renewalTimeout), &context)
        requests.awaitEarlyStep(plan.next(.send), of: request, at: context.now + plan.interval)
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
    /// the first one, but only until it answers a ping. So the node that resumes first after a stall attracts no clients, and
    /// its answer needs no delay as in rule 5.
    mutating func recordServedAttempt(_ attempt: Attempt, of request: RequestIndex) {
        guard allowsEarlyAttempt(request) else { return }
        earlyAttempts.recordAnswer(roundTrip: context.now - attempt.sentAt)
        guard attempt.isEarly, let first = requests[request].attempts.newest, first.sentAt < attempt.sentAt else {
            return
        }
        connections.avoidUntilPong(first.route.endpoint, shortestTTL: leases.shortestTTL, &context)
    }
}
