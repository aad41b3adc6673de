internal import LeaseholdBase
internal import LeaseholdClientCore

/// How a call has ended. The answer to a request is in its ``TypedCall``.
typealias CallResult = Result<Void, LeaseholdError>

/// A call in flight.
///
/// The caller creates it and hands it to the client's thread, which alone uses the variables until it resumes the
/// caller. The queue between them orders both.
@safe class Call: @unchecked Sendable {
    /// When the client's thread got the call.
    final var startedAt = MonotonicTime.zero
    /// The calling task was cancelled.
    final var isAbandoned = false
    /// The client has ended the call, because it drains.
    final var isEndedByDrain = false
    /// The acquire has failed after the cluster had queued its claim.
    final var wasQueued = false
    /// The caller of a request was resumed.
    final var isFinished = false
    /// The request of the core, after it was submitted.
    final var handle: RequestHandle?
}

/// A ``TypedCall`` as the engine sees it, without the types of its request and its answer.
protocol RequestCall: Call {
    var traits: CallTraits { get }
    var timeout: Nanoseconds? { get }

    /// Returns true if the call has its answer, and nothing has to be sent.
    func prepare(in engine: inout ClientEngine, now: MonotonicTime) -> Bool
    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle
    func accept(_ answer: RequestAnswer, in engine: inout ClientEngine) -> CallResult
}

final class TypedCall<Request: CallRequest>: Call, RequestCall, @unchecked Sendable {
    private let request: Request
    let traits: CallTraits
    let timeout: Nanoseconds?
    private(set) var answer: Result<Request.Answer, LeaseholdError> = .failure(.unknown(.unexpectedAnswer))

    init(_ request: Request, timeout: Duration?) {
        self.request = request
        traits = request.traits
        self.timeout = timeout.map { Nanoseconds($0) }
    }

    func prepare(in engine: inout ClientEngine, now: MonotonicTime) -> Bool {
        guard let known = request.prepare(in: &engine, now: now) else { return false }
        answer = .success(known)
        return true
    }

    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try request.submit(to: &engine, timeout: timeout, now: now)
    }

    func accept(_ answer: RequestAnswer, in engine: inout ClientEngine) -> CallResult {
        do throws(LeaseholdError) {
            self.answer = .success(try request.convert(answer, of: self, in: &engine))
            return .success(())
        } catch { return .failure(error) }
    }
}
