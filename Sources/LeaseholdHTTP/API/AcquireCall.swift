internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Acquires a lease for a caller of the JSON API.
///
/// A claim that has to wait is kept alive in one of three ways:
///
/// - Without blocking, the response reports the claim, and only the caller renews it.
/// - For a blocking client, the client core renews it, and cancels it when the caller disconnects.
/// - For a blocking client with a request ID, this call renews it. Nothing ends it, because the caller may wait for it
///   at another server too.
struct AcquireCall: HTTPCall {
    private enum Step {
        case acquiring
        case renewing(ClaimReference, since: MonotonicTime)
        case following(ClaimReference, renewedAt: MonotonicTime)
        /// The wait has ended, and a read shows whether a pause is the cause.
        case explaining
    }

    var channel: CallChannel
    private let acquire: Acquire
    /// See ``CallerFields/nextRunIn``.
    private let nextRunIn: Nanoseconds?
    private var step = Step.acquiring
    /// The claim that the response reports.
    private var reported: ClaimReference?
    private var hasLostLeader = false

    init(_ acquire: Acquire, blocks: Bool, nextRunIn: Nanoseconds?, _ channel: CallChannel) {
        var acquire = acquire
        acquire.wantsRecord = true
        (self.acquire, self.channel) = (acquire, channel)
        self.nextRunIn = nextRunIn
        self.channel.isBlocking = blocks && acquire.wait != .none
    }

    /// Whether the caller may have got the claim through another server.
    private var isRepeatable: Bool { channel.context.callerID != nil }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch (event, step) {
        case (.begin, _):
            guard nextRunIn == nil || (acquire.job?.terms.period ?? .zero) > .zero else {
                throw .usage("Leasehold-Next-Run needs 'occurrence' and 'period'")
            }
            let (acquire, waitsInCore) = (acquire, channel.isBlocking)
            let nextRunAt = nextRunIn.map { now + min($0, Limits.nextRun) }
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                waitsInCore
                    ? try core.acquire(acquire, isManaged: false, nextRunAt: nextRunAt, timeout: timeout, now: now)
                    : try core.createClaim(acquire, nextRunAt: nextRunAt, timeout: timeout, now: now)
            }
        case (.leaderLost, _):
            // The result shows whether the request may have taken effect.
            hasLostLeader = true
            for request in channel.pending { core.abandon(request, now: now) }
        case (.result(let result), .acquiring):
            if hasLostLeader, case .unknown = result { throw unknownOutcome }
            if hasLostLeader, result == .notDone(.abandoned) { throw HTTPError(.unreachable(core.unreachableReason)) }
            guard case .acquired(let claim) = try channel.answer(result, advice: Self.advice) else {
                throw .unexpectedAnswer
            }
            let reference = ClaimReference(id: claim.claim, name: acquire.name)
            if claim.isNew, !channel.isBlocking {
                channel.context.reportedWaiter = ReportedWaiter(reference: reference, acquired: claim)
            }
            return try handle(claim.status, of: reference, claim.record, until: claim.heldUntil, &core, now)
        case (.result(let result), .renewing(let claim, _)):
            guard case .done(.renewed(let range)) = result, let renewed = core.renewedClaims[range].first else {
                throw unknownOutcome
            }
            return try handle(renewed.status, of: claim, renewed.granted?.record, until: renewed.heldUntil, &core, now)
        case (.result(let result), .following(let claim, let renewedAt)):
            if hasLostLeader { throw unknownOutcome }
            guard case .done(.claimChanged(let notice?)) = result, notice.claim == claim.id,
                let held = core.acceptGrant(notice, renewedAt: renewedAt, now: now)
            else { return try renew(claim, &core, now) }
            return try handle(held.status, of: claim, held.granted?.record, until: held.heldUntil, &core, now)
        case (.result(let result), .explaining):
            guard case .done(.lease(let response)) = result, let pause = response.pauses.endingLast else {
                throw waitEnded
            }
            throw channel.httpError(.paused(pause))
        case (.watch, _), (.timer, _): break
        }
        return .wait
    }

    /// Releases the claim that the response reports, because the caller will never read it.
    func undo(_ core: inout ClientCore, now: MonotonicTime) {
        if let reported, !isRepeatable { _ = try? core.release(reported, now: now) }
    }

    private static var advice: String { "it is being cancelled, and at worst holds the lease until its TTL has passed" }

    private var waitEnded: HTTPError {
        let message = "\(acquire.name) was not granted within the wait; try again with a new request"
        return HTTPError(ErrorReport(.held, message, details: ErrorReport.noHolderDetails(name: acquire.name)))
    }

    /// The error after the cluster may have created the claim. It must not say that nothing was done.
    private var unknownOutcome: HTTPError {
        let cause =
            hasLostLeader
            ? "this server has reached no leader for \(formatDuration(HTTPLimits.leaderlessWait))"
            : "the claim exists, but could not be renewed in time"
        return channel.unknownOutcome(cause, advice: Self.advice)
    }

    private mutating func renew(
        _ claim: ClaimReference, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        step = .renewing(claim, since: now)
        guard !hasLostLeader, (try? channel.renew([claim], wantsRecords: true, &core, now: now)) != nil else {
            throw unknownOutcome
        }
        return .wait
    }

    /// Continues with the state of the claim, as the acquire or a renewal has reported it.
    private mutating func handle(
        _ status: ClaimStatus, of claim: ClaimReference, _ record: StoredRecord?, until: MonotonicTime,
        _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        switch (status, step) {
        case (.waiting(let position), _) where !channel.isBlocking:
            reported = claim
            return .respond(HTTPResponse(channel.json(waiting: claim, position: position), status: .accepted))
        case (.waiting, .renewing(_, let since)):
            step = .following(claim, renewedAt: since)
            guard !hasLostLeader,
                (try? channel.follow([claim], renewedAt: since, for: HTTPLimits.renewalWait, &core, now: now)) != nil
            else { throw unknownOutcome }
            return .wait
        // An earlier attempt may have created the claim, and a repeated acquire does not extend it.
        case (.waiting, _): return try renew(claim, &core, now)
        case (.holding(_, let validFor), .acquiring) where isRepeatable && validFor < acquire.ttl:
            return try renew(claim, &core, now)
        case (.holding(let token, _), _) where until > now:
            reported = claim
            let lease = channel.json(
                held: claim, token, holder: acquire.holder, ttl: acquire.ttl, record: .some(record), until: until, core,
                now: now)
            return .respond(HTTPResponse(lease))
        case (.holding, _):
            guard !isRepeatable else { throw channel.unknownOutcome("the answer came too late", advice: "") }
            _ = try? core.release(claim, now: now)
        case (.ended(_, .alreadyDone), _), (.ended(_, .attemptsExhausted), _): break
        case (.ended(.cancelled, _), _) where isRepeatable && acquire.wait != .none:
            step = .explaining
            let name = acquire.name
            let read: Void? = try? channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.get(name: name, timeout: timeout, now: now)
            }
            guard read != nil else { throw waitEnded }
            return .wait
        case (.ending, _), (.ended, _), (.unknown, _): break
        }
        throw channel.error(for: status, of: claim)
    }
}
