internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// What the calls of the JSON API have in common.
extension CallChannel {
    /// The caller adds the value of this key to the time at which it sent the request.
    static var validityKey: String { "valid_ms_from_request" }

    /// Returns the answer to a request, or throws the reason why there is none. The advice fits the caller's request
    /// ID.
    /// - Parameter advice: What a caller without a request ID does after an unknown outcome.
    func answer(_ result: RequestResult, advice: @autoclosure () -> String) throws(HTTPError) -> RequestAnswer {
        switch (context.callerID?.isKey, result.refusal) {
        case (true, .requestReused):
            throw HTTPError(
                ErrorReport(.keyReused, "this Idempotency-Key was used for another request: choose a new one"))
        case (false, .requestReused):
            throw HTTPError(ErrorReport(.keyReused, "this request ID was used for another request: choose a new one"))
        case (true, .overloaded):
            throw HTTPError(
                ErrorReport(
                    .overloaded,
                    "nothing was done: the cluster is at a limit, such as that of remembered keys "
                        + "(leasehold_idempotency_keys); try again later"))
        default: break
        }
        guard case .unknown = result else { return try answer(result) }
        throw unknownOutcome("an attempt of the request got no answer", advice: advice())
    }

    /// The error for a request that may have taken effect.
    func unknownOutcome(_ cause: String, advice: String) -> HTTPError {
        let field = context.callerID.map { $0.isKey ? "Idempotency-Key" : "request ID" }
        return HTTPError(
            ErrorReport(.outcomeUnknown, "\(cause); \(field.map { "repeat it with the same \($0)" } ?? advice)"))
    }

    /// The JSON form of a held lease.
    /// - Parameter until: The end of the validity on this server's clock.
    func json(
        held claim: ClaimReference, _ token: FencingToken, holder: String?, ttl: Nanoseconds, record: StoredRecord??,
        until: MonotonicTime, _ core: borrowing ClientCore, now: MonotonicTime
    ) -> JSON {
        // This server's clock has measured the time since the request, and the caller's clock may be slower.
        let waited = now - context.receivedAt
        let rule = ValidityRule(driftPartsPerMillion: core.validityRule.driftPartsPerMillion, margin: .zero)
        let drift = max(waited - (rule.deadline(sentAt: .zero, validFor: waited) - .zero), .zero)
        var report = HeldLeaseReport(
            name: claim.name, claim: claim.id, token: token, holder: holder, ttl: ttl,
            validFor: max(until - context.receivedAt - drift, .zero))
        report.record = record
        return report.json(validityKey: Self.validityKey)
    }

    func json(waiting claim: ClaimReference, position: UInt32) -> JSON {
        .object([
            ("name", .string(claim.name)), ("claim", .claim(claim.id)),
            ("position", .number(position)),
        ])
    }

    /// The error for a claim that neither holds its lease nor waits for it.
    func error(for status: ClaimStatus, of claim: ClaimReference) -> HTTPError {
        if case .ended(_, let note) = status, let refusal = note?.jobRefusal { return httpError(refusal) }
        return HTTPError(
            ErrorReport(notExtended: status, claim.id, of: claim.name)
                ?? ErrorReport(.ended(.expired)))
    }

    mutating func renew(
        _ claims: [ClaimReference], wantsRecords: Bool, _ core: inout ClientCore, now: MonotonicTime
    ) throws(HTTPError) {
        let renewals = claims.map { claim in
            var renewal = Renewal(claimID: claim.id, name: claim.name)
            renewal.wantsRecord = wantsRecords
            return renewal
        }
        try submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.renew(renewals, timeout: timeout, now: now)
        }
    }

    /// Waits until one of some claims leaves its queue, or until they need their next renewal.
    mutating func follow(
        _ claims: [ClaimReference], renewedAt: MonotonicTime, for wait: Nanoseconds, _ core: inout ClientCore,
        now: MonotonicTime
    ) throws(HTTPError) {
        try submit(&core) { (core, _) throws(SubmissionError) in
            try core.followClaims(
                claims.map(\.id), renewedAt: renewedAt, timeout: min(wait, HTTPLimits.renewalWait), now: now)
        }
    }
}
