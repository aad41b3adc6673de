internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Creates, renews, destroys or reads sessions.
struct ConsulSessionCall: HTTPCall {
    var channel: CallChannel
    private let action: ConsulSession.Action
    /// The sessions that were read, and the state that they were read from.
    private var sessions: [JSON] = []
    private var metadata: ReadMetadata?
    private var created: ClaimReference?

    /// The most sessions in a list, so that the response stays below the limit of a connection.
    private static let maxListed = 10_000

    init(_ action: ConsulSession.Action, _ channel: CallChannel) { (self.action, self.channel) = (action, channel) }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch event {
        case .begin: try begin(&core, now)
        case .result(let result): return try handle(result, &core, now).map(CallStep.respond) ?? .wait
        case .watch, .timer, .leaderLost: break
        }
        return .wait
    }

    func undo(_ core: inout ClientCore, now: MonotonicTime) {
        if let created { _ = try? core.release(created, now: now) }
    }

    private var newID: String {
        uuid(high: UInt64(channel.context.nonce >> 64), low: UInt64(truncatingIfNeeded: channel.context.nonce))
    }

    private mutating func begin(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        switch action {
        case .create(let session): try create(session, &core, now)
        case .renew(let id), .destroy(let id), .info(let id):
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.get(name: ConsulSession.leaseName(of: id), timeout: timeout, now: now)
            }
        case .list: try list(after: "", &core, now)
        }
    }

    private mutating func create(
        _ session: ConsulSession, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) {
        // Its client would never renew it, and would work on when the claim has expired.
        guard let ttl = session.lifetime else {
            throw .usage(
                "a session needs a TTL, because this server runs no health checks and every lock expires: set TTL, "
                    + "such as \"15s\", and renew the session")
        }
        let acquire = Acquire(
            name: ConsulSession.leaseName(of: newID), holder: session.label, ttl: ttl, value: session.value)
        try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.acquire(acquire, isManaged: false, timeout: timeout, now: now)
        }
    }

    private mutating func list(after name: String, _ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.list(prefix: ReservedNamespace.sessionPrefix, after: name, timeout: timeout, now: now)
        }
    }

    private mutating func handle(
        _ result: RequestResult, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        if result.refusal == .claimUnknown { throw .foreignSession }
        if case .create = action, case .ttlOutOfRange(let minimum, let maximum) = result.refusal {
            let (least, most) = (minimum / ConsulSession.lifetimeFactor, maximum / ConsulSession.lifetimeFactor)
            throw HTTPError(
                .ttlOutOfRange,
                "Invalid Session TTL: it must be from \(formatDuration(least)) to \(formatDuration(most)), because a "
                    + "session lasts twice its TTL")
        }
        switch (action, try channel.answer(result)) {
        case (.create, .acquired(let claim)):
            created = ClaimReference(id: claim.claim, name: ConsulSession.leaseName(of: newID))
            return HTTPResponse(.object([("ID", .string(newID))]))
        case (_, .lease(let response)): return try handleSession(response, &core, now)
        case (.renew(let id), .renewed(let range)):
            switch core.renewedClaims[range].first?.status {
            case .holding: return sessionsResponse
            case .unknown: throw .foreignSession
            default: throw Self.notFound(id)
            }
        case (.destroy, .outcome(.released)): return HTTPResponse(.bool(true))
        case (.list, .page(let response)):
            for lease in response.page.leases { add(lease) }
            metadata = metadata ?? response.metadata
            guard response.page.hasMore, let last = response.page.leases.last else { return sessionsResponse }
            guard sessions.count < Self.maxListed else {
                throw .usage("there are too many sessions for one response: use leasehold list consul-session/")
            }
            try list(after: last.name, &core, now)
            return nil
        default: throw .unexpectedAnswer
        }
    }

    private mutating func handleSession(
        _ response: LeaseResponse, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> HTTPResponse? {
        let name = response.lease.name
        metadata = response.metadata
        switch (action, add(response.lease)) {
        case (.renew(let id), nil): throw Self.notFound(id)
        case (.renew, let claim?):
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.renew([Renewal(claimID: claim, name: name)], timeout: timeout, now: now)
            }
        case (.destroy, nil): return HTTPResponse(.bool(true))
        case (.destroy, let claim?):
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.release(ClaimReference(id: claim, name: name), timeout: timeout, now: now)
            }
        default: return sessionsResponse
        }
        return nil
    }

    /// Adds the session of a lease to the response, and returns its claim.
    @discardableResult
    private mutating func add(_ lease: LeaseView) -> ClaimID? {
        guard let (session, claim) = ConsulSession.find(in: lease) else { return nil }
        sessions.append(session.json(leaseName: lease.name, claim: claim))
        return claim
    }

    private var sessionsResponse: HTTPResponse {
        HTTPResponse(.array(sessions)).withConsulIndex(metadata ?? ReadMetadata(index: .zero))
    }

    private static func notFound(_ id: String) -> HTTPError {
        HTTPError(.notFound, "Session id '\(id)' not found")
    }
}

extension HTTPError {
    /// The session exists, and another identity has created it.
    static var foreignSession: HTTPError {
        HTTPError(.denied, "Permission denied: the session belongs to another client")
    }
}
