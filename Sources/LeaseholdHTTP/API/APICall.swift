internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Performs a request of the JSON API, other than an acquire or a renewal.
struct APICall: HTTPCall {
    private let request: APIRequest
    var channel: CallChannel
    /// A lease whose queue is being read.
    private var lease: LeaseResponse?
    private var statuses: [NodeStatus] = []

    /// How long a node may take to report its status after another one has.
    private static var statusTimeout: Nanoseconds { .milliseconds(800) }

    init(_ request: APIRequest, _ channel: CallChannel) { (self.request, self.channel) = (request, channel) }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        let response: HTTPResponse?
        switch (event, request) {
        case (.begin, _): response = try submitFirst(&core, now)
        case (.result(let result), .status): response = try handleStatus(result, &core, now)
        case (.result(let result), _): response = try handleAnswer(try answer(result), &core, now)
        case (.watch, _), (.timer, _), (.leaderLost, _): response = nil
        }
        return response.map(CallStep.respond) ?? .wait
    }

    // MARK: Requests

    private mutating func submitFirst(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) -> HTTPResponse?
    {
        switch request {
        case .openAPI: return .openAPI
        case .live: return HTTPResponse("ok\n")
        case .page: return .page
        case .forceEnd(let end) where end.claim.id.rawValue == 0 && channel.context.callerID != nil:
            throw .usage("with a key or a request ID, give 'claim': a retry could otherwise end the next holder")
        default: break
        }
        let (request, reason) = (request, channel.context.failureReason)
        try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
            try Self.submit(request, failureReason: reason, to: &core, timeout: timeout, now: now)
        }
        return nil
    }

    private static func submit(
        _ request: APIRequest, failureReason: String, to core: inout ClientCore, timeout: Nanoseconds,
        now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        switch request {
        case .release(let claim, let hasSucceeded):
            return try core.release(
                claim, hasSucceeded: hasSucceeded, failureReason: failureReason, timeout: timeout, now: now)
        case .transfer(let claim, let successor):
            return try core.transfer(claim, to: successor, timeout: timeout, now: now)
        case .cancel(let cancel): return try core.cancel(cancel, timeout: timeout, now: now)
        case .update(let update): return try core.submit(.update(update), timeout: timeout, now: now)
        case .check(let token, let name): return try core.check(token, of: name, timeout: timeout, now: now)
        case .lease(let name, let claim, let stale, _), .service(let name, let claim, let stale):
            return try core.get(
                name: name, stale: stale, after: claim,
                timeout: timeout, now: now)
        case .leases(let prefix, let after, let limit, let stale):
            return try core.list(
                prefix: prefix, after: after, limit: limit, stale: stale, timeout: timeout,
                now: now)
        case .history(let name): return try core.getHistory(of: name, timeout: timeout, now: now)
        case .jobs(let prefix, let after, let limit):
            return try core.listJobs(prefix: prefix, after: after, limit: limit, timeout: timeout, now: now)
        case .forgetJob(let name): return try core.submit(.forgetJob(name: name), timeout: timeout, now: now)
        case .records(let read): return try core.getRecords(read, timeout: timeout, now: now)
        case .writeRecord(let write):
            return try core.writeRecord(write, failureReason: failureReason, timeout: timeout, now: now)
        case .forceEnd(let end) where end.claim.id.rawValue == 0:
            return try core.get(name: end.claim.name, timeout: timeout, now: now)
        case .forceEnd(let end): return try core.submit(.forceEnd(end), timeout: timeout, now: now)
        case .status, .cluster: return try core.getStatus(timeout: timeout, now: now)
        // Other calls, or the gateway itself, answer these.
        case .acquire, .renew, .partitions, .scrape, .openAPI, .live, .ready, .page, .watch, .metrics:
            throw .invalid(.notSupported)
        }
    }

    // MARK: Answers

    /// Returns the answer of the cluster, or throws the reason why there is none.
    private func answer(_ result: RequestResult) throws(HTTPError) -> RequestAnswer {
        if case .writeRecord = request, let error = result.refusal, case .held = error {
            throw HTTPError(ErrorReport(error, ifHeld: ErrorReport.heldRecordAdvice))
        }
        let path =
            switch request {
            case .writeRecord: "record/NAME"
            case .forgetJob: "jobs"
            default: "lease/NAME"
            }
        return try channel.answer(result, advice: "it may or may not take effect: check with GET /leasehold/v1/\(path)")
    }

    private mutating func handleAnswer(
        _ answer: RequestAnswer, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        switch (request, answer) {
        case (.cluster, .status(let status)):
            let outage = status.leader == nil ? core.outage : nil
            var response = HTTPResponse(
                .object([
                    ("cluster", .string(core.clusterID.description)),
                    ("log_time", .decimalString(core.newestLogTime.rawValue)),
                    ("has_leader", .bool(status.leader != nil)),
                    ("predecessor", core.predecessorJSON),
                    ("outage", .nullable(outage.map { .string($0.message) })),
                ]))
            response.reportsNoLeader = status.leader == nil
            return response
        case (.records(let read), .records(let found)): return try response(to: read, found.page)
        case (.writeRecord(let write), .outcome(.recordWritten(let version, _, _))):
            var response = HTTPResponse(.recordWritten(write.name, version: version))
            if write.content != nil { response.fields = [("ETag", "\"\(version)\"")] }
            return response
        case (.release(let claim, _), .outcome(.released(_, let reason))): return HTTPResponse(.released(claim, reason))
        case (.transfer(let claim, _), .outcome(.transferred(let successor, let token))):
            return HTTPResponse(.transferred(claim.name, to: successor, token))
        case (.cancel(let cancel), .outcome(.cancelled(let cancellation))):
            return HTTPResponse(.cancelled(cancel.name, cancellation))
        case (.update(let update), .outcome(.updated)): return HTTPResponse(.updated(update.claim))
        case (.check(let token, let name), .token(let response)):
            if case .notCurrent(let newest) = response.validity {
                throw HTTPError(ErrorReport.staleToken(token, of: name, newest: newest))
            }
            // The validity counts from the node's answer. The caller counts from its earlier request, so it never
            // overestimates the validity.
            return HTTPResponse(.checked(token, of: name, response, validityKey: CallChannel.validityKey))
        case (.lease(_, _, let stale, let details), .lease(let found)):
            guard details else { return HTTPResponse(json(found, queue: nil, stale: stale)) }
            lease = found
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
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
            let leases = LeaseReport.json(of: page, stale: stale)
            let last = page.page.hasMore ? page.page.leases.last?.name : nil
            return HTTPResponse(.object([("leases", leases), ("next", .nullable(last.map(JSON.string)))]))
        case (.jobs, .jobs(let found)):
            let last = found.page.hasMore ? found.page.jobs.last?.name : nil
            return HTTPResponse(
                .object([
                    ("jobs", .array(found.page.jobs.map { $0.json(pauses: found.pauses) })),
                    ("next", .nullable(last.map(JSON.string))),
                ]))
        case (.forgetJob(let name), .outcome(.jobForgotten(let wasKnown))):
            guard wasKnown else { throw HTTPError(.notFound, "there is no such job") }
            return HTTPResponse(.jobForgotten(name))
        case (.history, .history(let history)):
            return HTTPResponse(.object([("tenures", HistoryReport(tenures: history.tenures).json)]))
        case (.forceEnd(let end), .lease(let found)): return try endOnlyClaim(end, found.lease, &core, now)
        case (.forceEnd(let end), .outcome(.endForced(let claim, let status, _))):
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
            throw HTTPError(.notFound, "the lease has no record")
        }
        var response = HTTPResponse(content: record.content)
        response.fields = [("ETag", "\"\(record.version)\"")]
        return response
    }

    private func json(_ found: LeaseResponse, queue: [QueueView.Waiter]?, stale: Bool) -> JSON {
        var report = LeaseReport(found.lease, found.metadata, stale: stale, pauses: found.pauses)
        report.lastSuccess = .some(found.completion)
        report.queue = queue
        return .written { [report, next = next(after: found.lease)] json in
            json.object { json in
                report.writeMembers(to: &json)
                json.member("next", next)
            }
        }
    }

    /// The claim after which the next page of holders begins, or null.
    private func next(after lease: LeaseView) -> JSON {
        guard Int(lease.holderCount) > lease.holders.count, let last = lease.holders.last else { return .null }
        return .claim(last.claimID)
    }

    /// Ends the claim that holds or blocks the lease, if there is exactly one.
    private mutating func endOnlyClaim(
        _ end: ForcedEnd, _ lease: LeaseView, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        var order = end
        do { order.claim.id = try lease.onlyClaim(endedBy: end.mode, claimOption: "'claim'") } catch {
            throw HTTPError(error)
        }
        try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.submit(.forceEnd(order), timeout: timeout, now: now)
        }
        return nil
    }

    // MARK: Status

    /// Collects the statuses of all nodes. The first one names the others.
    private mutating func handleStatus(
        _ result: RequestResult, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        if case .done(.status(var status)) = result {
            if channel.context.hasRightsOfServer { status.pauses = [] }
            let isFirst = statuses.isEmpty
            statuses.append(status)
            // A silent member and its successor share an address. The answer says which of them runs there.
            var asked = status.members.filter { $0.node == status.identity.node }.map(\.clientAddress)
            for member in status.members where isFirst && !asked.contains(member.clientAddress) {
                asked.append(member.clientAddress)
                try? channel.submit(&core) { (core, _) throws(SubmissionError) in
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
