internal import LeaseModel
package import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Performs one HTTP request through a client core, in one or several steps.
///
/// The owner passes everything that concerns the call's ``channel`` to ``handle(_:_:now:)``, until the response is
/// complete. Then it closes the channel.
package protocol HTTPCall: Sendable {
    /// The requests, the watch and the timer that the call waits for.
    var channel: CallChannel { get set }
    /// Whether the call keeps the pages of a list until it responds.
    var collectsPages: Bool { get }

    /// Takes the next step.
    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep

    /// Reverts what the response grants, because the caller will never read it.
    func undo(_ core: inout ClientCore, now: MonotonicTime)
}

extension HTTPCall {
    /// True, so that a new call counts against the limit on lists unless it says otherwise.
    package var collectsPages: Bool { true }

    /// By default, a grant that nobody reads expires with its TTL.
    package func undo(_ core: inout ClientCore, now: MonotonicTime) {}
}

/// Why a call takes a step.
package enum CallEvent: Sendable {
    /// The request has arrived.
    case begin
    /// A request of the call has completed.
    case result(RequestResult)
    /// The watch of the call has news.
    case watch(WatchUpdate)
    /// The timer of the call has ended.
    case timer
    /// The server has reached no leader for ``HTTPLimits/leaderlessWait``. Only for ``CallChannel/isBlocking``.
    case leaderLost
}

/// What the caller gets after a step.
package enum CallStep: Sendable {
    /// Nothing yet.
    case wait
    /// The whole response.
    case respond(HTTPResponse)
    /// The next part of a response with one JSON value per line. The first part begins the response, even if it is
    /// empty.
    case stream(String, isLast: Bool = false)
}

/// What a response depends on beside the request.
package struct CallContext: Sendable {
    /// When the first byte of the request was read, or later. The caller has sent it before.
    package var receivedAt: MonotonicTime

    /// How long the cluster may take to answer.
    package var timeout: Nanoseconds

    /// The wall clock when the call began, for people.
    package var wallTime = WallTime.zero
    /// A random number, for the ID of a session.
    package var nonce: UInt128 = 0
    /// What holders of Kubernetes leases have written over the caller's connection. A call may change it. Nil if the
    /// connection may carry the requests of several clients.
    package var holderWrites: HolderWrites?
    /// The last acquire or renewal of a Kubernetes lease over the caller's connection. A call may change it.
    package var lastRenewal: LastRenewal?
    /// The waiting claim that the previous call of the connection has reported to the same caller.
    var previousWaiter: ReportedWaiter?
    /// The waiting claim that this call has reported.
    var reportedWaiter: ReportedWaiter?
    /// The ID under which the call sends its command, if the caller has chosen one.
    package var callerID: CallerRequestID?
    /// See ``CallerFields/failureReason``.
    var failureReason = ""
    /// Whether the server asks with its own identity for a caller with another one, which must not learn about leases.
    var hasRightsOfServer = false

    package init(
        receivedAt: MonotonicTime, timeout: Nanoseconds
    ) {
        self.receivedAt = receivedAt
        self.timeout = timeout
    }
}

/// The answer to an acquire that has responded with its position in the queue.
struct ReportedWaiter: Sendable {
    let reference: ClaimReference
    let acquired: AcquiredClaim
}

/// What a call waits for in its client core.
package struct CallChannel: Sendable {
    package var context: CallContext
    /// The requests that the core has not completed yet.
    package private(set) var pending: [RequestHandle] = []
    /// The watch, if the call has one.
    package private(set) var watch: WatchHandle?
    /// When the call wants ``CallEvent/timer``.
    package var timer = MonotonicTime.never
    /// Whether the call waits for a grant without a timeout, and so wants ``CallEvent/leaderLost``.
    package internal(set) var isBlocking = false

    init(_ context: CallContext) { self.context = context }

    /// Records that the core has completed a request.
    package mutating func complete(_ request: RequestHandle) { pending.removeAll { $0 == request } }

    /// Lets releases, cancels and saves continue without this call, until their timeout.
    mutating func detachWritesOfHolder(in core: borrowing ClientCore) {
        for request in pending where core.endsOrUpdatesClaim(request) { complete(request) }
    }

    /// Stops waiting for anything. An acquire without a request ID of its caller is cancelled.
    package mutating func close(_ core: inout ClientCore, now: MonotonicTime) {
        for request in pending { core.abandon(request, now: now) }
        pending.removeAll()
        if let watch = watch.take() { core.unwatch(watch, now: now) }
        timer = .never
    }

    /// Sends a request. The closure gets its timeout.
    mutating func submit(
        _ core: inout ClientCore, _ body: (inout ClientCore, Nanoseconds) throws(SubmissionError) -> RequestHandle
    ) throws(HTTPError) {
        do throws(SubmissionError) { pending.append(try body(&core, context.timeout)) } catch { throw httpError(error) }
        if let id = context.callerID, let request = pending.last { core.setCallerID(id, of: request) }
    }

    mutating func read(_ request: RecordsRequest, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) {
        try submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.getRecords(request, timeout: timeout, now: now)
        }
    }

    mutating func write(_ write: RecordWrite, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) {
        try submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.writeRecord(write, timeout: timeout, now: now)
        }
    }

    mutating func beginWatch(
        _ scope: WatchScope, after position: EventPosition?, _ core: inout ClientCore, now: MonotonicTime
    ) throws(HTTPError) {
        do throws(SubmissionError) { watch = try core.watch(scope, after: position, now: now) } catch {
            throw httpError(error)
        }
    }

    private func httpError(_ error: SubmissionError) -> HTTPError {
        switch error {
        case .invalid(let error): httpError(error)
        case .tooManyRequests, .tooManyLeases:
            HTTPError(.overloaded, "nothing was done: this server has too many requests in flight")
        case .shutDown: HTTPError(.notReady, "nothing was done: this server is stopping")
        }
    }

    /// The error for a refusal by the cluster.
    func httpError(_ error: LeaseError) -> HTTPError { HTTPError(ErrorReport(error)) }

    /// Returns the answer of the cluster, or throws the reason why there is none.
    /// - Parameter check: The request that shows the effect of a write with an unknown outcome.
    func answer(_ result: RequestResult, check: String = "a read") throws(HTTPError) -> RequestAnswer {
        switch result {
        case .done(.outcome(.refused(let error))): throw httpError(error)
        case .done(let answer): return answer
        case .notDone(let reason): throw HTTPError(reason)
        case .unknown: throw HTTPError(ErrorReport.unknownOutcome(shownBy: check))
        }
    }

    func records(in result: RequestResult) throws(HTTPError) -> RecordsResponse {
        guard case .records(let response) = try answer(result) else { throw .unexpectedAnswer }
        return response
    }
}

extension RequestResult {
    /// Why the cluster has refused the request, if it has.
    var refusal: LeaseError? {
        switch self {
        case .done(.outcome(.refused(let error))), .notDone(.declined(let error)): error
        default: nil
        }
    }
}
