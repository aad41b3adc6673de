internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Renews claims for a caller of the JSON API, and may hold the response while all of them wait.
///
/// It renews when the request arrives, and once more if a claim leaves its queue without a sufficient notice. So only the
/// caller keeps a claim alive, even if a proxy hides that the caller is gone. The first poll of a claim that its
/// connection has just created renews nothing, which saves a log entry for each contended grant.
struct RenewCall: HTTPCall {
    var channel: CallChannel
    private let request: RenewRequest
    /// The result of the renewal that has found all claims waiting, while the call follows them.
    private var waiting: [RenewedClaim]?
    private var hasFollowed = false

    init(_ request: RenewRequest, _ channel: CallChannel) { (self.request, self.channel) = (request, channel) }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        if case .begin = event, request.wait != nil, let waiter = channel.context.previousWaiter,
            request.claims == [waiter.reference], let renewed = core.impliedRenewal(of: waiter.acquired, now: now),
            follow([renewed], &core, now)
        {
            return .wait
        }
        switch (event, waiting.take()) {
        case (.result(.done(.claimChanged(let notice?))), var renewed?):
            guard let position = request.claims.firstIndex(where: { $0.id == notice.claim }),
                let granted = core.acceptGrant(notice, renewedAt: renewed[position].heldUntil, now: now)
            else { fallthrough }
            renewed[position] = granted
            return try handle(renewed, &core, now)
        case (.begin, _), (.result(.done(.claimChanged)), _?):
            try channel.renew(request.claims, wantsRecords: request.wait != nil, &core, now: now)
        case (.result, let renewed?):
            return try handle(renewed, &core, now)
        case (.result(let result), nil):
            let answer = try channel.answer(result, advice: "repeat it, which does no harm")
            guard case .renewed(let range) = answer, range.count == request.claims.count else {
                throw .unexpectedAnswer
            }
            return try handle(Array(core.renewedClaims[range]), &core, now)
        case (.watch, let renewed), (.timer, let renewed), (.leaderLost, let renewed): waiting = renewed
        }
        return .wait
    }

    private mutating func handle(
        _ renewed: [RenewedClaim], _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        let areWaiting = renewed.allSatisfy { if case .waiting = $0.status { true } else { false } }
        if areWaiting, follow(renewed, &core, now) { return .wait }
        var results: [Result<JSON, HTTPError>] = []
        for (claim, renewed) in zip(request.claims, renewed) { results.append(result(for: claim, renewed, core, now)) }
        if request.isList { return .respond(HTTPResponse(.object([("claims", .array(results.map(\.json)))]))) }
        return .respond(HTTPResponse(try results[0].get(), status: areWaiting ? .accepted : .ok))
    }

    /// Begins to wait for a change of the claims, if the request has time left for that. Returns whether it did.
    private mutating func follow(_ renewed: [RenewedClaim], _ core: inout ClientCore, _ now: MonotonicTime) -> Bool {
        let since = channel.context.receivedAt
        guard !hasFollowed, let wait = request.wait, now - since < wait,
            (try? channel.follow(request.claims, renewedAt: since, for: wait, &core, now: now)) != nil
        else { return false }
        waiting = renewed
        hasFollowed = true
        return true
    }

    private func result(
        for claim: ClaimReference, _ renewed: RenewedClaim, _ core: borrowing ClientCore, _ now: MonotonicTime
    ) -> Result<JSON, HTTPError> {
        switch renewed.status {
        case .waiting(let position): return .success(channel.json(waiting: claim, position: position))
        case .holding(let token, let ttl) where renewed.heldUntil > now:
            // The response has no key for a record that did not fit into the answer.
            let hasRecord = request.wait != nil && (renewed.granted == nil || renewed.granted?.record != nil)
            return .success(
                channel.json(
                    held: claim, token, holder: nil, ttl: ttl, record: hasRecord ? .some(renewed.granted?.record) : nil,
                    until: renewed.heldUntil, core, now: now))
        // The claim may still hold its lease, so this must not say that it has ended.
        case .holding:
            return .failure(channel.unknownOutcome("the answer came too late", advice: "renew the claim again"))
        case .ending, .ended, .unknown: return .failure(channel.error(for: renewed.status, of: claim))
        }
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
