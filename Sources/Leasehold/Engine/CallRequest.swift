internal import LeaseholdBase
internal import LeaseholdClientCore

/// A request to the cluster, paired with the type of its answer. Its functions run on the client's thread.
///
/// Declare a request in the file of its public method. Most requests are a ``CoreRequest``.
protocol CallRequest: Sendable {
    associatedtype Answer: Sendable

    var traits: CallTraits { get }

    /// Runs once, before the request waits for its turn. Returns the answer if nothing has to be sent.
    func prepare(in engine: inout ClientEngine, now: MonotonicTime) -> Answer?

    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle

    /// Converts the cluster's answer. Throws ``LeaseholdError/init(unexpected:)`` for any answer but the expected ones.
    func convert(_ answer: RequestAnswer, of call: Call, in engine: inout ClientEngine) throws(LeaseholdError) -> Answer
}

extension CallRequest {
    func prepare(in engine: inout ClientEngine, now: MonotonicTime) -> Answer? { nil }
}

/// How the client's thread treats a request.
struct CallTraits: Sendable {
    let event: LeaseClient.Event.Request
    /// Where the request waits if the client has reached a limit.
    var queue = WaitingCalls.Queue.others
    /// Whether the request continues after its caller was cancelled.
    var continuesWhenAbandoned = false
    /// Whether the request waits for its turn without a limit. Its timeout begins when it is submitted.
    var waitsForever = false
    /// Whether the request would never end by itself, so that it ends when the client drains.
    var endsWhenDraining = false
    /// Whether a closed client still sends the request, for a lease that is in use.
    var outlastsClose = false
    /// The tenure of the job whose success the request records.
    var succeededJob: SharedTenure?
}

/// A request that changes no state of the engine. `history(of:timeout:)` is a short example.
struct CoreRequest<Answer: Sendable>: CallRequest {
    typealias Submit =
        @Sendable (inout ClientCore, _ timeout: Nanoseconds, MonotonicTime) throws(SubmissionError) -> RequestHandle

    var traits: CallTraits
    private let submitToCore: Submit
    private let expectedAnswer: @Sendable (RequestAnswer) -> Answer?

    /// - Parameter answer: Returns nil for a refusal, and for an answer of another type.
    init(
        _ event: LeaseClient.Event.Request, submit: @escaping Submit,
        answer: @escaping @Sendable (RequestAnswer) -> Answer?
    ) {
        (traits, submitToCore, expectedAnswer) = (CallTraits(event: event), submit, answer)
    }

    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try submitToCore(&engine.loop.cores[0], timeout, now)
    }

    func convert(_ answer: RequestAnswer, of _: Call, in _: inout ClientEngine) throws(LeaseholdError) -> Answer {
        guard let expected = expectedAnswer(answer) else { throw LeaseholdError(unexpected: answer) }
        return expected
    }
}
