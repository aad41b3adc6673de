internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Performs a request of the JSON API.
package struct APICall: HTTPCall {
    private let request: APIRequest
    /// The client instance that is derived from `Idempotency-Key`.
    private let key: ClientInstance?
    /// What the call waits for.
    package var channel: CallChannel
    /// The lease that the response grants.
    private var granted: ClaimReference?
    /// The grant to a repeated acquire, while it is being renewed.
    private var repeatedGrant: AcquiredClaim?
    /// A lease whose queue is being read.
    private var lease: LeaseResponse?
    private var statuses: [NodeStatus] = []

    private var context: CallContext { channel.context }

    /// How long a node may take to report its status after another one has.
    private static var statusTimeout: Nanoseconds { .milliseconds(800) }

    /// Creates a call. Nothing is sent yet.
    /// - Parameter key: The value of `Idempotency-Key`.
    package init(_ request: APIRequest, key: String? = nil, _ context: CallContext) {
        self.request = request
        // All nodes and all versions must agree on this hash. The cluster separates instances by principal. The shift
        // and the low bit avoid zero and the highest numbers, which are reserved.
        self.key = key.map { unsafe ClientInstance(SeededHash(seed: 0)(Array($0.utf8).span.bytes) >> 1 | 1) }
        channel = CallChannel(context)
    }

    /// Takes the next step.
    package mutating func handle(
        _ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        let response: HTTPResponse?
        switch (event, request) {
        case (.begin, _): response = try submitFirst(&core, now)
        case (.result(let result), .status): response = try handleStatus(result, &core, now)
        case (.result(let result), _): response = try handleAnswer(try answer(result), &core, now)
        case (.watch, _), (.timer, _): response = nil
        }
        return response.map(CallStep.respond) ?? .wait
    }

    /// Releases the lease that the response grants, because the caller will never read it. A caller with a key can ask
    /// for it again.
    package func undo(_ core: inout ClientCore, now: MonotonicTime) {
        #if PLANTED_BUGS
        if planted(.keyedGrantReleased), let granted { _ = try? core.release(granted, now: now) }
        #endif
        if let granted, key == nil { _ = try? core.release(granted, now: now) }
    }

    // MARK: Requests

    private mutating func submit(
        _ core: inout ClientCore, _ body: (inout ClientCore, Nanoseconds) throws(SubmissionError) -> RequestHandle
    ) throws(HTTPError) {
        try channel.submit(&core, body)
        if let key, let request = channel.pending.last { core.setKey(key, of: request) }
    }

    private mutating func submitFirst(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) -> HTTPResponse?
    {
        switch request {
        case .openAPI: return HTTPResponse(APIRoute.description)
        case .live, .ready: return HTTPResponse("ok\n")
        case .page: return .page
        case .forceEnd(let end) where end.claim.id.rawValue == 0 && key != nil:
            throw .usage("with Idempotency-Key, give 'claim': a retry could otherwise end the next holder")
        default: break
        }
        let request = request
        try submit(&core) { (core, timeout) throws(SubmissionError) in
            try Self.submit(request, to: &core, timeout: timeout, now: now)
        }
        return nil
    }

    private static func submit(
        _ request: APIRequest, to core: inout ClientCore, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        switch request {
        case .acquire(var acquire):
            acquire.wantsRecord = true
            return try core.acquire(acquire, isManaged: false, timeout: timeout, now: now)
        case .renew(let claims, _): return try core.renew(claims, timeout: timeout, now: now)
        case .release(let claim): return try core.release(claim, timeout: timeout, now: now)
        case .transfer(let claim, let successor):
            return try core.transfer(claim, to: successor, timeout: timeout, now: now)
        case .cancel(let cancel): return try core.cancel(cancel, timeout: timeout, now: now)
        case .update(let update): return try core.update(update, timeout: timeout, now: now)
        case .check(let token, let name): return try core.check(token, of: name, timeout: timeout, now: now)
        case .lease(let name, let claim, let stale, _), .service(let name, let claim, let stale):
            return try core.get(
                name: name, stale: stale, after: claim, wantsCompletion: true, wantsRecordVersion: true,
                timeout: timeout, now: now)
        case .leases(let prefix, let after, let limit, let stale):
            return try core.list(
                prefix: prefix, after: after, limit: limit, stale: stale, wantsRecordVersions: true, timeout: timeout,
                now: now)
        case .history(let name): return try core.getHistory(of: name, timeout: timeout, now: now)
        case .records(let read): return try core.getRecords(read, timeout: timeout, now: now)
        case .writeRecord(let write): return try core.writeRecord(write, timeout: timeout, now: now)
        case .forceEnd(let end) where end.claim.id.rawValue == 0:
            return try core.get(name: end.claim.name, timeout: timeout, now: now)
        case .forceEnd(let end): return try core.forceEnd(end, timeout: timeout, now: now)
        case .status: return try core.getStatus(timeout: timeout, now: now)
        // The gateway answers these itself.
        case .openAPI, .live, .ready, .page, .watch, .metrics: throw .invalid(.notSupported)
        }
    }

    // MARK: Answers

    /// Returns the answer of the cluster, or throws the reason why there is none.
    private func answer(_ result: RequestResult) throws(HTTPError) -> RequestAnswer {
        if key != nil, result.refusal == .requestReused {
            throw HTTPError(
                ErrorReport("key_reused", "this Idempotency-Key was used for another request: choose a new one"))
        }
        guard case .unknown = result else { return try channel.answer(result) }
        let advice: String
        if key != nil {
            advice = "repeat it with the same Idempotency-Key"
        } else if case .acquire = request {
            advice = "it is being cancelled, and at worst holds the lease until its TTL has passed"
        } else {
            let isRecord = if case .writeRecord = request { true } else { false }
            return try channel.answer(result, check: "GET /leasehold/v1/\(isRecord ? "records" : "leases")/NAME")
        }
        throw HTTPError(ErrorReport("outcome_unknown", "the request was not answered in time; \(advice)"))
    }

    private mutating func handleAnswer(
        _ answer: RequestAnswer, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        switch (request, answer) {
        case (.acquire(let acquire), .acquired(let claim)): return try grant(acquire, claim, &core, now)
        case (.acquire(let acquire), .renewed(let range)):
            guard var claim = repeatedGrant, let renewed = core.renewedClaims[range].first else { break }
            (claim.status, claim.heldUntil) = (renewed.status, renewed.heldUntil)
            return try grant(acquire, claim, &core, now)
        case (.records(let read), .records(let found)): return try response(to: read, found.page)
        case (.writeRecord(let write), .outcome(.recordWritten(let version, _, _))):
            var response = HTTPResponse(.recordWritten(write.name, version: version))
            if write.content != nil { response.fields = [("ETag", "\"\(version)\"")] }
            return response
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
            // The validity counts from the node's answer. The caller counts from its earlier request, so it never
            // overestimates the validity.
            return HTTPResponse(.checked(token, of: name, response, validityKey: Self.validityKey))
        case (.lease(_, _, let stale, let details), .lease(let found)):
            guard details else { return HTTPResponse(json(found, queue: nil, stale: stale)) }
            lease = found
            try submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.getQueue(of: found.lease.name, timeout: timeout, now: now)
            }
            return nil
        case (.lease(_, _, let stale, _), .queue(let queue)):
            guard let lease else { break }
            return HTTPResponse(json(lease, queue: queue.waiters, stale: stale))
        case (.service(_, _, let stale), .lease(let found)):
            let members = LeaseReport(found.lease, found.metadata, stale: stale).memberJSON
            return HTTPResponse(.object([("members", members), ("next", next(after: found.lease))]))
        case (.leases(_, _, _, let stale), .page(let page)):
            let leases = page.page.leases.map { LeaseReport($0, page.metadata, stale: stale).json }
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
        throw .unexpectedAnswer
    }

    private func response(to read: RecordsRequest, _ page: RecordPage) throws(HTTPError) -> HTTPResponse {
        if read.isPrefix {
            let records = page.records.map { JSON.record($0, hasContent: read.wantsContent) }
            let last = page.hasMore ? page.records.last?.name : nil
            return HTTPResponse(.object([("records", .array(records)), ("next", .nullable(last.map(JSON.string)))]))
        }
        guard let record = page.records.first else {
            throw HTTPError(.notFound, "not_found", "the lease has no record")
        }
        var response = HTTPResponse(content: record.content)
        response.fields = [("ETag", "\"\(record.version)\"")]
        return response
    }

    private static var validityKey: String { "valid_ms_from_request" }

    /// The JSON form of a held lease. The caller adds `valid_ms_from_request` to the time at which it sent the request.
    private func json(
        _ name: String, _ claim: ClaimID, _ token: FencingToken, holder: String?, ttl: Nanoseconds,
        record: StoredRecord?? = nil, until: MonotonicTime, now: MonotonicTime
    ) -> JSON {
        // The caller's clock may run faster or slower than this one, which matters after a long wait.
        let drift = (now - context.receivedAt) / 1_000
        let validFor = max(until - context.receivedAt - drift, .zero)
        var report = HeldLeaseReport(
            name: name, claim: claim, token: token, holder: holder, ttl: ttl, validFor: validFor)
        report.record = record
        return report.json(validityKey: Self.validityKey)
    }

    private mutating func grant(
        _ acquire: Acquire, _ claim: AcquiredClaim, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        let reference = ClaimReference(id: claim.claim, name: acquire.name)
        if key != nil, acquire.wait != .none, case .ended(.cancelled, _) = claim.status {
            let message = "\(acquire.name) was not granted within the wait; try again with a new Idempotency-Key"
            throw HTTPError(ErrorReport("held", message, details: ErrorReport.noHolderDetails(name: acquire.name)))
        }
        guard case .holding(let token, let validFor) = claim.status else {
            throw HTTPError(
                ErrorReport(notExtended: claim.status, claim.claim, of: acquire.name, describe: context.describe)
                    ?? .ended(.expired, describe: context.describe))
        }
        if key != nil, validFor < acquire.ttl, repeatedGrant == nil {
            // An earlier attempt created the claim. Renew it, because the caller expects a whole TTL.
            repeatedGrant = claim
            try submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.renew([Renewal(claimID: claim.claim, name: acquire.name)], timeout: timeout, now: now)
            }
            return nil
        }
        guard claim.heldUntil > now else {
            // The answer came too late. With a key, the caller may have got the lease through another node.
            guard key == nil else {
                throw HTTPError(
                    .gatewayTimeout, "outcome_unknown", "the answer came too late; repeat the request with the same key"
                )
            }
            _ = try? core.release(reference, now: now)
            throw HTTPError(ErrorReport.ended(.expired, describe: context.describe))
        }
        granted = reference
        return HTTPResponse(
            json(
                acquire.name, claim.claim, token, holder: acquire.holder, ttl: acquire.ttl, record: .some(claim.record),
                until: claim.heldUntil,
                now: now))
    }

    private func renewal(of claim: Renewal, _ renewed: RenewedClaim, _ now: MonotonicTime) -> Result<JSON, HTTPError> {
        guard case .holding(let token, let ttl) = renewed.status, renewed.heldUntil > now else {
            return .failure(
                HTTPError(
                    ErrorReport(notExtended: renewed.status, claim.claimID, of: claim.name, describe: context.describe)
                        ?? .ended(.expired, describe: context.describe)))
        }
        return .success(
            json(claim.name, claim.claimID, token, holder: nil, ttl: ttl, until: renewed.heldUntil, now: now))
    }

    private func json(_ found: LeaseResponse, queue: [QueueView.Waiter]?, stale: Bool) -> JSON {
        var report = LeaseReport(found.lease, found.metadata, stale: stale)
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
        try submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.forceEnd(order, timeout: timeout, now: now)
        }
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
                try? submit(&core) { (core, _) throws(SubmissionError) in
                    try core.getStatus(of: member.clientAddress, timeout: Self.statusTimeout, now: now)
                }
            }
        } else if statuses.isEmpty {
            _ = try answer(result)
        }
        guard channel.pending.isEmpty else { return nil }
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
