internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdReports
internal import LeaseholdWire

/// Performs one request through a client core, in one or several steps.
///
/// The owner passes the results of the requests in ``pending`` to ``handle(_:_:_:now:)``, until there is a response.
package struct APICall: Sendable {
    /// What a response depends on beside the request.
    package struct Context: Sendable {
        /// When the first byte of the request was read, or later. The caller has sent it before.
        package var receivedAt: MonotonicTime
        /// The nodes of the cluster, for messages.
        package var endpoints: String
        /// How long the cluster may take to answer.
        package var timeout: Nanoseconds
        /// The phrases for errors of the cluster.
        package var words: ErrorReport.Words

        /// Creates a context.
        package init(
            receivedAt: MonotonicTime, endpoints: String, timeout: Nanoseconds,
            words: @escaping ErrorReport.Words
        ) {
            self.receivedAt = receivedAt
            self.endpoints = endpoints
            self.timeout = timeout
            self.words = words
        }
    }

    private let request: APIRequest
    private let context: Context
    /// The requests that the core has not completed yet.
    package private(set) var pending: [RequestHandle] = []
    /// The lease that the response grants.
    private var granted: ClaimReference?
    /// A lease whose queue is being read.
    private var lease: LeaseResponse?
    private var statuses: [NodeStatus] = []

    /// How long a node may take to report its status after another one has.
    private static var statusTimeout: Nanoseconds { .milliseconds(800) }

    /// Creates a call. Nothing is sent yet.
    package init(_ request: APIRequest, _ context: Context) {
        self.request = request
        self.context = context
    }

    /// Sends the first request. Returns the response if that needs no answer.
    package mutating func begin(_ core: inout ClientCore, now: MonotonicTime) -> HTTPResponse? {
        do throws(HTTPError) { return try submitFirst(&core, now) } catch { return HTTPResponse(error) }
    }

    /// Handles the result of a pending request. Returns the response, if it is complete.
    package mutating func handle(
        _ handle: RequestHandle, _ result: RequestResult, _ core: inout ClientCore, now: MonotonicTime
    ) -> HTTPResponse? {
        pending.removeAll { $0 == handle }
        do throws(HTTPError) {
            if case .status = request { return try handleStatus(result, &core, now) }
            return try handleAnswer(try answer(result), &core, now)
        } catch { return HTTPResponse(error) }
    }

    /// The error for a result after the caller has lost its identity. Nil if the result has to be reported as it is.
    package func error(for result: RequestResult, after refusal: HTTPError) -> HTTPError? {
        switch (result, request) {
        case (.notDone, _): refusal
        case (.unknown, .acquire):
            .unauthenticated(
                "\(refusal.report.message); the acquire could not be cancelled, and at worst holds the lease until its "
                    + "TTL has passed")
        case (.done, _), (.unknown, _): nil
        }
    }

    /// Stops waiting, because the caller has disconnected. An acquire is cancelled.
    package mutating func abandon(_ core: inout ClientCore, now: MonotonicTime) {
        for handle in pending { core.abandon(handle, now: now) }
        pending.removeAll()
    }

    /// Releases the lease that the response grants, because the caller will never read it.
    package func undo(_ core: inout ClientCore, now: MonotonicTime) {
        if let granted { _ = try? core.release(granted, now: now) }
    }

    // MARK: Requests

    private mutating func submit(
        _ core: inout ClientCore, _ body: (inout ClientCore) throws(SubmissionError) -> RequestHandle
    ) throws(HTTPError) {
        do throws(SubmissionError) { pending.append(try body(&core)) } catch {
            switch error {
            case .invalid(let error): throw HTTPError(ErrorReport(error, words: context.words))
            case .tooManyRequests, .tooManyLeases:
                throw HTTPError(
                    .tooManyRequests, "overloaded", "nothing was done: this server has too many requests in flight")
            case .shutDown: throw HTTPError(.unavailable, "not_ready", "nothing was done: this server is stopping")
            }
        }
    }

    private mutating func submitFirst(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) -> HTTPResponse?
    {
        let timeout = context.timeout
        switch request {
        case .acquire(let acquire):
            try submit(&core) { (core) throws(SubmissionError) in
                try core.acquire(acquire, isManaged: false, timeout: timeout, now: now)
            }
        case .renew(let claims, _):
            try submit(&core) { (core) throws(SubmissionError) in try core.renew(claims, timeout: timeout, now: now) }
        case .release(let claim):
            try submit(&core) { (core) throws(SubmissionError) in try core.release(claim, timeout: timeout, now: now) }
        case .transfer(let claim, let successor):
            try submit(&core) { (core) throws(SubmissionError) in
                try core.transfer(claim, to: successor, timeout: timeout, now: now)
            }
        case .cancel(let cancel):
            try submit(&core) { (core) throws(SubmissionError) in try core.cancel(cancel, timeout: timeout, now: now) }
        case .update(let update):
            try submit(&core) { (core) throws(SubmissionError) in try core.update(update, timeout: timeout, now: now) }
        case .check(let token, let name):
            try submit(&core) { (core) throws(SubmissionError) in
                try core.check(token, of: name, timeout: timeout, now: now)
            }
        case .lease(let name, let claim, let stale, _), .service(let name, let claim, let stale):
            try submit(&core) { (core) throws(SubmissionError) in
                try core.get(name: name, stale: stale, after: claim, wantsCompletion: true, timeout: timeout, now: now)
            }
        case .leases(let prefix, let after, let limit, let stale):
            try submit(&core) { (core) throws(SubmissionError) in
                try core.list(prefix: prefix, after: after, limit: limit, stale: stale, timeout: timeout, now: now)
            }
        case .history(let name):
            try submit(&core) { (core) throws(SubmissionError) in
                try core.getHistory(of: name, timeout: timeout, now: now)
            }
        case .forceEnd(let end) where end.claim.id.rawValue == 0:
            try submit(&core) { (core) throws(SubmissionError) in
                try core.get(name: end.claim.name, timeout: timeout, now: now)
            }
        case .forceEnd(let end):
            try submit(&core) { (core) throws(SubmissionError) in try core.administer(end, timeout: timeout, now: now) }
        case .status:
            try submit(&core) { (core) throws(SubmissionError) in try core.getStatus(timeout: timeout, now: now) }
        case .openAPI: return HTTPResponse(APIRoute.description)
        case .live, .ready: return HTTPResponse("ok\n")
        case .page: return .page
        case .watch, .metrics: throw HTTPError(.internalError, "internal", "the gateway answers this request itself")
        }
        return nil
    }

    // MARK: Answers

    /// Returns the answer of the cluster, or throws the reason why there is none.
    private func answer(_ result: RequestResult) throws(HTTPError) -> RequestAnswer {
        switch result {
        case .done(.outcome(.refused(let error))): throw HTTPError(ErrorReport(error, words: context.words))
        case .done(let answer): return answer
        case .notDone(let reason):
            throw HTTPError(
                ErrorReport(reason, asking: context.endpoints, within: context.timeout, words: context.words))
        case .unknown:
            guard case .acquire = request else {
                throw HTTPError(
                    ErrorReport.unknownOutcome(within: context.timeout, shownBy: "GET /leasehold/v1/leases/NAME"))
            }
            throw HTTPError(
                ErrorReport(
                    "outcome_unknown",
                    "the acquire was not answered in time; it is being cancelled, and at worst holds the lease until its "
                        + "TTL has passed"))
        }
    }

    private mutating func handleAnswer(
        _ answer: RequestAnswer, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        switch (request, answer) {
        case (.acquire(let acquire), .acquired(let claim)): return try grant(acquire, claim, &core, now)
        case (.renew(let claims, let isList), .renewed(let range)):
            let results = zip(claims, core.renewedClaims[range]).map { renewal(of: $0, $1, now) }
            if isList { return HTTPResponse(.object([("claims", .array(results.map { $0.json }))])) }
            guard let result = results.first else { break }
            return try HTTPResponse(result.get())
        case (.release(let claim), .outcome(.released(_, let reason))): return HTTPResponse(.released(claim, reason))
        case (.transfer(let claim, _), .outcome(.transferred(let successor, let token))):
            return HTTPResponse(.transferred(claim.name, to: successor, token))
        case (.cancel(let cancel), .outcome(.cancelled(let cancellation))):
            return HTTPResponse(.cancelled(cancel.name, cancellation))
        case (.update(let update), .outcome(.updated)): return HTTPResponse(.updated(update.claim))
        case (.check(let token, let name), .token(let response)):
            // The validity begins with the node's answer. The caller counts from its request, which is earlier, so it
            // never expects too much.
            return HTTPResponse(.checked(token, of: name, response, validityKey: Self.validityKey))
        case (.lease(_, _, let stale, let details), .lease(let found)):
            guard details else { return HTTPResponse(json(found, queue: nil, stale: stale)) }
            lease = found
            let timeout = context.timeout
            try submit(&core) { (core) throws(SubmissionError) in
                try core.getQueue(of: found.lease.name, timeout: timeout, now: now)
            }
            return nil
        case (.lease(_, _, let stale, _), .queue(let queue)):
            guard let lease else { break }
            return HTTPResponse(json(lease, queue: queue.waiters, stale: stale))
        case (.service(_, _, let stale), .lease(let found)):
            let members = LeaseReport(found.lease, found.preface, stale: stale).memberJSON
            return HTTPResponse(.object([("members", members), ("next", next(after: found.lease))]))
        case (.leases(_, _, _, let stale), .page(let page)):
            let leases = page.page.leases.map { LeaseReport($0, page.preface, stale: stale).json }
            let last = page.page.hasMore ? page.page.leases.last?.name : nil
            return HTTPResponse(.object([("leases", .array(leases)), ("next", .nullable(last.map(JSON.string)))]))
        case (.history, .history(let history)):
            return HTTPResponse(.object([("tenures", HistoryReport(tenures: history.tenures).json)]))
        case (.forceEnd(let end), .lease(let found)): return try endOnlyHolder(end, found.lease, &core, now)
        case (.forceEnd(let end), .outcome(.endForced(let claim, let status))):
            let reference = ClaimReference(id: claim, name: end.claim.name)
            return HTTPResponse(.endForced(reference, remaining: status.remainingAfterForcedEnd))
        default: break
        }
        throw HTTPError(.internalError, "internal", "the cluster sent an answer of the wrong type")
    }

    private static var validityKey: String { "valid_ms_from_request" }

    /// The keys of a held lease. The caller adds the last one to the time at which it has sent the request.
    private func json(
        _ name: String, _ claim: ClaimID, _ token: FencingToken, holder: String?, ttl: Nanoseconds,
        until: MonotonicTime, now: MonotonicTime
    ) -> JSON {
        // The caller's clock may run faster or slower than this one, which matters after a long wait.
        let drift = (now - context.receivedAt) / 1_000
        let validFor = max(until - context.receivedAt - drift, .zero)
        let report = HeldLeaseReport(
            name: name, claim: claim, token: token, holder: holder, ttl: ttl, validFor: validFor)
        return .object(report.members + [(Self.validityKey, .number(validFor.milliseconds))])
    }

    private mutating func grant(
        _ acquire: Acquire, _ claim: AcquiredClaim, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse {
        let reference = ClaimReference(id: claim.claim, name: acquire.name)
        guard case .holding(let token, _) = claim.status else {
            throw HTTPError(
                ErrorReport(notExtended: claim.status, claim.claim, of: acquire.name, words: context.words)
                    ?? .ended(.expired, words: context.words))
        }
        guard claim.heldUntil > now else {
            // The answer came too late. Nobody would use the lease.
            _ = try? core.release(reference, now: now)
            throw HTTPError(ErrorReport.ended(.expired, words: context.words))
        }
        granted = reference
        return HTTPResponse(
            json(
                acquire.name, claim.claim, token, holder: acquire.holder, ttl: acquire.ttl, until: claim.heldUntil,
                now: now))
    }

    private func renewal(of claim: Renewal, _ renewed: RenewedClaim, _ now: MonotonicTime) -> Result<JSON, HTTPError> {
        guard case .holding(let token, let ttl) = renewed.status, renewed.heldUntil > now else {
            return .failure(
                HTTPError(
                    ErrorReport(notExtended: renewed.status, claim.claimID, of: claim.name, words: context.words)
                        ?? .ended(.expired, words: context.words)))
        }
        return .success(
            json(claim.name, claim.claimID, token, holder: nil, ttl: ttl, until: renewed.heldUntil, now: now))
    }

    private func json(_ found: LeaseResponse, queue: [QueueView.Waiter]?, stale: Bool) -> JSON {
        var report = LeaseReport(found.lease, found.preface, stale: stale)
        report.lastSuccess = .some(found.completion)
        report.queue = queue
        guard case .object(let members) = report.json else { return .null }
        return .object(members + [("next", next(after: found.lease))])
    }

    /// The claim after which the next page of holders begins, or null.
    private func next(after lease: LeaseView) -> JSON {
        guard Int(lease.holderCount) > lease.holders.count, let last = lease.holders.last else { return .null }
        return .decimalString(last.claimID.rawValue)
    }

    /// Ends the claim that holds the lease, if there is exactly one.
    private mutating func endOnlyHolder(
        _ end: ForcedEnd, _ lease: LeaseView, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        guard let holder = lease.holders.first else {
            throw HTTPError(ErrorReport("claim_unknown", "nobody holds \(lease.name), so there is nothing to end"))
        }
        guard lease.holderCount == 1 else {
            throw .usage("\(lease.holderCount) claims hold \(lease.name): choose one with 'claim'")
        }
        var order = end
        order.claim.id = holder.claimID
        let timeout = context.timeout
        try submit(&core) { (core) throws(SubmissionError) in try core.administer(order, timeout: timeout, now: now) }
        return nil
    }

    // MARK: Status

    /// Collects the statuses of all nodes. The first one names the others.
    private mutating func handleStatus(
        _ result: RequestResult, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        if case .done(.status(let status)) = result {
            let isFirst = statuses.isEmpty
            statuses.append(status)
            for member in status.members where isFirst && member.node != status.identity.node {
                try? submit(&core) { (core) throws(SubmissionError) in
                    try core.getStatus(of: member.clientAddress, timeout: Self.statusTimeout, now: now)
                }
            }
        } else if statuses.isEmpty {
            _ = try answer(result)
        }
        guard pending.isEmpty else { return nil }
        return ClusterStatus(statuses).map { HTTPResponse($0.json) }
    }
}

extension Result<JSON, HTTPError> {
    fileprivate var json: JSON {
        switch self {
        case .success(let value): value
        case .failure(let error): error.report.json
        }
    }
}
